// SPDX-License-Identifier: Apache-2.0
#include "router/cli/names.h"

#include "base/text.h"
#include "router/client/daemon_client.h"
#include "router/dns/core/domain_name.h"

namespace weft::cli {

Answer<Names> Names::open(const Api& api) {
  auto answer = api.ask({.method = "GET", .target = "/domain", .form = {}});
  if (auto* complaint = std::get_if<Complaint>(&answer)) {
    if (complaint->status == kNotFound) {
      complaint->text = "weaver does without names on this host (--no-dns)";
    }
    return std::move(*complaint);
  }
  return Names(api, std::string(trim(std::get<std::string>(answer))));
}

Answer<std::string> Names::whole(const std::string& name) const {
  const std::string with_dot = dns::with_dot(name);
  const std::string full = dns::has_one_label(with_dot) ? with_dot + domain_ : with_dot;
  if (dns::is_domain_name(full) && dns::is_below(dns::lower_case(full), domain_)) return full;
  return Complaint{"\"" + name + "\" is no name of " + domain_ + ", so nobody would find it"};
}

std::string Names::of_container(const std::string& name) const {
  const std::string full = dns::with_dot(name);
  return dns::is_below(dns::lower_case(full), domain_) ? full : full + domain_;
}

std::optional<Complaint> Names::add(const std::string& container,
                                    const std::vector<IpNet>& addresses,
                                    const std::string& name) const {
  for (const IpNet& address : addresses) {
    auto answer = api_->send(daemon_client::add_name(container, address.addr(), name));
    if (auto* complaint = std::get_if<Complaint>(&answer)) return std::move(*complaint);
  }
  return std::nullopt;
}

void name_container(const Context& context, const Api& api, const std::string& container,
                    const std::vector<IpNet>& addresses, const std::string& wanted,
                    const std::string& own) {
  if (wanted.empty() && own.empty()) return;
  const auto tell = [&](const Complaint& complaint) {
    context.err << "weave: no name is given: " << complaint.text << "\n";
  };
  const auto opened = Names::open(api);
  if (const auto* complaint = std::get_if<Complaint>(&opened)) {
    // With --no-dns nobody expects a name that was not asked for.
    if (!wanted.empty() || complaint->status != kNotFound) tell(*complaint);
    return;
  }
  const auto& names = std::get<Names>(opened);
  const auto name =
      wanted.empty() ? Answer<std::string>(names.of_container(own)) : names.whole(wanted);
  if (const auto* complaint = std::get_if<Complaint>(&name)) return tell(*complaint);
  if (const auto wrong = names.add(container, addresses, std::get<std::string>(name))) tell(*wrong);
}

}  // namespace weft::cli
