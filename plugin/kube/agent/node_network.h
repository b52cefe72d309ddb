// SPDX-License-Identifier: Apache-2.0
// Brings up the node's network once weaver runs, and monitors it: checks weaver's health, gives the
// bridge an address (pods' default gateway), and then keeps it and the CNI configuration in place.
//
//   stopped ─started─▶ starting ─ready─▶ exposing ─address─▶ serving ⇄ (weaver unwell) starting
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "plugin/kube/agent/daemon_api.h"
#include "plugin/kube/agent/log.h"
#include "plugin/kube/core/events.h"
#include "plugin/kube/host/cni_config.h"

namespace weft::kube {

class NodeNetwork {
 public:
  // Intervals of the checks of weaver and the configuration: the first ten seconds while pods are
  // not served, since a start takes one or two; after that; and while pods are served.
  static constexpr Duration kPollFirst = std::chrono::milliseconds(100);
  static constexpr Duration kPollFirstFor = std::chrono::seconds(10);
  static constexpr Duration kPollLater = std::chrono::seconds(1);
  static constexpr Duration kPoll = std::chrono::seconds(2);
  // A weaver that runs and is silent for this long will not recover by itself.
  static constexpr Duration kHangMax = std::chrono::seconds(30);
  // A restart takes less, and is no reason to keep pods off the node.
  static constexpr Duration kDownGrace = std::chrono::seconds(15);

  struct Handlers {
    std::function<void()> on_daemon_up;  // weaver's first answer since it was started
    std::function<void(const std::string& why)> on_hang;
    // Pods are served, or have not been for kDownGrace; repeated calls say the same.
    std::function<void(bool up, const std::string& why)> on_state;
    std::function<void(const EventText&)> on_event;
    // Why runtimes must not be pointed to us yet though weaver is ready; empty: nothing.
    std::function<std::string()> obstacle;
    std::function<bool()> offer_cni_1_1;  // see cni_config_text
    std::function<bool(Cidr)> bridge_lacks;
    Log log;
  };
  NodeNetwork(io::EventLoop& loop, DaemonApi& daemon, CniConfig cni,
              std::optional<Cidr> expose_wish, Handlers handlers);

  void on_daemon_started();
  void on_daemon_ended();

  bool serving() const { return phase_ == Phase::serving; }
  const std::string& reason() const { return reason_; }  // why not
  const std::vector<std::string>& before_ours() const { return before_ours_; }
  // Why the CNI configuration is wrong; empty: it is right, or not to be written yet.
  const std::string& config_fault() const { return last_complaint_; }
  std::optional<Cidr> exposed() const { return exposed_; }

 private:
  enum class Phase { stopped, starting, exposing, serving };

  Duration poll_interval() const;
  void poll();
  void on_health(const DaemonApi::Health& health);
  void expose(std::optional<Cidr> wish);
  void keep_gateway();
  void keep_config();
  void not_serving(Phase phase, const std::string& why);
  void note(LogLevel level, const EventText& text);

  io::EventLoop& loop_;
  DaemonApi& daemon_;
  CniConfig cni_;
  std::optional<Cidr> expose_wish_;
  Handlers handlers_;
  io::Timer timer_;
  Phase phase_ = Phase::stopped;
  bool asking_ = false;                    // for its health
  bool answered_ = false;                  // since it was started
  TimePoint heard_at_;                     // or was started
  std::optional<TimePoint> unwell_since_;  // none: weaver was never started
  std::string reason_ = "weaver has not been started";
  std::optional<Cidr> exposed_;
  bool lacked_gateway_ = false;  // at the last poll
  std::vector<std::string> before_ours_;
  std::string last_complaint_;
};

}  // namespace weft::kube
