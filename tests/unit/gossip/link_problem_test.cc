// SPDX-License-Identifier: Apache-2.0
#include "gossip/link_problem.h"

#include <doctest/doctest.h>

namespace link_problem_test {

using namespace weft;
using namespace weft::gossip;

namespace {

LinkStatus refusal(const char* from) {
  return {.address = {IpAddr::parse(from).value_or(IpAddr()), 40000},
          .state = LinkState::failed,
          .cause = LinkCause::wrong_password};
}

LinkStatus failed_target(const char* address) {
  LinkStatus link = refusal(address);
  link.outbound = true;
  link.target = address;
  return link;
}

LinkProblem first_of(std::vector<LinkStatus> links, const Circumstances& around = {}) {
  MeshStatus mesh{.name = PeerName::from_u48(1), .links = std::move(links)};
  mesh.encrypted = true;
  return problem_of(mesh.links.front(), mesh, around);
}

}  // namespace

TEST_CASE("link problem: an inbound link is listed only up to the stage at which it is a refusal") {
  struct Row {
    LinkEnd end;
    LinkStage last_listed;
  };
  constexpr LinkStage kNever = LinkStage::opened;
  for (const Row& row :
       {Row{LinkEnd::failed, LinkStage::established},
        Row{LinkEnd::at_limit, LinkStage::established},
        Row{LinkEnd::no_overlay, LinkStage::admitted},
        Row{LinkEnd::closed_by_peer, LinkStage::greeted},
        Row{LinkEnd::peer_at_limit, LinkStage::greeted}, Row{LinkEnd::own_address, kNever},
        Row{LinkEnd::duplicate, kNever}, Row{LinkEnd::evicted, kNever},
        Row{LinkEnd::abandoned, kNever}, Row{LinkEnd::checked, kNever}}) {
    for (const LinkStage stage :
         {LinkStage::greeted, LinkStage::admitted, LinkStage::standby, LinkStage::established}) {
      CAPTURE(row.end);
      CAPTURE(stage);
      CHECK(is_listed({.end = row.end, .ended = {.stage = stage}}, {}) ==
            (stage <= row.last_listed));
      CHECK_FALSE(is_listed({.end = row.end, .ended = {.stage = stage, .unwelcome = true}}, {}));
    }
  }
  CHECK_FALSE(is_listed({.ended = {.stage = LinkStage::established, .silent = true}}, {}));
}

TEST_CASE("link problem: a dial is not listed if nobody asked for it, or its peer is connected") {
  LinkStatus dial{.outbound = true, .state = LinkState::failed};
  CHECK(is_listed(dial, {}));
  CHECK_FALSE(is_listed(dial, {.guessed = true}));
  dial.greeted = true;
  CHECK(is_listed(dial, {.guessed = true}));
  CHECK_FALSE(is_listed(dial, {.beside = true}));
  LinkStatus target = failed_target("192.0.2.2");
  CHECK(is_listed(target, {.guessed = true, .beside = true}));
  CHECK_FALSE(is_listed(target, {.peer_connected = true}));
  target.greeted = true;  // a host of another mesh has the address now
  CHECK(is_listed(target, {.peer_connected = true}));
}

TEST_CASE("link problem: one attempt of a stranger in the LAN is none, but a second one is") {
  LinkStatus link = refusal("10.0.0.2");
  CHECK(first_of({link}) == LinkProblem::refused);
  link.first_attempt = true;
  CHECK(first_of({link}) == LinkProblem::refused);  // it has no password, and may be Weave
  link.refused_secret = RefusedSecret::foreign;
  CHECK(first_of({link}) == LinkProblem::none);
  link.refused_secret = RefusedSecret::earlier;
  CHECK(first_of({link}) == LinkProblem::refused);
  link = refusal("192.0.2.2");
  link.first_attempt = true;
  link.refused_secret = RefusedSecret::foreign;
  CHECK(first_of({link}) == LinkProblem::refused);
}

TEST_CASE("link problem: a refusal is left to the target's problem if both have one cause") {
  LinkStatus target = failed_target("192.0.2.2");
  target.error = "in other words";
  CHECK(first_of({target}) == LinkProblem::target_unreachable);
  CHECK(first_of({target}, {.awaited = true}) == LinkProblem::not_yet);
  CHECK(first_of({refusal("192.0.2.2"), target}) == LinkProblem::none);
  target.at_limit = true;
  CHECK(first_of({target}) == LinkProblem::none);
  CHECK(first_of({refusal("192.0.2.2"), target}) == LinkProblem::refused);
  target = failed_target("192.0.2.2");
  target.cause = LinkCause::timed_out;
  CHECK(first_of({refusal("192.0.2.2"), target}) == LinkProblem::refused);
}

TEST_CASE("link problem: a pending connection is one, unless its traffic has another way") {
  const LinkStatus link{.link = LinkId{1}, .state = LinkState::pending};
  CHECK(first_of({link}, {.overlay_waits = true}) == LinkProblem::pending);
  CHECK(first_of({link}, {.overlay_waits = true, .just_started = true}) == LinkProblem::not_yet);
  CHECK(first_of({link}, {.overlay_waits = true, .spare = true}) == LinkProblem::none);
  CHECK(first_of({link}, {.overlay_waits = true, .relayed = true}) == LinkProblem::none);
  CHECK(first_of({link}, {.overlay_waits = true, .vanishing = true}) == LinkProblem::none);
}

}  // namespace link_problem_test
