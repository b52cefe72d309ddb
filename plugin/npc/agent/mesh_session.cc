// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/mesh_session.h"

#include "plugin/npc/agent/pod_ports.h"
#include "plugin/npc/core/mesh_base.h"
#include "router/host/linux/attached_port.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/bridge_netfilter.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/pod_guard.h"

namespace weft::npc {

namespace {

// A new container brings a burst of notifications.
constexpr Duration kPortsGather = std::chrono::milliseconds(10);
constexpr Duration kPortsInterval = std::chrono::seconds(5);
constexpr Duration kMarksInterval = std::chrono::seconds(1);

}  // namespace

Result<MeshSession::Parts> MeshSession::Parts::open() {
  auto kernel = KernelParts::open();
  if (!kernel) return kernel.error();
  auto guards = linux_net::NftWatch::open(linux_net::kNftTable, {});
  if (!guards) return guards.error();
  auto links = linux_net::ChangeMonitor::of_interfaces();
  if (!links) return links.error();
  return Parts{std::move(*kernel), std::move(*guards), std::move(*links)};
}

MeshSession::MeshSession(io::EventLoop& loop, NodePolicyOptions options, Parts parts,
                         const kube::Log& log)
    : loop_(loop),
      options_(std::move(options)),
      enforcer_(loop, options_, std::move(parts.kernel.kernel), std::move(parts.kernel.watch), log,
                {.on_notice = [](const Notice&) {},
                 .on_announcement = [](const Announcement&) {},
                 .on_changed =
                     [this](bool taken) {
                       cutter_.on_changed(taken);
                     }}),
      cutter_(loop, enforcer_.policy(), cut_bits(options_), options_.mode == Mode::enforce,
              std::move(parts.kernel.flows), log),
      bridge_(loop, options_.bridge, log),
      guards_(std::move(parts.guards)),
      links_(std::move(parts.links)),
      on_guards_(loop, guards_.fd(),
                 [this] {
                   const linux_net::NftWatch::News news = guards_.take();
                   if (news.foreign || news.lost) look_soon();
                 }),
      on_links_(loop, links_.fd(),
                [this] {
                  if (links_.take().any()) look_soon();
                }),
      ports_timer_(loop, [this] { look_at_ports(); }),
      marks_timer_(loop, [this] { count_unmarked(); }) {
  bridge_.need_ipv6();
  look_at_ports();
  count_unmarked();
}

void MeshSession::on_mesh(std::shared_ptr<const MeshRules> mesh) {
  enforcer_.tell([&](NodePolicy& policy, TimePoint now) { policy.on_mesh(now, std::move(mesh)); });
  // Also if the view only adds a container: its address may have the flows of a previous owner.
  cutter_.on_changed(true);
}

void MeshSession::look_soon() {
  if (!std::exchange(soon_, true)) ports_timer_.arm(loop_.now() + kPortsGather);
}

void MeshSession::look_at_ports() {
  soon_ = false;
  ports_timer_.arm(loop_.now() + kPortsInterval);
  auto ports = find_ports();
  ports_problem_ = ports ? "" : "cannot list the bridge's ports: " + to_string(ports.error());
  enforcer_.tell([&](NodePolicy& policy, TimePoint now) {
    policy.on_host_addresses(find_node_addresses());
    if (ports) policy.on_bridge_ports(now, std::move(*ports));
  });
}

// Our plugin guards a port before it sets it up, so one of its ports that is up without a guard was
// exempted by the operator. Any other port is trusted with no address.
Result<std::vector<PodPort>> MeshSession::find_ports() {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto bridge = linux_net::find_link(*nl, options_.bridge);
  if (!bridge) return bridge.error();
  const auto links = linux_net::bridge_ports(*nl, bridge->index);
  if (!links) return links.error();
  const auto table = linux_net::list_guards(enforcer_.kernel().nft());
  if (!table) return table.error();
  std::map<int, std::vector<IpAddr>> guarded;
  std::vector<PodPort> out;
  for (const linux_net::Link& link : *links) {
    PodPort port{.interface = link.name, .addresses = {}};
    if (const linux_net::PodGuard* guard = table->find(link.name)) {
      port.addresses = guarded[link.index.value] = guard->addresses;
    } else if (const auto before = guarded_.find(link.index.value); before != guarded_.end()) {
      port.addresses = guarded[link.index.value] = before->second;
    } else if (const auto attached = linux_net::attached_addresses(link)) {
      port.addresses.assign(attached->begin(), attached->end());
    } else {
      port.router = link.up && linux_net::is_pod_end(link);
    }
    out.push_back(std::move(port));
  }
  guarded_ = std::move(guarded);
  return out;
}

void MeshSession::count_unmarked() {
  marks_timer_.arm(loop_.now() + kMarksInterval);
  lost_marks_.on_counted(loop_.now(), enforcer_.kernel().packets(Table::inet, kUnmarkedChain));
}

std::vector<std::string> MeshSession::problems() const {
  std::vector<std::string> out;
  if (!linux_net::bridge_netfilter_loaded()) {
    out.emplace_back(
        "br_netfilter is not loaded, so the rules cannot judge traffic between containers; run "
        "modprobe br_netfilter, and add it to /etc/modules-load.d");
  } else if (!bridge_.problem().empty()) {
    out.push_back(bridge_.problem());
  }
  if (enforcer_.keeps_failing())
    out.push_back("nftables rejects the rules: " + enforcer_.trouble());
  // Without the count, since every change of this text is logged and sent to all hosts.
  if (lost_marks_.ongoing()) {
    out.emplace_back(
        "packets arrive without Weft's packet mark, so allowed traffic may be denied; make "
        "firewall rules that set marks in FORWARD or INPUT keep the bits 0x1e000000");
  }
  if (!ports_problem_.empty()) out.push_back(ports_problem_);
  return out;
}

}  // namespace weft::npc
