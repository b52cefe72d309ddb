// SPDX-License-Identifier: Apache-2.0
#include "router/cli/systemd_unit.h"

#include <filesystem>
#include <fstream>
#include <vector>

#include "base/text.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;

constexpr Duration kSystemctlTimeout = std::chrono::seconds(90);
constexpr std::string_view kJournalLines = "10";
// Says that the unit was disabled before `weave launch`, so that `weave reset` leaves it so.
constexpr const char* kEnabledNote = "/var/lib/weave/enabled-by-launch";

std::optional<process::ChildEnd> run_tool(const std::string& name,
                                          const std::vector<std::string>& arguments) {
  if (!fs::exists("/run/systemd/system")) return std::nullopt;
  auto program = process::find_program(process::path_folders(), name);
  if (!program) return std::nullopt;
  auto end = process::run_child({.program = *program,
                                 .arguments = arguments,
                                 .environment = {},
                                 .input = {},
                                 .timeout = kSystemctlTimeout});
  if (!end) return std::nullopt;
  return std::move(*end);
}

}  // namespace

std::optional<std::string> unit_text() {
  auto end = run_tool("systemctl", {"cat", std::string(kUnit)});
  if (!end || end->exit_code != 0) return std::nullopt;
  return end->out;
}

std::string unit_property(const std::string& name) {
  auto end = run_tool("systemctl", {"show", "--property", name, "--value", std::string(kUnit)});
  return end && end->exit_code == 0 ? std::string(trim(end->out)) : "";
}

bool systemd_restarts_it() {
  const std::string state = unit_property("ActiveState");
  return state == "activating" || state == "deactivating";
}

Result<void, Failure> systemctl(const std::string& verb) {
  auto end = run_tool("systemctl", {verb, std::string(kUnit)});
  if (end && end->exit_code == 0) return {};
  const std::string said = verb == "start" ? written_at_last_start() : "";
  if (!said.empty()) return Failure{std::string(kUnit) + " did not start; it wrote:\n" + said};
  return Failure{"systemctl " + verb + " " + std::string(kUnit) +
                 " failed: " + std::string(trim(end ? end->err : "no answer"))};
}

std::string written_at_last_start() {
  const std::string start = unit_property("InvocationID");
  if (start.empty()) return "";
  auto end =
      run_tool("journalctl", {"_SYSTEMD_INVOCATION_ID=" + start, "--output", "cat", "--no-pager",
                              "--quiet", "--lines", std::string(kJournalLines)});
  return end && end->exit_code == 0 ? std::string(trim(end->out)) : "";
}

void start_at_boot(const Context& context, const std::string& command) {
  if (!unit_text()) {
    context.err << "weave: nothing starts weaver at boot here: have the init system, or @reboot in "
                   "root's crontab, run: "
                << command << "\n";
    return;
  }
  if (unit_property("UnitFileState") != "disabled") return;
  if (auto done = systemctl("enable"); !done) {
    context.err << "weave: weaver does not start at boot: " << done.error().text << "\n";
    return;
  }
  std::error_code ignored;
  fs::create_directories(fs::path(kEnabledNote).parent_path(), ignored);
  std::ofstream(kEnabledNote) << "by weave launch or weave join\n";
  context.err << "weave: " << kUnit << " is enabled: it starts at each boot\n";
}

void forget_boot(const Context& context) {
  std::error_code ignored;
  if (!fs::exists(kEnabledNote, ignored)) return;
  if (auto done = systemctl("disable"); !done) {
    context.err << "weave: weaver starts again at the next boot: " << done.error().text << "\n";
  }
  fs::remove(kEnabledNote, ignored);
}

}  // namespace weft::cli
