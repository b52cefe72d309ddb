// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/definition.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "crypto/kdf.h"

namespace weft::npc {

namespace {

constexpr std::size_t kNameBytes = 12;
constexpr std::size_t kNameLength = 2 + 2 * kNameBytes;

template <class T>
std::string define_as(Definitions& into, std::string name, T definition) {
  into.try_emplace(name, std::make_shared<const Definition>(std::move(definition)));
  return name;
}

// "add set inet weft-policy s-…" and the like
std::string command(std::string_view verb, const std::string& name) {
  return std::string(verb) + " inet " + std::string(kTableName) + " " + name;
}

std::string set_text(const std::string& name, const Definition& definition) {
  if (const auto* set = std::get_if<IntervalSet>(&definition)) {
    return command("add set", name) + " { type " + set->type + "; flags interval; elements = { " +
           join(set->elements, ", ") + " }; }\n";
  }
  const auto* members = std::get_if<MemberSet>(&definition);
  if (members == nullptr) return "";
  return command("add set", name) + " { type " + address_type(members->family) +
         (members->port ? " . inet_proto . inet_service; }\n" : "; }\n");
}

}  // namespace

std::string MemberSet::text() const {
  std::vector<std::string> parts;
  parts.reserve(pods.size());
  for (const PodSelection& selection : pods)
    parts.push_back(selection.text());
  for (const IpBlock& block : blocks) {
    std::string text = "block " + block.cidr.text();
    for (const IpNet& cidr : block.except)
      text += " except " + cidr.text();
    parts.push_back(std::move(text));
  }
  std::sort(parts.begin(), parts.end());
  parts.erase(std::unique(parts.begin(), parts.end()), parts.end());
  std::string out = join(parts, "\n");
  // The port comes last, since its name is a user's text.
  if (port) out += "\nport " + std::string(to_string(port->protocol)) + " " + port->name;
  if (local_only) out.insert(0, "local\n");
  return (family == Family::ipv6 ? "ipv6\n" : "") + out;
}

std::string content_name(char prefix, std::string_view content) {
  std::array<Byte, kNameBytes> hash{};
  crypto::hkdf_sha256(as_bytes(content), as_bytes("weft-policy"), as_bytes("name"), hash);
  return std::string(1, prefix) + "-" + to_hex(hash);
}

bool content_named(std::string_view name, std::string_view prefixes) {
  return name.size() == kNameLength && name[1] == '-' && prefixes.contains(name[0]) &&
         name.find_first_not_of("0123456789abcdef", 2) == std::string_view::npos;
}

std::string define(Definitions& into, char prefix, Chain chain) {
  std::string name = content_name(prefix, join(chain.rules, "\n"));
  return define_as(into, std::move(name), std::move(chain));
}

std::string define(Definitions& into, char prefix, IntervalSet set) {
  std::string name = content_name(prefix, join(set.elements, "\n"));
  return define_as(into, std::move(name), std::move(set));
}

std::string define(Definitions& into, char prefix, MemberSet set) {
  std::string name = content_name(prefix, set.text());
  return define_as(into, std::move(name), std::move(set));
}

std::string define_deny(Definitions& into, DenyReason reason) {
  std::string name = content_name(prefix::kDeny, reason.text());
  // Group 86 is Weave's. 96 bytes hold all headers that a line of the log needs.
  Chain chain{.rules = {"limit rate 10/second burst 20 packets log prefix \"weft " + name +
                            "\" group 86 snaplen 96",
                        "goto dropped"},
              .reason = std::move(reason)};
  return define_as(into, std::move(name), std::move(chain));
}

std::string render_new(const std::vector<std::pair<std::string, const Definition*>>& definitions) {
  std::string sets, chains, rules;
  for (const auto& [name, definition] : definitions) {
    sets += set_text(name, *definition);
    const auto* chain = std::get_if<Chain>(definition);
    if (chain == nullptr) continue;
    chains += command("add chain", name) + "\n";
    for (const std::string& rule : chain->rules)
      rules += command("add rule", name) + " " + rule + "\n";
  }
  return sets + chains + rules;
}

}  // namespace weft::npc
