// SPDX-License-Identifier: Apache-2.0
// Text form of NodePolicy's knowledge. The first line has the format's number, then comes one API
// object a line, with its kind and only the fields we keep; the last line has the count of objects.
// A reader ignores kinds and fields that it does not know.
#include "plugin/kube/core/objects.h"
#include "plugin/npc/core/internal/node_state.h"

namespace weft::npc {

namespace {

constexpr std::int64_t kFormat = 1;
constexpr const char* kKindField = "kind";
// Addresses that this node's CNI plugin gave to a pod, and the interface behind which each is.
constexpr const char* kGivenField = "given";
constexpr const char* kInterfacesField = "interfaces";

std::string line_of(Kind kind, Json object) {
  object[kKindField] = std::string(to_string(kind));
  return kube::print(object) + "\n";
}

std::optional<Kind> parse_kind(std::string_view text) {
  for (Kind kind : {Kind::pods, Kind::namespaces, Kind::nodes, Kind::network_policies,
                    Kind::cluster_network_policies}) {
    if (text == to_string(kind)) return kind;
  }
  return std::nullopt;
}

// Returns the lines between the first and the last, or an error if either is malformed.
Result<std::string_view> objects_in(std::string_view saved) {
  const std::size_t first_end = saved.find('\n');
  const std::size_t last_start =
      saved.size() < 2 ? std::string_view::npos : saved.rfind('\n', saved.size() - 2);
  if (first_end == std::string_view::npos || last_start == std::string_view::npos) {
    return Error{Errc::truncated, 0, "the saved policies are truncated"};
  }
  const auto head =
      parse_json_object(saved.substr(0, first_end), kube::json_limits(kube::kObjectTextMax));
  if (!head || !kube::number_of(*head, "format")) {
    return Error{Errc::bad_value, 0, "the file does not contain saved policies"};
  }
  if (kube::number_of(*head, "format") != kFormat) {
    return Error{Errc::unsupported, 0, "the saved policies are in another version's format"};
  }
  const auto tail =
      parse_json_object(saved.substr(last_start + 1), kube::json_limits(kube::kObjectTextMax));
  if (!tail || !kube::number_of(*tail, "objects")) {
    return Error{Errc::truncated, 0, "the saved policies are truncated"};
  }
  return saved.substr(first_end + 1, last_start - first_end);
}

std::vector<Given> given_in(const Json& object) {
  std::vector<Given> out;
  const Json* list = kube::member(object, kGivenField);
  if (list == nullptr || !list->is_array()) return out;
  const Json* interfaces = kube::member(object, kInterfacesField);
  for (const Json& text : *list) {
    const auto address = text.is_string() ? IpAddr::parse(text.get<std::string>()) : std::nullopt;
    if (!address || out.size() >= kPodAddressesMax) continue;
    out.push_back({*address, interfaces == nullptr
                                 ? ""
                                 : kube::text_of(*interfaces, address->text().c_str())});
  }
  return out;
}

// Takes the first line of what is left.
std::string_view take_line(std::string_view& rest) {
  const std::size_t end = rest.find('\n');
  const std::string_view line = rest.substr(0, end);
  rest.remove_prefix(end + 1);
  return line;
}

}  // namespace

std::string NodePolicy::save() const {
  const State& s = *state_;
  std::string out = kube::print({{"format", kFormat}}) + "\n";
  std::size_t count = 0;
  auto add = [&](const std::string& line) {
    out += line;
    ++count;
  };
  s.cluster.each_pod([&](const KnownPod& known) {
    Json object = write(known.pod);
    if (known.source == KnownPod::Source::attached) {
      for (const IpAddr& address : known.given) {
        object[kGivenField].push_back(address.text());
        const auto port = s.ports.find(address);
        if (port != s.ports.end()) {
          object[kInterfacesField][address.text()] = port->second.interface;
        }
      }
    }
    add(line_of(Kind::pods, std::move(object)));
  });
  s.cluster.each_namespace([&](const std::string& name, const Labels& labels) {
    add(line_of(Kind::namespaces, write(Namespace{name, labels})));
  });
  for (const auto& [name, node] : s.cluster.nodes())
    add(line_of(Kind::nodes, write(node)));
  for (const auto& [key, text] : s.policy_texts)
    add(text + "\n");
  return out + kube::print({{"objects", count}}) + "\n";
}

void NodePolicy::recall(std::string_view saved) {
  const auto objects = objects_in(saved);
  if (!objects) return;
  for (std::string_view rest = *objects; !rest.empty();) {
    const std::string_view line = take_line(rest);
    if (!line.contains(kGivenField)) continue;  // nearly all
    const auto object = parse_json_object(line, kube::json_limits(kube::kObjectTextMax));
    if (!object) continue;
    const auto meta = kube::parse_meta(*object);
    if (!meta || meta->uid.empty()) continue;
    auto given = given_in(*object);
    if (!given.empty()) state_->given_before.insert_or_assign(meta->uid, std::move(given));
  }
}

Result<> NodePolicy::restore(TimePoint now, std::string_view saved) {
  State& s = *state_;
  const auto objects = objects_in(saved);
  if (!objects) return objects.error();
  for (std::string_view rest = *objects; !rest.empty();) {
    auto object = parse_json_object(take_line(rest), kube::json_limits(kube::kObjectTextMax));
    const auto kind = object ? parse_kind(kube::text_of(*object, kKindField)) : std::nullopt;
    if (!kind) continue;
    const auto meta = kube::parse_meta(*object);
    if (!meta || !s.put_object(now, *kind, *object)) continue;
    s.unconfirmed[static_cast<std::size_t>(*kind)].insert(meta->key());
    const std::vector<Given> given = given_in(*object);
    if (*kind != Kind::pods || given.empty()) continue;
    KnownPod next = *s.cluster.find(meta->key());
    s.give(next, given);
    s.change_pod(now, meta->key(), &next);
  }
  s.kind_synced.fill(true);
  s.touch(now);
  return {};
}

}  // namespace weft::npc
