// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/name_lookup.h"

#include <algorithm>
#include <sstream>

#include "base/text.h"
#include "router/dns/core/domain_name.h"
#include "router/dns/core/message.h"

namespace weft::trace {
namespace {

void skip_dns_name(Reader& in) {
  constexpr std::uint8_t kPointer = 0xc0;
  while (const std::uint8_t size = in.u8()) {
    if (size >= kPointer) return in.skip(1);
    in.skip(size);
  }
}

}  // namespace

std::vector<std::string> names_to_query(const std::string& name, const SearchRules& search) {
  constexpr std::string_view kNdots = "ndots:";
  std::uint64_t ndots = 1;
  for (const std::string& option : search.options) {
    if (option.starts_with(kNdots)) ndots = parse_u64(option.substr(kNdots.size())).value_or(ndots);
  }
  std::vector<std::string> out;
  for (const std::string& domain : search.domains) {
    if (!name.ends_with('.')) out.push_back(join({name, domain, ""}, "."));
  }
  const bool is_qualified = static_cast<std::uint64_t>(std::ranges::count(name, '.')) >= ndots;
  out.insert(is_qualified ? out.begin() : out.end(), dns::with_dot(name));
  std::erase_if(out, [](const std::string& one) { return !dns::is_domain_name(one); });
  return out;
}

std::vector<IpAddr> addresses_in_hosts_file(std::string_view text, std::string_view name) {
  std::vector<IpAddr> out;
  for (const std::string_view line : split(text, '\n')) {
    std::istringstream words(dns::lower_case(line.substr(0, line.find('#'))));
    std::string word;
    words >> word;
    const auto address = IpAddr::parse(word);
    while (address && words >> word) {
      if (word == dns::lower_case(name)) out.push_back(*address);
    }
  }
  return out;
}

std::string proxy_variable_for(std::string_view environment, std::string_view name) {
  const std::string dotted = "." + dns::lower_case(name);
  std::string out;
  for (const std::string_view entry : split(environment, '\0')) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string_view::npos) continue;
    const std::string key = dns::lower_case(entry.substr(0, equals));
    const std::string value = dns::lower_case(entry.substr(equals + 1));
    if (!value.empty() && (key == "http_proxy" || key == "https_proxy" || key == "all_proxy"))
      out = entry.substr(0, equals);
    if (key != "no_proxy") continue;
    for (const std::string_view part : split(value, ',')) {
      std::string_view exempt = trim(part);
      if (exempt == "*") return "";
      exempt.remove_prefix(std::min(exempt.find_first_not_of("*."), exempt.size()));
      if (dotted.ends_with("." + std::string(exempt.substr(0, exempt.find(':'))))) return "";
    }
  }
  return out;
}

Bytes write_dns_query(std::uint16_t id, std::string_view name, Family family) {
  constexpr std::uint16_t kRecursionDesired = 0x0100;
  Bytes out;
  Writer writer(out);
  writer.u16(id).u16(kRecursionDesired).u16(1).zeros(6);
  for (const std::string_view label : split(name, '.'))
    writer.u8(static_cast<std::uint8_t>(label.size())).bytes(as_bytes(label));
  writer.u16(family == Family::ipv4 ? dns::kTypeA : dns::kTypeAaaa).u16(dns::kClassIn);
  return out;
}

DnsAnswer parse_dns_answer(ByteView message) {
  if (message.size() < dns::kHeaderSize) return {.failed = true};
  const dns::Rcode code = dns::rcode_of(message);
  DnsAnswer out{.failed = code != dns::Rcode::ok && code != dns::Rcode::no_such_name};
  const std::size_t count = std::min<std::size_t>(load_u16(message.subspan(6)), kAnswerRecordsMax);
  Reader in(message.subspan(dns::kHeaderSize));
  skip_dns_name(in);
  in.skip(4);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) {
    skip_dns_name(in);
    const std::uint16_t type = in.u16();
    in.skip(6);
    const auto address = IpAddr::from_wire(in.take(in.u16()));
    if (address && (type == dns::kTypeA || type == dns::kTypeAaaa))
      out.addresses.push_back(*address);
  }
  return out;
}

}  // namespace weft::trace
