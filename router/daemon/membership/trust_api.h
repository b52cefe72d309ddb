// SPDX-License-Identifier: Apache-2.0
// What trust.sock serves to `weave secret`, `invite`, `join` and `revoke`: the secrets, and the way
// in for what changes them. Over TCP every local user could read them, so there these paths are
// refused. Requests: README.md.
#pragma once

#include <memory>
#include <string>

#include "router/daemon/membership/membership.h"
#include "router/io/http.h"

namespace weft::daemon {

class TrustApi {
 public:
  // `membership` outlives this, and this its handler.
  explicit TrustApi(Membership& membership) : membership_(membership) {}
  TrustApi(const TrustApi&) = delete;
  TrustApi& operator=(const TrustApi&) = delete;

  io::HttpHandler handler() const;

 private:
  using Exchange = std::shared_ptr<io::HttpExchange>;
  struct Route;

  void answer(const Exchange& exchange) const;
  void serve_status(const Exchange& exchange) const;
  void serve_roster(const Exchange& exchange) const;
  void serve_document(const Exchange& exchange) const;
  void serve_draft(const Exchange& exchange) const;
  void take_document(const Exchange& exchange) const;
  void forget_keys(const Exchange& exchange) const;
  void forget_undone(const Exchange& exchange) const;
  void take_revocations(const Exchange& exchange) const;
  void invite(const Exchange& exchange) const;
  void serve_guest(const Exchange& exchange) const;
  void join(const Exchange& exchange) const;
  void leave(const Exchange& exchange) const;
  void follow_cluster(const Exchange& exchange) const;

  Membership& membership_;
};

// The socket's path, beside the state file.
std::string trust_socket_path(const std::string& db_prefix);

}  // namespace weft::daemon
