// SPDX-License-Identifier: Apache-2.0
// The mesh's password if nobody has set one. The first agent puts a random one into the Secret, and
// all use the one there. So traffic is encrypted unless somebody decides otherwise.
#pragma once

#include <functional>
#include <string>

#include "plugin/kube/core/compare_and_swap.h"

namespace weft::kube {

// Random bytes in a generated password, which has 43 characters.
inline constexpr std::size_t kPasswordEntropy = 32;
// When to look at the Secret again if the server did not let us fill it: somebody has to replace an
// immutable one.
inline constexpr Duration kPasswordRetry = std::chrono::seconds(30);

class Password {
 public:
  struct Config {
    std::string name_space = "kube-system";
    std::string secret;  // its name; the password is under the key of the same name, as Weave's
  };
  // `rng` (of cryptographic quality) and `ids` outlive this.
  Password(Config config, Rng& rng, RequestIds& ids, std::function<void(std::string)> on_known);

  void start(TimePoint now, Effects& out);
  // Like start(), but an empty Secret gets this password instead of a random one.
  void restore(TimePoint now, std::string password, Effects& out) {
    ours_ = std::move(password);
    start(now, out);
  }
  void on_response(TimePoint now, RequestId id, const HttpResponse& response, Effects& out);
  void on_failure(TimePoint now, RequestId id, const Error& error, Effects& out) {
    object_.on_failure(now, id, error, out);
  }
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const {
    return earliest(object_.next_deadline(), again_at_);
  }
  const std::string& last_error() const { return object_.last_error(); }
  // The API server has said that the Secret does not exist.
  bool missing() const { return missing_; }

 private:
  bool edit(Json& object);

  Config config_;
  CompareAndSwap object_;
  std::string ours_;  // the password that we would put there
  std::optional<TimePoint> again_at_;
  bool missing_ = false;
  std::function<void(std::string)> on_known_;
};

}  // namespace weft::kube
