// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/verdict.h"

#include <doctest/doctest.h>

namespace weft::trace::verdict_test {

using enum Fate;

constexpr Endpoint kClient{Ipv4Addr{0x0a200002}, 40000}, kServer{Ipv4Addr{0x0a2c0001}, 80};
constexpr TestPacket kRequest{.source = kClient, .destination = kServer, .size = 44};
constexpr TestPacket kReply{.reply = true, .source = kServer, .destination = kClient, .size = 44};
constexpr Probe kProbe{ProbeKind::syn, 1, kServer.ip};

Summary saw(Fate request, Fate reply = unseen) {
  return {{request, kRequest}, {reply, kReply}};
}

// As "place@host", with a question mark if it is tentative.
std::string verdict(const Summary& source, const Summary& near, const FarEvidence& far = {}) {
  const Finding found = judge(
      {.probe = kProbe, .source = source, .host = "h1", .near = near, .owner = "h2", .far = far});
  return std::string(to_string(found.place)) + "@" + found.host + (found.tentative ? "?" : "");
}

TEST_CASE("verdict: the place is the last one that saw the packet") {
  const Summary left = saw(to_outside), sent = saw(to_overlay);
  CHECK(verdict(saw(dropped), {}) == "source@h1");
  CHECK(verdict(left, saw(dropped)) == "host@h1");
  CHECK(verdict(left, saw(to_outside)) == "host@h1");
  CHECK(verdict(left, sent, {"h2", saw(unseen)}) == "overlay@h2?");
  CHECK(verdict(left, sent, {"h2", saw(dropped)}) == "host@h2");
  CHECK(verdict(left, sent, {"h2", saw(absent)}) == "target@h2");
  CHECK(verdict(left, sent, {"h2", saw(to_container)}) == "target@h2?");
  CHECK(verdict(left, sent, {"h2", saw(to_container, dropped)}) == "host@h2");
  CHECK(verdict(left, sent, {"h2", saw(to_container, to_overlay)}) == "overlay@h2?");
  CHECK(verdict(left, saw(to_overlay, dropped)) == "host@h1");
  CHECK(verdict(saw(to_outside, dropped), saw(to_overlay, to_container)) == "source@h1");
}

TEST_CASE("verdict: without evidence the place is unknown") {
  const Summary left = saw(to_outside), sent = saw(to_overlay);
  CHECK(verdict(left, sent, {.host = "h2", .silence = "it is too old"}) == "unknown@h2");
  CHECK(verdict(left, sent, {.host = "h2", .link_problem = "no reply"}) == "overlay@h2");
  CHECK(verdict(left, sent, {"h2", saw(to_overlay)}) == "unknown@h2");
  CHECK(verdict(left, saw(unknown)) == "unknown@h1?");
  CHECK(summarize(kProbe, {.has_all_frames = false}, {}).request.fate == unknown);
}

TEST_CASE("summary: a dropped copy of a flooded frame counts only at the destination's port") {
  using enum Device::Role;
  const Surroundings around{
      .devices =
          {{.index = 1, .role = bridge, .mac = {1}, .mtu = 1410},
           {.index = 2, .role = overlay, .mtu = 1410, .master = 1},
           {.index = 3, .role = container, .mtu = 1410, .master = 1},
           {.index = 4, .role = container, .mtu = 1410, .master = 1, .inside = {{kServer.ip}}}},
      .bridge = 1};
  Sightings seen{.frames = {{kRequest, 2}},
                 .hooks = {{kRequest, HookSeen::Kind::drop, {"bridge", "site", "c"}, 2, 3}}};
  CHECK_FALSE(summarize(kProbe, seen, around).request.rule);
  seen.hooks[0].out = 4;
  CHECK(summarize(kProbe, seen, around).request.rule);
}

TEST_CASE("sightings: an asker sees its own packets, also masqueraded, and no others") {
  constexpr MacAddr kAsker{7};
  const IpAddr own = Ipv4Addr{0xc0a80101};
  const auto from = [](Endpoint source) {
    return TestPacket{.source = source, .destination = kServer, .size = 44};
  };
  Sightings all{.frames = {{from({Ipv4Addr{5}, 1}), 2, false, {8}},     // of a third host
                           {from({Ipv4Addr{6}, 1}), 3, false, kAsker},  // of a local container
                           {from({own, 1}), 4, true},                   // of this host
                           {from({own, 2}), 4, true},
                           {kReply, 2, true}},
                .hooks = {{.packet = from({own, 1}), .rule = {"ip", "t", "output-first"}}}};
  const auto visible = [&] {
    const Sightings kept = of_clients(all, clients_behind(all, {2}, {kAsker}), {own});
    return kept.frames.size() + kept.hooks.size();
  };
  CHECK(visible() == 0);
  all.frames.push_back({kRequest, 2, false, kAsker});
  CHECK(visible() == 3);
}

}  // namespace weft::trace::verdict_test
