// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/bridge_address.h"

#include <algorithm>
#include <string>

#include "base/ident.h"
#include "router/daemon/control/log.h"
#include "router/daemon/control/name_control.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

struct BridgeMove {
  Control& control;
  const peer::Peer& peer;
  AddressMapping mapping;
  Exposed lost;
  std::string bridge{kExposeIdent};

  void begin() const {
    const Cidr subnet = *Cidr::make(lost.address.first(), lost.address.prefix_len());
    for (const Cidr held : control.owned().at(bridge)) {
      if (subnet.contains(held.addr()) && peer.allocator()->gave(held.addr())) return finish(held);
    }
    (void)control.ask(ipam::Allocate{kNextExposeIdent, subnet},
                      [*this](const ipam::Outcome& outcome) {
                        if (const auto* got = std::get_if<ipam::effect::Allocated>(&outcome))
                          claim(got->address);
                      });
  }

  void claim(Cidr next) const {
    (void)control.ask(ipam::Release{.owner = kNextExposeIdent}, [](const ipam::Outcome&) {});
    if (!peer.denied().contains(lost.address.addr())) return;
    (void)control.ask(ipam::Claim{.owner = bridge, .address = next},
                      [*this, next](const ipam::Outcome& outcome) {
                        if (std::holds_alternative<ipam::effect::Done>(outcome)) finish(next);
                      });
  }

  void finish(Cidr next) const {
    const Ipv4Addr old = lost.address.addr();
    copy_names(next.addr());
    (void)control.hide(lost.address);  // an earlier run may have done that
    if (const auto done = control.expose(next, lost.skip_nat); !done)
      return log(LogLevel::warning, "ipam", "cannot expose a new address: " + done.error().text);
    log(LogLevel::warning, "ipam",
        old.text() + " is another host's now: exposed " + next.text() + " instead");
    (void)control.ask(ipam::Release{.owner = bridge, .address = old}, [](const ipam::Outcome&) {});
  }

  // Those of `weave expose -h`. The service logs a refusal.
  void copy_names(Ipv4Addr next) const {
    if (control.names() == nullptr) return;
    for (const dns::Entry& entry : peer.names()->table().entries_of(peer.node().name())) {
      if (!entry.registered() || entry.container != bridge ||
          entry.address.last_32_bits() != lost.address.addr())
        continue;
      for (const IpAddr& address : mapping.of(next))
        (void)control.names()->add_name(bridge, address, entry.name, [] {});
    }
  }
};

}  // namespace

void replace_denied_bridge_address(TimePoint now, Control& control, const peer::Peer& peer,
                                   const std::vector<Exposed>& exposed,
                                   const AddressMapping& mapping) {
  if (peer.allocator() == nullptr) return;
  const ipam::OwnedMap& owned = control.owned();
  if (owned.contains(kNextExposeIdent))  // after a crash
    (void)control.ask(ipam::Release{.owner = kNextExposeIdent}, [](const ipam::Outcome&) {});
  if (owned.size() != 1 || owned.begin()->first != kExposeIdent || !peer.why_barred(now).empty() ||
      peer.allocator()->load().allocates != 0)
    return;
  for (const Cidr address : owned.begin()->second) {
    if (!peer.denied().contains(address.addr())) continue;
    const auto known = std::ranges::find(exposed, address, &Exposed::address);
    const Exposed lost = known == exposed.end() ? Exposed{.address = address} : *known;
    return BridgeMove{control, peer, mapping, lost}.begin();
  }
}

}  // namespace weft::daemon
