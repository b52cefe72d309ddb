// SPDX-License-Identifier: Apache-2.0
#include "gossip/link_end.h"

#include <doctest/doctest.h>

namespace link_end_test {

using namespace weft::gossip;

TEST_CASE("link end: each end of a dialed link has its retry and its log level") {
  struct Row {
    LinkEnd end = LinkEnd::failed;
    EndDecision expected;
  };
  constexpr Retry kLater = Retry::after_back_off;
  // The columns are: retry, address refused, address unusable, counted, logged.
  for (const Row& row : {Row{LinkEnd::failed, {kLater, true, false, true, true}},
                         Row{LinkEnd::closed_by_peer, {kLater, true, false, true, true}},
                         Row{LinkEnd::peer_at_limit, {kLater, true, false, true, true}},
                         Row{LinkEnd::at_limit, {kLater, true, false, true, true}},
                         Row{LinkEnd::own_address, {Retry::never, true, false, false, true}},
                         Row{LinkEnd::duplicate, {kLater, false, false, true, false}},
                         Row{LinkEnd::no_overlay, {Retry::at_once, false, true, true, true}},
                         Row{LinkEnd::abandoned, {kLater, false, false, true, true}},
                         Row{LinkEnd::checked, {kLater, false, false, false, false}},
                         Row{LinkEnd::spare, {kLater, false, false, false, true}}}) {
    CAPTURE(row.end);
    CHECK(decide_end(row.end, {.outbound = true, .stage = LinkStage::admitted}) == row.expected);
    for (const LinkStage stage : {LinkStage::opened, LinkStage::established})
      CHECK_FALSE(decide_end(row.end, {.outbound = true, .stage = stage}).address_refused);
  }
}

TEST_CASE("link end: a peer that had stopped answering is redialed at once") {
  const EndedLink link{.outbound = true, .stage = LinkStage::established, .silent = true};
  CHECK(decide_end(LinkEnd::failed, link).retry == Retry::at_once);
}

}  // namespace link_end_test
