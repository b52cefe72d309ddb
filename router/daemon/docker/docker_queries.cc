// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_queries.h"

#include <utility>

#include "router/daemon/control/log.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/nft_elements.h"

namespace weft::daemon {
namespace {

// Without further queries nobody knows whether the firewall was changed.
constexpr Duration kDropRememberedFor = std::chrono::minutes(5);

}  // namespace

void DockerQueries::keep(TimePoint now, const std::optional<linux_net::DnsRules>& wanted) {
  using linux_net::kDnsTable;
  using linux_net::NftFamily;
  auto nft = linux_net::Nft::open();
  if (!nft) return;
  if (!wanted) {
    applied_.reset();
    dropped_at_.reset();
    const auto chains = nft->elements().chains(NftFamily::ip, kDnsTable);
    if (chains && !chains->empty()) (void)nft->delete_table(NftFamily::ip, kDnsTable);
    return;
  }
  // In this order, queries that come between two readings cannot look like lost ones.
  const auto arrived =
      nft->elements().counts(NftFamily::ip, kDnsTable, linux_net::kDnsArrivedChain);
  const auto passed = nft->elements().counts(NftFamily::ip, kDnsTable, linux_net::kDnsPassedChain);
  const bool present = applied_ && arrived && passed && arrived->rules != 0 && passed->rules != 0;
  if (present) {
    // A lookup is at least two queries; one may be on its way between the chains.
    const bool lost =
        arrived->packets > passed->packets + (arrived_ > passed_ ? arrived_ - passed_ : 0) + 1;
    const bool works = !lost && passed->packets > passed_;
    arrived_ = arrived->packets;
    passed_ = passed->packets;
    if (lost) dropped_at_ = now;
    if (works || (dropped_at_ && now - *dropped_at_ > kDropRememberedFor)) dropped_at_.reset();
  }
  const bool renews = present && applied_ == wanted;
  if (!renews) arrived_ = passed_ = 0;
  const std::string commands =
      renews ? linux_net::render_dns_renewal(*wanted) : linux_net::render_dns_rules(*wanted);
  const auto done = nft->apply(commands);
  applied_ = done ? wanted : std::nullopt;
  if (!std::exchange(failed_, !done) && !done) {
    log(LogLevel::warning, "docker",
        "cannot set the nftables rules for DNS queries: " + done.error().text);
  }
}

}  // namespace weft::daemon
