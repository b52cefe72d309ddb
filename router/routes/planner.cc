// SPDX-License-Identifier: Apache-2.0
#include "router/routes/planner.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"
#include "base/tag_name.h"
#include "base/text.h"
#include "gossip/trust/directory.h"
#include "router/routes/prefixes.h"
#include "router/routes/service.h"

namespace weft::routes {
namespace {

// A new route of the host's is noticed within this time.
constexpr std::chrono::seconds kRouteNoticed{3};
// A dead connection is closed within this time, also on a link without swift.
constexpr std::chrono::seconds kDeadConnectionClosed{75};

// That of the route's widest piece.
std::optional<IpAddr> installed_hop(const std::map<IpNet, IpAddr>& installed, const IpNet& prefix) {
  const std::pair<const IpNet, IpAddr>* widest = nullptr;
  for (const auto& route : installed) {
    const unsigned length = route.first.prefix_len();
    if (!covers(prefix, route.first) || (prefix.prefix_len() == 0 && length != 0)) continue;
    if (widest == nullptr || length < widest->first.prefix_len()) widest = &route;
  }
  return widest == nullptr ? std::nullopt : std::optional(widest->second);
}

std::vector<IpNet> prefixes_of(const RouteLine& line, const std::vector<IpNet>& ranges) {
  if (line.prefix || ranges.empty()) return {line.prefix.value_or(IpNet::all(Family::ipv4))};
  std::vector<IpNet> out;
  out.reserve(ranges.size());
  for (const IpNet& range : ranges)
    out.push_back(IpNet::all(range.family()));
  return out;
}

bool is_inside_a_route(const std::vector<RouteLine>& lines, const IpAddr& address) {
  return std::ranges::any_of(
      lines, [&](const RouteLine& line) { return line.prefix && line.prefix->contains(address); });
}

}  // namespace

Planner::Planner(TimePoint now, PeerName self, std::string nickname, RouteMemory memory)
    : self_(self), nickname_(std::move(nickname)), memory_(std::move(memory)), open_at_(now) {}

void Planner::set_routes(TimePoint now, std::vector<RouteLine> signed_lines,
                         const std::vector<RouteLine>& configured, TaggedHosts tagged) {
  const auto old_lines = std::exchange(lines_, std::move(signed_lines));
  const auto old_times = std::exchange(added_at_, {});
  for (const RouteLine& line : configured) {
    if (!line.prefix || std::ranges::count(lines_, line.prefix, &RouteLine::prefix) == 0)
      lines_.push_back(line);
  }
  for (const RouteLine& line : lines_) {
    const auto at = std::ranges::find(old_lines, line) - old_lines.begin();
    added_at_.push_back(at < std::ssize(old_times) ? old_times.begin()[at] : now);
  }
  tagged_ = std::move(tagged);
  first_decision_.clear();
}

bool Planner::update(TimePoint now, Inputs inputs) {
  inputs_ = std::move(inputs);
  previous_memory_ = std::exchange(memory_, {});
  expand_lines(now);
  Host host = protected_host(now);
  std::vector<Wanted> next = wanted(now);
  report_as_gateway(now, next);
  const bool changed =
      host != host_ || !std::ranges::equal(decisions_, next, {}, &Decision::wanted);
  if (changed) {
    host_ = std::move(host);
    decisions_ = decide(next, host_);
    routed_prefixes_.clear();
    for (const Decision& decision : decisions_) {
      const bool only_guarded = decision.state == State::gateway && !decision.next_hop;
      if (decision.is_default() || only_guarded) continue;
      std::ranges::copy(decision.pieces, std::back_inserter(routed_prefixes_));
    }
  }
  failover_.record(now, decisions_);
  return changed;
}

// Also if another host has the same nickname, so that it cannot end this host's exit route.
bool Planner::is_self(const std::string& text) const {
  const auto name = PeerName::parse(text);
  return name ? *name == self_ : text == nickname_ && tag_in(text).empty();
}

// Unknown if no single host has that nickname.
PeerName Planner::find_host(const std::string& text) const {
  if (const auto name = PeerName::parse(text)) return *name;
  if (!tag_in(text).empty()) return {};
  const auto found = trust::hosts_called(inputs_.hosts, text, [](const auto& host) {
    return trust::HostEntry{.name = host.first, .seen = {host.second.nickname}};
  });
  return found.size() == 1 ? found.front().first : PeerName();
}

// Routes name hosts by peer name, and a reinstalled host has a new one.
std::vector<PeerName> Planner::namesakes_of_absent(PeerName name) const {
  const auto known = memory_.nicknames.find(name);
  const auto present = inputs_.hosts.find(name);
  if (known == memory_.nicknames.end() || known->second.empty()) return {};
  if (present != inputs_.hosts.end() && present->second.gossip_reaches) return {};
  std::vector<PeerName> out;
  for (const auto& [other, host] : inputs_.hosts) {
    if (other != name && host.nickname == known->second) out.push_back(other);
  }
  return out;
}

std::string Planner::label_of(const std::string& text) {
  const auto name = PeerName::parse(text);
  if (!name) return printable(text);
  std::string& label = memory_.nicknames[*name];
  label = printable(inputs_.hosts[*name].nickname);
  if (label.empty()) label = previous_memory_.nicknames[*name];
  if (label.empty() && inputs_.last_nickname) label = inputs_.last_nickname(*name);
  return label.empty() ? text : label;
}

std::string Planner::client_label(const std::string& text) {
  std::string label = label_of(text);
  if (namesakes_of_absent(find_host(text)).empty()) return label;
  return text + " (an earlier " + label + ")";
}

Gateway Planner::gateway(const std::string& text) {
  const PeerName name = find_host(text);
  const MeshHost& host = inputs_.hosts[name];
  return {.name = name,
          .label = label_of(text),
          .self = name == self_,
          .reach = name == self_ ? Reach::reachable : host.frames_reach,
          .facts = host.facts,
          .replaced = !namesakes_of_absent(name).empty()};
}

// A host without a report counts, because it reports only once it finds itself among the gateways.
// This host always counts: if it withdrew its report of a failure, the others would take it again.
bool Planner::may_serve(TimePoint now, const RouteLine& line, const std::string& text) const {
  const PeerName name = find_host(text);
  if (name == self_) return true;
  const auto host = inputs_.hosts.find(name);
  if (host == inputs_.hosts.end() || host->second.frames_reach == Reach::unreachable)
    return failover_.awaits(now, name);
  const auto& facts = host->second.facts;
  if (!facts) return true;
  const IpNet prefix = prefixes_of(line, inputs_.host.ranges).front();
  return (prefix.family() == Family::ipv4 ? facts->forwards_ipv4 : facts->forwards_ipv6) &&
         std::ranges::count(facts->unreached, prefix) == 0;
}

void Planner::expand_lines(TimePoint now) {
  expanded_ = lines_;
  expand_tags(expanded_, tagged_, [&](const RouteLine& line, const std::string& host) {
    return may_serve(now, line, host);
  });
  // A host keeps its tags when it departs, but nobody expects it back.
  for (std::size_t i = 0; i < lines_.size() && inputs_.has_departed; ++i) {
    std::erase_if(expanded_[i].via, [&](const std::string& host) {
      return std::ranges::count(lines_[i].via, host) == 0 &&
             inputs_.has_departed(find_host(host)) && !may_serve(now, lines_[i], host);
    });
    if (expanded_[i].via.empty()) expanded_[i].via = lines_[i].via;
  }
}

// A connection outlives its route until it times out. It must not then count as proof that the
// default route leads to its network, or the containers' packets would leave that way.
void Planner::ignore_connections_over_own_routes(TimePoint now, Host& host) {
  using Way = Connection::Way;
  const auto earlier = std::exchange(connections_, {});
  for (Protected& peer : host.protect) {
    if (peer.role != Role::connected_peer || !is_inside_a_route(lines_, peer.address)) continue;
    const auto known = earlier.find(peer.address);
    Connection connection = known == earlier.end() ? Connection{.since = now} : known->second;
    const IpNet single = IpNet::single(peer.address);
    const bool has_own_route = has_specific_route(host, single);
    if (!has_own_route) {
      // A connection goes on if the default route takes over on the same interface.
      const OwnRoute* route = covering_route(host.routes, single);
      const bool goes_on = route != nullptr && has_specific_route(host_, single) &&
                           covering_route(host_.routes, single)->device == route->device;
      const auto doubt = connection.way == Way::own_route ? kDeadConnectionClosed : kRouteNoticed;
      if (goes_on || now >= connection.since + doubt) connection.way = Way::default_route;
    } else if (connection.way != Way::default_route) {
      connection = {.way = Way::own_route, .since = now};
    }
    connections_[peer.address] = connection;
    if (has_own_route || connection.way == Way::own_route) peer.role = Role::peer;
  }
}

// The mark outlasts the route, until a connection shows that the default route leads to the peer.
void Planner::mark_lan_peers(Host& host) {
  for (Protected& peer : host.protect) {
    if (peer.role != Role::peer || !is_inside_a_route(lines_, peer.address)) continue;
    if (previous_memory_.lan_peers.contains(peer.address) ||
        has_specific_route(host, IpNet::single(peer.address))) {
      memory_.lan_peers.insert(peer.address);
      peer.role = Role::lan_peer;
    }
  }
}

Host Planner::protected_host(TimePoint now) {
  Host host = inputs_.host;
  for (const Protected& peer : inputs_.seen_peers) {
    if (!captures(routed_prefixes_, host_.routes, peer.address)) host.protect.push_back(peer);
  }
  ignore_connections_over_own_routes(now, host);
  std::ranges::sort(host.protect);
  const auto is_repeated = [](const Protected& a, const Protected& b) {
    return a.address == b.address && to_string(a.role) == to_string(b.role);
  };
  host.protect.erase(std::unique(host.protect.begin(), host.protect.end(), is_repeated),
                     host.protect.end());
  mark_lan_peers(host);
  return host;
}

// A host that expires or is revoked loses its tags, and one that returns has another name. Neither
// may send its containers past the exit host, so it goes on using the line of its earlier word.
std::optional<std::size_t> Planner::choose_exit_line() {
  const auto is_ours = [this](const std::string& word) {
    return is_self(word) ||
           (tagged_.contains(word) && std::ranges::count(tagged_.at(word), self_.text()) != 0);
  };
  for (std::size_t i = 0; i < expanded_.size(); ++i) {
    const std::vector<std::string>& clients = expanded_[i].clients;
    if (std::ranges::none_of(clients, std::bind_front(&Planner::is_self, this))) continue;
    memory_.exit_word = *std::ranges::find_if(clients, is_ours);
    memory_.exit_client = self_;
    return i;
  }
  if (previous_memory_.exit_client == self_ && !inputs_.closed) return std::nullopt;
  for (std::size_t i = 0; i < lines_.size(); ++i) {
    if (std::ranges::count(lines_[i].clients, previous_memory_.exit_word) == 0) continue;
    memory_.exit_word = previous_memory_.exit_word;
    memory_.exit_client = previous_memory_.exit_client;
    return i;
  }
  return std::nullopt;
}

std::vector<Wanted> Planner::wanted(TimePoint now) {
  std::vector<Wanted> out;
  first_decision_.clear();
  const auto exit_line = choose_exit_line();
  for (std::size_t i = 0; i < expanded_.size(); ++i) {
    const RouteLine& line = expanded_[i];
    Wanted one{.for_us = line.prefix || i == exit_line, .masquerade = line.masquerade};
    for (const std::string& text : line.via)
      one.via.push_back(gateway(text));
    for (const std::string& text : line.clients)
      one.clients.push_back(client_label(text));
    first_decision_.push_back(out.size());
    for (const IpNet& prefix : prefixes_of(line, inputs_.host.ranges)) {
      one.prefix = prefix;
      const auto hop = decisions_.empty() ? installed_hop(inputs_.installed, prefix) : std::nullopt;
      if (hop) failover_.resume(now, prefix, *hop);
      failover_.recall(now, added_at_[i], one);
      out.push_back(one);
    }
  }
  return out;
}

// Also enters the facts in `wanted`, which would otherwise lag behind our own report.
void Planner::report_as_gateway(TimePoint now, std::vector<Wanted>& wanted) {
  if (!inputs_.closed) open_at_ = now;
  trust::GatewayFacts facts = inputs_.kernel;
  facts.blocked = facts.blocked || now >= open_at_ + kClosedReportedAfter;
  // Older versions do not read `blocked`.
  if (facts.blocked) facts.forwards_ipv4 = facts.forwards_ipv6 = false;
  const std::vector<OwnRoute>& routes = inputs_.host.routes;
  std::vector<Gateway*> own;
  hints_.clear();
  for (Wanted& one : wanted) {
    const auto self = std::ranges::find_if(one.via, &Gateway::self);
    if (self == one.via.end()) continue;
    own.push_back(&*self);
    Service service =
        check_service(one.prefix, routes, previous_memory_.needs_own_route.contains(one.prefix));
    // Whoever gives a tag may not think of this network, so a default route does not count.
    const auto line = std::ranges::find(lines_, std::optional(one.prefix), &RouteLine::prefix);
    const bool by_tag = line != lines_.end() &&
                        std::ranges::none_of(line->via, std::bind_front(&Planner::is_self, this));
    if (by_tag && service.works && !service.by_own_route) {
      service = {.hint =
                     "a gateway by tag needs a route of its own; if the default route leads there, "
                     "name this host"};
    }
    // A route that appears later may be a passing VPN's, which must not disable the only gateway.
    const bool begins = std::ranges::none_of(decisions_, [&](const Decision& last) {
      return last.wanted.prefix == one.prefix &&
             std::ranges::any_of(last.wanted.via, &Gateway::self);
    });
    if (service.needs_own_route || (service.has_inner_lan && (begins || one.via.size() > 1)))
      memory_.needs_own_route.insert(one.prefix);
    if (!service.works) facts.unreached.push_back(one.prefix);
    if (!service.hint.empty()) hints_[one.prefix] = service.hint;
  }
  for (Gateway* self : own)
    self->facts = facts;
  report_ = own.empty() ? std::nullopt : std::optional(facts);
}

Bytes Planner::applied_detail() const {
  // A reader knows the tags, but not which of their hosts this one reaches.
  std::vector<RouteLine> as_read = lines_;
  expand_tags(as_read, tagged_);
  Bytes out;
  for (std::size_t i = 0; i < first_decision_.size(); ++i) {
    const Decision& decision = decisions_[first_decision_[i]];
    const std::vector<std::string>& via = as_read[i].via;
    const auto at =
        decision.chosen ? std::ranges::find(via, expanded_[i].via[*decision.chosen]) : via.end();
    Writer(out)
        .u8(static_cast<std::uint8_t>(decision.state))
        .u8(at == via.end() ? kGatewaysMax : static_cast<std::uint8_t>(at - via.begin()));
  }
  return out;
}

std::map<PeerName, Planner::ReplacedClient> Planner::replaced_clients() const {
  std::map<PeerName, ReplacedClient> out;
  for (const RouteLine& line : expanded_) {
    const bool ours = std::ranges::count(line.via, self_.text()) != 0;
    for (const std::string& text : line.clients) {
      for (const PeerName other : namesakes_of_absent(find_host(text)))
        out[other] = {inputs_.hosts.at(other).nickname, ours ? "" : join(line.via, ",")};
    }
  }
  out.erase(self_);
  for (const RouteLine& line : expanded_) {
    for (const std::string& text : line.clients)
      out.erase(find_host(text));
  }
  return out;
}

}  // namespace weft::routes
