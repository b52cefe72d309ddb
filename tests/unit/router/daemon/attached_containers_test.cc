// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/attached_containers.h"

#include <doctest/doctest.h>

namespace attached_containers_test {

using namespace weft;
using namespace weft::daemon;
using namespace std::chrono_literals;

namespace {

using Texts = std::vector<std::string>;
using Set = std::set<std::string>;

constexpr TimePoint kStart{1h};

// "vethwepl" and the holder, as linux_net::attached_link_name() does it with a digest.
std::string port_of(std::string_view holder) {
  return "veth-" + std::string(holder);
}

}  // namespace

TEST_CASE("attached containers: names end at once, addresses are kept for minutes") {
  AttachedContainers containers(port_of, {});
  auto ended = containers.on_look(kStart, {"c1", "cni"}, {"veth-c1", "lo"});
  CHECK(ended.now.empty());
  ended = containers.on_look(kStart + 1s, {"c1", "cni"}, {"lo"});
  CHECK(ended.now == Texts{"c1"});  // nothing is known of the other's interface
  CHECK(ended.long_ago.empty());
  ended = containers.on_look(kStart + kAddressKeptFor, {"c1", "cni"}, {"lo"});
  CHECK(ended.now.empty());
  CHECK(ended.long_ago.empty());
  ended = containers.on_look(kStart + 1s + kAddressKeptFor, {"c1", "cni"}, {"lo"});
  CHECK(ended.long_ago == Texts{"c1"});
  containers.on_look(kStart + 2s + kAddressKeptFor, {"cni"}, {"lo"});
  CHECK(containers.known().empty());
}

TEST_CASE("attached containers: one that is attached again in time keeps its address") {
  AttachedContainers containers(port_of, {});
  containers.on_look(kStart, {"c1"}, {"veth-c1"});
  CHECK(containers.on_look(kStart + 1s, {"c1"}, {}).now == Texts{"c1"});
  CHECK(containers.on_look(kStart + 4min, {"c1"}, {"veth-c1"}).now.empty());
  CHECK(containers.on_look(kStart + 6min, {"c1"}, {"veth-c1"}).long_ago.empty());
  CHECK(containers.known() == Set{"c1"});
}

TEST_CASE("attached containers: one that ends before it was seen is noticed, too") {
  AttachedContainers containers(port_of, {});
  containers.add("c1");
  CHECK(containers.on_look(kStart, {"c1"}, {"lo"}).now == Texts{"c1"});
  CHECK(containers.on_look(kStart + kAddressKeptFor, {"c1"}, {"lo"}).long_ago == Texts{"c1"});
}

TEST_CASE("attached containers: detached: nothing is left to end") {
  AttachedContainers containers(port_of, {});
  containers.on_look(kStart, {"c1"}, {"veth-c1"});
  const auto ended = containers.on_look(kStart + 1s, {}, {});
  CHECK(ended.now.empty());
  CHECK(containers.known().empty());
}

TEST_CASE("attached containers: restart: those that ended meanwhile are noticed") {
  AttachedContainers containers(port_of, {"c1", "d1"});
  const auto ended = containers.on_look(kStart, {"c1", "d1"}, {"veth-d1"});
  CHECK(ended.now == Texts{"c1"});
  CHECK(containers.known() == Set{"c1", "d1"});
}

TEST_CASE("attached containers: an interface with another last character may be the holder's") {
  AttachedContainers containers(port_of, {"c1"});
  CHECK(containers.on_look(kStart, {"c1"}, {"veth-c0"}).now.empty());
  CHECK(containers.on_look(kStart + 1s, {"c1"}, {"veth-d1"}).now == Texts{"c1"});
}

}  // namespace attached_containers_test
