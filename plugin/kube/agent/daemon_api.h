// SPDX-License-Identifier: Apache-2.0
// Asynchronous client of weaver's HTTP API, with the calls that the agent needs.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/condition.h"
#include "base/ip.h"
#include "base/peer_name.h"
#include "base/result.h"
#include "plugin/kube/core/effects.h"
#include "router/io/http_address.h"
#include "router/io/http_caller.h"

namespace weft::kube {

class DaemonApi {
 public:
  DaemonApi(io::EventLoop& loop, const io::HttpAddress& at);

  struct Health {
    bool answers = false;
    bool ready = false;
    std::string text;  // why not
  };
  void health(std::function<void(const Health&)> done);

  // Gives the bridge an address: this one, or the one it has, or a new one. Waits as long as there
  // is no address ring.
  using OnExposed = std::function<void(const Result<Cidr, Failure>&)>;
  void expose(std::optional<Cidr> wish, OnExposed done);
  void cancel_expose();

  void connect(const std::vector<std::string>& peers, bool replace, std::function<void(bool)> done);
  void forget(const std::vector<std::string>& peers, std::function<void(bool)> done);
  // Replaces the notices that weaver's status shows beside its own.
  void tell(const Conditions& notices, std::function<void(bool)> done);
  // Replaces the names of this node's exported endpoints. Passes the error, or an empty text.
  void set_service_names(std::string endpoints, std::function<void(std::string)> done);
  // Passes the number of addresses taken over; none: refused, or no answer.
  void remove_peer(PeerName peer, std::function<void(std::optional<std::uint64_t>)> done);
  struct Overview {
    Conditions conditions;
    bool isolated = false;  // it has peers to connect to, and no connection
  };
  // Cheap also in a large mesh. `done` is not called without an answer.
  void overview(std::function<void(const Overview&)> done);
  // Passes the whole report as JSON text; none: no answer.
  void report(std::function<void(std::optional<std::string>)> done);

  // On trust.sock only: who belongs to the mesh; and the peer name and host key of this weaver,
  // "7a:… hexadecimal", empty if it has no key.
  void admit(const Admit& members, std::function<void(bool)> done);
  void identity(std::function<void(std::string)> done);

 private:
  using Done = std::function<void(const Result<HttpResponse>&)>;
  io::HttpCaller::CallId ask(HttpCall call, Done done);
  void change(HttpCall call, std::function<void(bool)> done);
  void expose_address(const Cidr& address, const OnExposed& done);

  io::HttpCaller caller_;
  io::HttpCaller::CallId exposing_ = 0;
};

}  // namespace weft::kube
