// SPDX-License-Identifier: Apache-2.0
// Password rotation with a grace period: the passwords that the Secret holds, and those that it
// held within the last hour, since kubelets deliver a change at different times. It is stored on
// the node, so its times are those of the wall clock.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace weft::kube {

class PasswordHistory {
 public:
  static constexpr std::chrono::seconds kGrace = std::chrono::hours(1);
  // How often the text changes although the Secret does not. It records when a password was last
  // current, so that a node that was off for long does not accept a replaced one again.
  static constexpr std::chrono::seconds kRenewal = std::chrono::minutes(5);
  static constexpr std::size_t kPasswordsMax = 3;  // that weaver accepts

  // Reads the result of text(), and skips damaged lines.
  static PasswordHistory parse(std::string_view text);
  std::string text() const;

  // `current` has the Secret's passwords, the newest first. If there are none, the last ones stay:
  // a deleted Secret must neither decrypt nor split the mesh.
  void update(std::chrono::sys_seconds now, std::vector<std::string> current);
  // The newest first.
  std::vector<std::string> accepted() const;

 private:
  struct Entry {
    std::string password;
    std::chrono::sys_seconds until;
    bool current = false;
  };
  std::vector<Entry> entries_;
};

}  // namespace weft::kube
