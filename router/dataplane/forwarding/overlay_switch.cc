// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/overlay_switch.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

namespace weft::overlay {
namespace {

using Order = std::array<std::string_view, 4>;
// Numbers of the overlays on the wire. Never changed, since peers of other versions use the same.
constexpr Order kNumbering{"swift", "fastdp", "sleeve", "tcp"};
// Order of preference: the kernel's path costs the least. tcp is established only after sleeve has
// not worked, and sleeve may count as established although it works in only one direction.
constexpr Order kPreference{"fastdp", "swift", "tcp", "sleeve"};

// Names not listed share the last rank.
std::size_t rank(std::string_view name, const Order& order) {
  return static_cast<std::size_t>(std::ranges::find(order, name) - order.begin());
}

bool comes_before(const std::string& a, const std::string& b) {
  return std::pair(rank(a, kNumbering), std::string_view(a)) <
         std::pair(rank(b, kNumbering), std::string_view(b));
}

}  // namespace

std::vector<std::string> OverlaySwitch::common(const std::vector<std::string>& ours,
                                               const std::vector<std::string>& theirs) {
  const auto looked_at = std::span(theirs).first(std::min(theirs.size(), kOverlaysMax));
  std::vector<std::string> both;
  for (const std::string& name : ours) {
    if (std::ranges::find(looked_at, name) != looked_at.end()) both.push_back(name);
  }
  std::ranges::sort(both, comes_before);
  both.erase(std::unique(both.begin(), both.end()), both.end());
  return both;
}

OverlaySwitch::OverlaySwitch(std::vector<std::string> common) {
  for (std::string& name : common) {
    const std::size_t preference = rank(name, kPreference);
    overlays_.push_back({.name = std::move(name), .preference = preference});
  }
}

std::optional<std::size_t> OverlaySwitch::find(std::string_view name) const {
  const auto at = std::ranges::find(overlays_, name, &Overlay::name);
  if (at == overlays_.end()) return std::nullopt;
  return static_cast<std::size_t>(at - overlays_.begin());
}

bool OverlaySwitch::set(std::size_t index, Condition condition) {
  Overlay& overlay = overlays_[index];
  if (overlay.condition == Condition::failed) return false;
  overlay.condition = condition;
  return condition == Condition::established && !std::exchange(established_, true);
}

std::optional<std::size_t> OverlaySwitch::best() const {
  for (const Condition wanted : {Condition::established, Condition::trying}) {
    std::optional<std::size_t> best;
    for (std::size_t i = 0; i < overlays_.size(); ++i) {
      if (overlays_[i].condition != wanted) continue;
      if (!best || overlays_[i].preference < overlays_[*best].preference) best = i;
    }
    if (best) return best;
  }
  return std::nullopt;
}

}  // namespace weft::overlay
