// SPDX-License-Identifier: Apache-2.0
#include "gossip/intro.h"

#include <algorithm>

#include "base/text.h"

namespace weft::gossip {

namespace {

constexpr std::string_view kFlavour = "mac";
// The extensions a Weft peer offers, by name. Weave ignores the key, and we ignore unknown names.
constexpr const char* kExtensions = "WeftExtensions";
constexpr const char* kStanding = "WeftStanding";
constexpr std::string_view kDelta = "delta1";
constexpr std::string_view kSignatures = "sign1";
constexpr std::string_view kSums = "sums1";
constexpr std::string_view kRings = "ring1";
constexpr std::string_view kNameParts = "names1";
constexpr std::string_view kConfigParts = "config1";
constexpr std::string_view kUdp6 = "udp6";
constexpr std::string_view kPing = "ping1";
constexpr std::string_view kFloodMarks = "flood1";
constexpr std::string_view kLooksUp = "lookup1";
constexpr std::string_view kWatch = "watch1";
constexpr std::string_view kRenewsKeys = "rekey1";
constexpr std::string_view kFollowsPort = "port1";
constexpr std::string_view kPort = "port=";
constexpr std::string_view kPods6 = "pods6=";
constexpr std::string_view kRingId = "ringid=";
constexpr std::string_view kReplaces = "replaces=";
constexpr std::string_view kCheck = "check1";
constexpr std::string_view kMoved = "moved1";
constexpr std::string_view kOption = "option:";

// Reads the values of a feature map one after the other; the first fault is kept.
class FeatureReader {
 public:
  explicit FeatureReader(const FeatureMap& features) : features_(features) {}

  std::string_view required(const char* key) {
    auto value = optional(key);
    if (!value) refuse("the introduction lacks " + std::string(key));
    return value.value_or(std::string_view());
  }
  std::optional<std::string_view> optional(const char* key) const {
    auto found = features_.find(key);
    if (found == features_.end()) return std::nullopt;
    return found->second;
  }
  std::uint64_t number(const char* key) {
    auto text = required(key);
    auto value = parse_u64(text);
    if (!value) bad(key, text);
    return value.value_or(0);
  }
  void bad(const char* key, std::string_view value) {
    refuse("the introduction has a bad " + std::string(key) + ": '" +
           std::string(value.substr(0, 64)) + "'");
  }
  void refuse(std::string reason) {
    if (!fault_) fault_ = std::move(reason);
  }
  const std::optional<std::string>& fault() const { return fault_; }

 private:
  const FeatureMap& features_;
  std::optional<std::string> fault_;
};

void read_identity(FeatureReader& reader, Introduction& intro) {
  auto flavour = reader.required("PeerNameFlavour");
  if (flavour != kFlavour) reader.bad("PeerNameFlavour", flavour);
  auto text = reader.required("Name");
  auto name = PeerName::parse(text);
  // With the group bit set, sleeve's datagrams would look like another overlay's.
  if (!name || !name->known() || name->group_bit()) {
    reader.bad("Name", text);
  } else {
    intro.name = *name;
  }
  auto nickname = reader.required("NickName");
  if (nickname.size() > kNicknameMax) reader.bad("NickName", nickname);
  intro.nickname = nickname;
  intro.uid = PeerUid{reader.number("UID")};
  if (intro.uid.value == 0) reader.bad("UID", "0");
  intro.conn_id = reader.number("ConnID");
}

// "name=value". The value ends up in a configuration file, so nothing in it may need quoting.
void read_mesh_option(std::string_view text, MeshOptions& options) {
  const auto parts = split(text, '=');
  if (parts.size() != 2 || !std::ranges::all_of(parts, trust::is_plain_option)) return;
  if (options.size() < kMeshOptionsMax) options.emplace(parts[0], parts[1]);
}

void read_extensions(std::string_view text, Introduction& intro) {
  for (auto extension : split(text, ' ')) {
    intro.delta = intro.delta || extension == kDelta;
    intro.signatures = intro.signatures || extension == kSignatures;
    intro.sums = intro.sums || extension == kSums;
    intro.rings = intro.rings || extension == kRings;
    intro.name_parts = intro.name_parts || extension == kNameParts;
    intro.config_parts = intro.config_parts || extension == kConfigParts;
    intro.udp6 = intro.udp6 || extension == kUdp6;
    intro.ping = intro.ping || extension == kPing;
    intro.flood_marks = intro.flood_marks || extension == kFloodMarks;
    intro.looks_up = intro.looks_up || extension == kLooksUp;
    intro.watch = intro.watch || extension == kWatch;
    intro.renews_keys = intro.renews_keys || extension == kRenewsKeys;
    intro.follows_port = intro.follows_port || extension == kFollowsPort;
    if (extension.starts_with(kPort)) {
      const std::uint64_t port = parse_u64(extension.substr(kPort.size())).value_or(0);
      if (port != 0 && port <= UINT16_MAX) intro.port = static_cast<std::uint16_t>(port);
    }
    if (extension.starts_with(kRingId)) intro.ring_id = parse_u64(extension.substr(kRingId.size()));
    if (extension.starts_with(kReplaces))
      intro.replaces = parse_u64(extension.substr(kReplaces.size()));
    intro.is_check = intro.is_check || extension == kCheck;
    intro.moved = intro.moved || extension == kMoved;
    if (extension.starts_with(kOption)) {
      read_mesh_option(extension.substr(kOption.size()), intro.options);
    }
    if (!extension.starts_with(kPods6)) continue;
    const auto prefix = IpNet::parse(extension.substr(kPods6.size()));
    if (prefix && prefix->family() == Family::ipv6 && prefix->is_subnet()) intro.pods6 = prefix;
  }
}

std::vector<std::string> extensions_of(const Introduction& ours) {
  std::vector<std::string> words;
  if (ours.delta) words.emplace_back(kDelta);
  if (ours.delta && ours.signatures) words.emplace_back(kSignatures);
  if (ours.delta && ours.sums) words.emplace_back(kSums);
  if (ours.delta && ours.rings) words.emplace_back(kRings);
  if (ours.delta && ours.name_parts) words.emplace_back(kNameParts);
  if (ours.delta && ours.config_parts) words.emplace_back(kConfigParts);
  if (ours.udp6) words.emplace_back(kUdp6);
  if (ours.ping) words.emplace_back(kPing);
  if (ours.flood_marks) words.emplace_back(kFloodMarks);
  if (ours.looks_up) words.emplace_back(kLooksUp);
  if (ours.watch) words.emplace_back(kWatch);
  if (ours.renews_keys) words.emplace_back(kRenewsKeys);
  if (ours.follows_port) words.emplace_back(kFollowsPort);
  if (ours.port) words.push_back(std::string(kPort) + std::to_string(*ours.port));
  if (ours.pods6) words.push_back(std::string(kPods6) + ours.pods6->text());
  if (ours.delta && ours.ring_id)
    words.push_back(std::string(kRingId) + std::to_string(*ours.ring_id));
  if (ours.replaces) words.push_back(std::string(kReplaces) + std::to_string(*ours.replaces));
  if (ours.is_check) words.emplace_back(kCheck);
  if (ours.moved) words.emplace_back(kMoved);
  for (const auto& [name, value] : ours.options)
    words.push_back(std::string(kOption).append(name).append("=").append(value));
  return words;
}

void read_options(FeatureReader& reader, Introduction& intro) {
  if (auto text = reader.optional("ShortID")) {
    auto value = parse_u64(*text);
    intro.short_id = value ? ShortId::make(*value) : std::nullopt;
    if (!intro.short_id) reader.bad("ShortID", *text);
  }
  if (auto text = reader.optional("Trusted")) {
    auto trusted = parse_bool(*text);
    if (!trusted) reader.bad("Trusted", *text);
    intro.trusted = trusted.value_or(false);
  }
  if (auto text = reader.optional(kExtensions)) read_extensions(*text, intro);
  if (auto text = reader.optional(kStanding)) {
    const Bytes bytes = from_hex(*text).value_or(Bytes());
    Reader in(bytes);
    intro.standing = Standing{in.u64(), in.u64(), trust::read_chain(in)};
    if (in.failed()) reader.bad(kStanding, *text);
  }
  if (auto text = reader.optional("Overlays")) {
    for (auto overlay : split(*text, ' ')) {
      if (!overlay.empty()) intro.overlays.emplace_back(overlay);
    }
    if (intro.overlays.size() > kOverlaysMax) reader.bad("Overlays", *text);
  }
}

std::string who(const Introduction& intro, Endpoint at) {
  return "'" + intro.nickname + "' at " + at.text();
}

bool share_overlay(const Introduction& ours, const Introduction& theirs) {
  // A peer that names none speaks sleeve in compatibility mode.
  if (theirs.overlays.empty()) {
    return std::find(ours.overlays.begin(), ours.overlays.end(), "sleeve") != ours.overlays.end();
  }
  return std::any_of(ours.overlays.begin(), ours.overlays.end(), [&](const std::string& overlay) {
    return std::find(theirs.overlays.begin(), theirs.overlays.end(), overlay) !=
           theirs.overlays.end();
  });
}

}  // namespace

FeatureMap to_features(const Introduction& ours) {
  FeatureMap features{
      {"PeerNameFlavour", std::string(kFlavour)},
      {"Name", ours.name.text()},
      {"NickName", ours.nickname},
      {"UID", std::to_string(ours.uid.value)},
      {"ConnID", std::to_string(ours.conn_id)},
      {"Trusted", ours.trusted ? "true" : "false"},
  };
  if (ours.short_id) features["ShortID"] = std::to_string(ours.short_id->value());
  if (const auto words = extensions_of(ours); !words.empty()) {
    features[kExtensions] = join(words, " ");
  }
  if (ours.standing) {
    Bytes bytes;
    Writer out(bytes);
    out.u64(ours.standing->members_number).u64(ours.standing->roster_number);
    trust::write_chain(out, ours.standing->chain);
    features[kStanding] = to_hex(bytes);
  }
  if (!ours.overlays.empty()) features["Overlays"] = join(ours.overlays, " ");
  return features;
}

std::variant<Introduction, Refusal> read_introduction(const FeatureMap& features) {
  FeatureReader reader(features);
  Introduction intro;
  read_identity(reader, intro);
  read_options(reader, intro);
  if (reader.fault()) return Refusal{.reason = *reader.fault()};
  return intro;
}

std::optional<Refusal> check_encounter(const Encounter& encounter) {
  const auto& [ours, theirs, local, remote] = encounter;
  if (theirs.name == ours.name && theirs.uid == ours.uid) {
    return Refusal{.reason = "cannot connect to ourself", .ourselves = true};
  }
  if (theirs.name == ours.name) {
    return Refusal{.reason = "peer names collision: " + ours.name.text() + " is used by both " +
                             who(ours, local) + " (this host) and " + who(theirs, remote) + "; " +
                             kCollisionCure,
                   .collision = true};
  }
  if (!remote.ip.is_ipv4() && !theirs.udp6) {
    return Refusal{.reason = who(theirs, remote) +
                             " carries frames over IPv4 only, as Weave does: connect the two by "
                             "IPv4, or through a Weft host that has both families"};
  }
  if (ours.port && !theirs.follows_port) {
    return Refusal{.reason = who(theirs, remote) +
                             " runs Weave or an older Weft, which cannot use the extra port: "
                             "upgrade it, or connect it to TCP " +
                             std::to_string(*ours.port)};
  }
  if (!share_overlay(ours, theirs)) {
    return Refusal{.reason = "no overlays in common with peer: ours are '" +
                             join(ours.overlays, " ") + "', theirs are '" +
                             join(theirs.overlays, " ") + "'"};
  }
  return std::nullopt;
}

}  // namespace weft::gossip
