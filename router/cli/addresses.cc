// SPDX-License-Identifier: Apache-2.0
#include "router/cli/addresses.h"

#include <algorithm>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/text.h"
#include "router/client/daemon_client.h"

namespace weft::cli {

std::optional<AddressRequest> parse_request(std::string_view text) {
  if (text.starts_with("net:")) {
    text.remove_prefix(4);
    if (text == "default") return AnyAddress{};
    auto subnet = IpNet::parse(text);
    if (!subnet) return std::nullopt;
    return AnyAddress{subnet};
  }
  if (text.starts_with("ip:")) text.remove_prefix(3);
  auto cidr = IpNet::parse(text);
  if (!cidr) return std::nullopt;
  return FixedAddress{*cidr};
}

std::optional<IpAddr> parse_bare_address(std::string_view text) {
  if (text.starts_with("ip:")) text.remove_prefix(3);
  return IpAddr::parse(text);
}

std::string lacks_length(const Api& api, const IpAddr& address) {
  auto answer = api.send(daemon_client::default_subnet());
  const auto subnet = answer ? daemon_client::parse_address(*answer) : std::nullopt;
  const bool inside = subnet && subnet->contains(address.last_32_bits());
  const unsigned length = (address.is_ipv4() ? 0 : AddressMapping::kPrefixLenMax) +
                          (inside ? subnet->prefix_len() : 24U);
  return address.text() + " lacks its prefix length: write " + address.text() + "/" +
         std::to_string(length) + (inside ? "" : ", or the length of its subnet");
}

Result<Acquired, Failure> Acquired::acquire(const Api& api, const std::string& ident,
                                            const std::vector<AddressRequest>& requests) {
  Acquired out;
  out.ident_ = ident;
  const auto mapping = api.mapping();
  if (!mapping) return mapping.error();
  out.mapping_ = *mapping;
  const std::vector<AddressRequest> any{AnyAddress{}};
  for (const AddressRequest& request : requests.empty() ? any : requests) {
    if (auto taken = out.take(api, request); !taken) {
      out.undo(api);
      return taken.error();
    }
  }
  return out;
}

Result<void, Failure> Acquired::take(const Api& api, const AddressRequest& request) {
  const auto* fixed = std::get_if<FixedAddress>(&request);
  const auto given = fixed != nullptr ? fixed->cidr : std::get<AnyAddress>(request).subnet;
  // Each refusal names the word that caused it.
  const auto refused = [&](const Failure& failure) {
    if (!given) return failure;
    const std::string word = (fixed != nullptr ? "" : "net:") + given->text();
    return Failure{word + ": " + failure.text, failure.status};
  };
  if (given && !mapping_.number_of(*given)) return Failure{mapping_.why_no_number(*given)};
  if (given && fixed == nullptr && !given->is_subnet()) {
    return Failure{
        "net:" + given->text() +
        " is not a subnet, because it has host bits set: write net:" + given->subnet().text()};
  }
  const auto subnet = given ? number_in(given->subnet()) : std::nullopt;
  auto held = api.lookup(ident_, subnet);
  if (!held) return refused(held.error());
  Cidr address;
  if (fixed != nullptr) {
    address = *number_in(fixed->cidr);
    if (auto answer = api.claim(ident_, address); !answer) return refused(answer.error());
  } else {
    auto answer = api.allocate(ident_, subnet);
    if (!answer) return refused(answer.error());
    address = *answer;
  }
  numbers_.push_back(address);
  if (std::find(held->begin(), held->end(), address) == held->end()) fresh_.push_back(address);
  return {};
}

void Acquired::undo(const Api& api) const {
  for (const Cidr& address : fresh_)
    (void)api.release(ident_, address.addr());
}

void print_addresses(const Context& context, const std::vector<IpNet>& addresses) {
  if (context.json) {
    nlohmann::json out{{"addresses", nlohmann::json::array()}};
    for (const IpNet& address : addresses)
      out["addresses"].push_back(address.text());
    context.out << dump_json(out, 4) << "\n";
    return;
  }
  std::vector<std::string> texts;
  for (const Family family : kFamilies) {
    if (!texts.empty()) break;
    for (const IpNet& address : addresses)
      if (address.family() == family) texts.push_back(address.addr().text());
  }
  if (!texts.empty()) context.out << join(texts, " ") << "\n";
}

}  // namespace weft::cli
