// SPDX-License-Identifier: Apache-2.0
// Follows Docker: listens to its events, and asks again for each container that has changed. At
// each connection everything is compared, so nothing that was missed meanwhile stays wrong.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "router/daemon/docker/docker_objects.h"
#include "router/io/event_loop.h"
#include "router/io/http_caller.h"

namespace weft::daemon {

// As Docker has last told it.
struct DockerState {
  std::map<std::string, DockerContainer> containers;  // with addresses of the mesh, by id
  std::optional<std::vector<DockerNet>> networks;     // none: never
  std::uint64_t api_minor = 0;                        // 41 for the API version 1.41
  // Some of the other containers, by id: those on user-defined networks.
  std::map<std::string, NetworkNames> others{};
};

class DockerWatch {
 public:
  struct Parts {
    io::EventLoop& loop;
    std::string api;  // path of Docker's socket
    NameScope scope;
    // Containers that may be gone: those that have something from weaver.
    std::function<std::set<std::string>()> recall;
    // One that is gone has no addresses and names.
    std::function<void(const std::string& id, const DockerContainer&)> on_container;
    std::function<void()> on_networks;
    // A call would start a Docker that was stopped; empty: it never does.
    std::function<bool()> is_stopped{};
  };
  explicit DockerWatch(Parts parts);
  DockerWatch(const DockerWatch&) = delete;
  DockerWatch& operator=(const DockerWatch&) = delete;
  ~DockerWatch();

  bool follows() const { return follows_; }
  // Whether state() may be wrong about containers.
  bool is_behind() const { return !follows_ || failed_; }
  const DockerState& state() const { return state_; }
  // While Docker is silent: the containers without one of these addresses have stopped. Returns
  // whether there were any.
  bool keep_running_only(const std::set<Ipv4Addr>& in_use);

 private:
  using OnBody = std::function<void(const HttpResponse&)>;

  void listen();
  void on_events(std::string_view bytes);
  void on_lost(const std::string& why);
  // Something may be missing: compares all in a while.
  void on_failed(const std::string& what, const std::string& why);
  // Calls `then` in any case, after `on_body` if there was an answer.
  void get(const std::string& target, const OnBody& on_body, const std::function<void()>& then);
  void compare();
  void on_network_list(const HttpResponse& answer);
  void on_container_list(const HttpResponse& answer);
  // Asks for a container, now or when others are answered.
  void look_at(const std::string& id);
  void ask_next();
  void on_container(const std::string& id, const HttpResponse& answer);

  Parts parts_;
  io::HttpCaller docker_;
  io::HttpCaller::CallId stream_ = 0;  // of events
  io::Timer again_;
  DockerEvents events_;
  DockerState state_;
  bool follows_ = false;
  bool failed_ = false;
  bool compares_ = false, compare_again_ = false;
  bool told_ = false;                   // that Docker does not answer
  std::set<std::string> wait_, asked_;  // containers to be asked for, and those that are
};

}  // namespace weft::daemon
