// SPDX-License-Identifier: Apache-2.0
#include "router/routes/route_list.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/printable.h"
#include "base/text.h"
#include "base/word_lists.h"

namespace weft::routes {
namespace {

constexpr std::size_t kQuotedMax = 80;
constexpr std::size_t kErrorsMax = 8;
// No gateway could forward to these.
constexpr std::array<std::string_view, 7> kUnroutable{
    "0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/96", "fe80::/10", "ff00::/8"};

std::string excerpt(std::string_view text) {
  return "'" + printable(text.substr(0, kQuotedMax)) + "'";
}

Result<std::vector<std::string>, Failure> parse_hosts(std::string_view text) {
  std::vector<std::string> hosts;
  for (const std::string_view host : split(text, ',')) {
    if (host.empty()) return Failure{"the list " + excerpt(text) + " has an empty host name"};
    hosts.emplace_back(host);
  }
  return hosts;
}

// Adds the hosts that get one of the `room` places to `skipped`, and returns them in their order.
std::vector<std::string> take_hosts(const std::vector<std::string>& hosts, std::size_t room,
                                    const std::function<bool(const std::string&)>& is_preferred,
                                    std::set<std::string>& skipped) {
  std::set<std::size_t> taken;
  for (const bool takes_any : {!is_preferred, true}) {
    for (std::size_t i = 0; i < hosts.size() && taken.size() < room; ++i) {
      if ((takes_any || is_preferred(hosts[i])) && skipped.insert(hosts[i]).second) taken.insert(i);
    }
  }
  std::vector<std::string> out;
  out.reserve(taken.size());
  for (const std::size_t i : taken)
    out.push_back(hosts[i]);
  return out;
}

std::vector<std::string> expand_hosts(
    const std::vector<std::string>& words, const TaggedHosts& tagged, std::set<std::string> skipped,
    std::size_t size_max, const std::function<bool(const std::string&)>& is_preferred = {}) {
  skipped.insert(words.begin(), words.end());
  std::vector<std::string> out;
  std::size_t later_words = words.size();
  for (const std::string& word : words) {
    --later_words;
    const std::size_t before = out.size();
    if (const auto hosts = tagged.find(word); hosts != tagged.end()) {
      const std::size_t room = size_max - std::min(size_max, before + later_words);
      std::ranges::move(take_hosts(hosts->second, room, is_preferred, skipped),
                        std::back_inserter(out));
    }
    if (out.size() == before) out.push_back(word);
  }
  return out;
}

}  // namespace

std::string RouteLine::text() const {
  return destination() + " via " + join(via, ",") +
         (clients.empty() ? "" : " for " + join(clients, ",")) +
         (masquerade ? "" : " no-masquerade");
}

Result<std::optional<IpNet>, Failure> parse_destination(std::string_view text) {
  if (text == "default") return std::optional<IpNet>();
  if (const auto address = IpAddr::parse(text)) {
    return Failure{excerpt(text) + " has no prefix length; for this one address, write " +
                   IpNet::single(*address).text()};
  }
  const auto prefix = IpNet::parse(text);
  if (!prefix) return Failure{excerpt(text) + " is not a prefix, such as 192.168.2.0/24"};
  if (prefix->prefix_len() == 0) {
    return Failure{prefix->text() + " would capture all traffic; for an exit host, write default"};
  }
  if (!prefix->is_subnet()) {
    return Failure{prefix->text() + " has host bits set; write " + prefix->subnet().text() +
                   " for the network, or " + IpNet::single(prefix->addr()).text() +
                   " for the one address"};
  }
  for (const std::string_view special : kUnroutable) {
    const auto block = IpNet::parse(special);
    if (!block || !block->overlaps(*prefix)) continue;
    return Failure{prefix->text() + " cannot be routed, because it overlaps the reserved range " +
                   std::string(special)};
  }
  return prefix;
}

Result<RouteLine, Failure> parse_route_line(std::string_view text) {
  std::vector<std::string> words = split_lists(trim(text));
  RouteLine line;
  if (!words.empty() && words.back() == "no-masquerade") {
    line.masquerade = false;
    words.pop_back();
  }
  const bool has_clients = words.size() == 5 && words[3] == "for";
  if ((words.size() != 3 && !has_clients) || words[1] != "via") {
    return Failure{excerpt(text) + " is not a route, such as '192.168.2.0/24 via host1,host2'"};
  }
  const auto prefix = parse_destination(words[0]);
  if (!prefix) return prefix.error();
  line.prefix = *prefix;
  auto via = parse_hosts(words[2]);
  if (!via) return via.error();
  line.via = std::move(*via);
  if (line.via.size() > kGatewaysMax) return Failure{"a route has at most 8 gateways"};
  if (has_clients == line.prefix.has_value() || (has_clients && !line.masquerade)) {
    return Failure{excerpt(text) +
                   ": only a default route has 'for HOST', which it needs, and it is always "
                   "masqueraded"};
  }
  if (!has_clients) return line;
  auto clients = parse_hosts(words[4]);
  if (!clients) return clients.error();
  line.clients = std::move(*clients);
  return line;
}

RouteList parse_route_list(std::string_view text) {
  std::string lines(text);
  std::ranges::replace(lines, ';', '\n');
  RouteList list;
  const auto refuse = [&list](std::string why) {
    if (list.errors.size() < kErrorsMax) list.errors.push_back(std::move(why));
  };
  for (const std::string_view one : split(lines, '\n')) {
    if (trim(one).empty()) continue;
    auto line = parse_route_line(one);
    if (!line) {
      refuse(line.error().text);
    } else if (line->prefix &&
               std::ranges::count(list.lines, line->prefix, &RouteLine::prefix) != 0) {
      refuse(line->destination() + " is listed twice");
    } else if (list.lines.size() == kRoutesMax) {
      refuse("there are more than 256 routes");
      break;
    } else {
      list.lines.push_back(std::move(*line));
    }
  }
  return list;
}

std::string write_route_list(const std::vector<RouteLine>& lines) {
  std::string text;
  for (const RouteLine& line : lines)
    text += line.text() + "\n";
  return text;
}

void expand_tags(std::vector<RouteLine>& lines, const TaggedHosts& tagged,
                 const MayServe& may_serve) {
  std::set<std::string> clients, exits;
  for (const RouteLine& line : lines)
    clients.insert(line.clients.begin(), line.clients.end());
  for (RouteLine& line : lines) {
    line.via = expand_hosts(
        line.via, tagged, line.prefix ? std::set<std::string>() : clients, kGatewaysMax,
        [&](const std::string& host) { return !may_serve || may_serve(line, host); });
    if (!line.prefix) exits.insert(line.via.begin(), line.via.end());
  }
  // A route that names a host wins over one for its tag.
  exits.merge(clients);
  for (RouteLine& line : lines) {
    // The tags stay, for the listing.
    for (std::string& host : expand_hosts(line.clients, tagged, exits, SIZE_MAX)) {
      if (exits.insert(host).second) line.clients.push_back(std::move(host));
    }
  }
}

}  // namespace weft::routes
