// SPDX-License-Identifier: Apache-2.0
// A history of membership as a list of steps, which a seed generates and a file stores.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weft::sim::lifecycle {

// Hosts and tokens are numbers, and host 0 has the admin key. A step that is impossible does
// nothing, so any part of a history is a history.
enum class Verb : std::uint8_t {
  mesh,         // SEED INVITE_ONLY: the first step
  invite,       // TOKEN DAYS EPHEMERAL
  replace,      // TOKEN HOST
  cancel,       // TOKEN
  tag,          // HOST
  apply,        // HOST: access rules name it
  revoke,       // HOST WITH_NEWCOMERS
  interrupt,    // HOST: a `revoke` that ends after the revocation
  takeover,     // HOST: `rmpeer`, with its addresses
  rotate,       // the password
  rmpeer,       // HOST, as the admin's host hears of it; its addresses stay
  join,         // HOST THROUGH TOKEN
  enter,        // HOST THROUGH, by that host's password
  rejoin,       // HOST THROUGH EXPIRED_HOST, whose containers it has
  allocate,     // HOST
  stop,         // HOST
  start,        // HOST
  lose,         // HOST
  reset,        // HOST
  split,        // HOSTS, as bits; 0 heals
  wait,         // MILLISECONDS
  age,          // DAYS pass on all wall clocks
  slow,         // HOST DAYS, by which its clock is behind
  steal,        // HOST: the thief gets its key and its token, for these steps:
  impersonate,  // HOST THROUGH NAME_OF
  forge,        // NAME_OF KEY_OF: an admission
  expire,       // all hosts whose leases it grants
  reuse,        // owners at once use every address of theirs that another machine holds
};
inline constexpr std::size_t kHostCount = 12;

struct Step {
  Verb verb = Verb::wait;
  std::size_t a = 0, b = 0, c = 0;
};
using Script = std::vector<Step>;

Script generate(std::uint64_t seed);
std::string to_text(const Step& step);
// One step on each line; # begins a comment line.
std::optional<Script> parse_script(std::string_view text);

}  // namespace weft::sim::lifecycle
