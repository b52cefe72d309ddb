// SPDX-License-Identifier: Apache-2.0
// Lets one real weaver join a synthetic mesh at 10.101.0.1. Each letter on standard input causes an
// event there, and the end of the input ends the program. `scripts/bench scale` runs it.
#include <cstdio>
#include <cstdlib>

#include <unistd.h>

#include "base/text.h"
#include "router/io/readable_fd.h"
#include "tests/sim/crowd.h"
#include "tests/sim/feed.h"

int main(int argc, char** argv) {
  using namespace weft;
  const auto hosts = argc == 4 ? parse_u64(argv[1]) : std::nullopt;
  const auto names = argc == 4 ? parse_u64(argv[2]) : std::nullopt;
  if (!hosts || !names || *hosts < 3) {
    std::fputs("usage: weft-crowd HOSTS NAMES-PER-HOST PASSWORD\n", stderr);
    return 2;
  }
  sim::Crowd crowd(*hosts - 1, *names, argv[3]);
  io::EventLoop loop;
  sim::Feed feed(loop, crowd.world());
  if (auto listening = feed.listen(); !listening) {
    std::fprintf(stderr, "cannot listen: %s\n", to_string(listening.error()).c_str());
    return 1;
  }
  const io::ReadableFd input(loop, STDIN_FILENO, [&] {
    char letter = 0;
    if (::read(STDIN_FILENO, &letter, 1) != 1) std::_Exit(0);
    feed.act([&] {
      if (letter == 'n') crowd.replace_named_container();
      if (letter == 'p') crowd.start_pod();
      if (letter == 'd') crowd.stop_host();
      if (letter == 'u') crowd.start_host();
    });
  });
  std::puts("ready");
  std::fflush(stdout);
  loop.run();
}
