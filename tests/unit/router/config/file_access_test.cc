// SPDX-License-Identifier: Apache-2.0
#include "router/config/file_access.h"

#include <cerrno>
#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>
#include <unistd.h>

using namespace weft::config;
namespace fs = std::filesystem;

TEST_CASE("file access: unit: the service is the last part of a control group") {
  CHECK(unit_in("0::/system.slice/weaver.service\n") == "weaver.service");
  CHECK(unit_in("12:pids:/lab\n1:name=systemd:/lab/system.slice/w@1.service\n") == "w@1.service");
  CHECK(unit_in("0::/user.slice/user-0.slice/session-3.scope\n").empty());
  CHECK(unit_in("0::/\n").empty());
  CHECK(unit_in("").empty());
}

TEST_CASE("file access: fix: a disk that the unit may not write, and whose file it is") {
  const std::string unit =
      fix_for({.path = "/data", .read_only = true, .unit = "weaver.service"}, "/data/weave");
  CHECK(unit.find("mkdir -p /data/weave") != unit.npos);
  CHECK(unit.find("/etc/systemd/system/weaver.service.d/paths.conf") != unit.npos);
  CHECK(unit.find("[Service] and ReadWritePaths=/data/weave;") != unit.npos);
  CHECK(fix_for({.path = "/data", .read_only = true}, "/data") == "the disk is mounted read-only");
  const Obstacle owned{
      .path = "/etc/p", .belongs_to_another = true, .owner = "puppet (52)", .unit = "w.service"};
  const std::string chown = fix_for(owned, "");
  CHECK(chown.find("/etc/p belongs to the user puppet (52)") == 0);
  CHECK(chown.find(
            "chown root /etc/p, or add the capability to CapabilityBoundingSet= of w.service") !=
        chown.npos);
}

TEST_CASE("file access: find: what root may use, and other reasons, have no fix here") {
  CHECK_FALSE(find_obstacle("/nosuch/file", ENOENT));
  CHECK_FALSE(find_obstacle("/", EACCES));
  CHECK(why_refused("/nosuch/file", ENOENT).empty());
  if (::geteuid() != 0) return;
  const fs::path file = fs::temp_directory_path() / ("wf-owned-" + std::to_string(::getpid()));
  std::ofstream(file) << "x";
  REQUIRE(::chown(file.c_str(), 12345, 12345) == 0);
  const std::string why = why_refused(file, EACCES);
  CHECK(why.find(file.string() + " belongs to the user 12345") == 0);
  fs::remove(file);
}

TEST_CASE("file access: open to all: by its mode, and those of the directories above") {
  const fs::path directory = fs::temp_directory_path() / ("wf-open-" + std::to_string(::getpid()));
  const fs::path file = directory / "password";
  fs::create_directory(directory);
  std::ofstream(file) << "x";
  fs::permissions(directory, fs::perms(0755));
  fs::permissions(file, fs::perms(0644));
  // Whoever runs this may have a directory for temporary files that others cannot enter.
  const bool reachable = open_to_all(file);
  CHECK((reachable || fs::temp_directory_path() != "/tmp"));
  fs::permissions(file, fs::perms(0640));
  CHECK_FALSE(open_to_all(file));
  fs::permissions(file, fs::perms(0644));
  fs::permissions(directory, fs::perms(0700));
  CHECK_FALSE(open_to_all(file));
  CHECK_FALSE(open_to_all(directory));
  CHECK_FALSE(open_to_all(directory / "nosuch"));
  fs::remove_all(directory);
}
