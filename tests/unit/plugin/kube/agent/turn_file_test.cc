// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/files/turn_file.h"

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "plugin/kube/agent/leader_elector.h"
#include "tests/unit/result_text.h"

namespace turn_file_test {

using namespace weft;
using namespace weft::kube;
using Slot = TurnFile::Slot;

namespace {

class Folder {
 public:
  Folder() {
    char name[] = "/tmp/weft-turn-XXXXXX";
    path_ = ::mkdtemp(name);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder() { std::filesystem::remove_all(path_); }
  std::string file() const { return path_ + "/turn"; }

 private:
  std::string path_;
};

}  // namespace

TEST_CASE("file of turns: a place is one's at a time, and free when it is left") {
  const Folder folder;
  const auto one = TurnFile::open(folder.file());
  const auto other = TurnFile::open(folder.file());
  REQUIRE(one.has_value());
  REQUIRE(other.has_value());
  CHECK(one->take(Slot::serving));
  CHECK(one->take(Slot::serving));
  CHECK_FALSE(one->taken(Slot::serving));
  CHECK(other->taken(Slot::serving));
  CHECK_FALSE(other->take(Slot::serving));
  CHECK(other->take(Slot::heir));  // places have nothing to do with each other
  CHECK(one->taken(Slot::heir));
  one->leave(Slot::serving);
  CHECK(other->take(Slot::serving));
}

TEST_CASE("file of turns: a process that ends leaves its places, however it does") {
  const Folder folder;
  const pid_t child = ::fork();
  if (child == 0) {
    const auto file = TurnFile::open(folder.file());
    ::_exit(file && file->take(Slot::serving) ? 0 : 1);
  }
  int status = 1;
  ::waitpid(child, &status, 0);
  CHECK(status == 0);
  const auto file = TurnFile::open(folder.file());
  REQUIRE(file.has_value());
  CHECK_FALSE(file->taken(Slot::serving));
}

TEST_CASE("file of turns: one that was removed is known to be") {
  const Folder folder;
  const auto file = TurnFile::open(folder.file());
  REQUIRE(file.has_value());
  CHECK_FALSE(file->stale());
  std::filesystem::remove(folder.file());
  CHECK(file->stale());
  const auto another = TurnFile::open(folder.file());
  CHECK(file->stale());
  CHECK_FALSE(another->stale());
}

TEST_CASE("leader elector: a standby reports the missing pod after serving for a minute") {
  const Folder folder;
  const auto primary = TurnFile::open(turn_file_of(folder.file()));
  REQUIRE(primary.has_value());
  REQUIRE(primary->take(Slot::serving));
  // The primary stops as soon as the standby logs that it is waiting.
  LeaderElector standby(
      {.role = Role::standby, .db_prefix = folder.file(), .node = "n1", .status = {}},
      [&](const LogLine&) { primary->leave(Slot::serving); });
  const TimePoint before = io::EventLoop().now();
  CHECK(standby.bridging(before + std::chrono::hours(1)).empty());

  sigset_t mask{};  // run() leaves signals blocked
  ::sigprocmask(SIG_SETMASK, nullptr, &mask);
  CHECK(standby.run([] { return 0; }) == 0);
  ::sigprocmask(SIG_SETMASK, &mask, nullptr);

  const TimePoint after = io::EventLoop().now();
  CHECK(standby.bridging(before + std::chrono::seconds(59)).empty());
  CHECK(standby.bridging(after + std::chrono::minutes(1)).starts_with("the weave-net pod is not"));
}

TEST_CASE("file of turns: a folder that is not there is an error that says so") {
  const auto file = TurnFile::open("/nowhere/at/all");
  REQUIRE_FALSE(file.has_value());
  CHECK(file.error().sys_errno == ENOENT);
}

}  // namespace turn_file_test
