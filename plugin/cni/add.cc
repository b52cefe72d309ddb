// SPDX-License-Identifier: Apache-2.0
// ADD: address, gateway, link, result. A failed ADD undoes its own steps before it reports, except
// what an earlier ADD of the same attachment had made already.
#include <functional>

#include "base/ident.h"
#include "plugin/cni/container_names.h"
#include "plugin/cni/core/naming.h"
#include "plugin/cni/core/plan.h"
#include "plugin/cni/default_route.h"
#include "plugin/cni/delegate.h"
#include "plugin/cni/guarding.h"
#include "plugin/cni/verbs.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/netns.h"
#include "router/host/linux/pod_link.h"

namespace weft::cni {

namespace {

namespace net = linux_net;

Fault plumbing_fault(const Error& error, const std::string& doing) {
  FaultCode code = FaultCode::plumbing;
  std::string cure = "see the kernel's log; the plugin needs CAP_NET_ADMIN and CAP_SYS_ADMIN";
  if (error.code == Errc::not_found) {
    code = FaultCode::try_again;
    cure = "weaver creates the bridge: check that it is running";
  } else if (error.code == Errc::conflict) {
    code = FaultCode::conflict;
    cure = "another interface has that name; use another CNI_IFNAME or interfaceName";
  } else if (error.code == Errc::refused) {
    code = FaultCode::bad_environment;
    cure = "containers that share the host's network need no CNI";
  }
  return {code, doing + ": " + to_string(error), cure};
}

Result<void, Fault> check_namespace(const std::string& path) {
  auto ns = net::NetNs::open(path);
  // If a namespace was mounted there, an ordinary file is left.
  if (!ns && (ns.error().code == Errc::not_found || ns.error().code == Errc::bad_value)) {
    return Fault{FaultCode::unknown_container, "CNI_NETNS " + path + " is not a network namespace",
                 "the container is gone"};
  }
  if (!ns) {
    return Fault{FaultCode::bad_environment, "CNI_NETNS " + path + ": " + to_string(ns.error()),
                 ""};
  }
  auto own = net::NetNs::current();
  if (own && ns->same_as(*own)) {
    return Fault{FaultCode::bad_environment, "CNI_NETNS " + path + " is the host's own namespace",
                 "containers that share the host's network need no CNI"};
  }
  return {};
}

class AddOperation {
 public:
  explicit AddOperation(const Call& call)
      : call_(call),
        deadline_(call.timeouts.add_total),
        client_(call.client(deadline_)),
        ident_(ident_of(call.attachment())),
        delegated_(call.role == Role::network && call.conf.ipam.delegated()) {}

  Result<CniResult, Fault> run() {
    if (call_.role == Role::network) {
      if (auto ok = check_namespace(call_.env.netns); !ok) return ok.error();
    }
    auto result = steps();
    if (!result) undo();
    return result;
  }

 private:
  // Undoes one step of this call. If it fails, that is noted, and the others still run.
  using Undo = std::function<Result<void, Fault>(const Deadline&)>;

  Result<CniResult, Fault> steps() {
    catch_up(call_);
    if (auto ok = open_record(); !ok) return ok.error();
    auto ipam = delegated_ ? allocate_by_delegate() : allocate_built_in();
    if (!ipam) return ipam.error();
    if (call_.role == Role::ipam) return ipam_result(call_.conf, *ipam);
    std::vector<PodPlan> plans;
    for (const Family family : kFamilies) {
      const auto address = std::ranges::find(ipam->addresses, family, &IpNet::family);
      if (address == ipam->addresses.end()) continue;
      auto plan = plan_family(*ipam, *address);
      if (!plan) return plan.error();
      plans.push_back(std::move(*plan));
    }
    return plug(*ipam, plans);
  }

  // `address` is the container's first of a family.
  Result<PodPlan, Fault> plan_family(const IpamOutcome& ipam, const IpNet& address) {
    const Family family = address.family();
    NetConf conf = call_.conf;
    if (has_default_route_beside(call_.env.netns, interface_name(conf, call_.env), family)) {
      conf.default_route = false;
    }
    const bool needed = needs_bridge_gateway(conf, ipam, family);
    std::optional<IpAddr> gateway;
    if (needed || needs_bridge_gateway(call_.conf, ipam, family)) {
      auto found = bridge_gateway(address);
      if (!found && needed) return found.error();
      if (found) gateway = *found;
    }
    // Kept for when the interface that now has the default route is gone.
    if (const auto kept = plan_pod(call_.conf, ipam, family, gateway).gateway) {
      record_.gateways.push_back(*kept);
    }
    return plan_pod(conf, ipam, family, needed ? gateway : std::nullopt);
  }

  void undo() {
    const Deadline deadline(call_.timeouts.rollback_total);
    for (; !undo_.empty(); undo_.pop_back()) {
      if (auto ok = undo_.back()(deadline); !ok) call_.note("undoing ADD: " + ok.error().msg);
    }
  }

  // Written before anything is made, so that GC finds the leftovers of a killed ADD.
  Result<void, Fault> open_record() {
    const auto earlier = call_.state.recall(call_.attachment());
    if (!earlier) {
      undo_.emplace_back([this](const Deadline&) -> Result<void, Fault> {
        call_.state.forget(call_.attachment());
        return {};
      });
    }
    const bool links = call_.role == Role::network;
    record_ = {.attachment = call_.attachment(),
               .network = call_.conf.name,
               .ident = delegated_ ? "" : ident_,
               .guest_link = links ? interface_name(call_.conf, call_.env) : "",
               .host_link = links ? host_link_of(call_.attachment()) : ""};
    // After a repeated ADD or a killed one the link may exist already, under another name.
    if (earlier && links && !earlier->host_link.empty()) {
      record_.host_link = earlier->host_link;
      record_.guard = earlier->guard;
    }
    write_record();
    return take_over_release();
  }

  // An earlier container of this id may have an address whose release still waits for the daemon.
  // It is ours now, so it is ours to release if this call fails.
  Result<void, Fault> take_over_release() {
    if (!call_.state.release_is_queued(ident_)) return {};
    if (!call_.state.withdraw_release(ident_, call_.timeouts.call)) {
      return Fault{FaultCode::try_again,
                   "the address of an earlier container with this ID is still being released", ""};
    }
    undo_.emplace_back(
        [this](const Deadline& deadline) { return release_or_queue(call_, ident_, deadline); });
    return {};
  }

  bool write_record() const {
    if (call_.state.remember(record_)) return true;
    call_.note("cannot write to the state directory: GC will not know this attachment");
    return false;
  }

  Result<IpamOutcome, Fault> allocate_by_delegate() {
    const Delegate delegate(call_.env, call_.conf.ipam.type, call_.config_text);
    undo_.emplace_back([this, delegate](const Deadline& deadline) {
      return delegate.call(Verb::del, deadline.left(call_.timeouts.rollback_total));
    });
    auto result = delegate.add(deadline_.left(call_.timeouts.delegate));
    if (!result) return result.error();
    return delegated_outcome(*result, call_.conf.ipam.type);
  }

  Result<IpamOutcome, Fault> allocate_built_in() {
    // Only an allocation tells by itself how numbers are spelt.
    const auto usual = call_.conf.ips.empty() ? Allocation{} : client_.default_subnet();
    if (!usual) return usual.error();
    const auto wanted = wanted_numbers(
        call_.conf.ips, call_.conf.ipam.subnet.value_or(usual->number), usual->mapping);
    if (!wanted) return wanted.error();
    const auto subnet = wanted->empty()
                            ? call_.conf.ipam.subnet
                            : Cidr::make(wanted->front().first(), wanted->front().prefix_len());
    auto held = client_.lookup(ident_, subnet);
    if (!held) return held.error();
    // From here on the daemon may hold an address for us, even if its answer does not come in time.
    if (held->empty()) {
      undo_.emplace_back(
          [this](const Deadline& deadline) { return release_or_queue(call_, ident_, deadline); });
    }
    if (wanted->empty()) {
      auto address = client_.allocate(ident_, subnet);
      if (!address) return address.error();
      return built_in_outcome(call_.conf, {address->number}, address->mapping);
    }
    for (const Cidr& address : *wanted) {
      if (auto ok = client_.claim(ident_, address); !ok) return ok.error();
    }
    return built_in_outcome(call_.conf, *wanted, usual->mapping);
  }

  // Returns an address of the bridge that a container with the address `pod` can use as gateway,
  // and creates one if there is none. None: the daemon has no addresses of that family.
  Result<std::optional<IpAddr>, Fault> bridge_gateway(const IpNet& pod) {
    auto addresses = bridge_addresses();
    if (!addresses) return addresses.error();
    std::erase_if(*addresses, [&](const IpNet& own) { return own.family() != pod.family(); });
    for (const IpNet& address : *addresses) {
      if (pod.contains(address.addr())) return std::optional(address.addr());
    }
    if (delegated_ && !addresses->empty()) return std::optional(addresses->front().addr());
    const bool in_default_subnet =
        delegated_ || (!call_.conf.ipam.subnet && call_.conf.ips.empty());
    auto exposed = client_.allocate(std::string(kExposeIdent),
                                    in_default_subnet ? std::nullopt : number_in(pod.subnet()));
    if (!exposed) return exposed.error();
    if (auto ok = client_.expose(exposed->number); !ok) return ok.error();
    return of_family(exposed->mapping.of(exposed->number.addr()), pod.family());
  }

  Result<std::vector<IpNet>, Fault> bridge_addresses() const {
    const std::string doing = "inspecting the bridge " + call_.conf.bridge;
    auto nl = net::Netlink::open();
    if (!nl) return plumbing_fault(nl.error(), doing);
    auto link = net::find_link(*nl, call_.conf.bridge);
    if (!link) return plumbing_fault(link.error(), doing);
    auto addresses = net::link_addrs(*nl, link->index);
    if (!addresses) return plumbing_fault(addresses.error(), doing);
    return *addresses;
  }

  Result<CniResult, Fault> plug(const IpamOutcome& ipam, const std::vector<PodPlan>& plans) {
    Result<void, Fault> prepared;  // keeps the whole Fault, which attach_pod() cannot return
    const auto prepare = [&](const net::PodLink& link) -> Result<> {
      prepared = guard(ipam, link);
      if (prepared) prepared = enforce_policies(ipam, link);
      if (prepared) return {};
      return Error{Errc::system, 0, "the container is not ready for traffic"};
    };
    net::PodLinkSpec spec{.netns = call_.env.netns,
                          .ifname = interface_name(call_.conf, call_.env),
                          .host_name = host_link_of(call_.attachment()),
                          .bridge = call_.conf.bridge,
                          .mtu = call_.conf.mtu,
                          .mac = call_.conf.mac,
                          .addresses = ipam.addresses,
                          .routes = {},
                          .hairpin = call_.conf.hairpin,
                          .witness = {.named = [this](const std::string& name) { on_named(name); },
                                      .before_traffic = prepare}};
    for (const PodPlan& plan : plans) {
      for (const ConfRoute& route : plan.routes)
        spec.routes.push_back({route.dst, route.gw});
    }
    auto link = net::attach_pod(spec);
    if (!prepared) return prepared.error();
    if (!link) {
      return plumbing_fault(link.error(), "attaching " + spec.ifname + " to " + spec.bridge);
    }
    const PluggedLinks links{
        .bridge = {.name = spec.bridge, .mac = bridge_mac()},
        .host = {.name = link->host_name, .mac = link->host_mac.text(), .mtu = link->mtu},
        .pod = {
            .name = spec.ifname, .mac = link->mac.text(), .sandbox = spec.netns, .mtu = link->mtu}};
    CniResult result = network_result(call_.conf, ipam, plans, links);
    name_container(call_, client_, ipam.addresses, result);
    return result;
  }

  // The host's end gets another name than planned if another container has that one.
  void on_named(const std::string& host_name) {
    if (record_.host_link == host_name) return;
    record_.host_link = host_name;
    write_record();
  }

  Result<void, Fault> guard(const IpamOutcome& ipam, const net::PodLink& link) {
    if (link.created) undo_.emplace_back([this](const Deadline&) { return unguard(); });
    record_.guard.reset();
    if (call_.conf.anti_spoofing) {
      record_.guard = net::PodGuard{.host_name = link.host_name, .mac = link.mac, .addresses = {}};
      for (const IpNet& address : ipam.addresses)
        record_.guard->addresses.push_back(address.addr());
    }
    // weaver holds the interface to its record: better none than an earlier one.
    if (!write_record()) call_.state.forget(call_.attachment());
    if (!record_.guard) {
      if (auto ok = leave_unguarded(link.host_name); !ok) return ok;
    }
    return guard_container(call_, &record_);
  }

  // Removes the rules of a link that attach_pod() has removed.
  Result<void, Fault> unguard() {
    record_.guard.reset();
    write_record();
    if (auto ok = drop_guard(record_.host_link); !ok) return ok;
    return guard_container(call_);
  }

  // Policies exist only for Kubernetes' pods. podman names its containers likewise, without a
  // namespace.
  Result<void, Fault> enforce_policies(const IpamOutcome& ipam, const net::PodLink& link) {
    const auto policies = call_.policies();
    if (!policies || call_.env.pod_name.empty() || call_.env.pod_namespace.empty()) return {};
    if (link.created) {
      undo_.emplace_back([policies, name = link.host_name](const Deadline&) -> Result<void, Fault> {
        policies->withdraw(name);
        return {};
      });
    }
    PolicyPod pod{.host_link = link.host_name,
                  .name_space = call_.env.pod_namespace,
                  .name = call_.env.pod_name,
                  .uid = call_.env.pod_uid,
                  .addresses = {},
                  .router = !call_.conf.anti_spoofing};
    for (const IpNet& address : ipam.addresses)
      pod.addresses.push_back(address.addr());
    return policies->enforce(pod);
  }

  std::string bridge_mac() const {
    auto nl = net::Netlink::open();
    if (!nl) return "";
    auto link = net::find_link(*nl, call_.conf.bridge);
    return link ? link->mac.text() : "";
  }

  const Call& call_;
  Deadline deadline_;
  DaemonClient client_;
  std::string ident_;
  bool delegated_;
  AttachmentRecord record_;
  std::vector<Undo> undo_;  // undone from the last to the first
};

}  // namespace

Result<CniResult, Fault> add(const Call& call) {
  return AddOperation(call).run();
}

}  // namespace weft::cni
