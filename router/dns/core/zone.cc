// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/zone.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "router/dns/core/domain_name.h"

namespace weft::dns {
namespace {

constexpr std::string_view kReverse = ".in-addr.arpa.";

constexpr std::string_view kReverse6 = ".ip6.arpa.";
// Docker also finds a container as NAME.NETWORK.
constexpr std::string_view kNetworkSuffix = "weave.";

std::size_t size_for(const Question& question, Transport transport) {
  if (transport == Transport::tcp) return kMessageMax;
  if (!question.edns) return kPlainUdpMax;
  return std::clamp<std::size_t>(question.edns->size, kPlainUdpMax,
                                 transport == Transport::local_udp ? kLocalUdpMax : kUdpMax);
}

// "9.9.32.10.in-addr.arpa." is the query for the name of 10.32.9.9. IPv6 has a label for each
// hexadecimal digit (RFC 3596).
std::optional<IpAddr> address_in(std::string_view name) {
  const bool ipv4 = name.ends_with(kReverse);
  name.remove_suffix(ipv4 ? kReverse.size() : kReverse6.size());
  std::string text;
  for (std::string_view label : split(name, '.')) {
    if (!ipv4 && label.size() != 1) return std::nullopt;
    text.insert(0, std::string(label) + (ipv4 && !text.empty() ? "." : ""));
  }
  if (ipv4) return Ipv4Addr::parse(text);
  const auto bytes = text.size() == 2 * IpAddr::kSize ? from_hex(text) : std::nullopt;
  const auto address = bytes ? IpAddr::from_wire(*bytes) : std::nullopt;
  return address && !address->is_ipv4() ? address : std::nullopt;
}

// The zone of whole labels around a range: "10.in-addr.arpa." of 10.32.0.0/12.
std::string reverse_zone(const IpNet& range) {
  const IpAddr first = range.first();
  std::string out((first.is_ipv4() ? kReverse : kReverse6).substr(1));
  if (first.is_ipv4()) {
    for (const std::byte octet : first.wire().first(range.prefix_len() / 8U))
      out.insert(0, std::to_string(std::to_integer<unsigned>(octet)) + ".");
  } else {
    for (const char digit : to_hex(first.wire()).substr(0, range.prefix_len() / 4U))
      out.insert(0, {digit, '.'});
  }
  return out;
}

}  // namespace

// A client that asks for AAAA besides A gives up if that fails in any other way than this.
Records Zone::nothing(Rcode rcode, std::string zone) const {
  return {.rcode = rcode,
          .authoritative = true,
          .addresses = {},
          .pointer = {},
          .zone = std::move(zone),
          .ttl = config_.ttl};
}

std::optional<Records> Zone::answer(const Question& question, Client client) const {
  if (question.of_class != kClassIn) return std::nullopt;
  const std::string& name = question.name;
  const std::string& domain = config_.domain;
  if (name.ends_with(kReverse) || name.ends_with(kReverse6)) return reverse(question);
  if (name == domain) return nothing(Rcode::ok, domain);
  if (is_below(name, domain)) {
    if (client == Client::searching_container) return nothing(Rcode::no_such_name, domain);
    if (auto found = look_up_host(name, question.type, client)) return found;
    if (auto found = look_up(name, question.type, domain)) return found;
    const bool exists = names_.has_below(name) ||
                        (name == std::string(kHostsZone) + domain && hosts().has_addresses());
    return nothing(exists ? Rcode::ok : Rcode::no_such_name, domain);
  }
  // Engines' resolvers ask for "web" as it was typed, and some clients for nothing else.
  if (client != Client::mesh || !has_one_label(name)) return std::nullopt;
  return look_up(name + domain, question.type, ".");
}

std::optional<Records> Zone::fallback(const Question& question, Client client,
                                      Unanswered why) const {
  const std::string& name = question.name;
  if (question.of_class != kClassIn) return std::nullopt;
  if (has_one_label(name)) {
    // Resolvers such as systemd-resolved fail every query for a name of one label.
    if (client == Client::host) return look_up(name + config_.domain, question.type, ".");
    const bool for_address = question.type == kTypeA || question.type == kTypeAaaa;
    if (client != Client::mesh || why == Unanswered::no_such_name || !for_address) {
      return std::nullopt;
    }
    return nothing(Rcode::no_such_name, ".");
  }
  // A server that has failed may know the name.
  if (client != Client::mesh || why == Unanswered::failure) return std::nullopt;
  if (const HostNames::Name* host = host_in(name, kHostsZone); host != nullptr && host->is_in_use) {
    if (host->addresses.empty()) return std::nullopt;
    return records_of(host->addresses, question.type, ".");
  }
  if (auto found = look_up(registered_name(name, config_.domain), question.type, ".")) return found;
  if (!is_below(name, kNetworkSuffix)) return std::nullopt;
  const std::string container = without_domain(name, kNetworkSuffix);
  return look_up(registered_name(container, config_.domain), question.type, ".");
}

std::optional<Records> Zone::look_up(const std::string& name, std::uint16_t type,
                                     std::string zone) const {
  const Directory::Addresses* addresses = names_.addresses(name);
  if (addresses == nullptr) return std::nullopt;
  std::vector<IpAddr> allowed;
  for (const auto& [address, holders] : *addresses)
    if (is_allowed(name, address)) allowed.push_back(address);
  if (allowed.empty()) return std::nullopt;
  return records_of(std::move(allowed), type, std::move(zone));
}

std::optional<Records> Zone::look_up_host(const std::string& name, std::uint16_t type,
                                          Client client) const {
  const std::string& domain = config_.domain;
  const std::string relative = without_domain(name, domain) + ".";
  // Only the host itself sees the mirror, because Docker copies its search list into containers.
  if (is_below(relative, kShortZone) && client == Client::host && config_.is_named &&
      config_.is_named()) {
    // The LAN may know the name too. Its answer is the better one for the host's own name, which
    // `hostname -f` looks up, and for a host that the mesh cannot reach.
    const HostNames::Name* host = host_in(relative, kShortZone);
    if (host != nullptr && host->is_online && !host->addresses.empty() &&
        host->holders.front() != config_.self)
      return records_of(host->addresses, type, domain);
    // An entry in the search domain could capture any name of the host's LAN.
    return nothing(Rcode::no_such_name, domain);
  }
  const HostNames::Name* host = host_in(relative, kHostsZone);
  if (host != nullptr && !host->addresses.empty()) return records_of(host->addresses, type, domain);
  // A resolver may append its search domain to a host's full name.
  if (host == nullptr) host = host_in(relative, std::string(kHostsZone) + domain);
  if (host != nullptr && host->is_in_use) return nothing(Rcode::no_such_name, domain);
  return std::nullopt;
}

const HostNames::Name* Zone::host_in(const std::string& name, std::string_view zone) const {
  return is_below(name, zone) ? hosts().find(without_domain(name, zone)) : nullptr;
}

const HostNames& Zone::hosts() const {
  static const HostNames kNone;
  return config_.hosts ? config_.hosts() : kNone;
}

Records Zone::records_of(std::vector<IpAddr> addresses, std::uint16_t type,
                         std::string zone) const {
  auto found = shuffled(std::move(addresses), type == kTypeA ? Family::ipv4 : Family::ipv6);
  if ((type != kTypeA && type != kTypeAaaa) || found.empty()) {
    return nothing(Rcode::ok, std::move(zone));
  }
  return Records{.rcode = Rcode::ok,
                 .authoritative = true,
                 .addresses = std::move(found),
                 .pointer = {},
                 .zone = {},
                 .ttl = config_.ttl};
}

std::optional<Records> Zone::reverse(const Question& question) const {
  const auto address = address_in(question.name);
  if (!address) return std::nullopt;
  const auto number = config_.mapping.number_of(*address);
  const bool in_range = config_.range && number && config_.range->contains(*number);
  const std::string name = name_of(*address);
  if (name.empty() && !in_range) return std::nullopt;
  const std::string zone =
      reverse_zone(in_range ? config_.mapping.in(address->family(), *config_.range)
                            : *IpNet::make(*address, address->is_ipv4() ? 24 : 120));
  if (name.empty()) return nothing(Rcode::no_such_name, zone);
  Records out = nothing(Rcode::ok, question.type == kTypePtr ? "" : zone);
  if (question.type == kTypePtr) out.pointer = name;
  return out;
}

std::string Zone::name_of(const IpAddr& address) const {
  const std::string* name = names_.name_of(address);
  if (name != nullptr && is_allowed(*name, address)) return *name;
  const std::string* label = hosts().label_of(address);
  return label == nullptr ? "" : *label + "." + std::string(kHostsZone) + config_.domain;
}

bool Zone::is_allowed(const std::string& name, const IpAddr& address) const {
  return config_.owned == nullptr || config_.owned->allows(name, address);
}

std::vector<IpAddr> Zone::shuffled(std::vector<IpAddr> addresses, Family family) const {
  std::erase_if(addresses, [family](const IpAddr& address) { return address.family() != family; });
  for (std::size_t left = addresses.size(); left > 1; --left)
    std::swap(addresses[left - 1], addresses[rng_.below(left)]);
  return addresses;
}

Zone::Verdict Zone::respond(ByteView message, Transport transport, Bytes& out,
                            Client client) const {
  const auto question = parse_question(message);
  if (!question) {
    const Errc why = question.error().code;
    if (why == Errc::truncated || why == Errc::refused) return Verdict::dropped;
    write_refusal(message, why == Errc::unsupported ? Rcode::not_implemented : Rcode::malformed,
                  out);
    return Verdict::answered;
  }
  const std::size_t size_max = size_for(*question, transport);
  if (question->edns && question->edns->version != 0) {
    write_answer(*question, nothing(Rcode::bad_version, ""), size_max, out);
    return Verdict::answered;
  }
  const auto records = answer(*question, client);
  if (!records) return Verdict::elsewhere;
  write_answer(*question, *records, size_max, out);
  return Verdict::answered;
}

std::optional<Bytes> Zone::respond_instead(ByteView message, Transport transport, Client client,
                                           Unanswered why) const {
  const auto question = parse_question(message);
  const auto records = question ? fallback(*question, client, why) : std::nullopt;
  if (!records) return std::nullopt;
  Bytes out;
  write_answer(*question, *records, size_for(*question, transport), out);
  return out;
}

bool Zone::asks_for_former_name(ByteView message, Client client, bool is_upstream_silent) const {
  if (client != Client::mesh || !config_.had_recently) return false;
  const auto question = parse_question(message);
  if (!question || (!has_one_label(question->name) && !is_upstream_silent)) return false;
  const std::string name = question->name.substr(0, question->name.find('.') + 1) + config_.domain;
  return config_.had_recently(name) && !look_up(name, question->type, config_.domain);
}

}  // namespace weft::dns
