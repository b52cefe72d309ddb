// SPDX-License-Identifier: Apache-2.0
// What is read as features is within its limits, and is read again after being written.
#include "base/ensure.h"
#include "gossip/features_wire.h"
#include "gossip/intro.h"
#include "tests/fuzz/input.h"

namespace features_fuzz {

using namespace weft;

extern "C" int fuzz_features(const std::uint8_t* data, std::size_t size) {
  auto features = gossip::parse_features(fuzz::view(data, size));
  if (!features) return 0;
  ensure(features->size() <= gossip::kFeatureCountMax, "too many features");
  for (const auto& [key, value] : *features) {
    ensure(key.size() <= gossip::kFeatureTextMax, "a long key");
    ensure(value.size() <= gossip::kFeatureTextMax, "a long value");
  }
  auto again = gossip::parse_features(gossip::write_features(*features));
  ensure(again.has_value() && *again == *features, "features change when written");
  const auto read = gossip::read_introduction(*features);
  if (const auto* intro = std::get_if<gossip::Introduction>(&read)) {
    const auto reread = gossip::read_introduction(gossip::to_features(*intro));
    const auto* same = std::get_if<gossip::Introduction>(&reread);
    ensure(
        same != nullptr && same->replaces == intro->replaces && same->is_check == intro->is_check,
        "an introduction changes when written");
  }
  return 0;
}

}  // namespace features_fuzz
