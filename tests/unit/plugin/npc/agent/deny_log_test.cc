// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/deny_log.h"

#include <doctest/doctest.h>

#include "plugin/npc/agent/blocked_ports.h"
#include "plugin/npc/agent/histogram.h"

namespace weft::npc {
namespace {

using std::chrono::seconds;

linux_net::LoggedPacket packet(const char* from, const char* to) {
  return {.prefix = "weft d-1",
          .protocol = 6,
          .from = Endpoint::parse(from).value(),
          .to = Endpoint::parse(to).value()};
}

linux_net::NftElement counted(std::uint8_t protocol, std::uint16_t port, std::uint64_t packets) {
  return {.key = linux_net::NftKey().protocol(protocol).port(port).bytes(), .packets = packets};
}

TEST_CASE("deny log: Weave's sentence, once a minute for the same attempt") {
  const NodePolicy policy({.node_name = "n1"});
  DenyLog log(Mode::enforce);
  const TimePoint start{};
  CHECK(log.on_packet(start, packet("10.32.0.7:56648", "10.32.0.11:80"), policy) ==
        "TCP connection from 10.32.0.7:56648 to 10.32.0.11:80 blocked by Weave NPC.");
  // Another port of the same client's: the same attempt again.
  const auto again = packet("10.32.0.7:56650", "10.32.0.11:80");
  CHECK_FALSE(log.on_packet(start + seconds(1), again, policy));
  CHECK_FALSE(log.on_packet(start + seconds(59), again, policy));
  CHECK(log.on_packet(start + seconds(59), packet("10.32.0.7:1", "10.32.0.11:81"), policy));
  CHECK(log.on_packet(start + seconds(60), again, policy) ==
        "TCP connection from 10.32.0.7:56650 to 10.32.0.11:80 blocked by Weave NPC. more=2");
}

TEST_CASE("deny log: only what begins a connection is told, and audit mode is named as such") {
  const NodePolicy policy({.node_name = "n1"});
  DenyLog log(Mode::audit);
  auto middle = packet("10.32.0.7:56648", "10.32.0.11:80");
  middle.opens = false;
  CHECK_FALSE(log.on_packet({}, middle, policy));
  auto ping = packet("10.32.0.7:0", "10.32.0.11:0");
  ping.protocol = 1;
  CHECK_FALSE(log.on_packet({}, ping, policy));
  auto foreign = packet("10.32.0.7:1", "10.32.0.11:80");
  foreign.prefix = "somebody else's";
  CHECK_FALSE(log.on_packet({}, foreign, policy));
  CHECK(log.on_packet({}, packet("10.32.0.7:1", "10.32.0.11:80"), policy) ==
        "TCP connection from 10.32.0.7:1 to 10.32.0.11:80 would be blocked by Weave NPC.");
}

TEST_CASE("deny log: what was refused in the last minute can be asked for") {
  const NodePolicy policy({.node_name = "n1"});
  DenyLog log(Mode::enforce);
  const TimePoint start{};
  log.on_packet(start, packet("10.32.0.7:56648", "10.32.0.11:80"), policy);
  log.on_packet(start + seconds(30), packet("10.32.0.7:56650", "10.32.0.11:80"), policy);
  const auto refused = log.refused(start + seconds(89));
  REQUIRE(refused.size() == 1);
  CHECK(refused[0].from.text() == "10.32.0.7");
  CHECK(refused[0].to.text() == "10.32.0.11:80");
  CHECK(refused[0].protocol == "tcp");
  CHECK(refused[0].why.empty());  // no such rule
  CHECK(log.refused(start + seconds(90)).empty());
  DenyLog audited(Mode::audit);
  audited.on_packet(start, packet("10.32.0.7:56648", "10.32.0.11:80"), policy);
  CHECK(audited.refused(start).empty());
}

TEST_CASE("deny log: memory is bounded, however many addresses try") {
  const NodePolicy policy({.node_name = "n1"});
  DenyLog log(Mode::enforce);
  auto attempt = packet("10.0.0.0:1", "10.32.0.11:80");
  for (std::size_t i = 0; i < 2 * kDenialsMax; ++i) {
    attempt.from.ip = attempt.from.ip.last_32_bits() + 1;
    CHECK(log.on_packet(TimePoint() + std::chrono::nanoseconds(i), attempt, policy));
  }
  // The first was forgotten, so it is told again.
  CHECK(log.on_packet(TimePoint() + seconds(1), packet("10.0.0.1:1", "10.32.0.11:80"), policy));
}

TEST_CASE("blocked ports: a counter that expired in the kernel does not set ours back") {
  BlockedPorts ports;
  ports.on_counted({counted(6, 80, 5), counted(17, 53, 1)});
  ports.on_counted({counted(6, 80, 7)});
  CHECK(ports.totals().at({"tcp", 80}) == 7);
  ports.on_counted({});
  ports.on_counted({counted(6, 80, 2)});
  CHECK(ports.totals().at({"tcp", 80}) == 9);
  CHECK(ports.totals().at({"udp", 53}) == 1);
}

TEST_CASE("histogram: counts up to each bound") {
  Histogram histogram;
  histogram.observe(std::chrono::milliseconds(20));
  histogram.observe(seconds(20));
  MetricsText out;
  out.family("h", "histogram", "");
  histogram.write(out);
  const std::string text = out.take();
  CHECK(text.find("h_bucket{le=\"0.01\"} 0\n") != std::string::npos);
  CHECK(text.find("h_bucket{le=\"0.025\"} 1\n") != std::string::npos);
  CHECK(text.find("h_bucket{le=\"+Inf\"} 2\n") != std::string::npos);
  CHECK(text.find("h_sum 20.020000\nh_count 2\n") != std::string::npos);
}

}  // namespace
}  // namespace weft::npc
