// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_service.h"

#include <utility>
#include <vector>

#include "router/daemon/api/local_api.h"
#include "router/daemon/docker/free_block.h"
#include "router/daemon/log.h"

namespace weft::daemon {

// Requests for a block's addresses, under way together.
struct DockerService::Claims {
  std::size_t open = 1;  // so that none is the last before all are asked for
  std::vector<Ipv4Addr> fresh;
  std::vector<Ipv4Addr> living;  // of containers that weaver has found on the bridge
  std::string why_not;
  Done done;
};

DockerService::DockerService(const Parts& parts)
    : options_(parts.options),
      self_(parts.self),
      loop_(parts.loop),
      control_(parts.control),
      network_(parts.network),
      names_(parts.names),
      state_(parts.state),
      setup_(parts.stored.docker) {
  follow();
}

void DockerService::follow() {
  if (!setup_.block || !options_.ipam || !options_.dns.names || following_) return;
  following_ =
      std::make_unique<DockerNames>(DockerNames::Parts{.loop = loop_,
                                                       .names = names_,
                                                       .self = self_,
                                                       .api = options_.docker_api,
                                                       .range = options_.ipam->range.range()});
}

std::optional<DockerStatus> DockerService::status() const {
  if (!setup_.block) return std::nullopt;
  return DockerStatus{.api = options_.docker_api,
                      .block = *setup_.block,
                      .follows = following_ && following_->follows()};
}

DockerPlace DockerService::place() const {
  const Cidr subnet = control_.ipam_config().default_subnet;
  DockerPlace out{.api = options_.docker_api,
                  .plugin = local_socket_path(options_.db_prefix),
                  .bridge = options_.bridge,
                  .mtu = network_.mtu(),
                  .subnet = subnet,
                  .gateway = {},
                  .block = setup_.block,
                  .servers = setup_.servers};
  for (const Exposed& e : network_.exposed())
    if (!out.gateway && subnet.contains(e.address.addr())) out.gateway = e.address.addr();
  return out;
}

void DockerService::set_up(const DockerWish& wish, Done done) {
  DockerSetup wanted = setup_;
  if (!wish.servers.empty()) wanted.servers = wish.servers;
  if (setup_.block && (!wish.block || wish.block == setup_.block)) {
    // An older weaver or `weave ipam release` may have let go of some.
    return claim(*setup_.block, [this, wanted, done](const std::string& why_not) {
      why_not.empty() ? keep(wanted, done) : done(why_not);
    });
  }
  if (setup_.block) {
    return done("Docker's containers have addresses of " + setup_.block->text() + " already");
  }
  names_.need_address([this, wish, wanted, done = std::move(done)]() mutable {
    if (setup_.block) return set_up(wish, done);  // by another request, meanwhile
    wanted.block = wish.block ? wish.block : free_one(wish.prefix_len);
    if (!wanted.block) {
      return done(
          "this host's share of addresses has no free block of that size: see weave "
          "status ipam, and ask for a smaller one, such as --size 26");
    }
    claim(*wanted.block, [this, wanted, done](const std::string& why_not) {
      if (!why_not.empty()) return done(why_not);
      log(LogLevel::info, "docker", "Docker gives out the addresses of " + wanted.block->text());
      keep(wanted, done);
    });
  });
}

// What is not stored would be forgotten at a restart, and Docker's names with it.
void DockerService::keep(const DockerSetup& setup, const Done& done) {
  const DockerSetup before = setup_;
  if (setup == before) {
    follow();
    return done("");
  }
  change_setup(setup);
  state_.when_settled([this, before, done](bool stored) {
    if (stored) {
      follow();
      return done("");
    }
    const std::string why = state_.problem();
    if (!before.block) return take_back([done, why] { done(why); });
    change_setup(before);
    done(why);
  });
}

void DockerService::change_setup(const DockerSetup& setup) {
  setup_ = setup;
  state_.set(StateWriter::Setting::docker,
             [setup](Store& store) { return store.set_docker(setup); });
}

std::optional<Cidr> DockerService::free_one(unsigned prefix_len) const {
  std::vector<IpRange> ours;
  const Snapshot now = control_.snapshot();
  for (const ipam::RingEntryStatus& entry : now.ipam->entries)
    if (entry.peer == self_) ours.push_back({entry.token, entry.token + entry.size});
  std::set<Ipv4Addr> held;
  for (const auto& [owner, addresses] : control_.owned()) {
    for (const Cidr address : addresses)
      held.insert(address.addr());
  }
  return free_block(std::move(ours), held, control_.ipam_config().default_subnet, prefix_len);
}

std::set<Ipv4Addr> DockerService::reserved() const {
  std::set<Ipv4Addr> out;
  const auto held = control_.owned().find(ipam::kReservedOwner);
  if (held == control_.owned().end()) return out;
  for (const Cidr address : held->second)
    out.insert(address.addr());
  return out;
}

std::string DockerService::other_holder(Cidr block) const {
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
void DockerService::claim(Cidr block, Done done) {
  if (claiming_) return done("another run of weave setup docker is under way");
  if (const std::string other = other_holder(block); !other.empty()) {
    return done("Docker may not have the addresses of " + block.text() + ": among them is " +
                other);
  }
  claiming_ = true;
  auto claims = std::make_shared<Claims>();
  claims->done = std::move(done);
  const auto answered = [this, claims] {
    if (--claims->open != 0) return;
    claiming_ = false;
    if (!claims->why_not.empty()) {
      for (const Ipv4Addr address : claims->fresh) {
        (void)control_.ask(ipam::Release{.owner = ipam::kReservedOwner, .address = address},
                           [](const ipam::Outcome&) {});
      }
      for (const Ipv4Addr address : claims->living) {
        (void)control_.ask(ipam::Claim{.owner = address.text(),
                                       .address = *Cidr::make(address, 32),
                                       .no_error_on_unknown = true},
                           [](const ipam::Outcome&) {});
      }
    }
    claims->done(claims->why_not);
  };
  const std::set<Ipv4Addr> before = reserved();
  const IpRange all = block.range();
  for (Ipv4Addr address = all.start; address != all.end; address = address + 1) {
    if (before.contains(address)) continue;
    // Of a container whose network is older than our state: weaver has found it on the bridge.
    if (control_.owned().contains(address.text())) {
      claims->living.push_back(address);
      (void)control_.ask(ipam::Release{.owner = address.text(), .address = address},
                         [](const ipam::Outcome&) {});
    }
    ++claims->open;
    (void)control_.ask(ipam::Claim{.owner = ipam::kReservedOwner,
                                   .address = *Cidr::make(address, 32),
                                   .no_error_on_unknown = true},
                       [claims, address, answered](const ipam::Outcome& outcome) {
                         if (const auto* refused = std::get_if<ipam::effect::Refused>(&outcome)) {
                           claims->why_not = refused->reason;
                         } else {
                           claims->fresh.push_back(address);
                         }
                         answered();
                       });
  }
  answered();
}

void DockerService::take_back(std::function<void()> done) {
  if (following_) following_->remove_all();
  following_.reset();
  if (!setup_.block) return done();
  const std::set<Ipv4Addr> held = reserved();
  const Cidr block = *setup_.block;
  change_setup({});
  auto open = std::make_shared<std::size_t>(1);
  const auto answered = [open, done = std::move(done)] {
    if (--*open == 0) done();
  };
  for (const Ipv4Addr address : held) {
    if (!block.contains(address)) continue;
    ++*open;
    (void)control_.ask(ipam::Release{.owner = ipam::kReservedOwner, .address = address},
                       [answered](const ipam::Outcome&) { answered(); });
  }
  answered();
}

}  // namespace weft::daemon
