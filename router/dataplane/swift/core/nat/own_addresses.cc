// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/nat/own_addresses.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/private_address.h"

namespace weft::swift {
namespace {

constexpr std::uint16_t kPortMin = 1024;

bool lies_in(Ipv4Addr ip, std::uint32_t network, unsigned prefix) {
  return Cidr::make({network}, prefix)->contains(ip);
}

// 2000::/3
bool lies_in_global_unicast(const IpAddr& ip) {
  return (ip.octets()[0] >> 5) == std::byte{1};
}

bool is_unicast(const IpAddr& address) {
  // The rest of IPv6 includes ways to write IPv4, such as 64:ff9b::/96.
  if (!address.is_ipv4()) return lies_in_global_unicast(address) || is_private_address(address);
  const Ipv4Addr ip = address.last_32_bits();
  return !lies_in(ip, 0, 8) && !lies_in(ip, 0x7f000000, 8) && !lies_in(ip, 0xa9fe0000, 16) &&
         ip.value < 0xe0000000;
}

}  // namespace

void OwnAddresses::on_asked(TimePoint now, std::size_t asked, std::vector<IpAddr> local) {
  until_ = now + (asked > 0 ? Duration(kPatience) : Duration::zero());
  missing_ = asked;
  local_ = std::move(local);
  fresh_.clear();
}

void OwnAddresses::on_seen(Endpoint seen) {
  if (missing_ == 0) return;
  --missing_;
  const bool known = std::ranges::find(fresh_, seen) != fresh_.end();
  if (!known && fresh_.size() < kSeenMax) fresh_.push_back(seen);
}

bool OwnAddresses::take_retry(TimePoint now) {
  const bool timed_out = until_ && now >= *until_ && missing_ > 0;
  if (!timed_out || !seen_.empty() || !fresh_.empty() || retries_ == kRetriesMax) return false;
  ++retries_;
  until_ = now + kPatience;
  return true;
}

bool OwnAddresses::take_complete(TimePoint now) {
  if (!until_ || (missing_ > 0 && now < *until_)) return false;
  until_.reset();
  // If all neighbors are late, what they saw before is the best guess.
  if (std::exchange(missing_, 0) == 0 || !fresh_.empty()) seen_ = std::exchange(fresh_, {});
  return true;
}

Candidates OwnAddresses::candidates() const {
  Candidates all;
  for (const Endpoint seen : seen_)
    all.add(seen, true);
  for (const IpAddr& ip : local_) {
    if (ip.is_ipv4() || !ip.link_local()) all.add({ip, port_}, false);
  }
  for (const IpNet& subnet : subnets_) {
    if (std::ranges::count(local_, subnet.addr()) == 0) all.add({subnet.addr(), port_}, false);
  }
  return all;
}

bool OwnAddresses::may_be_host(Endpoint address) const {
  return address.port >= kPortMin && families_.has(address.ip.family()) && is_unicast(address.ip) &&
         std::ranges::none_of(pods_, [&](const IpNet& net) { return net.contains(address.ip); }) &&
         std::ranges::find(local_, address.ip) == local_.end();
}

bool OwnAddresses::same_outside(const Candidates& theirs) const {
  return std::ranges::any_of(theirs.outside(), [this](Endpoint they) {
    return std::ranges::find(seen_, they.ip, &Endpoint::ip) != seen_.end();
  });
}

std::vector<Endpoint> OwnAddresses::worth_trying(const Candidates& theirs) const {
  std::vector<Endpoint> good;
  for (const Endpoint address : theirs.outside()) {
    if (may_be_host(address)) good.push_back(address);
  }
  const bool one_site = same_outside(theirs);
  for (const Endpoint address : theirs.local()) {
    if (!may_be_host(address)) continue;
    const auto has_it = [&](const IpNet& subnet) {
      return subnet.contains(address.ip);
    };
    // The first echo decides, so the LAN gets a head start.
    if (std::ranges::any_of(subnets_, has_it)) {
      std::erase(good, address);
      good.insert(good.begin(), address);
    } else if (one_site || !is_private_address(address.ip)) {
      good.push_back(address);
    }
  }
  return good;
}

bool lacks_public_address(const Candidates& host, const Candidates& other) {
  const auto is_public = [](Endpoint seen) {
    return !is_private_address(seen.ip);
  };
  return std::ranges::none_of(host.outside(), is_public) &&
         std::ranges::any_of(other.outside(), is_public);
}

bool keeps_port(const Candidates& candidates) {
  const auto local = candidates.local();
  return local.empty() || std::ranges::all_of(candidates.outside(), [&](Endpoint seen) {
           return seen.port == local.front().port;
         });
}

}  // namespace weft::swift
