// SPDX-License-Identifier: Apache-2.0
// The verdict on a link whose probes go unanswered, for each kind of evidence.
#include "router/dataplane/forwarding/silent_link.h"

#include <string>

#include <doctest/doctest.h>

namespace silent_link_test {

using weft::overlay::LinkEvidence;
using Verdict = weft::overlay::LinkVerdict;
using Tcp = LinkEvidence::Tcp;
using Other = LinkEvidence::Other;

constexpr Other kWorking{.established = true, .fast = true, .answers = true};
constexpr Other kSwiftWithoutUdp{.established = true, .fast = true, .tcp_answers = true};
constexpr Other kSleeveWithoutUdp{.established = true, .tcp_answers = true};
constexpr Other kSpare{.tcp_answers = true};

struct Row {
  std::string situation;
  LinkEvidence evidence;
  Verdict verdict;
};

TEST_CASE("silent link: it is given up only for an alternative, and never closed for a stall") {
  const std::vector<Row> rows{
      {"our only link", {}, Verdict::keep},
      {"our own outage", {.tcp = Tcp::standby, .others = {Other{}}}, Verdict::keep},
      {"the peer is down", {.others = {Other{}, kWorking}}, Verdict::close},
      {"UDP is blocked", {.tcp = Tcp::standby, .tcp_answers = true}, Verdict::close},
      {"TCP backs off",
       {.tcp = Tcp::standby, .udp_arrives = true, .others = {kWorking}},
       Verdict::keep},
      {"UDP is blocked one way",
       {.tcp = Tcp::standby, .tcp_answers = true, .udp_arrives = true},
       Verdict::close},
      {"a paused peer",
       {.tcp = Tcp::standby, .only_kernel_answers = true, .others = {kWorking}},
       Verdict::stalled},
      {"our only peer is paused",
       {.tcp = Tcp::standby, .only_kernel_answers = true},
       Verdict::keep},
      {"a dead tunnel at a proxy",
       {.tcp = Tcp::carries_frames_by_proxy, .only_kernel_answers = true},
       Verdict::close},
      {"a spare can take over", {.tcp = Tcp::standby, .others = {kSpare}}, Verdict::close},
      {"a spare, but no TCP fallback here", {.others = {kSpare}}, Verdict::keep},
      {"no link has UDP", {.tcp = Tcp::standby, .others = {kSleeveWithoutUdp}}, Verdict::keep},
      {"other TCP works",
       {.tcp = Tcp::carries_frames, .others = {kSleeveWithoutUdp}},
       Verdict::close},
      {"swift is judged by UDP",
       {.tcp = Tcp::carries_frames, .others = {kSwiftWithoutUdp}},
       Verdict::keep},
  };
  for (const Row& row : rows) {
    CAPTURE(row.situation);
    CHECK(judge_silent_link(row.evidence) == row.verdict);
  }
}

}  // namespace silent_link_test
