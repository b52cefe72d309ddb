// SPDX-License-Identifier: Apache-2.0
// Any datagram to the name server: an answer is one to the question, fits its client, and goes to
// no answer. The same bytes as an upstream server's answer.
#include "base/ensure.h"
#include "router/dns/core/zone.h"
#include "tests/fuzz/input.h"

namespace dns_fuzz {

using namespace weft;
using namespace weft::dns;

namespace {

void respond(const Zone& zone, ByteView message, Transport transport) {
  const bool stream = transport == Transport::tcp;
  Bytes out;
  const Zone::Verdict verdict = zone.respond(message, transport, out);
  if (const auto instead =
          zone.respond_instead(message, transport, Client::mesh, Unanswered::no_server)) {
    ensure(answers(message, *instead), "a fallback answer to another question");
  }
  ensure((verdict == Zone::Verdict::answered) == !out.empty(), "an answer without a verdict");
  if (out.empty()) return;
  ensure(out.size() <= (stream ? kMessageMax : kUdpMax), "an answer that does not fit");
  ensure(answers(message, out), "an answer to another question");
  Bytes none;
  ensure(zone.respond(out, transport, none) == Zone::Verdict::dropped, "an answer is answered");
}

}  // namespace

extern "C" int fuzz_dns(const std::uint8_t* data, std::size_t size) {
  Directory names;
  for (std::uint32_t i = 0; i < 100; ++i)
    names.add("web.weave.local.", Ipv4Addr{0x0a200000 + i});
  names.add("a.b.weave.local.", Ipv4Addr{0x0a200000});
  SeededRng rng(1);
  const HostNames hosts({{PeerName::from_u48(1), "h1", {Ipv4Addr{0x0a280000}}}});
  const Zone zone({.range = Cidr::parse("10.32.0.0/12"),
                   .hosts = [&hosts]() -> const HostNames& { return hosts; },
                   .had_recently =
                       [](const std::string& name) {
                         return name.size() % 2 == 0;
                       }},
                  names, rng);
  const ByteView input = fuzz::view(data, size);
  respond(zone, input, Transport::udp);
  respond(zone, input, Transport::tcp);
  static_cast<void>(zone.asks_for_former_name(input, Client::mesh, true));
  const Bytes question = *from_hex("000101000001000000000000037765620000010001");
  if (answers(question, input)) static_cast<void>(rcode_of(input));
  return 0;
}

}  // namespace dns_fuzz
