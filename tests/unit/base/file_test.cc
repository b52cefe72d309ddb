// SPDX-License-Identifier: Apache-2.0
#include "base/os/file.h"

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include <doctest/doctest.h>
#include <sys/stat.h>

#include "tests/unit/result_text.h"

using namespace weft;

namespace {

struct ScratchDirectory {
  ScratchDirectory() { REQUIRE(::mkdtemp(path.data()) != nullptr); }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;
  ~ScratchDirectory() { std::filesystem::remove_all(path); }
  std::string path = std::filesystem::temp_directory_path() / "weft-file-XXXXXX";
};

unsigned mode_of(const std::string& path) {
  return static_cast<unsigned>(std::filesystem::status(path).permissions());
}

}  // namespace

TEST_CASE("file: read: has a limit, and tells a missing file from an unreadable one") {
  const ScratchDirectory at;
  REQUIRE(os::create_file(at.path + "/a", "abc", 0600));
  CHECK(*os::read_file(at.path + "/a", 3) == "abc");
  CHECK(os::read_file(at.path + "/a", 2).error().code == Errc::too_large);
  CHECK(os::read_file("/dev/zero", 100).error().code == Errc::too_large);
  CHECK(os::read_file(at.path + "/b", 3).error().code == Errc::not_found);
  CHECK(os::read_file(at.path, 3).error().sys_errno == EISDIR);
  REQUIRE(::mkfifo((at.path + "/pipe").c_str(), 0600) == 0);
  CHECK(os::read_file(at.path + "/pipe", 3, os::Pipe::skip)->empty());
}

TEST_CASE("file: create: never overwrites") {
  const ScratchDirectory at;
  REQUIRE(os::create_file(at.path + "/key", "first", 0600));
  CHECK(os::create_file(at.path + "/key", "second", 0600).error().sys_errno == EEXIST);
  CHECK(os::text_or_empty(at.path + "/key") == "first");
}

TEST_CASE("file: replace: keeps the mode and follows a link only if asked to") {
  const ScratchDirectory at;
  const std::string file = at.path + "/file";
  const std::string link = at.path + "/link";
  REQUIRE(os::replace_file(file, "one", {.mode = 0640}));
  std::filesystem::create_symlink("file", link);
  REQUIRE(os::replace_file(link, "two", {.keep_attributes = true, .concurrent = true}));
  CHECK(os::text_or_empty(file) == "two");
  CHECK(mode_of(file) == 0640);
  REQUIRE(os::replace_file(link, "three", {.sync = false}));
  CHECK(os::text_or_empty(file) == "two");
  CHECK(mode_of(link) == 0600);
  CHECK(os::names_in(at.path) == std::vector<std::string>{"file", "link"});
}

TEST_CASE("file: replace: a failure leaves no temporary file") {
  const ScratchDirectory at;
  std::filesystem::create_directory(at.path + "/taken");
  CHECK(os::replace_file(at.path + "/taken", "text", {}).error().sys_errno == EISDIR);
  CHECK(os::names_in(at.path) == std::vector<std::string>{"taken"});
}
