// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/addresses_in_use.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <thread>

#include <sys/stat.h>

#include "base/address_mapping.h"
#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/pod_link.h"

namespace weft::linux_net {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kNamedFolder = "/run/netns";

std::optional<unsigned long> inode_of(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return std::nullopt;
  return info.st_ino;
}

// Adds the addresses of one namespace; those of plugged-in interfaces are in `out` already.
void add_addresses(Netlink& nl, const std::string& netns, std::vector<AddressInUse>& out) {
  auto all = list_addrs(nl);
  if (!all) return;  // gone meanwhile
  std::vector<IpNet> addresses;
  for (const IfAddr& a : *all)
    addresses.push_back(a.address);
  for (const Cidr number : numbers_in(addresses)) {
    bool there = std::any_of(out.begin(), out.end(), [&](const AddressInUse& l) {
      return l.plugged && l.netns == netns && l.address == number;
    });
    if (there) continue;
    out.push_back({.address = number, .netns = netns, .interface = "", .plugged = false});
  }
}

// Returns how many of the namespace's interfaces are plugged into the bridge.
std::size_t add_namespace(const std::string& netns, const std::string& bridge,
                          const std::vector<Link>& ports, AddressesInUse& in_use) {
  std::vector<AddressInUse>& out = in_use.addresses;
  std::size_t plugged = 0;
  if (auto interfaces = pod_interfaces(netns, bridge, &ports)) {
    plugged = interfaces->size();
    for (const PodInterface& interface : *interfaces) {
      if (interface.addresses.empty()) ++in_use.bare;
      for (Cidr address : numbers_in(interface.addresses)) {
        const auto has = [&](Family family) {
          return std::ranges::any_of(interface.addresses, [&](const IpNet& one) {
            return one.family() == family && number_in(one) == address;
          });
        };
        out.push_back({.address = address,
                       .netns = netns,
                       .interface = interface.name,
                       .plugged = true,
                       .as_ipv4 = has(Family::ipv4),
                       .as_ipv6 = has(Family::ipv6)});
      }
    }
  }
  auto ns = NetNs::open(netns);
  if (!ns) return plugged;
  if (auto nl = Netlink::open(*ns)) add_addresses(*nl, netns, out);
  return plugged;
}

}  // namespace

std::map<unsigned long, std::string> all_namespaces() {
  std::map<unsigned long, std::string> out;
  if (os::has_root_helper()) {
    const os::RootMessage reply = os::ask_root(os::RootRequest::list_namespaces);
    for (std::size_t i = 0; i < reply.texts.size(); ++i)
      out.emplace(reply.numbers[i], reply.texts[i]);
    return out;
  }
  std::error_code error;
  for (fs::directory_iterator at(kNamedFolder, error), end; !error && at != end;
       at.increment(error)) {
    if (auto inode = inode_of(at->path())) out.emplace(*inode, at->path());
  }
  for (fs::directory_iterator at("/proc", error), end; !error && at != end; at.increment(error)) {
    if (!parse_u64(at->path().filename().string())) continue;
    const std::string path = at->path().string() + "/ns/net";
    if (auto inode = inode_of(path)) out.emplace(*inode, path);
  }
  if (auto own = inode_of("/proc/self/ns/net")) out.erase(*own);
  return out;
}

void inspect_namespaces(const std::function<void()>& work) {
  if (os::has_root_helper()) return work();
  std::thread(work).join();
}

void visit_namespaces(const std::function<void(const std::string&)>& visit) {
  const auto namespaces = all_namespaces();
  inspect_namespaces([&] {
    for (const auto& [inode, path] : namespaces)
      visit(path);
  });
}

Result<AddressesInUse> find_addresses_in_use(const std::string& bridge) {
  auto host = Netlink::open();
  if (!host) return host.error();
  auto link = find_link(*host, bridge);
  if (!link) return link.error();
  auto ports = bridge_ports(*host, link->index);
  if (!ports) return ports.error();
  // The capture pair has its other end in this namespace, and other veth pairs may, too.
  auto far =
      static_cast<std::size_t>(std::count_if(ports->begin(), ports->end(), [](const Link& port) {
        return port.kind == "veth" && port.peer_is_elsewhere;
      }));
  AddressesInUse in_use;
  std::size_t plugged = 0;
  visit_namespaces(
      [&](const std::string& path) { plugged += add_namespace(path, bridge, *ports, in_use); });
  in_use.ports_unseen = far > plugged ? far - plugged : 0;
  add_addresses(*host, "", in_use.addresses);
  return in_use;
}

}  // namespace weft::linux_net
