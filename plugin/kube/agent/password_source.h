// SPDX-License-Identifier: Apache-2.0
// Where weaver's password comes from: the files that the kubelet makes of a Secret, weaver's
// environment, or the Secret itself, which the first agent fills. The node keeps a copy of the
// Secret's recent passwords, so that a restart depends on neither the Secret nor its delivery.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/machine_of.h"
#include "plugin/kube/agent/password.h"
#include "plugin/kube/core/password_history.h"

namespace weft::kube {

// The passwords in the Secret's files, the newest first.
std::vector<std::string> mounted_passwords(const std::string& file, const Log& log);
std::string password_history_file(const std::string& db_prefix);
PasswordHistory stored_passwords(const std::string& history_file);
// Sets weaver's variables, unless there are no passwords.
void put_passwords(std::vector<std::string> passwords, std::vector<std::string>& environment);
std::string missing_secret_text(const std::string& secret, const std::string& name_space);

class PasswordSource {
 public:
  // How often the files are read again: the kubelet brings a changed Secret there.
  static constexpr Duration kInterval = std::chrono::seconds(10);

  struct Config {
    std::string file;    // one of the Secret's keys; the older password is beside it. Empty: none
    std::string secret;  // to be filled if there is no password; empty: none is wanted
    std::string name_space;
    bool given = false;  // in weaver's environment, and not as a copy of the Secret
    std::string history_file;
  };
  struct Handlers {
    // The passwords to accept, the newest first, each time the files are read.
    std::function<void(std::vector<std::string>)> on_passwords;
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
  bool encrypts() const { return config_.given || !history_.accepted().empty(); }
  void do_without() { known_ = true; }
  // Takes the password from the Secret, and puts one there if it has none. Does nothing if the
  // files or the environment have one.
  void ask();
  // Sets weaver's variables, once known.
  void put_into(std::vector<std::string>& environment) const {
    put_passwords(history_.accepted(), environment);
  }
  // Why it is not known yet; empty: nothing went wrong.
  std::string last_error() const;
  // How to restore a Secret that was deleted or emptied; empty: it was not.
  std::string trouble() const;

 private:
  void look();
  Password& in_secret();
  void accept(std::vector<std::string> current);

  io::EventLoop& loop_;
  Machines& machines_;
  Rng& rng_;
  Config config_;
  Handlers handlers_;
  io::Timer timer_;
  std::optional<MachineOf<Password>> in_secret_;  // after ask()
  PasswordHistory history_;
  std::string stored_;  // the text that was last written
  enum class Files : std::uint8_t { never_seen, present, vanished } files_ = Files::never_seen;
  bool known_ = false;
};

}  // namespace weft::kube
