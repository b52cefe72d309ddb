// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/policy_queries.h"

#include <set>

#include "base/http/http_text.h"
#include "base/json/parse.h"
#include "router/io/http_client.h"

namespace weft::daemon {
namespace {

using PolicyJson = nlohmann::json;

constexpr Duration kPolicyAnswer = std::chrono::seconds(1);
constexpr std::uint64_t kPolicyBytesMax = 1 << 24;  // 4,096 refusals with long names
// A form holds no more than a thousand parameters.
constexpr std::size_t kNamesMax = 900;
// Clients without an answer that are asked about, one by one.
constexpr std::size_t kVerdictsMax = 8;
constexpr unsigned kPolicyAnswered = 200;

PolicyJson ask_npc(const std::string& socket, HttpCall call) {
  call.timeout = kPolicyAnswer;
  call.body_max = kPolicyBytesMax;
  const auto reply = io::fetch(io::HttpAddress{io::UnixPath{socket}}, call);
  if (!reply || reply->status != kPolicyAnswered) return nullptr;
  return parse_json<PolicyJson>(reply->body);
}

std::string text_in(const PolicyJson& object, const char* key) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

bool flag_in(const PolicyJson& object, const char* key, bool absent) {
  const auto found = object.is_object() ? object.find(key) : object.end();
  return found != object.end() && found->is_boolean() ? found->get<bool>() : absent;
}

std::optional<Ipv4Addr> number_from(std::string_view text, const AddressMapping& mapping) {
  const auto address = IpAddr::parse(text);
  return address ? mapping.number_of(*address) : std::nullopt;
}

// False: nobody answers, so there is no more to be asked.
bool add_refused(const std::string& socket, const AddressMapping& mapping,
                 std::vector<Conversation>& all) {
  const PolicyJson refused = ask_npc(socket, {.target = "/refused"});
  if (!refused.is_array()) return false;
  for (const PolicyJson& one : refused) {
    const auto from = number_from(text_in(one, "from"), mapping);
    const auto to = Endpoint::parse(text_in(one, "to"));
    if (!from || !to || !mapping.number_of(to->ip)) continue;
    // The client repeats its first packet meanwhile, if it is of this host.
    std::erase_if(all, [&](const Conversation& other) {
      return other.state == Conversation::State::unanswered && other.from == *from &&
             other.to == *to;
    });
    const std::string protocol = text_in(one, "protocol");
    all.push_back({.state = Conversation::State::refused,
                   .protocol = protocol == "udp"    ? "udp"
                               : protocol == "sctp" ? "sctp"
                                                    : "tcp",
                   .from = *from,
                   .to = *to,
                   .why = text_in(one, "why")});
  }
  return true;
}

// A policy of the server's may refuse what a client here asks, on the server's host.
void explain_silence(const std::string& socket, const AddressMapping& mapping,
                     std::vector<Conversation>& all) {
  std::size_t asked = 0;
  for (Conversation& one : all) {
    if (one.state != Conversation::State::unanswered || ++asked > kVerdictsMax) continue;
    const IpAddr from = mapping.in(one.to.ip.family(), one.from);
    const PolicyJson verdict = ask_npc(
        socket, {.target = "/verdict?" + form_text({{"from", from.text()},
                                                    {"to", one.to.ip.text()},
                                                    {"port", "tcp/" + std::to_string(one.to.port)},
                                                    {"format", "json"}})});
    if (!flag_in(verdict, "enforced", false)) continue;
    for (const char* direction : {"egress", "ingress"}) {
      const auto ruling = verdict.find(direction);
      if (ruling == verdict.end() || flag_in(*ruling, "allowed", true)) continue;
      one.state = Conversation::State::refused;
      one.why = text_in(*ruling, "reason");
      break;
    }
  }
}

void add_names(const std::string& socket, const AddressMapping& mapping,
               const std::vector<ContainerSockets>& here, Traffic& traffic) {
  std::set<Ipv4Addr> addresses;
  for (const ContainerSockets& container : here) {
    if (addresses.size() + container.addresses.size() > kNamesMax) break;
    addresses.insert(container.addresses.begin(), container.addresses.end());
  }
  for (const Conversation& one : traffic.conversations) {
    if (addresses.size() + 2 > kNamesMax) break;
    addresses.insert({one.from, one.to.ip.last_32_bits()});
  }
  Parameters form;
  for (const Ipv4Addr address : addresses)
    form.emplace_back("address", mapping.of(address).front().text());
  const PolicyJson names =
      ask_npc(socket, {.method = "POST", .target = "/names", .form = std::move(form)});
  if (!names.is_object()) return;
  for (const auto& [text, name] : names.items()) {
    const auto address = number_from(text, mapping);
    if (address && name.is_string()) traffic.names[*address] = name.get<std::string>();
  }
}

}  // namespace

void ask_policies(const std::string& socket, const AddressMapping& mapping,
                  const std::vector<ContainerSockets>& here, Traffic& traffic) {
  if (!add_refused(socket, mapping, traffic.conversations)) return;
  explain_silence(socket, mapping, traffic.conversations);
  settle(traffic.conversations);  // so that names are asked for what will be told
  add_names(socket, mapping, here, traffic);
}

}  // namespace weft::daemon
