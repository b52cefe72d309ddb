// SPDX-License-Identifier: Apache-2.0
// Where weaver's password comes from: the files that the kubelet makes of a Secret, weaver's
// environment, or the Secret itself, which the first agent fills.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/machine_of.h"
#include "plugin/kube/agent/password.h"

namespace weft::kube {

class PasswordSource {
 public:
  // How often the files are read again: the kubelet brings a changed Secret there.
  static constexpr Duration kInterval = std::chrono::seconds(10);

  struct Config {
    std::string file;    // one of the Secret's keys; the older password is beside it. Empty: none
    std::string secret;  // to be filled if there is no password; empty: none is wanted
    std::string name_space;
    bool given = false;  // in weaver's environment
  };
  struct Handlers {
    // The passwords in the files, the newest first, each time they are read.
    std::function<void(std::vector<std::string>)> on_files;
    std::function<void()> on_known;  // after ask()
    Log log;
  };
  // `loop`, `machines` and `rng` outlive this.
  PasswordSource(io::EventLoop& loop, Machines& machines, Rng& rng, Config config,
                 Handlers handlers);

  // Reads the files, and goes on doing so.
  void start();
  // Whether weaver can be started: it has a password, or is to have none.
  bool known() const { return known_; }
  void do_without() { known_ = true; }
  // Takes the password from the Secret, and puts one there if it has none.
  void ask();
  // Sets weaver's variables, once known.
  void put_into(std::vector<std::string>& environment) const;
  // Why it is not known yet; empty: nothing went wrong.
  std::string last_error() const;

 private:
  std::vector<std::string> read_files() const;
  std::vector<std::string> look();

  io::EventLoop& loop_;
  Machines& machines_;
  Rng& rng_;
  Config config_;
  Handlers handlers_;
  io::Timer timer_;
  std::optional<MachineOf<Password>> in_secret_;  // after ask()
  std::vector<std::pair<std::string, std::string>> variables_;
  bool known_ = false;
};

}  // namespace weft::kube
