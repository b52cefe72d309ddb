// SPDX-License-Identifier: Apache-2.0
// DEL: removes the link first, then releases the address, so that no address is free while a
// container still uses it. Things that are gone already are a success. Releases that the daemon
// cannot be told now are queued on disk.
#include "plugin/cni/container_names.h"
#include "plugin/cni/core/naming.h"
#include "plugin/cni/core/plan.h"
#include "plugin/cni/default_route.h"
#include "plugin/cni/delegate.h"
#include "plugin/cni/guarding.h"
#include "plugin/cni/verbs.h"
#include "router/host/linux/link.h"
#include "router/host/linux/netns.h"
#include "router/host/linux/pod_link.h"

namespace weft::cni {

namespace {

namespace net = linux_net;

Fault unplug_fault(const std::string& link, const Error& error) {
  return {FaultCode::try_again, "removing " + link + ": " + to_string(error),
          "its address is kept until the interface is gone"};
}

// Whether an ADD of ours made that interface. Without a record, only a port of our bridge is ours.
bool is_ours(const Call& call, const std::optional<AttachmentRecord>& record,
             const std::string& netns, const std::string& ifname) {
  if (record) return true;
  auto interfaces = net::pod_interfaces(netns, call.conf.bridge);
  if (!interfaces) return false;
  for (const net::PodInterface& interface : *interfaces) {
    if (interface.name == ifname) return true;
  }
  return false;
}

// Whether the namespace exists and is not the host's own, whose interfaces must not be touched.
bool is_container(const std::string& netns) {
  if (netns.empty()) return false;
  auto ns = net::NetNs::open(netns);
  auto own = net::NetNs::current();
  return ns && own && !ns->same_as(*own);
}

// Whether another container has that name by now. Ours may have gone with its namespace long ago.
bool is_anothers(const Call& call, const Attachment& ours, const std::string& host_link) {
  for (const AttachmentRecord& record : call.state.attachments()) {
    if (record.host_link == host_link && record.attachment != ours) return true;
  }
  return false;
}

// The numbers in the addresses of the interface that is about to go.
std::vector<Cidr> addresses_of(const Call& call, const std::optional<AttachmentRecord>& record) {
  if (!is_container(call.env.netns)) return {};
  const std::string guest = record ? record->guest_link : interface_name(call.conf, call.env);
  auto interfaces = net::pod_interfaces(call.env.netns, call.conf.bridge);
  if (!interfaces) return {};
  for (net::PodInterface& interface : *interfaces)
    if (interface.name == guest) return numbers_in(interface.addresses);
  return {};
}

void release_found(const Call& call, const std::vector<Cidr>& found, const Deadline& deadline) {
  for (const Cidr address : found)
    call.client(deadline).release_unnamed(address.addr());
}

}  // namespace

Result<void, Fault> unplug(const Call& call, const std::optional<AttachmentRecord>& record,
                           const std::string& netns) {
  const std::string guest = record ? record->guest_link : interface_name(call.conf, call.env);
  const bool present = is_container(netns);
  if (present && is_ours(call, record, netns, guest)) {
    if (auto gone = net::detach_pod(netns, guest); !gone) return unplug_fault(guest, gone.error());
  }
  // The other end disappears with it, unless a process that we cannot see keeps the namespace
  // alive.
  if (present && !record) return {};
  const std::string host = record ? record->host_link : host_link_of(call.attachment());
  auto nl = net::Netlink::open();
  if (!nl) return unplug_fault(host, nl.error());
  if (!net::find_link(*nl, host)) return {};
  if (is_anothers(call, record ? record->attachment : call.attachment(), host)) return {};
  auto gone = net::delete_link_if_present(*nl, host);
  if (!gone) return unplug_fault(host, gone.error());
  return {};
}

void withdraw_policies(const Call& call, const std::optional<AttachmentRecord>& record) {
  const auto policies = call.policies();
  if (!policies) return;
  policies->withdraw(record ? record->host_link : host_link_of(call.attachment()));
}

Result<void, Fault> release_or_queue(const Call& call, const std::string& ident,
                                     const Deadline& deadline, const std::vector<Cidr>& found) {
  auto released = call.client(deadline).release(ident);
  if (released) {
    if (!*released) release_found(call, found, deadline);
    return {};
  }
  if (call.state.queue_release(ident)) {
    call.note("the release of " + ident +
              " is queued until the daemon responds: " + released.error().msg);
    return {};
  }
  return Fault{FaultCode::try_again,
               released.error().msg + "; and the release of " + ident + " could not be queued",
               "make the state directory writable, or start weaver"};
}

void catch_up(const Call& call) {
  const Deadline deadline(call.timeouts.catch_up);
  call.state.catch_up([&](const std::string& ident) {
    if (deadline.passed()) return StateDir::Released::stop;
    auto released = call.client(deadline).release(ident);
    if (released) return StateDir::Released::yes;
    return released.error().code == FaultCode::address ? StateDir::Released::not_this_one
                                                       : StateDir::Released::stop;
  });
}

Result<void, Fault> del(const Call& call) {
  const Deadline deadline(call.timeouts.del_total);
  const auto record = call.state.recall(call.attachment());
  const bool has_links = record ? !record->guest_link.empty() : call.role == Role::network;
  std::vector<Cidr> found;
  if (call.role == Role::network && has_links) {
    found = addresses_of(call, record);
    if (auto ok = unplug(call, record, call.env.netns); !ok) return ok.error();
    withdraw_policies(call, record);
    const std::string host_link = record ? record->host_link : host_link_of(call.attachment());
    if (auto ok = drop_guard(host_link); !ok) return ok.error();
    if (is_container(call.env.netns)) pass_on_default_route(call);
  }
  const bool delegated = call.role == Role::network && call.conf.ipam.delegated();
  Result<void, Fault> by_delegate;
  if (delegated) {
    const Delegate delegate(call.env, call.conf.ipam.type, call.config_text);
    by_delegate = delegate.call(Verb::del, deadline.left(call.timeouts.delegate));
  }
  // An address on record is ours, even if the configuration has changed since.
  if (!delegated || (record && !record->ident.empty())) {
    auto ok = release_or_queue(call, ident_of(call.attachment()), deadline, found);
    if (!ok) return ok.error();
  } else if (!record) {
    release_found(call, found, deadline);
  }
  if (!by_delegate) return by_delegate.error();
  // The daemon ends the names of addresses that it gave by itself.
  if (delegated) unname_container(call, call.client(deadline), found);
  call.state.forget(call.attachment());
  // The container's other interfaces must not use its addresses any more.
  if (auto ok = guard_container(call); !ok) call.note(ok.error().msg);
  catch_up(call);
  return {};
}

}  // namespace weft::cni
