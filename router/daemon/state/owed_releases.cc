// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/owed_releases.h"

#include <cerrno>
#include <utility>

#include "router/config/file_access.h"
#include "router/daemon/control/log.h"
#include "router/daemon/status/format.h"

namespace weft::daemon {

// Lives until the last release is answered, and keeps the plugin out until then.
struct OwedReleases::Turn {
  releases::ReleaseQueue::Work work;
};

// Another process may work on them for the moment, but a directory that we may not write stays so.
void OwedReleases::log_once(int number) {
  if (told_ || (number != EROFS && number != EACCES)) return;
  told_ = true;
  const std::string why = config::why_refused(directory_ + "/pending.lock", number);
  log(LogLevel::warning, "ipam",
      "cannot process the pending address releases in --cni-state-dir " + directory_ + ": " +
          to_string(Error{.code = Errc::system, .sys_errno = number, .what = "cannot open it"}) +
          (why.empty() ? "" : "; " + why));
}

bool OwedReleases::work() {
  if (!control_.ipam_enabled() || !turn_.expired() || queue_.empty()) return false;
  errno = 0;
  auto taken = queue_.take(Duration::zero());
  if (!taken) {
    log_once(errno);
    return false;
  }
  auto turn = std::make_shared<Turn>(Turn{std::move(*taken)});
  turn_ = turn;
  const std::vector<std::string> idents = turn->work.idents();
  for (const std::string& ident : idents) {
    (void)control_.ask(ipam::Release{.owner = ident}, [turn, ident](const ipam::Outcome& outcome) {
      if (std::holds_alternative<ipam::effect::Cancelled>(outcome)) return;
      // Refused: the container holds no address, for instance since an earlier turn.
      const bool released = std::holds_alternative<ipam::effect::Done>(outcome);
      log(LogLevel::info, "ipam",
          printable(ident) + (released
                                  ? ": released, as a CNI DEL requested while weaver was down"
                                  : ": a CNI DEL requested its release, but it holds no address"));
      turn->work.done(ident);
    });
  }
  return !idents.empty();
}

}  // namespace weft::daemon
