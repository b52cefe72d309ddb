// SPDX-License-Identifier: Apache-2.0
// GC and STATUS. GC removes every attachment that our records hold for this network and the runtime
// does not list. If one fails, the others are still removed.
#include <algorithm>
#include <thread>

#include "plugin/cni/core/naming.h"
#include "plugin/cni/delegate.h"
#include "plugin/cni/guarding.h"
#include "plugin/cni/verbs.h"
#include "router/host/linux/link.h"

namespace weft::cni {

namespace {

namespace net = linux_net;

constexpr Duration kStatusPause = std::chrono::milliseconds(100);

Result<void, Fault> collect(const Call& call, const AttachmentRecord& record,
                            const Deadline& deadline) {
  if (!record.guest_link.empty()) {
    // Use the host's end alone: the namespace's path may lead to another container by now.
    if (auto ok = unplug(call, record, ""); !ok) return ok;
    withdraw_policies(call, record);
    if (auto ok = drop_guard(record.host_link); !ok) return ok;
  }
  if (!record.ident.empty()) {
    if (auto ok = release_or_queue(call, record.ident, deadline); !ok) return ok;
  }
  call.state.forget(record.attachment);
  call.note("GC removed " + file_name_of(record.attachment));
  return {};
}

// A delegate that does not know the verb has nothing to collect, and reports that in various ways.
bool does_not_know_verb(const Fault& fault) {
  return fault.code == FaultCode::incompatible_version ||
         fault.msg.find("unknown CNI_COMMAND") != std::string::npos;
}

Result<void, Fault> ask_delegate(const Call& call, Duration timeout) {
  if (call.role != Role::network || !call.conf.ipam.delegated()) return {};
  const Delegate delegate(call.env, call.conf.ipam.type, call.config_text);
  auto ok = delegate.call(call.env.verb, timeout);
  if (!ok && !does_not_know_verb(ok.error())) return ok.error();
  return {};
}

// weave-npc is not asked. Without it the kernel still enforces the policies of running pods, and
// ADD refuses new ones.
Result<void, Fault> check_ready(const Call& call, const Deadline& deadline) {
  if (call.role == Role::network) {
    auto nl = net::Netlink::open();
    auto bridge = nl ? net::find_link(*nl, call.conf.bridge) : Result<net::Link>(nl.error());
    if (!bridge) {
      return Fault{FaultCode::limited,
                   "the bridge " + call.conf.bridge + ": " + to_string(bridge.error()),
                   "weaver creates the bridge: check that it is running"};
    }
  }
  const bool needs_daemon = call.role == Role::ipam || !call.conf.ipam.delegated();
  if (needs_daemon) {
    if (auto ok = call.client(deadline).ready(); !ok) return ok;
  }
  return ask_delegate(call, deadline.left(call.timeouts.delegate));
}

bool may_pass(const Fault& fault) {
  return fault.code == FaultCode::not_available || fault.code == FaultCode::limited ||
         fault.code == FaultCode::try_again;
}

}  // namespace

Result<void, Fault> gc(const Call& call) {
  if (!call.conf.valid_attachments) {
    return Fault{FaultCode::bad_config, "GC needs cni.dev/valid-attachments",
                 "without it, every container would be disconnected"};
  }
  const Deadline deadline(call.timeouts.del_total);
  Result<void, Fault> first;
  auto keep_first = [&](const Result<void, Fault>& outcome) {
    if (first) first = outcome;
  };
  for (const AttachmentRecord& record : call.state.attachments()) {
    const bool mine =
        record.network == call.conf.name && record.guest_link.empty() == (call.role == Role::ipam);
    if (!mine || call.conf.valid_attachments->contains(record.attachment)) continue;
    keep_first(collect(call, record, deadline));
  }
  keep_first(ask_delegate(call, deadline.left(call.timeouts.delegate)));
  catch_up(call);
  call.state.sweep();
  return first;
}

// Runtimes turn a single failure into a NotReady node, whose pods leave their Services and are
// evicted later. So STATUS fails only for what lasts.
Result<void, Fault> status(const Call& call) {
  const Timeouts& timeouts = call.timeouts;
  const Deadline deadline(timeouts.status_total);
  while (true) {
    // The last attempt needs time too, or its timeout would hide the real reason.
    const Deadline attempt(std::max(deadline.left(timeouts.status_total), timeouts.probe));
    auto ready = check_ready(call, attempt);
    if (ready || !may_pass(ready.error()) || deadline.passed()) return ready;
    std::this_thread::sleep_for(deadline.left(kStatusPause));
  }
}

}  // namespace weft::cni
