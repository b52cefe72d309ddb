// SPDX-License-Identifier: Apache-2.0
#include "router/config/text_file.h"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>
#include <unistd.h>

#include "base/os/file.h"

using namespace weft;
using namespace weft::config;
using namespace std::string_literals;

TEST_CASE("text file: encoding: the byte-order mark says it, and goes") {
  CHECK(decode_text("plain \xE9").value() == "plain \xE9");
  CHECK(decode_text("\xEF\xBB\xBFn\xC3\xA9").value() == "n\xC3\xA9");
  CHECK(decode_text("\xFF\xFEn\0\xE9\0\x3D\xD8\x00\xDE"s).value() == "n\xC3\xA9\xF0\x9F\x98\x80");
  CHECK(decode_text("\xFE\xFF\0n\0\xE9"s).value() == "n\xC3\xA9");
  CHECK(decode_text("").value().empty());
}

TEST_CASE("text file: encoding: half characters after a UTF-16 mark are refused") {
  CHECK(decode_text("\xFF\xFEn"s).error().code == Errc::bad_value);
  CHECK(decode_text("\xFF\xFE\x3D\xD8"s).error().code == Errc::bad_value);
}

TEST_CASE("text file: reading: the limit, and the kernel's reason for what cannot be read") {
  const std::string path = "/tmp/weft-text-file-" + std::to_string(::getpid());
  std::ofstream(path) << "12345678";
  CHECK(os::read_file(path, 8).value() == "12345678");
  CHECK(os::read_file(path, 7).error().code == Errc::too_large);
  std::filesystem::remove(path);
  CHECK(os::read_file(path, 8).error().code == Errc::not_found);
  CHECK(os::read_file("/tmp", 8).error().sys_errno == EISDIR);
  CHECK(os::read_file("/dev/zero", 100'000).error().code == Errc::too_large);
  CHECK(os::read_file("/dev/null", 0).value().empty());
}
