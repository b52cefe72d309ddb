// SPDX-License-Identifier: Apache-2.0
// Shows the agent's notices in weaver's status, where operators look first. Weaver gets them while
// it runs; before it is started the agent answers at its address.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "plugin/kube/agent/daemon_api.h"
#include "plugin/kube/agent/log.h"
#include "router/io/http_server.h"

namespace weft::kube {

// weaver accepts no more, and no longer ones (docs/reference/http-api.md, POST /notices).
inline constexpr std::size_t kNoticesMax = 16;
inline constexpr std::size_t kNoticeBytesMax = 1024;

// Makes one line of each, with our name in front, within weaver's limits; the last one gives the
// number of those left out.
Conditions as_notices(Conditions problems);

// The answer in weaver's place: 503 to everything. `notices` are as above; requests for status or
// report get them in their own form.
HttpResponse stand_in_answer(const HttpRequest& request, const std::string& node,
                             const Conditions& notices);

using CurrentProblems = std::function<Conditions()>;

class Notifier {
 public:
  // How soon a change shows, and how often unchanged notices are repeated: weaver forgets them
  // after two minutes.
  static constexpr Duration kLook = std::chrono::seconds(2);
  static constexpr Duration kRepeat = std::chrono::seconds(30);

  // `loop` and `daemon` outlive this.
  Notifier(io::EventLoop& loop, DaemonApi& daemon, CurrentProblems problems);
  void on_daemon_up();  // weaver's first answer since it was started: it has no notices yet

 private:
  void look();

  io::EventLoop& loop_;
  DaemonApi& daemon_;
  CurrentProblems problems_;
  io::Timer timer_;
  Conditions told_;
  TimePoint told_at_;
  bool known_ = false;  // weaver has the notices in told_
};

// Listens at weaver's address for as long as it lives, so that `weave status` has an answer. If
// somebody else listens there, the log says so.
std::unique_ptr<io::HttpServer> stand_in_for_weaver(io::EventLoop& loop, const io::HttpAddress& at,
                                                    const std::string& node,
                                                    CurrentProblems problems, const Log& log);

}  // namespace weft::kube
