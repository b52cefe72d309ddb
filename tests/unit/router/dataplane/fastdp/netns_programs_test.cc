// SPDX-License-Identifier: Apache-2.0
// Three hosts, each with a bridge, a pod, and the kernel path as the bridge's port, joined by a
// switch: what the programs do with frames, with maps that the mesh's own machine wrote.
#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/bytes.h"
#include "router/dataplane/fastdp/kernel_path.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/vxlan.h"
#include "tests/unit/router/dataplane/fastdp/packet_socket.h"
#include "tests/unit/router/host/linux/test_netns.h"

using namespace weft;
using namespace weft::fastdp;
using namespace weft::linux_net;
using namespace std::chrono_literals;

namespace {

constexpr int kMtu = 1410;
constexpr std::uint16_t kPort = 6784;
constexpr TimePoint kNow{1h};

PeerName peer(std::size_t host) {
  return PeerName::from_u48(0x7a0000000000U + host);
}
ShortId short_id(std::size_t host) {
  return *ShortId::make(100 + host);
}
Ipv4Addr underlay(std::size_t host) {
  return {0x0a620000U + static_cast<std::uint32_t>(host)};
}
MacAddr pod_mac(std::size_t host) {
  return {0x020000000000U + host};
}

struct Host {
  explicit Host(std::size_t n, const TestNs& wire)
      : number(n),
        ns("h" + std::to_string(n)),
        pod("p" + std::to_string(n)),
        maps({.us = peer(n)}) {
    const std::string i = std::to_string(n);
    const std::string host = "ip -n " + ns.name() + " ";
    const std::string inside = "ip -n " + pod.name() + " ";
    const std::string quiet = " sysctl -qw net.ipv6.conf.all.disable_ipv6=1;";
    const std::string done =
        shell("set -e; ip netns exec " + ns.name() + quiet + "ip netns exec " + pod.name() + quiet +
              "ip -n " + wire.name() + " link add s" + i + " type veth peer name eth0 netns " +
              ns.name() + ";" + "ip -n " + wire.name() + " link set s" + i + " master sw up;" +
              host + "addr add 10.98.0." + i + "/24 dev eth0;" + host + "link set eth0 up;" + host +
              "link set lo up;" + host + "link add weave type bridge;" + host +
              "link set weave mtu 1410 up;" + host + "addr add 10.32.0.10" + i + "/24 dev weave;" +
              host + "link add pod mtu 1410 type veth peer name eth0 " +
              "mtu 1410 address 02:00:00:00:00:0" + i + " netns " + pod.name() + ";" + host +
              "link set pod master weave up;" + inside + "addr add 10.32.0." + i + "/24 dev eth0;" +
              inside + "link set eth0 up; " + host + "link add user type veth peer name reader;" +
              host + "link set user up; " + host + "link set reader up");
    REQUIRE(done == "");
    nl.emplace(Netlink::open(ns.open()).value());
    REQUIRE(run_in(ns.open(), [&]() -> Result<> {
      const auto port = ensure_vxlan(*nl, {.name = "vethwe-bridge", .port = kPort, .mtu = kMtu});
      if (!port) return port.error();
      device = port->index;
      if (auto opened = open(false); !opened) return opened;
      return set_link_master(*nl, device, find_link(*nl, "weave").value().index);
    }));
    socket.emplace(pod);
  }
  Result<> open(bool adopt) {
    std::string log;
    auto opened = KernelPath::open(*nl, device, adopt, log);
    INFO(log);
    if (!opened) return opened.error();
    path = std::move(*opened);
    path->tick(kNow);
    return path->set_user_space(*nl, find_link(*nl, "user").value().index, {});
  }
  void settle(TimePoint now = kNow) {
    std::vector<Store> stores;
    maps.settle(now, stores);
    path->store(stores);
  }
  std::uint64_t counted(int what) const { return path->counters().of[what]; }

  std::size_t number;
  TestNs ns, pod;
  std::optional<Netlink> nl;
  IfIndex device;
  std::unique_ptr<KernelPath> path;
  Maps maps;
  std::optional<PacketSocket> socket;
};

class Mesh {
 public:
  explicit Mesh(std::size_t hosts, bool line = false) : wire_("sw") {
    REQUIRE(shell("ip -n " + wire_.name() + " link add sw type bridge && ip -n " + wire_.name() +
                  " link set sw up") == "");
    std::map<PeerName, ShortId> ids;
    for (std::size_t i = 1; i <= hosts; ++i) {
      hosts_.push_back(std::make_unique<Host>(i, wire_));
      ids.emplace(peer(i), short_id(i));
    }
    for (std::size_t i = 1; i <= hosts; ++i) {
      Host& us = host(i);
      us.maps.set_ids(ids);
      std::map<PeerName, PeerName> unicast;
      Maps::Trees trees;
      trees[peer(i)];
      for (std::size_t j = 1; j <= hosts; ++j) {
        if (i == j) continue;
        const std::size_t next = !line ? j : j < i ? i - 1 : i + 1;
        unicast[peer(j)] = peer(next);
        trees[peer(j)];
        if (next != j) continue;
        us.maps.watch(kNow, peer(j), underlay(j), 7);
        us.maps.carry(peer(j), kMtu);
        trees[peer(i)].push_back(peer(j));
        if (!line) continue;
        // What comes from the one side goes on to the other.
        for (std::size_t origin = 1; origin <= hosts; ++origin) {
          if ((origin < i) != (j < i) && origin != i) trees[peer(origin)].push_back(peer(j));
        }
      }
      us.maps.set_routes(unicast, trees);
      us.settle();
    }
  }
  Host& host(std::size_t n) { return *hosts_[n - 1]; }
  // How many copies of a frame each pod gets.
  std::vector<int> copies(std::size_t from, MacAddr to, std::optional<MacAddr> source = {},
                          ByteView tags = {}) {
    const std::string text = "probe " + std::to_string(++probe_);
    host(from).socket->send(to, source.value_or(pod_mac(from)), text, tags);
    std::vector<int> counts;
    for (const auto& h : hosts_)
      counts.push_back(h->socket->count(text));
    return counts;
  }
  // As a weaver of host `from` sends it, to the VXLAN port.
  void send_datagram(std::size_t from, std::size_t to, ByteView datagram) {
    const UniqueFd fd(run_in(host(from).ns.open(), []() -> Result<int> {
                        return ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
                      }).value());
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(kPort);
    at.sin_addr.s_addr = htonl(underlay(to).value);
    CHECK(::sendto(fd.value(), datagram.data(), datagram.size(), 0,
                   reinterpret_cast<sockaddr*>(&at), sizeof at) > 0);
  }
  std::string ping(std::size_t from, std::size_t to, const std::string& options = "-c 3 -i 0.1") {
    return shell("ip netns exec " + host(from).pod.name() + " ping -q -W 2 " + options +
                 " 10.32.0." + std::to_string(to));
  }
  // Has the pod's kernel ask by ARP, to the MAC address it knows, and returns what it then knows.
  std::string probe_neighbour(std::size_t from, std::size_t to) {
    const std::string address = " 10.32.0." + std::to_string(to) + " dev eth0 ";
    const std::string neighbour = "ip -n " + host(from).pod.name() + " neigh ";
    return shell("mac=$(" + neighbour + "show" + address + "| grep -o 'lladdr [^ ]*'); " +
                 neighbour + "change" + address + "$mac nud probe; for i in $(seq 30); do " +
                 neighbour + "show" + address + "| grep REACHABLE && break; sleep 0.1; done");
  }

 private:
  TestNs wire_;
  std::vector<std::unique_ptr<Host>> hosts_;
  int probe_ = 0;
};

using Copies = std::vector<int>;
constexpr MacAddr kBroadcast{0xffffffffffff};

}  // namespace

TEST_CASE("kernel path: frames: each goes where it should, once") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3);
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  CHECK(mesh.copies(1, kBroadcast) == Copies{0, 1, 1});
  // Only a unicast counts as a reply.
  CHECK(mesh.host(2).path->traffic(short_id(1)).received != 0);
  CHECK(mesh.host(3).path->traffic(short_id(1)).received == 0);
  CHECK(mesh.copies(2, kBroadcast) == Copies{1, 0, 1});
  CHECK(mesh.copies(1, MacAddr{0x01005e010203}) == Copies{0, 1, 1});
  CHECK(mesh.copies(1, MacAddr{0x020000000099}) == Copies{0, 1, 1});
  CHECK(mesh.copies(1, pod_mac(2)) == Copies{0, 1, 0});
  // Spanning tree, a multicast source, and a source that lives elsewhere.
  CHECK(mesh.copies(1, MacAddr{0x0180c2000000}) == Copies{0, 0, 0});
  CHECK(mesh.copies(1, kBroadcast, MacAddr{0x030000000001}) == Copies{0, 0, 0});
  CHECK(mesh.copies(3, kBroadcast) == Copies{1, 1, 0});
  CHECK(mesh.copies(1, kBroadcast, pod_mac(3)) == Copies{0, 0, 0});
  CHECK(mesh.host(1).counted(WEFT_CONFLICT) == 1);
  const Bytes tags = *from_hex("88a8000a81000009");
  CHECK(mesh.copies(1, pod_mac(2), {}, tags) == Copies{0, 1, 0});
  CHECK(mesh.host(1).path->find(pod_mac(2)) == short_id(2));
}

TEST_CASE("kernel path: frames: only a VRRP address moves with its first frame") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3);
  const auto moves = [&](MacAddr source) {
    CHECK(mesh.copies(3, kBroadcast, source) == Copies{1, 1, 0});
    return mesh.copies(1, kBroadcast, source) == Copies{0, 1, 1} &&
           mesh.copies(2, source) == Copies{1, 0, 0} && mesh.copies(3, source) == Copies{1, 0, 0};
  };
  CHECK(moves(MacAddr{0x00005e000107}));
  CHECK(moves(MacAddr{0x00005e0002ff}));
  CHECK_FALSE(moves(MacAddr{0x00005e000307}));
  CHECK_FALSE(moves(MacAddr{0x02005e000107}));
}

TEST_CASE("kernel path: relays: over a line, the ends talk and a broadcast arrives once") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3, true);
  CHECK(contains(mesh.ping(1, 3), " 0% packet loss"));
  CHECK(mesh.host(2).counted(WEFT_RELAYED) >= 6);
  CHECK(mesh.copies(1, kBroadcast) == Copies{0, 1, 1});
  CHECK(mesh.copies(2, kBroadcast) == Copies{1, 0, 1});
  CHECK(mesh.copies(3, kBroadcast) == Copies{1, 1, 0});
}

TEST_CASE("kernel path: bridge address: it answers pods of the next host and over a relay") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3, true);
  for (const std::size_t from : {2U, 1U}) {
    CAPTURE(from);
    CHECK(contains(mesh.ping(from, 103), " 0% packet loss"));
    CHECK(contains(mesh.probe_neighbour(from, 103), "REACHABLE"));
  }
  for (std::size_t i = 1; i <= 3; ++i) {
    CHECK(mesh.host(i).counted(WEFT_LOOPED) == 0);
    CHECK(mesh.host(i).counted(WEFT_CONFLICT) == 0);
  }
}

TEST_CASE(
    "kernel path: long trees: what one run cannot flood the next do, not back to the sender") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3, true);
  // Hops without a link take up the room between those that count.
  const auto lengthen = [&](std::size_t host, std::map<std::uint64_t, std::size_t> hops) {
    constexpr std::uint32_t kFirst = WEFT_HOPS - 100;  // the list begins again in the middle
    constexpr std::uint32_t kCount = 3 * WEFT_FLOOD_RUN;
    std::vector<Store> stores;
    for (std::uint32_t i = 0; i < kCount; ++i) {
      const std::uint64_t hop = hops.contains(i) ? short_id(hops[i]).value() : 7;
      stores.push_back({Table::hop, (kFirst + i) % WEFT_HOPS, hop});
    }
    stores.push_back({Table::tree, short_id(1).value(), weft_tree(kFirst, kCount, 0)});
    mesh.host(host).path->store(stores);
  };
  lengthen(1, {{2 * WEFT_FLOOD_RUN, 2}});
  lengthen(2, {{WEFT_FLOOD_RUN, 1}, {3 * WEFT_FLOOD_RUN - 1, 3}});
  CHECK(mesh.copies(1, kBroadcast) == Copies{0, 1, 1});
  CHECK(mesh.host(1).counted(WEFT_LOOPED) == 0);
}

TEST_CASE("kernel path: restart: maps and frames survive the process that loaded them") {
  if (!can_make_namespaces()) return;
  Mesh mesh(2);
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  Host& us = mesh.host(1);
  us.path.reset();
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  REQUIRE(run_in(us.ns.open(), [&] { return us.open(true); }));
  REQUIRE(us.path->held().has_value());
  CHECK(us.path->held()->own == short_id(1));
  CHECK(us.path->held()->link[short_id(2).value()] == weft_link(underlay(2).value, kMtu));
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  // Whoever may not go on with them begins with nothing.
  REQUIRE(run_in(us.ns.open(), [&] { return us.open(false); }));
  CHECK_FALSE(us.path->held().has_value());
  CHECK(contains(mesh.ping(1, 2, "-c 2 -i 0.1"), "100% packet loss"));
}

TEST_CASE("kernel path: routes in a circle: a frame ends when its TTL does") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3);
  constexpr std::uint64_t kSource = 150, kNowhere = 200;
  std::uint64_t before = 0;
  for (std::size_t i = 1; i <= 3; ++i) {
    const std::uint64_t next = short_id(i % 3 + 1).value();
    mesh.host(i).path->store(std::array{Store{Table::route, kSource, WEFT_ROUTE | 101},
                                        Store{Table::route, kNowhere, WEFT_ROUTE | next}});
    before += mesh.host(i).counted(WEFT_RELAYED);
  }
  Bytes datagram;
  Writer(datagram).u32(0x08000000).u32((kNowhere << 12 | kSource) << 8);
  Writer(datagram).u48(0x020000000077).u48(0x020000000078).u16(kProbeType).zeros(46);
  for (int i = 0; i < 10; ++i)
    mesh.send_datagram(1, 2, datagram);
  std::uint64_t relayed = 0, looped = 0;
  for (int wait = 0; wait < 100 && looped < 10; ++wait) {
    relayed = looped = 0;
    for (std::size_t i = 1; i <= 3; ++i) {
      relayed += mesh.host(i).counted(WEFT_RELAYED);
      looped += mesh.host(i).counted(WEFT_LOOPED);
    }
    ::usleep(10'000);
  }
  CHECK(relayed - before == 630);
  CHECK(looped == 10);
}

TEST_CASE("kernel path: views differ: only the parent's floods go on") {
  if (!can_make_namespaces()) return;
  Mesh mesh(4);
  // Each of the others believes that it is the only neighbor of host 1.
  for (std::size_t i = 2; i <= 4; ++i) {
    std::map<PeerName, PeerName> unicast{{peer(1), peer(1)}};
    Maps::Trees trees;
    for (std::size_t j = 2; j <= 4; ++j) {
      if (j == i) continue;
      unicast[peer(j)] = peer(j);
      trees[peer(1)].push_back(peer(j));
    }
    mesh.host(i).maps.set_routes(unicast, trees);
    mesh.host(i).settle();
  }
  // Without a relay device, no user space removes the two relayed copies.
  CHECK(mesh.copies(1, kBroadcast) == Copies{0, 3, 3, 3});
  for (std::size_t i = 2; i <= 4; ++i) {
    Host& us = mesh.host(i);
    const IfIndex user = find_link(*us.nl, "user").value().index;
    REQUIRE(us.path->set_user_space(*us.nl, user, user));
  }
  const std::uint64_t before = mesh.host(2).counted(WEFT_TO_RELAY);
  CHECK(mesh.copies(1, kBroadcast) == Copies{0, 1, 1, 1});
  CHECK(mesh.host(2).counted(WEFT_TO_RELAY) - before >= 2);
}

TEST_CASE("kernel path: heartbeats: only those with the connection's UID count") {
  if (!can_make_namespaces()) return;
  Mesh mesh(2);
  for (const std::uint64_t uid : {8U, 7U}) {
    const Heartbeat beat{.from = short_id(1), .to = short_id(2), .conn_uid = uid, .mtu = kMtu};
    Bytes datagram(beat.size());
    beat.write(datagram);
    mesh.send_datagram(1, 2, datagram);
    ::usleep(100'000);
    const Beats beats = mesh.host(2).path->beats(short_id(1));
    CHECK(beats.count == (uid == 7 ? 1 : 0));
    CHECK(beats.length == beats.stated);
  }
}

// A numbered datagram from pod 1 to pod 2 every 30 microseconds.
class Stream {
 public:
  explicit Stream(Mesh& mesh)
      : from_(udp(mesh.host(1).pod)),
        to_(udp(mesh.host(2).pod)),
        receiving_([this] { receive(); }),
        sending_([this] { send(); }) {}
  // Ends it. How many were sent, arrived, and arrived a second time.
  std::array<std::size_t, 3> finish() {
    over_ = true;
    sending_.join();
    receiving_.join();
    return {sent_, seen_.size(), twice_};
  }

 private:
  static constexpr std::uint16_t kStreamPort = 9300;

  static UniqueFd udp(const TestNs& pod) {
    return UniqueFd(run_in(pod.open(), []() -> Result<int> {
                      const int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
                      const int room = 1 << 26;
                      ::setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof room);
                      sockaddr_in at{};
                      at.sin_family = AF_INET;
                      at.sin_port = htons(kStreamPort);
                      REQUIRE(::bind(fd, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0);
                      return fd;
                    }).value());
  }
  void send() {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(kStreamPort);
    to.sin_addr.s_addr = htonl(0x0a200002);  // 10.32.0.2
    for (; !over_; ++sent_) {
      ::sendto(from_.value(), &sent_, sizeof sent_, 0, reinterpret_cast<sockaddr*>(&to), sizeof to);
      ::usleep(30);
    }
  }
  void receive() {
    pollfd readable{.fd = to_.value(), .events = POLLIN, .revents = 0};
    std::size_t number = 0;
    while (::poll(&readable, 1, 1000) == 1) {
      if (::recv(to_.value(), &number, sizeof number, 0) != sizeof number) return;
      if (!seen_.insert(number).second) ++twice_;
    }
  }

  std::atomic<bool> over_ = false;
  std::size_t sent_ = 0, twice_ = 0;
  std::set<std::size_t> seen_;
  UniqueFd from_, to_;
  std::thread receiving_, sending_;
};

TEST_CASE("kernel path: changes: a route that flips all the time loses and doubles nothing") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3);
  REQUIRE(contains(mesh.ping(1, 2), " 0% packet loss"));
  Stream stream(mesh);
  for (std::uint64_t flips = 0; flips < 8000; ++flips) {
    const std::uint64_t by = short_id(flips % 2 == 0 ? 3 : 2).value();
    mesh.host(1).path->store(std::array{Store{Table::route, short_id(2).value(), WEFT_ROUTE | by}});
    ::usleep(500);
  }
  const auto [sent, arrived, twice] = stream.finish();
  CHECK(sent > 1000);
  CHECK(arrived == sent);
  CHECK(twice == 0);
}

TEST_CASE("kernel path: ages: addresses that were silent for long are forgotten") {
  if (!can_make_namespaces()) return;
  Mesh mesh(2);
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  KernelPath& path = *mesh.host(1).path;
  CHECK(path.find(pod_mac(2)) == short_id(2));
  path.tick(kNow + 9min);
  path.sweep(10min);
  CHECK(path.find(pod_mac(2)) == short_id(2));
  path.tick(kNow + 11min);
  path.sweep(10min);
  CHECK(path.macs().empty());
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
}

TEST_CASE("kernel path: moves: a pod of a host that is gone is heard here at once") {
  if (!can_make_namespaces()) return;
  Mesh mesh(3);
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  CHECK(contains(mesh.ping(1, 3), " 0% packet loss"));
  CHECK(mesh.copies(1, kBroadcast, pod_mac(2)) == Copies{0, 0, 0});
  Host& us = mesh.host(1);
  us.maps.on_gone(kNow, peer(2), false);
  us.maps.set_ids({{peer(1), short_id(1)}, {peer(3), short_id(3)}});
  us.settle();
  CHECK(mesh.copies(1, kBroadcast, pod_mac(2)) == Copies{0, 0, 1});
  CHECK(us.path->find(pod_mac(3)) == short_id(3));
}

TEST_CASE("kernel path: strangers: what no link of the mesh sent is dropped") {
  if (!can_make_namespaces()) return;
  Mesh mesh(2);
  mesh.host(1).maps.on_gone(kNow, peer(2), false);
  mesh.host(1).settle();
  CHECK(mesh.copies(2, kBroadcast) == Copies{0, 0});
  CHECK(mesh.host(1).counted(WEFT_FOREIGN) >= 1);
}

TEST_CASE("kernel path: strangers: nor does our own short ID open the bridge to them") {
  if (!can_make_namespaces()) return;
  Mesh mesh(2);
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  mesh.host(1).maps.on_gone(kNow, peer(2), false);
  mesh.host(1).settle();
  const std::uint64_t before = mesh.host(1).counted(WEFT_FOREIGN);
  Bytes datagram;
  Writer(datagram).u32(0x08000000).u32(static_cast<std::uint32_t>(short_id(1).value()) << 8);
  Writer(datagram).u48(pod_mac(1).value).u48(0x020000000077).u16(kProbeType);
  Writer(datagram).bytes(as_bytes("stranger")).zeros(38);
  for (int i = 0; i < 50; ++i)  // the other host's kernel may send a frame of its own meanwhile
    mesh.send_datagram(2, 1, datagram);
  CHECK(mesh.host(1).socket->count("stranger") == 0);
  CHECK((mesh.host(1).counted(WEFT_FOREIGN) - before) / 10 == 5);
}

TEST_CASE(
    "kernel path: narrow underlay: the kernel's own answer to a large packet reaches the pod") {
  if (!can_make_namespaces()) return;
  Mesh mesh(2);
  CHECK(contains(mesh.ping(1, 2), " 0% packet loss"));
  CHECK(shell("ip -n " + mesh.host(1).ns.name() + " link set eth0 mtu 1400") == "");
  CHECK(contains(mesh.ping(1, 2, "-c 1 -M do -s 1372"), "+1 errors"));
}
