// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/control/log.h"

#include <utility>

#include "router/io/log_writer.h"

namespace weft::daemon {
namespace {

// Of the process, as standard error is.
LogLevel least_level = LogLevel::info;

}  // namespace

void start_log(LogLevel level) {
  least_level = level;
}

void log(const LogLine& line) {
  if (line.level >= least_level) io::write_log(line);
}

void log(LogLevel level, std::string_view component, std::string text) {
  log(LogLine{.level = level,
              .component = std::string(component),
              .peer = {},
              .address = {},
              .text = std::move(text)});
}

}  // namespace weft::daemon
