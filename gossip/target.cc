// SPDX-License-Identifier: Apache-2.0
#include "gossip/target.h"

#include <algorithm>
#include <limits>

#include "base/text.h"

namespace weft::gossip {

namespace {

// Maximum length of a DNS name.
constexpr std::size_t kHostMax = 253;

bool host_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
         c == '.' || c == '_';
}

bool looks_numeric(std::string_view host) {
  return host.find_first_not_of("0123456789.") == std::string_view::npos;
}

struct HostAndPort {
  std::string_view host;
  std::optional<std::string_view> port;
  bool ipv6 = false;
};

// Without brackets all of "fd99::2:6783" is the address.
Result<HostAndPort> split_port(std::string_view text) {
  constexpr auto kNone = std::string_view::npos;
  if (!text.starts_with('[')) {
    const std::size_t colon = text.find(':');
    if (colon == kNone) return HostAndPort{.host = text};
    if (text.find(':', colon + 1) != kNone) return HostAndPort{.host = text, .ipv6 = true};
    return HostAndPort{.host = text.substr(0, colon), .port = text.substr(colon + 1)};
  }
  const std::size_t end = text.find(']');
  if (end == kNone) return Error{Errc::bad_value, 0, "the bracket is not closed"};
  HostAndPort out{.host = text.substr(1, end - 1), .ipv6 = true};
  const std::string_view rest = text.substr(end + 1);
  if (rest.empty()) return out;
  if (!rest.starts_with(':')) return Error{Errc::bad_value, 0, "write [ADDRESS]:PORT"};
  out.port = rest.substr(1);
  return out;
}

// An address with a zone stays without `address`: only the host's kernel knows that interface.
Result<> take_ipv6(std::string_view host, Target& into) {
  const std::size_t percent = host.find('%');
  const std::string_view text = host.substr(0, percent);
  const auto address = IpAddr::parse(text);
  if (!address || text.find(':') == std::string_view::npos) {
    return Error{Errc::bad_value, 0, "the host is not a valid IPv6 address"};
  }
  if (percent == std::string_view::npos) {
    if (!address->is_ipv4() && address->link_local()) {
      return Error{Errc::bad_value, 0, "a link-local address needs its interface: fe80::2%eth0"};
    }
    into.address = address;
    return {};
  }
  const std::string_view zone = host.substr(percent + 1);
  if (address->is_ipv4() || zone.empty() || !std::ranges::all_of(zone, host_character)) {
    return Error{Errc::bad_value, 0, "% must separate an IPv6 address from an interface name"};
  }
  return {};
}

Result<> take_ipv4_or_name(std::string_view host, Target& into) {
  if (!std::ranges::all_of(host, host_character)) {
    return Error{Errc::bad_value, 0, "the host is neither an IPv4 address nor a name"};
  }
  into.address = IpAddr::parse(host);
  if (!into.address && looks_numeric(host)) {
    return Error{Errc::bad_value, 0, "the host is not a valid IPv4 address"};
  }
  return {};
}

}  // namespace

Result<Target> Target::parse(std::string_view text) {
  if (text.find("://") != std::string_view::npos) {
    return Error{Errc::bad_value, 0, "that is a URL; write its host alone, an address or a name"};
  }
  const auto parts = split_port(text);
  if (!parts) return parts.error();
  Target target{.text = std::string(text), .host = std::string(parts->host)};
  if (parts->port) {
    auto port = parse_u64(*parts->port);
    if (!port || *port == 0 || *port > std::numeric_limits<std::uint16_t>::max()) {
      return Error{Errc::bad_value, 0, "the port is not a number from 1 to 65535"};
    }
    target.port = static_cast<std::uint16_t>(*port);
  }
  if (parts->host.empty()) return Error{Errc::bad_value, 0, "the host is missing"};
  if (parts->host.size() > kHostMax) return Error{Errc::too_large, 0, "the host name is too long"};
  const auto taken = (parts->ipv6 ? take_ipv6 : take_ipv4_or_name)(parts->host, target);
  if (!taken) return taken.error();
  return target;
}

}  // namespace weft::gossip
