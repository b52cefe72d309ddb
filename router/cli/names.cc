// SPDX-License-Identifier: Apache-2.0
#include "router/cli/names.h"

#include "base/plain_word.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/client/daemon_client.h"
#include "router/dns/core/domain_name.h"

namespace weft::cli {

Result<Names, Failure> Names::open(const Api& api) {
  auto answer = api.ask({.target = "/domain"});
  if (!answer && answer.error().status == kNotFound) {
    return Failure{"DNS is disabled on this host (weaver --no-dns)", kNotFound};
  }
  if (!answer) return answer.error();
  // `docker run $(weave dns-args)` would take a second word for an option.
  if (!is_plain_word(trim(*answer))) {
    return Failure{"weaver's DNS domain has special characters: " + printable(*answer)};
  }
  return Names(api, std::string(trim(*answer)));
}

Result<std::string, Failure> Names::whole(const std::string& name) const {
  const std::string with_dot = dns::with_dot(name);
  const std::string full = dns::has_one_label(with_dot) ? with_dot + domain_ : with_dot;
  if (dns::is_domain_name(full) && dns::is_below(dns::lower_case(full), domain_)) return full;
  return Failure{"\"" + name + "\" is not a valid name in the domain " + domain_};
}

std::string Names::of_container(const std::string& name) const {
  const std::string full = dns::with_dot(name);
  return dns::is_below(dns::lower_case(full), domain_) ? full : full + domain_;
}

Result<void, Failure> Names::add(const std::string& container, const std::vector<IpNet>& addresses,
                                 const std::string& name) const {
  for (const IpNet& address : addresses) {
    auto answer = api_->send(daemon_client::add_name(container, address.addr(), name));
    if (!answer) return answer.error();
  }
  return {};
}

void name_container(const Context& context, const Api& api, const std::string& container,
                    const std::vector<IpNet>& addresses, const std::string& wanted,
                    const std::string& own) {
  if (wanted.empty() && own.empty()) return;
  const auto warn = [&](const Failure& failure) {
    context.err << "weave: no DNS name was registered: " << failure.text << "\n";
  };
  const auto names = Names::open(api);
  if (!names) {
    // With --no-dns nobody expects a name that was not asked for.
    if (!wanted.empty() || names.error().status != kNotFound) warn(names.error());
    return;
  }
  const auto name = wanted.empty() ? Result<std::string, Failure>(names->of_container(own))
                                   : names->whole(wanted);
  if (!name) return warn(name.error());
  if (const auto added = names->add(container, addresses, *name); !added) warn(added.error());
}

}  // namespace weft::cli
