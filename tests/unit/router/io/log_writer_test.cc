// SPDX-License-Identifier: Apache-2.0
#include "router/io/log_writer.h"

#include <cstdlib>
#include <ctime>

#include <doctest/doctest.h>

#include "base/log_text.h"

namespace log_writer_test {

using namespace weft;

namespace {

struct TimeZone {
  explicit TimeZone(const char* name) {
    ::setenv("TZ", name, 1);
    ::tzset();
  }
  TimeZone(const TimeZone&) = delete;
  TimeZone& operator=(const TimeZone&) = delete;
  ~TimeZone() {
    ::unsetenv("TZ");
    ::tzset();
  }
};

}  // namespace

TEST_CASE("log writer: a line begins with local time and level, whatever the time zone") {
  const std::chrono::system_clock::time_point time(std::chrono::microseconds(951'782'399'000'042));
  const auto text = [time](const char* zone) {
    const TimeZone here(zone);
    return io::log_text(time, {.level = LogLevel::warning, .component = "mesh", .text = "a b"});
  };
  const std::string rest = " level=warning component=mesh msg=\"a b\"\n";
  CHECK(text("UTC0") == "2000-02-28T23:59:59.000042+00:00" + rest);
  CHECK(text("EAST-9") == "2000-02-29T08:59:59.000042+09:00" + rest);
  CHECK(text("WEST3:30") == "2000-02-28T20:29:59.000042-03:30" + rest);
}

TEST_CASE("log writer: a peer's text cannot forge fields or lines") {
  LogLine line{.level = LogLevel::info,
               .component = "mesh",
               .peer = "::1(a\" level=error)",
               .address = "",
               .text = "x\ny"};
  CHECK(format_log_line(line) == R"x(component=mesh peer="::1(a\" level=error)" msg="x\x0ay")x");
}

}  // namespace log_writer_test
