// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_leases.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/ident.h"
#include "router/daemon/docker/free_block.h"
#include "router/dns/core/marks.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

void ignore_outcome(const ipam::Outcome& /*unused*/) {}

std::vector<Cidr> held_by(const ipam::OwnedMap& owned, const std::string& holder) {
  const auto found = owned.find(holder);
  return found == owned.end() ? std::vector<Cidr>() : found->second;
}

}  // namespace

std::optional<Cidr> DockerLeases::free_one(unsigned prefix_len) const {
  std::vector<IpRange> ours;
  for (const ipam::RingEntryStatus& entry : peer_.allocator()->status().entries)
    if (entry.peer == peer_.node().name()) ours.push_back({entry.token, entry.token + entry.size});
  std::set<Ipv4Addr> held;
  for (const auto& [owner, addresses] : control_.owned()) {
    for (const Cidr address : addresses)
      held.insert(address.addr());
  }
  return free_block(std::move(ours), held, control_.ipam_config().default_subnet, prefix_len);
}

void DockerLeases::make_room(unsigned prefix_len, std::function<void()> then) {
  (void)control_.ask(ipam::AwaitBlock{.size = std::uint64_t{1} << (32 - prefix_len)},
                     [then = std::move(then)](const ipam::Outcome&) { then(); });
}

std::string DockerLeases::other_holder(Cidr block) const {
  for (const auto& [owner, addresses] : control_.owned()) {
    for (const Cidr address : addresses) {
      const bool ours = owner == ipam::kReservedOwner || owner == address.addr().text();
      if (!ours && block.contains(address.addr()))
        return address.addr().text() + ", held by " + owner;
    }
  }
  return "";
}

// Reserved like those of `weave ipam reserve`, which any version of weaver keeps.
void DockerLeases::reserve(Cidr block, Use use, Done done) {
  std::vector<Cidr> addresses;
  const IpRange all = block.range();
  for (Ipv4Addr address = all.start; address != all.end; address = address + 1)
    addresses.push_back(*Cidr::make(address, 32));
  claim(ipam::kReservedOwner, addresses, use,
        [this, addresses, done = std::move(done)](const Result<void, Failure>& claimed) {
          // An earlier claim may still be waiting, or have been denied.
          const auto foreign = std::ranges::find_if_not(
              addresses, [this](Cidr one) { return peer_.allocator()->gave(one.addr()); });
          if (!claimed || foreign == addresses.end()) return done(claimed);
          done(Failure{"another host owns " + foreign->addr().text() +
                       " of Docker's block; if that lasts, remove Docker's containers, and first "
                       "run weave setup docker --remove"});
        });
}

// Docker puts it on the bridge, where weaver reserves it like any other program's address.
void DockerLeases::hold_gateway(Cidr gateway, Done done) {
  if (peer_.allocator()->holder(gateway.addr()) == ipam::kReservedOwner) {
    (void)control_.ask(ipam::Release{.owner = ipam::kReservedOwner, .address = gateway.addr()},
                       ignore_outcome);
  }
  claim(std::string(kExposeIdent), {gateway}, Use::assigned, std::move(done));
}

void DockerLeases::claim(const std::string& holder, const std::vector<Cidr>& addresses, Use use,
                         Done done) {
  struct Claims {
    std::size_t open = 1;  // so that none is the last before all are asked for
    Result<void, Failure> result;
    Done done;
  };
  const auto claims = std::make_shared<Claims>();
  claims->done = std::move(done);
  const auto answered = [claims](const ipam::Outcome& outcome) {
    if (const auto* refused = std::get_if<ipam::effect::Refused>(&outcome))
      claims->result = Failure{refused->reason};
    if (--claims->open == 0) claims->done(claims->result);
  };
  std::set<std::string> waiting;
  for (const ipam::PendingStatus& pending : peer_.allocator()->status().pending_claims)
    if (pending.ident == holder) waiting.insert(pending.what);
  for (const Cidr address : addresses) {
    const std::string present = peer_.allocator()->holder(address.addr());
    if (present == holder || waiting.contains(address.text())) continue;
    // weaver has found it on the bridge, and did not know whose it was.
    if (present == address.addr().text()) {
      (void)control_.ask(ipam::Release{.owner = present, .address = address.addr()},
                         ignore_outcome);
    }
    ++claims->open;
    (void)control_.ask(ipam::Claim{.owner = holder,
                                   .address = address,
                                   .no_error_on_unknown = true,
                                   .in_use = use == Use::assigned},
                       answered);
  }
  answered(ipam::effect::Done{});
}

void DockerLeases::release(Cidr block, const std::function<void()>& done) {
  const auto open = std::make_shared<std::size_t>(1);
  const auto answered = [open, done](const ipam::Outcome&) {
    if (--*open == 0) done();
  };
  for (const Cidr address : held_by(control_.owned(), ipam::kReservedOwner)) {
    if (!block.contains(address.addr())) continue;
    ++*open;
    (void)control_.ask(ipam::Release{.owner = ipam::kReservedOwner, .address = address.addr()},
                       answered);
  }
  answered(ipam::effect::Done{});
}

void DockerLeases::set_fixed(const std::string& id, const std::set<Ipv4Addr>& addresses,
                             Done done) {
  const std::string holder = id + std::string(dns::kOfDocker);
  for (const Cidr held : held_by(control_.owned(), holder)) {
    if (addresses.contains(held.addr())) continue;
    (void)control_.ask(ipam::Release{.owner = holder, .address = held.addr()}, ignore_outcome);
  }
  std::vector<Cidr> missing;
  for (const Ipv4Addr address : addresses) {
    if (peer_.allocator()->holder(address) == holder) continue;
    missing.push_back(*Cidr::make(address, control_.ipam_config().default_subnet.prefix_len()));
  }
  // Such an address may have moved here from a stopped container, whose host still holds it.
  if (!missing.empty()) claim(holder, missing, Use::wanted, std::move(done));
}

std::set<std::string> DockerLeases::containers() const {
  std::set<std::string> out;
  for (const auto& [holder, addresses] : control_.owned()) {
    if (!holder.ends_with(dns::kOfDocker)) continue;
    const std::string id = holder.substr(0, holder.size() - dns::kOfDocker.size());
    if (is_container_id(id)) out.insert(id);
  }
  return out;
}

std::set<Ipv4Addr> DockerLeases::fixed(const std::string& id) const {
  std::set<Ipv4Addr> out;
  for (const Cidr held : held_by(control_.owned(), id + std::string(dns::kOfDocker)))
    out.insert(held.addr());
  return out;
}

}  // namespace weft::daemon
