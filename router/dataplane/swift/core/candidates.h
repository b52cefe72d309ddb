// SPDX-License-Identifier: Apache-2.0
// The addresses at which a host may be reached directly, as it names them to a host behind relays:
// probes 5 and 6 of docs/wire/swift.md. They travel only sealed by the keys of the two hosts.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/endpoint.h"

namespace weft::swift {

// The worker that sends them.
inline constexpr std::uint8_t kNamingStream = 0;

//     | number 8 | seen 1 | local 1 | address 16, port 2 | … |
struct Candidates {
  static constexpr std::size_t kMax = 6;

  bool answer = false;       // to those of the other host
  std::uint64_t number = 0;  // of the attempt, the same in the answer
  // Neighbours saw the first `seen`; the others are of the host's own interfaces.
  std::uint8_t seen = 0;
  std::uint8_t count = 0;
  std::array<Endpoint, kMax> addresses{};

  // False: there is no room, or it is there already. Add those that were seen first.
  bool add(Endpoint address, bool was_seen);
  std::span<const Endpoint> all() const { return std::span(addresses).first(count); }
  std::span<const Endpoint> outside() const { return std::span(addresses).first(seen); }
  std::span<const Endpoint> local() const { return all().subspan(seen); }

  // `text` is the whole sealed text. nullopt: it names no candidates, or too many.
  static std::optional<Candidates> parse(ByteView text);
  Bytes text() const;
  friend bool operator==(const Candidates&, const Candidates&) = default;
};

}  // namespace weft::swift
