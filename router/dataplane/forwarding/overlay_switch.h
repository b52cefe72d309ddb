// SPDX-License-Identifier: Apache-2.0
// Chooses the overlay that carries the frames of one link. All overlays that both peers know run
// side by side; the best working one is used, and the link fails when none is left. Driven by the
// data plane.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "router/dataplane/forwarding/tunnel.h"

namespace weft::overlay {

class OverlaySwitch {
 public:
  // A longer list of names is an attack; the rest is ignored.
  static constexpr std::size_t kOverlaysMax = 16;

  // The overlays that both ends have, each once, in the order that numbers them on the wire. Go
  // peers number them by their own preference, which is always fastdp before sleeve; so the order
  // is fixed: swift, fastdp, sleeve, tcp, then others by name, whatever the two sides prefer.
  static std::vector<std::string> common(const std::vector<std::string>& ours,
                                         const std::vector<std::string>& theirs);

  // All are absent at first.
  explicit OverlaySwitch(std::vector<std::string> common);

  std::size_t size() const { return overlays_.size(); }
  const std::string& name(std::size_t index) const { return overlays_[index].name; }
  Condition condition(std::size_t index) const { return overlays_[index].condition; }
  // The number of `name` on the wire.
  std::optional<std::size_t> find(std::string_view name) const;

  // Sets an overlay's condition; one that has failed stays so. True if the link thereby becomes
  // established, which happens once.
  bool set(std::size_t index, Condition condition);

  // The overlay to use: the most preferred of those that are established, else of those that are
  // trying. Preference does not depend on their numbers. None: the link has no working overlay.
  std::optional<std::size_t> best() const;
  bool established() const { return established_; }

 private:
  struct Overlay {
    std::string name;
    std::size_t preference = 0;  // the lowest is preferred
    Condition condition = Condition::absent;
  };

  std::vector<Overlay> overlays_;
  bool established_ = false;
};

}  // namespace weft::overlay
