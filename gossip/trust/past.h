// SPDX-License-Identifier: Apache-2.0
// Which secrets a mesh has had, so that a host that finds one of them in its password file knows
// its own mesh: those that it has lived through, and traces of those before its time.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "gossip/trust/rules.h"

namespace weft::trust {

// By it hosts that are given a document know a secret that counted before they came. It is a slow
// hash, for such a secret may have been chosen by people, and be in use elsewhere.
using Trace = std::array<Byte, 32>;
// Nothing: there is no memory for it.
std::optional<Trace> trace_of(const SecretDigest& secret, const crypto::HostKey& admin);

struct KnownTrace {
  Trace trace{};
  std::optional<SecretDigest> secret{};  // none: another host has told the trace
  friend bool operator==(const KnownTrace&, const KnownTrace&) = default;
};

class Past {
 public:
  // Secrets that a host has lived through, and traces that it believes others. More are ignored,
  // so a member that tells of thousands costs nobody what the host knows itself.
  static constexpr std::size_t kSecretsMax = 100;
  static constexpr std::size_t kToldMax = 100;

  Past() = default;
  Past(std::vector<SecretDigest> secrets, std::vector<KnownTrace> traces);

  // A secret that counts on this host.
  void add(const SecretDigest& secret);
  bool has_seen(const SecretDigest& secret) const;
  // Whether the mesh of that admin key has had it. Slow if only a trace can tell.
  bool has_had(const SecretDigest& secret, const crypto::HostKey& admin) const;

  // Makes the traces that are missing, of all secrets but the `present` ones, which the document
  // has. Slow for each. Returns whether there were any.
  bool make_traces(const crypto::HostKey& admin, const std::vector<SecretDigest>& present);
  // Returns whether any was news; to be called after make_traces().
  bool learn(const std::vector<Trace>& told);

  const std::vector<SecretDigest>& secrets() const { return secrets_; }
  const std::vector<KnownTrace>& traces() const { return traces_; }

 private:
  bool has_trace(const Trace& trace) const;

  std::vector<SecretDigest> secrets_;  // the latest last
  std::vector<KnownTrace> traces_;
};

}  // namespace weft::trust
