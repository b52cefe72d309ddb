// SPDX-License-Identifier: Apache-2.0
// A home router as Linux makes one: it translates what leaves, and admits only answers. Where its
// own kernel answers strangers, a datagram that comes too early takes the port that the host behind
// it would have got.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "base/endpoint.h"
#include "base/time_point.h"

namespace weft::test {

class Nat {
 public:
  enum class Kind : std::uint8_t { drops, answers, random };

  Nat(Kind kind, IpAddr outside) : kind_(kind), outside_(outside) {}

  IpAddr outside() const { return outside_; }

  // The source that a datagram from `inside` to `target` has outside.
  Endpoint translate(TimePoint now, Endpoint inside, Endpoint target) {
    for (auto& [key, flow] : flows_) {
      if (key.first != target || !alive(now, flow) || flow.inside != inside) continue;
      flow.at = now;
      return {outside_, key.second};
    }
    std::uint16_t port = kind_ == Kind::random ? next_++ : inside.port;
    while (taken(now, target, port))
      port = next_++;
    flows_[{target, port}] = {.inside = inside, .at = now};
    return {outside_, port};
  }

  // Where a datagram from `source` to our `port` goes; none: nowhere.
  std::optional<Endpoint> admit(TimePoint now, Endpoint source, std::uint16_t port) {
    const auto at = flows_.find({source, port});
    if (at != flows_.end() && alive(now, at->second)) {
      at->second.at = now;
      return at->second.inside;
    }
    if (kind_ == Kind::answers) flows_[{source, port}] = {.inside = std::nullopt, .at = now};
    return std::nullopt;
  }

 private:
  struct Flow {
    std::optional<Endpoint> inside;  // none: the router's own
    TimePoint at;
  };
  static bool alive(TimePoint now, const Flow& flow) {
    return now - flow.at < std::chrono::seconds(30);
  }
  bool taken(TimePoint now, Endpoint target, std::uint16_t port) const {
    const auto at = flows_.find({target, port});
    return at != flows_.end() && alive(now, at->second);
  }

  Kind kind_;
  IpAddr outside_;
  std::uint16_t next_ = 20000;
  std::map<std::pair<Endpoint, std::uint16_t>, Flow> flows_;  // target or source, and our port
};

}  // namespace weft::test
