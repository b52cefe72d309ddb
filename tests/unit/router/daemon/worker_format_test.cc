// SPDX-License-Identifier: Apache-2.0
// What operators see of the packet workers: their counters, which edges are open, and why not.
#include "router/daemon/status/worker_format.h"

#include <doctest/doctest.h>

#include "router/daemon/edges/packet_edges.h"
#include "router/daemon/status/degraded.h"
#include "router/daemon/status/kernel_format.h"
#include "router/daemon/status/metrics.h"

namespace weft::daemon::worker_format_test {
namespace {

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

swift::WorkerCounters counted() {
  swift::WorkerCounters worker;
  worker.path.captured_frames = 3;
  worker.path.dropped_tampered = 2;
  worker.path.dropped_wrong_kind = 1;
  worker.path.dropped_replayed = 5;
  worker.sending.too_big = 7;
  worker.path.dropped[overlay::Drop::too_big] = 10;
  worker.reports_dropped = 11;
  return worker;
}

TEST_CASE("worker words: metrics: every worker's counts are told, by worker and reason") {
  Snapshot snapshot;
  CHECK(contains(metrics_text(snapshot, {}), "weft_workers 0"));
  CHECK_FALSE(contains(metrics_text(snapshot, {}), "weft_worker_dropped_total"));
  snapshot.workers = 2;
  snapshot.threads = {{}, {}, {}, counted()};
  const std::string text = metrics_text(snapshot, {});
  CHECK(contains(text, "weft_workers 2"));
  CHECK(contains(text, R"(weft_worker_dropped_total{worker="0",reason="tampered"} 0)"));
  CHECK(contains(text, R"(weft_worker_dropped_total{worker="1",reason="tampered"} 2)"));
  CHECK(contains(text, R"(weft_worker_dropped_total{worker="1",reason="too_big"} 17)"));
  CHECK(contains(text, R"(weft_worker_dropped_total{worker="1",reason="control_queue"} 11)"));
}

TEST_CASE("worker words: sums: what workers did is added to what the control thread did") {
  dataplane::Counters counters;
  counters.captured_frames = 100;
  counters.dropped_forged = 1;
  add_workers({counted(), counted()}, counters);
  CHECK(counters.captured_frames == 106);
  CHECK(counters.dropped_forged == 7);
  CHECK(counters.dropped_replayed == 10);
}

TEST_CASE("kernel words: metrics: its counts are told, and added to those of user space") {
  Snapshot snapshot;
  CHECK_FALSE(contains(metrics_text(snapshot, {}), "weave_flows"));
  snapshot.kernel.emplace();
  snapshot.kernel->flows = 4;
  for (std::uint64_t i = 0; i < WEFT_COUNTERS; ++i)
    snapshot.kernel->counters.of[i] = 100 + i;
  snapshot.counters.captured_frames = 1;
  add_kernel(snapshot.kernel->counters, snapshot.counters);
  const std::string text = metrics_text(snapshot, {});
  CHECK(contains(text, "weave_flows 4\n"));
  CHECK(contains(text, R"(weft_kernel_frames_total{action="heartbeats"} 107)"));
  CHECK(contains(text, R"(weft_frames_total{action="captured"} 101)"));
  CHECK(contains(text, R"(weft_frames_total{action="relayed"} 104)"));
  CHECK(contains(text, R"(weft_dropped_total{reason="foreign"} 108)"));
  CHECK(contains(text, R"(weft_dropped_total{reason="mac_conflict"} 109)"));
  CHECK(contains(text, R"(weft_dropped_total{reason="unknown_sender"} 112)"));
}

TEST_CASE("packet edges: workers: as many as asked for, else one per core up to eight") {
  CHECK(worker_count(0, 1) == 1);
  CHECK(worker_count(0, 2) == 2);
  CHECK(worker_count(0, 64) == 8);
  CHECK(worker_count(0, 0) == 1);
  CHECK(worker_count(12, 2) == 12);
}

TEST_CASE("packet edges: workers: a low limit of open files allows fewer, and the usual one all") {
  CHECK(workers_within(kOpenFilesMin) == 1);
  CHECK(workers_within(128) == 5);
  CHECK(workers_within(1024) == swift::kWorkersMax);
  CHECK(workers_within(~std::uint64_t{0}) == swift::kWorkersMax);
}

TEST_CASE("packet edges: overlays: swift is offered only with a TAP device and a cipher") {
  Options options;
  PacketEdges edges;
  CHECK(offered_overlays(options, edges, false) == std::vector<std::string>{"sleeve", "tcp"});
  options.ciphers = {crypto::Cipher::chacha20_poly1305};
  REQUIRE(allowed_aeads(options).size() == 1);
  CHECK(allowed_aeads(options)[0].cipher == crypto::Cipher::chacha20_poly1305);
}

TEST_CASE("packet edges: degraded: falling back to libpcap is told with its reason") {
  Snapshot snapshot;
  CHECK(diagnose(snapshot).empty());
  snapshot.capture.why_no_tap = "not found: cannot open /dev/net/tun";
  const auto sentences = texts_of(diagnose(snapshot), Severity::problem);
  REQUIRE(sentences.size() == 1);
  CHECK(contains(sentences[0], "/dev/net/tun"));
  CHECK(contains(sentences[0], "swift"));
}

}  // namespace
}  // namespace weft::daemon::worker_format_test
