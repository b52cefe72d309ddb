// SPDX-License-Identifier: Apache-2.0
// Runs the agent while this process is the one that serves the node, and waits in between. The
// core's Leadership decides. This class observes the other processes through a file beside weaver's
// state, `<db-prefix>weft-kube.turn`.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/status_port.h"
#include "plugin/kube/core/leadership.h"
#include "plugin/kube/files/turn_file.h"
#include "router/io/event_loop.h"
#include "router/io/http_address.h"

namespace weft::kube {

std::string turn_file_of(const std::string& db_prefix);

// The kernel holds SIGTERM and SIGINT back from hold() on, also between two event loops, and
// delivers them while one of these lives.
class SignalsHeard {
 public:
  static void hold();
  // Returns when one of them arrives, or after that time. They stay held.
  static void await(std::chrono::seconds longest);
  SignalsHeard();
  SignalsHeard(const SignalsHeard&) = delete;
  SignalsHeard& operator=(const SignalsHeard&) = delete;
  ~SignalsHeard() { hold(); }
};

class LeaderElector {
 public:
  // How often to look at the other processes; a node may be without weaver for that long.
  static constexpr Duration kLook = std::chrono::milliseconds(50);
  static constexpr Duration kCalmLook = std::chrono::seconds(1);

  struct Config {
    Role role = Role::primary;
    std::string db_prefix;
    std::string node;
    std::optional<io::HttpAddress> status;
    std::string range{};  // for the log, where people look for it
  };
  LeaderElector(Config config, Log log);

  // See Leadership. Call it before run(), which makes this process visible to the others.
  bool needs_preflight();
  // `serve` runs the agent on an event loop of its own and returns an exit code. Runs until
  // SIGTERM, or until the agent ends without having handed over.
  int run(const std::function<int()>& serve);

  // For the serving agent.
  enum class Verdict : std::uint8_t { go_on, hand_over, end };
  Verdict look(TimePoint now);
  // Time until the next look: long if nothing but SIGTERM can end the leadership.
  Duration pause() const;
  void on_end_asked(TimePoint now) { leadership_.on_end_asked(now); }
  bool end_asked() const { return leadership_.end_asked(); }
  void on_being_replaced(bool replaced) { leadership_.on_being_replaced(replaced); }
  void on_node_shutdown(bool shutting_down) { leadership_.on_node_shutdown(shutting_down); }
  // Another process served until a moment ago, so its stored state cannot be out of date.
  bool fresh() const { return fresh_; }
  // Whether a standby would serve if we ended.
  bool another_would_serve() const;
  // Why a standby or a deleted pod has served for so long that people should know; or empty.
  std::string bridging(TimePoint now) const;
  const StatusPort& port() const { return port_; }
  Role role() const { return config_.role; }

 private:
  void open_file(TimePoint now);
  void renew_file(TimePoint now);
  Others others() const;
  void observe(TimePoint now);
  bool try_to_lead(TimePoint now);
  void heed_history(TimePoint now);
  // Returns the exit code if it was asked to end.
  std::optional<int> wait();

  Config config_;
  Log log_;
  std::string path_;
  Leadership leadership_;
  StatusPort port_;
  std::optional<TurnFile> file_;
  std::string trouble_;  // why there is no file
  std::optional<TimePoint> next_open_;
  std::optional<TimePoint> next_history_;
  std::optional<TimePoint> serving_since_;
  bool fresh_ = false;
  bool displaced_ = false;  // another has taken our place
  bool handed_over_ = false;
};

}  // namespace weft::kube
