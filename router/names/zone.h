// SPDX-License-Identifier: Apache-2.0
// The zone of the mesh's names: decides what a question is answered, or that it is none of ours.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/rng.h"
#include "base/spelling.h"
#include "router/names/directory.h"
#include "router/names/message.h"

namespace weft::names {

struct ZoneConfig {
  std::string domain = "weave.local.";  // in lower case
  std::uint32_t ttl = 1;                // seconds
  std::optional<Cidr> range;            // whose addresses have names from us, or none
  Spelling spelling{};
};

class Zone {
 public:
  // `names` and `rng` outlive this.
  Zone(ZoneConfig config, const Directory& names, Rng& rng)
      : config_(std::move(config)), names_(names), rng_(rng) {}

  const ZoneConfig& config() const { return config_; }

  // Nothing: the question is for other servers.
  std::optional<Records> answer(const Question& question) const;

  enum class Verdict : std::uint8_t {
    answered,   // the answer was appended
    dropped,    // none is due
    elsewhere,  // other servers are to be asked
  };
  // The same from message to message. `stream`: it came over TCP.
  Verdict respond(ByteView message, bool stream, Bytes& out) const;

 private:
  std::optional<Records> reverse(const Question& question) const;
  Records nothing(Rcode rcode, std::string zone) const;
  std::vector<IpAddr> shuffled(const std::vector<IpAddr>& addresses, Family family) const;

  ZoneConfig config_;
  const Directory& names_;
  Rng& rng_;
};

}  // namespace weft::names
