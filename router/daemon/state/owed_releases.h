// SPDX-License-Identifier: Apache-2.0
// Releases addresses that the CNI plugin could not release while we were down. Without this the
// address of a host's last container would stay in use until the next one comes.
#pragma once

#include <memory>
#include <string>

#include "router/client/release_queue.h"
#include "router/daemon/control/control.h"

namespace weft::daemon {

class OwedReleases {
 public:
  // `control` outlives this; `directory` is the plugin's state directory.
  OwedReleases(Control& control, std::string directory)
      : control_(control), directory_(directory), queue_(std::move(directory)) {}

  // Carries out the releases that wait now. Does nothing while a turn is under way or the plugin is
  // working on them. True if something was released: an address may be in use again since, by a
  // container of which nobody has told us.
  bool work();

 private:
  struct Turn;

  void log_once(int number);

  Control& control_;
  std::string directory_;
  releases::ReleaseQueue queue_;
  std::weak_ptr<Turn> turn_;
  bool told_ = false;
};

}  // namespace weft::daemon
