// SPDX-License-Identifier: Apache-2.0
// Sums up the rounds of `weave ping` for each host, as lines for people and as JSON.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/json/json.h"

namespace weft::cli {

class PingSummary {
 public:
  // Each takes the daemon's reply to GET /ping. Full-size pings only confirm the MTU.
  void add_round(const nlohmann::json& round);
  void add_full_size_round(const nlohmann::json& round);

  bool empty() const { return hosts_.empty(); }
  // Whether a host that replies has not yet replied to a full-size ping.
  bool has_unconfirmed_mtu() const;
  bool all_work() const;

  // One line for each host.
  std::string text() const;
  nlohmann::ordered_json json() const;

 private:
  struct Host {
    std::string name;
    nlohmann::json last{};  // its latest entry; with a reply, if there was any
    std::size_t sent = 0;
    std::vector<double> round_trips{};
    bool mtu_confirmed = false;
  };

  Host& host_named(const std::string& name);
  static nlohmann::ordered_json json_of(const Host& host);

  std::vector<Host> hosts_;
};

}  // namespace weft::cli
