// SPDX-License-Identifier: Apache-2.0
// Any bytes as a trace's request, its reply, a captured packet and a DNS answer. No request leads
// to a rule with a verdict, and no reply to a text that could steer a terminal.
#include "base/ensure.h"
#include "base/printable.h"
#include "router/host/linux/nft_language.h"
#include "router/trace/core/name_lookup.h"
#include "router/trace/core/trace_tables.h"
#include "router/trace/core/trace_wire.h"
#include "router/trace/core/verdict.h"
#include "tests/fuzz/input.h"

namespace trace_fuzz {

using namespace weft;
using namespace weft::trace;

extern "C" int fuzz_trace(const std::uint8_t* data, std::size_t size) {
  const ByteView in = fuzz::view(data, size);
  if (const auto request = parse_trace_request(in)) {
    const Bytes again = write(*request);
    ensure(parse_trace_request(again) == request, "a request changed");
    const std::string rules = render_trace_chains(request->probe, {"netdev", "t", {"eth0"}});
    ensure(linux_net::compile_nft(rules, 1) && !rules.contains("drop"),
           "a request gives wrong rules");
    static_cast<void>(read_test_packet(request->probe, in.subspan(again.size())));
    static_cast<void>(largest_segment(request->probe, in.subspan(again.size())));
  }
  if (const auto reply = parse_trace_reply(in)) {
    ensure(parse_trace_reply(write(*reply)) == reply, "a reply changed");
    const Finding found =
        judge({.near = {.request = {Fate::to_overlay}}, .far = FarEvidence{"h2", reply->summary}});
    ensure(printable(found.problem) == found.problem, "a verdict is not printable");
  }
  ensure(parse_dns_answer(in).addresses.size() <= kAnswerRecordsMax, "too many addresses");
  static_cast<void>(addresses_in_hosts_file(as_text(in), "db"));
  static_cast<void>(proxy_variable_for(as_text(in), "db"));
  return 0;
}

}  // namespace trace_fuzz
