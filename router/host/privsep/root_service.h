// SPDX-License-Identifier: Apache-2.0
// The requests that one root helper answers. It does not trust them: the process that sends them
// parses network input.
#pragma once

#include <functional>
#include <map>

#include "base/os/root_wire.h"
#include "router/host/privsep/path_rules.h"

namespace weft::privsep {

class RootService {
 public:
  // Handlers run on several threads at once.
  using Handler = std::function<os::RootMessage(const os::RootMessage&)>;
  // A handler sees only requests with exactly these counts.
  struct Shape {
    std::size_t numbers = 0, texts = 0, fds = 0;
  };

  // Serves the files and Unix sockets that `paths` allows.
  explicit RootService(const PathRules& paths);

  void add(os::RootRequest request, Shape shape, Handler handler);
  // A request to connect to `path` gets what `connect` returns, and never the socket itself.
  void add_proxy(const std::string& path, const std::function<UniqueFd()>& connect);

  // EPERM: not a request of this service; EINVAL: it has another shape.
  os::RootMessage answer(const os::RootMessage& request) const;

 private:
  struct Entry {
    Shape shape;
    Handler handler;
  };
  std::map<int, Entry> entries_;
};

}  // namespace weft::privsep
