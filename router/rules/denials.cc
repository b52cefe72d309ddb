// SPDX-License-Identifier: Apache-2.0
#include "router/rules/denials.h"

#include <algorithm>
#include <set>

namespace weft::rules {

namespace {

// No rule can allow what is sent to a broadcast or link-local address.
bool can_be_allowed(const Directory& directory, const Attempt& attempt) {
  const IpAddr& to = attempt.to.address;
  const bool broadcast = std::ranges::any_of(
      directory.range(), [&](const IpNet& net) { return to.is_ipv4() && net.last() == to; });
  return is_reportable(attempt.from.address) && is_reportable(to) && !broadcast &&
         (attempt.protocol == Protocol::icmp || !attempt.protocol || attempt.port != 0);
}

// Why a line alone will not let it pass once the rules are enforced, as a comment; or nothing.
std::string obstacle(const Directory& directory, const Attempt& attempt) {
  for (const auto& [end, other] :
       {std::pair(&attempt.from, &attempt.to), std::pair(&attempt.to, &attempt.from)}) {
    if (end->host.known()) continue;
    if (directory.in_range(end->address)) return "  # no host reports " + end->address.text();
    const bool crosses = end == &attempt.to || other->host != directory.self();
    if (crosses && directory.route_to(end->address) == nullptr) {
      return "  # also needs a subnet route to " + end->address.text();
    }
  }
  return "";
}

// Compose numbers its containers, so a rule should name their service. Docker's containers have the
// aliases SERVICE and PROJECT-SERVICE.
class SuggestedNames {
 public:
  explicit SuggestedNames(const Directory& directory) : directory_(directory) {
    for (const auto& [address, end] : directory.ends()) {
      for (const std::string& name : end.names)
        ++uses_[name];
    }
  }

  std::string of(const End& end) {
    for (std::size_t i = 1; i < end.names.size(); ++i) {
      const std::string& qualified = end.names[i];
      for (auto dash = qualified.find('-'); dash != std::string::npos;
           dash = qualified.find('-', dash + 1)) {
        const std::string service = qualified.substr(dash + 1);
        if (std::ranges::count(end.names, service) == 0) continue;
        // Another project may have a service of that name.
        return uses_[service] == uses_[qualified] ? service : qualified;
      }
    }
    return directory_.word_for(end);
  }

 private:
  const Directory& directory_;
  std::map<std::string, std::size_t> uses_;
};

bool has_floating_end(const RuleSet& rules, const Attempt& attempt) {
  return rules.file.floating.contains(attempt.from.address) ||
         rules.file.floating.contains(attempt.to.address);
}

// They come in order.
void add_port(std::vector<Ports>& ports, Protocol protocol, std::uint16_t port) {
  if (protocol == Protocol::icmp) {
    ports.push_back({.protocol = protocol});
  } else if (!ports.empty() && ports.back().protocol == protocol && ports.back().last + 1 == port) {
    ports.back().last = port;
  } else {
    ports.push_back({protocol, port, port});
  }
}

}  // namespace

void Denials::add(const Directory& directory, const Attempt& attempt) {
  Kind kind{directory.word_for(attempt.from), directory.word_for(attempt.to), attempt.protocol,
            attempt.port};
  if (seen_.size() >= kDeniedKindsMax && !seen_.contains(kind)) {
    ++unrecorded_;
    return;
  }
  Seen& seen = seen_[std::move(kind)];
  seen.last = attempt;
  ++seen.count;
}

std::vector<std::string> Denials::suggest(const RuleSet& rules, const Directory& directory) const {
  const Judge judge(rules, directory);
  std::vector<std::string> out;
  SuggestedNames names(directory);
  std::map<std::string, std::set<std::pair<Protocol, std::uint16_t>>> wanted;  // by "web -> db"
  std::map<std::string, std::string> remarks;
  bool multicast = false;
  for (const auto& [kind, seen] : seen_) {
    if (judge.decide(seen.last).allowed) continue;
    multicast = multicast || seen.last.to.address.multicast();
    if (!can_be_allowed(directory, seen.last)) continue;
    const std::string ends = names.of(seen.last.from) + " -> " + names.of(seen.last.to);
    if (kind.protocol) {
      wanted[ends].emplace(*kind.protocol, kind.port);
      remarks[ends] = has_floating_end(rules, seen.last) ? "" : obstacle(directory, seen.last);
    } else {
      out.push_back("# " + ends +
                    "  # another IP protocol, which only a line without ports allows");
    }
  }
  for (const auto& [ends, numbers] : wanted) {
    std::vector<Ports> ports;
    for (const auto& [protocol, number] : numbers)
      add_port(ports, protocol, number);
    for (auto at = ports.begin(); at != ports.end();) {
      const auto end = at + std::min<std::ptrdiff_t>(kListMax, ports.end() - at);
      out.push_back(ends + " " + ports_text({at, end}) + remarks[ends]);
      at = end;
    }
  }
  if (multicast) out.emplace_back("multicast");
  return out;
}

}  // namespace weft::rules
