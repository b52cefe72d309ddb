// SPDX-License-Identifier: Apache-2.0
#include "router/rules/answers.h"

#include <algorithm>
#include <set>

#include "base/text.h"

namespace weft::rules {

namespace {

constexpr const char* kNoAddress =
    " has no address now. If it is a name from weave dns-add, apply the rules again";
constexpr std::size_t kSourcesShown = 8;
// Of each end: replicas differ only in host and address, and pairs of them are many.
constexpr std::size_t kEndsMax = 512;

// Ends without an address have one that no rule can name, and no other end has.
End imagined(const Party& party, PeerName host, std::uint32_t number) {
  constexpr std::uint32_t kLoopback = 0x7f000000;
  // No peer has a name with the group bit.
  const PeerName elsewhere = PeerName::from_u48(PeerName::kMax - number);
  End out{.address = Ipv4Addr{kLoopback + number},
          .host = host.known() ? host : elsewhere,
          .is_host = party.kind == Party::Kind::host};
  if (!party.name.empty()) out.names.push_back(party.name);
  if (!host.known() && !party.host.empty()) out.tags.emplace(tag_in(party.host));
  return out;
}

bool is_imagined(const End& end) {
  return end.address.loopback() && end.host.known();
}

Result<std::vector<End>, Failure> ends_meant(const RuleSet& rules, const Directory& directory,
                                             std::string_view word, std::uint32_t number) {
  if (const auto address = IpAddr::parse(word)) return std::vector{directory.at(*address)};
  auto party = parse_party(word);
  if (!party) return party.error();
  party->name = rules.short_name(party->name);
  if (party->kind != Party::Kind::containers && party->kind != Party::Kind::host) {
    return Failure{"'" + party->text() + "' is more than one address; write NAME, NAME@HOST, " +
                   "@HOST or an IP address"};
  }
  PeerName host = rules.host(party->host);
  const bool one_host = !party->host.empty() && rules.tag(party->host).empty();
  if (one_host && !host.known()) host = directory.host_named(party->host);
  if (one_host && !host.known()) {
    return Failure{"no host, or more than one, is called " + party->host +
                   "; see weave status peers"};
  }
  if (one_host && !rules.may_name(party->name, host, directory.tags_of(host))) {
    return Failure{"the rules bind the name " + party->name + " to other hosts than " +
                   party->host + "; specify that container by its address"};
  }
  RuleSet bound;
  if (one_host) bound.hosts[party->host] = host;
  const Judge judge(bound, directory);
  std::vector<End> out;
  for (const auto& [address, end] : directory.ends())
    if (judge.matches(*party, end)) out.push_back(end);
  if (const auto named = rules.addresses.find(party->text()); named != rules.addresses.end()) {
    for (const IpAddr& address : named->second)
      out.push_back(directory.at(address));
  }
  if (out.empty() && party->kind == Party::Kind::containers &&
      directory.host_named(party->name).known()) {
    return Failure{party->name + " is a host, and no container has that name; write @" +
                   party->name + ", in rules too"};
  }
  if (out.empty()) out.push_back(imagined(*party, host, number));
  return out;
}

// "web tcp/5432 (line 1), @laptop (line 3)"
std::string accepted_by(const RuleSet& rules, const Judge& judge, const End& end) {
  std::vector<std::string> parts;
  std::size_t more = 0;
  for (const Rule& rule : rules.file.rules) {
    if (!judge.matches(rule.targets, end)) continue;
    if (parts.size() == kSourcesShown) {
      ++more;
      continue;
    }
    const std::string ports = rule.ports.empty() ? "" : " " + ports_text(rule.ports);
    parts.push_back(parties_text(rule.sources) + ports + " (line " + std::to_string(rule.line) +
                    ")");
  }
  if (more != 0) parts.push_back("and " + std::to_string(more) + " more");
  return parts.empty() ? " accepts nothing" : " accepts: " + join(parts, ", ");
}

std::string reason_for(const RuleSet& rules, const Judge& judge, const Attempt& attempt,
                       const Verdict& verdict, const std::string& target) {
  switch (verdict.why) {
    case Verdict::Why::line:
      return "line " + std::to_string(verdict.line) + ": " +
             std::ranges::find(rules.file.rules, verdict.line, &Rule::line)->text();
    case Verdict::Why::own_host:
      return "a host and its own containers always reach each other";
    case Verdict::Why::itself:
      return "both ends are the same";
    case Verdict::Why::multicast:
      return verdict.allowed ? "the rules allow multicast" : "the rules have no line: multicast";
    case Verdict::Why::link_local:
      return "link-local addresses never pass";
    case Verdict::Why::no_rule:
      break;
  }
  return "no rule allows it. " + target + accepted_by(rules, judge, attempt.to);
}

// The rules decide within the mesh alone, and only for addresses that can be used there.
std::string caveat(const RuleSet& rules, const Directory& directory, const Attempt& attempt,
                   const Question& question) {
  const auto is_unowned = [&](const End& end) {
    return !end.host.known() && !rules.file.floating.contains(end.address);
  };
  const auto outside = [&](const End& end) {
    return is_unowned(end) && is_reportable(end.address) && !directory.in_range(end.address);
  };
  const auto is_unreported = [&](const End& end) {
    return is_unowned(end) && directory.in_range(end.address);
  };
  if (is_imagined(attempt.from)) return ". " + question.from + kNoAddress;
  if (is_imagined(attempt.to)) return ". " + question.to + kNoAddress;
  if (is_unreported(attempt.from) || is_unreported(attempt.to)) {
    const End& end = is_unreported(attempt.from) ? attempt.from : attempt.to;
    return ". " + end.address.text() + " works only on hosts that do not enforce the rules";
  }
  if (outside(attempt.to)) {
    const bool routed = directory.route_to(attempt.to.address) != nullptr;
    return std::string(". Rules apply only if the connection leaves the mesh by another host") +
           (routed ? "" : ", and that also needs a subnet route");
  }
  if (outside(attempt.from) && directory.route_to(attempt.from.address) == nullptr) {
    return ". Published ports are always open, and without a subnet route this source cannot " +
           std::string("reach other hosts' containers");
  }
  return "";
}

// Such a connection never enters the mesh.
bool leaves_by_own_host(const RuleSet& rules, const Directory& directory, const Attempt& attempt) {
  if (attempt.to.host.known() || rules.file.floating.contains(attempt.to.address)) return false;
  const RoutedPrefix* route = directory.route_to(attempt.to.address);
  return route != nullptr && is_reportable(attempt.to.address) &&
         std::ranges::count(route->gateways, attempt.from.host) != 0;
}

// Pairs of one family. A container that is among both ends is not paired with itself, unless it is
// the only one.
std::vector<std::pair<const End*, const End*>> pairs_of(const std::vector<End>& sources,
                                                        const std::vector<End>& targets) {
  std::vector<std::pair<const End*, const End*>> others, same;
  for (const End& from : sources) {
    for (const End& to : targets) {
      const bool fit =
          from.address.family() == to.address.family() || is_imagined(from) || is_imagined(to);
      if (fit) (from.address == to.address ? same : others).emplace_back(&from, &to);
    }
  }
  return others.empty() ? same : others;
}

}  // namespace

Result<Ports, Failure> one_port(const std::string& text) {
  const auto ports = parse_ports(text);
  if (ports && ports->size() == 1) {
    const Ports& one = ports->front();
    if (one.protocol == Protocol::icmp || one.first == one.last) return one;
  }
  return Failure{"specify the traffic as tcp/80, udp/53, sctp/9003 or icmp"};
}

Result<Answer, Failure> test_connection(const RuleSet& rules, const Directory& directory,
                                        const Question& question) {
  const auto sources = ends_meant(rules, directory, question.from, 1);
  if (!sources) return sources.error();
  const auto targets = ends_meant(rules, directory, question.to, 2);
  if (!targets) return targets.error();
  const auto port = one_port(question.port);
  if (!port) return port.error();
  if (sources->size() * targets->size() > kEndsMax * kSourcesShown) {
    return Failure{"too many containers have these names; write NAME@HOST or an IP address"};
  }
  const Judge judge(rules, directory);
  std::optional<Answer> allowed;
  std::optional<Answer> denied;
  std::string example;
  for (const auto& [from, to] : pairs_of(*sources, *targets)) {
    const Attempt attempt{*from, *to, port->protocol, port->first};
    const Verdict verdict = judge.decide(attempt);
    if (!verdict.allowed && leaves_by_own_host(rules, directory, attempt)) {
      if (!allowed) allowed = Answer{true, 0, "its own host is a gateway, so rules do not apply"};
      continue;
    }
    std::optional<Answer>& first = verdict.allowed ? allowed : denied;
    if (first) continue;
    first = Answer{verdict.allowed, verdict.line,
                   reason_for(rules, judge, attempt, verdict, question.to) +
                       caveat(rules, directory, attempt, question)};
    if (!verdict.allowed) example = from->address.text() + " to " + to->address.text();
  }
  if (!allowed && !denied) {
    return Failure{"one end is IPv4-only and the other IPv6-only: they cannot communicate"};
  }
  if (allowed && denied) {
    denied->reason =
        "for some of these addresses, such as " + example + ", " + std::move(denied->reason);
  }
  return denied ? *denied : *allowed;
}

Result<Rights, Failure> rights_of(const RuleSet& rules, const Directory& directory,
                                  std::string_view who) {
  const auto ends = ends_meant(rules, directory, who, 1);
  if (!ends) return ends.error();
  const Judge judge(rules, directory);
  const auto among = [&](const std::vector<Party>& parties) {
    return std::ranges::any_of(*ends, [&](const End& end) { return judge.matches(parties, end); });
  };
  Rights out;
  for (const End& end : *ends)
    if (!is_imagined(end)) out.addresses.push_back(end.address.text());
  for (const Rule& rule : rules.file.rules) {
    if (among(rule.targets)) out.incoming.push_back(&rule);
    if (among(rule.sources)) out.outgoing.push_back(&rule);
  }
  return out;
}

}  // namespace weft::rules
