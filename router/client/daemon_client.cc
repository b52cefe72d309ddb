// SPDX-License-Identifier: Apache-2.0
#include "router/client/daemon_client.h"

#include "base/http/http_text.h"
#include "base/text.h"

namespace weft::daemon_client {
namespace {

// Versions that know no IPv6, and Weave, ignore it.
constexpr const char* kAllFamilies = "?family=all";

std::optional<std::vector<IpNet>> parse_client_address(std::string_view body) {
  std::vector<IpNet> out;
  for (std::string_view text : split(trim(body), ' ')) {
    if (text.empty()) continue;
    const auto address = IpNet::parse(text);
    if (!address) return std::nullopt;
    out.push_back(*address);
  }
  return out;
}

HttpCall call(std::string method, std::string target) {
  HttpCall out;
  out.method = std::move(method);
  out.target = std::move(target);
  return out;
}

std::string ip_path(std::string_view ident, std::optional<Cidr> subnet) {
  return "/ip/" + percent_encode(ident) + (subnet ? "/" + subnet->text() : "");
}

std::string name_path(std::string_view container, const std::optional<IpAddr>& address) {
  return "/name/" + percent_encode(container) + (address ? "/" + address->text() : "");
}

HttpCall with_peers(HttpCall out, const std::vector<std::string>& peers) {
  for (const std::string& peer : peers)
    out.form.emplace_back("peer", peer);
  return out;
}

}  // namespace

HttpCall lookup(std::string_view ident, std::optional<Cidr> subnet) {
  return call("GET", ip_path(ident, subnet));
}

HttpCall allocate(std::string_view ident, std::optional<Cidr> subnet) {
  return call("POST", ip_path(ident, subnet) + kAllFamilies);
}

HttpCall claim(std::string_view ident, Cidr address) {
  return call("PUT", ip_path(ident, address));
}

HttpCall release(std::string_view ident, std::optional<Ipv4Addr> address) {
  return call("DELETE", ip_path(ident, std::nullopt) + (address ? "/" + address->text() : ""));
}

HttpCall default_subnet() {
  return call("GET", std::string("/ipinfo/defaultsubnet") + kAllFamilies);
}

HttpCall expose(Cidr address, Exposure how) {
  std::string query = how.skip_nat ? "?skipNAT=true" : "";
  if (!how.forward) query += how.skip_nat ? "&forward=false" : "?forward=false";
  return call("POST", "/expose/" + address.text() + query);
}

HttpCall hide(Cidr address) {
  return call("DELETE", "/expose/" + address.text());
}

HttpCall attached(std::string_view ident) {
  return call("PUT", "/attached/" + percent_encode(ident));
}

HttpCall add_name(std::string_view container, const IpAddr& address, std::string_view name) {
  HttpCall out = call("PUT", name_path(container, address));
  out.form.emplace_back("fqdn", name);
  return out;
}

HttpCall add_name(std::string_view container, const IpAddr& address, std::string_view name,
                  NameRole role) {
  HttpCall out = add_name(container, address, name);
  out.form.emplace_back("role", role.alias ? "alias" : "own");
  if (role.internal) out.form.emplace_back("internal", "true");
  return out;
}

HttpCall search_domains() {
  return call("GET", "/dns-search");
}

HttpCall remove_names(std::string_view container, const std::optional<IpAddr>& address,
                      std::string_view name) {
  return call("DELETE", name_path(container, address) +
                            (name.empty() ? "" : "?fqdn=" + percent_encode(name)));
}

HttpCall name_server() {
  return call("GET", "/dns-address");
}

HttpCall name_domain() {
  return call("GET", "/domain");
}

HttpCall connect(const std::vector<std::string>& peers, bool replace) {
  HttpCall out = with_peers(call("POST", "/connect"), peers);
  if (replace) out.form.emplace_back("replace", "true");
  return out;
}

HttpCall forget(const std::vector<std::string>& peers) {
  return with_peers(call("POST", "/forget"), peers);
}

HttpCall take_over(std::string_view peer, bool force) {
  return call("DELETE", "/peer/" + percent_encode(peer) + (force ? "?force=true" : ""));
}

std::optional<Cidr> parse_address(std::string_view body) {
  const auto spelt = parse_client_address(body);
  return spelt && AddressMapping::shown_by(*spelt) ? number_in(spelt->front()) : std::nullopt;
}

std::optional<AddressMapping> parse_mapping(std::string_view body) {
  const auto spelt = parse_client_address(body);
  return spelt ? AddressMapping::shown_by(*spelt) : std::nullopt;
}

std::optional<std::vector<Cidr>> parse_addresses(std::string_view body) {
  const auto spelt = parse_client_address(body);
  if (!spelt) return std::nullopt;
  std::vector<Cidr> out;
  for (const IpNet& address : *spelt) {
    const auto number = number_in(address);
    if (!number) return std::nullopt;
    out.push_back(*number);
  }
  return out;
}

bool is_cancelled(std::string_view body) {
  return trim(body) == "cancelled";
}

bool had_no_address(std::string_view body) {
  return body.contains("no addresses for");
}

std::uint64_t parse_taken_over(std::string_view body) {
  body = trim(body);
  return parse_u64(body.substr(0, body.find(' '))).value_or(0);
}

}  // namespace weft::daemon_client
