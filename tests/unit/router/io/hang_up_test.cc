// SPDX-License-Identifier: Apache-2.0
#include "router/io/hang_up.h"

#include <array>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io_test.h"

namespace hang_up_test {

using namespace weft;
using namespace weft::io;
namespace fs = std::filesystem;

namespace {

class TemporaryLog {
 public:
  TemporaryLog() {
    std::string name = fs::temp_directory_path() / "weft-log-XXXXXX";
    directory_ = ::mkdtemp(name.data());
    fd = ::open(path().c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
  }
  ~TemporaryLog() {
    ::close(fd);
    fs::remove_all(directory_);
  }
  std::string path() const { return directory_ + "/weaver.log"; }
  void write(std::string_view text) const {
    REQUIRE(::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()));
  }

  int fd = -1;

 private:
  std::string directory_;
};

std::string text_of(const std::string& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

}  // namespace

TEST_CASE("output file: reopen: a renamed log goes on under its old name, with its mode") {
  const TemporaryLog log;
  const OutputFile file(log.fd);
  CHECK(file.path() == log.path());
  log.write("one\n");
  CHECK(file.reopen() == Result<bool>(false));
  fs::rename(log.path(), log.path() + ".1");
  CHECK(file.reopen() == Result<bool>(true));
  log.write("two\n");
  CHECK(file.reopen() == Result<bool>(false));
  CHECK(text_of(log.path() + ".1") == "one\n");
  CHECK(text_of(log.path()) == "two\n");
  CHECK(fs::status(log.path()).permissions() == fs::perms(0600));
}

TEST_CASE("output file: reopen: a file that logrotate has made already is taken, and added to") {
  const TemporaryLog log;
  const OutputFile file(log.fd);
  fs::rename(log.path(), log.path() + ".1");
  std::ofstream(log.path()) << "made\n";
  CHECK(file.reopen() == Result<bool>(true));
  log.write("more\n");
  CHECK(text_of(log.path()) == "made\nmore\n");
}

TEST_CASE("output file: reopen: where the directory is gone, the old file is written on") {
  const TemporaryLog log;
  const OutputFile file(log.fd);
  const std::string directory = fs::path(log.path()).parent_path();
  fs::rename(directory, directory + "-moved");
  CHECK_FALSE(file.reopen().has_value());
  log.write("on\n");
  fs::rename(directory + "-moved", directory);
  CHECK(text_of(log.path()) == "on\n");
}

TEST_CASE("output file: a pipe has no name and is left alone") {
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  const OutputFile file(ends[1]);
  CHECK(file.path().empty());
  CHECK(file.reopen() == Result<bool>(false));
  for (const int end : ends)
    ::close(end);
}

TEST_CASE("hang-up: held back until a loop takes it, and told each time") {
  hold_hang_up();
  REQUIRE(::kill(::getpid(), SIGHUP) == 0);  // would end us
  EventLoop loop;
  std::vector<std::string> told;
  const HangUp hang_up(loop, [&](const std::string& what) { told.push_back(what); });
  CHECK(run_until(loop, [&] { return told.size() == 1; }));
  REQUIRE(::kill(::getpid(), SIGHUP) == 0);
  CHECK(run_until(loop, [&] { return told.size() == 2; }));
  CHECK(told.back().find("SIGHUP") != std::string::npos);
}

}  // namespace hang_up_test
