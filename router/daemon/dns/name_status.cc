// SPDX-License-Identifier: Apache-2.0
// The part of NameService that reports its state and its health conditions.
#include <cstring>

#include "base/text.h"
#include "router/daemon/control/log.h"
#include "router/daemon/dns/name_service.h"
#include "router/daemon/status/format.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

constexpr Duration kSkewLasts = std::chrono::minutes(2);

void add_ignored_options(const std::vector<std::string>& texts, Conditions& out) {
  for (const std::string& text : texts)
    out.push_back(Condition::problem("dns-option-ignored"_code, text));
}

std::vector<std::string> without_ports(const dns::Upstream::Servers& servers) {
  std::vector<std::string> out;
  for (const io::StreamAddress& server : servers) {
    const std::string text = server.text();
    out.push_back(text.substr(0, text.rfind(':')));
  }
  return out;
}

}  // namespace

std::vector<std::string> NameService::upstream_servers(const IpAddr& client) const {
  return sockets_ ? without_ports(sockets_->servers_for(client)) : std::vector<std::string>();
}

// Once a minute, however many messages come.
void NameService::log_skew() {
  const auto& skew = peer_.names()->skew();
  const TimePoint now = loop_.now();
  if (!skew || now > skew->heard + kSkewLasts) return;
  if (skew_logged_ && now < *skew_logged_ + std::chrono::minutes(1)) return;
  skew_logged_ = now;
  log(LogLevel::warning, "dns", problems().front().text);
}

Conditions NameService::problems() const {
  Conditions out;
  const auto& skew = peer_.names()->skew();
  if (skew && loop_.now() <= skew->heard + kSkewLasts) {
    const std::string ahead = std::to_string(std::abs(skew->seconds)) + " s " +
                              (skew->seconds > 0 ? "ahead of" : "behind");
    const auto* known = peer_.node().topology().find(skew->peer);
    const std::string nickname = known == nullptr ? "" : known->nickname;
    out.push_back(Condition::problem("dns-clock-skew"_code,
                                     "names from " + peer_label(skew->peer, nickname) +
                                         " are ignored, because its clock is " + ahead +
                                         " ours; synchronize both clocks, preferably with NTP",
                                     skew->peer.text()));
  }
  if (refused_ != 0 && peer_.names()->table().full()) {
    out.push_back(Condition::problem(
        "dns-table-full"_code,
        std::to_string(refused_) +
            " DNS names of this host were refused, because there are too many names (" +
            std::to_string(dns::kEntriesOfOnePeerMax) + " per host); remove names or containers"));
  }
  if (!peer_.names()->table().fits_message() &&
      peer_.has_older_neighbor(gossip::Channel::nameserver)) {
    out.push_back(Condition::problem(
        "dns-older-neighbor"_code,
        "a neighbor runs Weave, an older Weft or --no-dns, so it carries only " +
            std::to_string(dns::kMessageEntriesMax) + " DNS names or " +
            std::to_string(dns::kMessageTextMax >> 20U) +
            " MiB of them, and some may not resolve there and behind it; upgrade it, or "
            "enable DNS there"));
  }
  add_ignored_options(options_.problems, out);
  if (!serves()) return out;
  add_ignored_options(options_.server_problems, out);
  append(out, server_problems());
  return out;
}

Conditions NameService::server_problems() const {
  Conditions out;
  for (const auto& [at, why] : closed_)
    out.push_back(Condition::problem("dns-server-down"_code, why, at.text()));
  if (sockets_ && sockets_->server().endpoints().empty() && closed_.empty() && !awaits_address_) {
    out.push_back(Condition::problem("dns-server-down"_code,
                                     "containers cannot resolve names, because the bridge has no "
                                     "address: run weave expose --no-forward"));
  }
  if (sockets_ && sockets_->resolv_conf().trouble() != 0) {
    out.push_back(Condition::problem("dns-upstream-missing"_code,
                                     "names outside " + options_.domain +
                                         " cannot be resolved: " + sockets_->resolv_conf().path() +
                                         ": " + std::strerror(sockets_->resolv_conf().trouble()) +
                                         "; see --resolv-conf"));
  } else if (sockets_ && sockets_->host_servers().empty() &&
             sockets_->resolv_conf().names_servers()) {
    out.push_back(
        Condition::problem("dns-upstream-missing"_code,
                           "names outside " + options_.domain +
                               " cannot be resolved: " + sockets_->resolv_conf().path() +
                               " has no usable DNS server other than weaver; see --resolv-conf"));
  }
  if (sockets_ && sockets_->is_exit_silent()) {
    out.push_back(
        Condition::problem("dns-exit-silent"_code,
                           "containers cannot resolve outside names, because the exit host does "
                           "not answer DNS queries; set dns = true there, and let access rules and "
                           "its firewall allow udp/53 and tcp/53 from this host"));
  }
  if (!resolver_problem_.empty())
    out.push_back(Condition::problem("dns-host-resolver"_code, resolver_problem_));
  return out;
}

// Of a host that serves DNS.
Conditions NameService::advice() const {
  Conditions out;
  if (const auto silent = without_ports(sockets_->silent_servers()); !silent.empty()) {
    out.push_back(Condition::advice(
        "dns-upstream-silent"_code,
        "names outside the mesh may not resolve, because the upstream DNS server does not answer "
        "(" +
            join(silent, ", ") + "); check that server and the path to it, or see --resolv-conf"));
  }
  if (const std::string why = is_named() ? hosts_.obstacle() : ""; !why.empty()) {
    out.push_back(
        Condition::advice("dns-host-name"_code, "this host has no DNS name, because " + why));
  }
  if (const std::string name = hosts_.hidden_entry(peer_.names()->table().living());
      !name.empty()) {
    out.push_back(Condition::advice("dns-name-hidden"_code,
                                    "the registered name " + name +
                                        " is not answered, because a host has that name; register "
                                        "another one, and remove it with weave dns-remove"));
  }
  return out;
}

std::optional<DnsStatus> NameService::status(gossip::Detail detail) const {
  if (!options_.names) return std::nullopt;
  const dns::Table& table = peer_.names()->table();
  DnsStatus out{.domain = options_.domain,
                .server = {},
                .serves = serves(),
                .upstream = {},
                .ttl = options_.ttl,
                .entries = detail == gossip::Detail::full ? peer_.names()->entries()
                                                          : std::vector<dns::Entry>(),
                .living = table.living_count(),
                .ignored = table.ignored(),
                .queries = {},
                .full = table.full(),
                .conditions = problems()};
  audit_.refresh(loop_.now(), table, out.domain);
  out.other_domains = audit_.other_domains();
  if (!audit_.shared_services().empty()) {
    out.conditions.push_back(
        Condition::advice("dns-shared-service"_code, audit_.shared_services()));
  }
  if (!out.serves && table.size() == 0 && out.conditions.empty()) return std::nullopt;
  if (const auto at = server()) out.server = at->text();
  if (!sockets_) return out;
  out.queries = sockets_->server().counters();
  out.upstream = without_ports(sockets_->host_servers());
  append(out.conditions, advice());
  if (out.upstream.empty() && !sockets_->resolv_conf().names_servers() &&
      sockets_->resolv_conf().trouble() == 0) {
    out.conditions.push_back(
        Condition::advice("dns-upstream-missing"_code,
                          sockets_->resolv_conf().path() +
                              " lists no DNS server, so containers can resolve only mesh names"));
  }
  return out;
}

}  // namespace weft::daemon
