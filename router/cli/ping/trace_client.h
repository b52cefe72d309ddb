// SPDX-License-Identifier: Apache-2.0
// What `weave ping --from` asks of weaver: which host has an address, and traces on other hosts.
#pragma once

#include <optional>
#include <string>

#include "base/time_point.h"
#include "crypto/sodium_rng.h"
#include "router/cli/context.h"
#include "router/io/http_address.h"
#include "router/trace/core/trace_wire.h"
#include "router/trace/core/verdict.h"

namespace weft::cli {

struct TracedHost {
  std::string name{};  // its peer name; empty: there is no such host
  std::string label{}, version{};
};

class TraceClient {
 public:
  // Without weaver it knows only this host, which is enough for a packet that is lost here.
  explicit TraceClient(const Context& context);

  const TracedHost& self() const { return self_; }
  const std::string& bridge() const { return bridge_; }
  bool has_weaver() const { return !self_.name.empty(); }
  TracedHost host_with(const IpAddr& address) { return look_up("address=" + address.text()); }
  TracedHost host_with(MacAddr mac) { return look_up("mac=" + mac.text()); }

  // Nothing: the host has not answered in time.
  std::optional<trace::TraceReply> ask(const TracedHost& host, const trace::Probe& probe,
                                       std::uint8_t attempt);
  // For a host that does not answer.
  trace::FarEvidence explain_silence(const TracedHost& host) const;

  // Of the whole command. No call waits beyond it.
  Duration time_left() const;

 private:
  TracedHost look_up(const std::string& query);

  const Context& context_;
  std::chrono::steady_clock::time_point end_;
  io::HttpAddress socket_;
  std::string bridge_;
  bool answers_ = true;
  TracedHost self_;
  crypto::SodiumRng rng_;
};

}  // namespace weft::cli
