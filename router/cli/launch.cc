// SPDX-License-Identifier: Apache-2.0
#include "router/cli/launch.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>

#include <sys/wait.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/systemd_unit.h"
#include "router/cli/weaver_options.h"
#include "router/config/joined_marker.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kDefaultRange = "10.32.0.0/12";
constexpr std::string_view kDbPrefixHelp = "--db-prefix PREFIX=";
constexpr int kReadyWaitMs = 30'000;
// Time for a clean exit, which closes links and state; then weaver is killed.
constexpr int kStopWaitMs = 15'000;
constexpr int kPollMs = 50;

void pause() {
  constexpr timespec kPause{0, kPollMs * 1'000'000L};
  ::nanosleep(&kPause, nullptr);
}

struct Files {
  std::string pid_file;
  std::string log_file;
};

Files files(const Context& context) {
  return {context.variable_or("WEFT_RUN_DIR", "/run/weave") + "/weaver.pid",
          weaver_log_file(context)};
}

std::vector<std::string> command_line(pid_t pid) {
  std::vector<std::string> out;
  const std::string text = os::text_or_empty("/proc/" + std::to_string(pid) + "/cmdline");
  for (std::string_view word : split(text, '\0'))
    out.emplace_back(word);
  if (!out.empty() && out.back().empty()) out.pop_back();
  return out;
}

// A pid file outlives its process, so the number may belong to another process by now.
bool is_weaver(const std::vector<std::string>& command) {
  return !command.empty() && fs::path(command.front()).filename() == "weaver";
}

std::string link_target(const fs::path& path) {
  std::error_code error;
  return fs::read_symlink(path, error).string();
}

// Relative paths count from the folder where weaver was started, and ours may be another.
void make_absolute(std::vector<std::string>& arguments, const fs::path& folder) {
  const auto settle = [&](const std::string& flag, const std::optional<std::string>& path) {
    if (!path || path->empty() || path->front() == '/') return;
    arguments.push_back(flag + "=" +
                        (folder / *path).lexically_normal().string());  // the last counts
  };
  settle("--config", flag_value(arguments, "--config"));
  auto prefix = flag_value(arguments, "--db-prefix");
  if (!prefix) prefix = WeaverOptions::of_arguments(arguments).value("--db-prefix");
  settle("--db-prefix", prefix);
}

// weaver's root helper, or weaver itself if it has none. Both have the same arguments, directory
// and namespaces, but weaver could forge its own, and reading them takes CAP_SYS_PTRACE.
pid_t trusted_process(pid_t weaver) {
  const std::string parent = "\nPPid:\t" + std::to_string(weaver) + "\n";
  const std::string task = "/proc/" + std::to_string(weaver) + "/task/" + std::to_string(weaver);
  // Not every kernel lists a process's children.
  const auto children = os::read_file(task + "/children", 1UL << 20U);
  const std::string candidates = children ? *children : join(os::names_in("/proc"), " ");
  for (const std::string_view name : split(candidates, ' ')) {
    const auto pid = parse_u64(name);
    if (!pid) continue;
    const std::string status = os::text_or_empty("/proc/" + std::string(name) + "/status");
    if (status.starts_with("Name:\tweft-helper\n") && status.find(parent) != std::string::npos &&
        status.find("\nUid:\t0\t") != std::string::npos) {
      return static_cast<pid_t>(*pid);
    }
  }
  return weaver;
}

std::optional<RunningWeaver> running(pid_t pid, bool under_systemd) {
  if (!is_weaver(command_line(pid))) return std::nullopt;
  const pid_t trusted = trusted_process(pid);
  auto command = command_line(trusted);
  if (command.empty()) return std::nullopt;
  command.erase(command.begin());
  make_absolute(command, link_target("/proc/" + std::to_string(trusted) + "/cwd"));
  return RunningWeaver{pid, under_systemd, std::move(command), under_systemd};
}

// Tells weaver from other programs of that name. Who may not look cannot stop it either.
bool has_state_open(const fs::path& process) {
  std::error_code error;
  fs::directory_iterator files(process / "fd", error);
  if (error) return true;
  return std::any_of(begin(files), end(files), [](const auto& file) {
    return link_target(file.path()).find("weft.db") != std::string::npos;
  });
}

// Any user can start a program of that name, and `weave reset` would act on its arguments.
bool is_privileged(const fs::path& process) {
  const std::string status = os::text_or_empty(process / "status");
  for (const uid_t uid : {uid_t{0}, ::getuid()}) {
    if (status.find("\nUid:\t" + std::to_string(uid) + "\t") != std::string::npos) return true;
  }
  // A unit may give its own user the capabilities. A setuid program loses ambient ones.
  return status.find("\nCapAmb:\t0000000000000000") == std::string::npos &&
         link_target(process / "ns/user") == link_target("/proc/self/ns/user");
}

// Finds a weaver that was started in another way: by a unit of the user's own, or in a container. A
// host's weaver is the one in its network namespace.
std::optional<RunningWeaver> in_this_network() {
  const std::string network = link_target("/proc/self/ns/net");
  std::error_code error;
  for (const auto& entry : fs::directory_iterator("/proc", error)) {
    auto pid = parse_u64(entry.path().filename().string());
    if (!pid || !is_weaver(command_line(static_cast<pid_t>(*pid)))) continue;
    const pid_t trusted = trusted_process(static_cast<pid_t>(*pid));
    if (link_target("/proc/" + std::to_string(trusted) + "/ns/net") != network) continue;
    if (trusted == static_cast<pid_t>(*pid) &&
        !(is_privileged(entry.path()) && has_state_open(entry.path())))
      continue;
    return running(static_cast<pid_t>(*pid), false);
  }
  return std::nullopt;
}

// The parent process, which would restart weaver: "weave-kube".
std::string parent_name(pid_t pid) {
  const std::string status = os::text_or_empty("/proc/" + std::to_string(pid) + "/status");
  const auto at = status.find("\nPPid:");
  if (at == std::string::npos) return "";
  const std::string_view rest = std::string_view(status).substr(at + 6);
  const std::string parent(trim(rest.substr(0, rest.find('\n'))));
  return std::string(trim(os::text_or_empty("/proc/" + parent + "/comm")));
}

std::optional<std::string> weaver_program() {
  auto folders = process::path_folders();
  folders.insert(folders.begin(), process::own_folder());
  return process::find_program(folders, "weaver");
}

std::uintmax_t size_of(const std::string& path) {
  std::error_code error;
  const std::uintmax_t size = fs::file_size(path, error);
  return error ? 0 : size;
}

// What was written to a log since it had `size` bytes; of much, the end.
std::string written_since(const std::string& path, std::uintmax_t size) {
  constexpr std::uintmax_t kTailSize = 2000;
  const std::uintmax_t now = size_of(path);
  if (now < size) size = 0;  // it was emptied meanwhile
  const bool cut = now - size > kTailSize;
  std::ifstream in(path, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(cut ? now - kTailSize : size));
  std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  return cut ? text.substr(text.find('\n') + 1) : text;
}

Result<std::string, Failure> ask_readiness(const Context& context) {
  return Api(context).ask({.target = "/readyz", .timeout = std::chrono::seconds(1)});
}

// Waits until weaver serves, or until `ended` says that waiting is pointless.
template <class Ended>
bool wait_until_ready(const Context& context, Ended ended) {
  for (int waited = 0; waited < kReadyWaitMs; waited += kPollMs) {
    const bool serves = ask_readiness(context).has_value();
    if (ended()) return false;  // an answer now is another program's
    if (serves) return true;
    pause();
  }
  return false;
}

// True if a process answers there, even if only to say that it is not ready.
bool answers(const Context& context) {
  auto answer = ask_readiness(context);
  return answer || answer.error().status != 0;
}

// systemd starts weaver with an environment of its own. A password that would be lost ends the
// launch, since nobody would expect unencrypted traffic.
Result<void, Failure> check_password(const Context& context, const std::string& unit,
                                     const WeaverOptions& file) {
  const bool given = !context.variable_or("WEAVE_PASSWORD", "").empty() ||
                     !context.variable_or("WEAVE_PASSWORD_OLD", "").empty();
  if (!given) return {};
  const bool unit_has_one = unit.find("WEAVE_PASSWORD") != std::string::npos ||
                            unit.find("EnvironmentFile") != std::string::npos;
  if (unit_has_one || file.has_password()) {
    context.err << "weave: WEAVE_PASSWORD is not used: " << kUnit << " has a password of its own\n";
    return {};
  }
  return Failure{"WEAVE_PASSWORD does not reach " + std::string(kUnit) +
                 ", which systemd starts: write the password to /etc/weave/password, readable only "
                 "by root, set password-file = \"/etc/weave/password\" in /etc/weave/weaver.conf, "
                 "and run `weave launch` without the variable"};
}

// Variables with weaver's address do not reach the unit either.
void warn_if_address_differs(const Context& context, std::string_view variable,
                             const std::string& wanted, const std::optional<std::string>& in_file) {
  if (wanted.empty() || wanted == in_file) return;
  context.err << "weave: " << variable << " is " << wanted << ", but " << kUnit << " has "
              << (in_file ? *in_file : "its own default") << ": set it in /etc/weave/weaver.conf\n";
}

// A mesh without a password is allowed, but nobody should have one without knowing. A host that has
// joined by an invitation has no password file, so the daemon is asked.
void warn_if_unencrypted(const Context& context, const std::string& config_file) {
  auto answer = Api(context).ask({.target = "/report?format=/Router/Encryption"});
  if (!answer || trim(*answer) != "false") return;
  const std::string file = config_file.empty() ? std::string(kConfigFile) : config_file;
  context.err
      << "weave: this host has no password, so nothing is encrypted. To join an encrypted mesh, "
         "run the command that `weave invite` prints there. To start one, run `weave secret new > "
         "/etc/weave/password`, set password-file = \"/etc/weave/password\" in " +
             file + ", and run `weave stop; weave launch`\n";
}

// What remains to be said once weaver serves; `join` says its own.
void finish_launch(const Context& context, const LaunchSpec& spec, const std::string& config_file) {
  if (spec.joins) return;
  warn_if_unencrypted(context, config_file);
  // The options are not repeated: a password may be among them.
  start_at_boot(context,
                spec.arguments.empty() ? "weave launch" : "weave launch, with the same options");
}

// An interrupted `weave join` leaves its marker behind, with which weaver would not listen.
void remove_stale_marker(const LaunchSpec& spec, const std::string& config_file) {
  std::error_code ignored;
  if (!spec.joins) fs::remove(config::joining_marker(config::joined_marker(config_file)), ignored);
}

ExitCode launch_by_systemd(const Context& context, const LaunchSpec& spec,
                           const std::string& unit) {
  if (!spec.arguments.empty()) {
    return context.fail(std::string(kUnit) +
                        " is installed, so its options belong in /etc/weave/weaver.conf; then run "
                        "`weave launch` without arguments");
  }
  const WeaverOptions file = WeaverOptions::of_unit(unit);
  if (auto kept = check_password(context, unit, file); !kept) return context.fail(kept.error());
  Context target = context;
  if (auto at = file.value("--http-addr"); at && !at->empty()) target.http_addr = *at;
  warn_if_address_differs(context, "WEAVE_HTTP_ADDR", context.variable_or("WEAVE_HTTP_ADDR", ""),
                          target.http_addr);
  warn_if_address_differs(context, "WEAVE_STATUS_ADDR", context.status_addr,
                          file.value("--status-addr"));
  remove_stale_marker(spec, file.path());
  if (auto done = systemctl("start"); !done) return context.fail(done.error());
  if (!wait_until_ready(target, [] { return false; })) {
    return context.fail("weaver did not become ready; see journalctl -u " + std::string(kUnit) +
                        "; it wrote:\n" + written_at_last_start());
  }
  context.out << "weaver runs as " << kUnit << "; API at " << target.http_addr << std::endl;
  finish_launch(target, spec, file.path());
  return ExitCode::done;
}

bool write_pid(const std::string& path, pid_t pid) {
  std::error_code error;
  fs::create_directories(fs::path(path).parent_path(), error);
  std::ofstream out(path);
  out << pid << "\n";
  return static_cast<bool>(out.flush());
}

ExitCode launch_process(const Context& context, const LaunchSpec& spec) {
  const LaunchPlan plan = plan_launch(context, spec.arguments);
  if (plan.http_addr.empty()) {
    return context.fail(
        "launch needs the API to tell when weaver is ready: do not pass an empty --http-addr, or "
        "start weaver directly");
  }
  Context target = context;
  target.http_addr = plan.http_addr;
  if (answers(target)) {
    return context.fail("a daemon answers at " + plan.http_addr +
                        " already; stop it, or choose another --http-addr");
  }
  auto program = weaver_program();
  if (!program) return context.fail("cannot find weaver next to this program or in PATH");
  const Files where = files(context);
  std::error_code error;
  fs::create_directories(fs::path(plan.db_prefix).parent_path(), error);
  fs::create_directories(fs::path(where.log_file).parent_path(), error);
  const std::uintmax_t log_size = size_of(where.log_file);
  remove_stale_marker(spec, plan.config_file);
  auto pid = process::start_detached(*program, plan.arguments, where.log_file);
  if (!pid) return context.fail(*program + ": " + to_string(pid.error()));
  if (!write_pid(where.pid_file, *pid)) {
    ::kill(*pid, SIGTERM);
    return context.fail("cannot write " + where.pid_file);
  }
  auto ended = [&] {
    return ::waitpid(*pid, nullptr, WNOHANG) != 0;
  };
  if (!wait_until_ready(target, ended)) {
    return context.fail("weaver did not become ready; it wrote to " + where.log_file + ":\n" +
                        written_since(where.log_file, log_size));
  }
  context.out << "weaver runs with pid " << *pid << " (" << where.pid_file << "), log "
              << where.log_file << ", API at " << plan.http_addr << std::endl;
  finish_launch(target, spec, plan.config_file);
  return ExitCode::done;
}

bool asks_for_help(const std::vector<std::string>& given) {
  return std::any_of(given.begin(), given.end(), [](const std::string& argument) {
    return argument == "--help" || argument == "-h";
  });
}

// The options are weaver's, so weaver prints their help.
ExitCode show_weavers_help(const Context& context) {
  auto program = weaver_program();
  if (!program) return context.fail("cannot find weaver next to this program or in PATH");
  auto end = process::run_child(
      {.program = *program, .arguments = {"--help"}, .environment = {}, .input = {}});
  if (!end) return context.fail(*program + ": " + to_string(end.error()));
  // weaver's own default is not that of a launch.
  if (const std::size_t at = end->out.find(kDbPrefixHelp); at != std::string::npos) {
    const std::size_t value = at + kDbPrefixHelp.size();
    end->out.replace(value, end->out.find_first_of(" \n", value) - value, kDefaultDbPrefix);
  }
  context.out << "usage: weave launch [OPTIONS] [PEER...], with the options of weaver.\n"
                 "Defaults, unless set here or in "
              << kConfigFile << ": --http-addr " << kDefaultDaemon << " --ipalloc-range "
              << kDefaultRange << " --db-prefix " << kDefaultDbPrefix << "\n\n"
              << end->out;
  return end->exit_code == 0 ? ExitCode::done : context.fail(end->err);
}

// The options file that counts for a launch with these arguments. WEAVE_PASSWORD is the password
// whatever the usual file has, so it keeps a file with another one out.
WeaverOptions options_of(const Context& context, const std::vector<std::string>& given) {
  if (flag_value(given, "--config")) return WeaverOptions::of_arguments(given);
  WeaverOptions usual = WeaverOptions::usual(context);
  if (context.variable_or("WEAVE_PASSWORD", "").empty() || !usual.has_password()) return usual;
  context.err << "weave: " << usual.path()
              << " is not read, because it sets a password and WEAVE_PASSWORD is also set\n";
  return WeaverOptions("");
}

bool alive(pid_t pid) {
  return ::kill(pid, 0) == 0 && is_weaver(command_line(pid));
}

ExitCode stop_process(const Context& context, pid_t pid) {
  if (::kill(pid, SIGTERM) != 0 && errno != ESRCH) return context.fail(may_not_stop(pid));
  for (int waited = 0; alive(pid) && waited < kStopWaitMs; waited += kPollMs)
    pause();
  if (alive(pid)) {
    context.err << "weave: weaver did not exit in time; killing it\n";
    ::kill(pid, SIGKILL);
  }
  ::unlink(files(context).pid_file.c_str());
  return ExitCode::done;
}

}  // namespace

LaunchPlan plan_launch(const Context& context, const std::vector<std::string>& given) {
  LaunchPlan plan;
  const WeaverOptions file = options_of(context, given);
  plan.config_file = file.path();
  if (!file.path().empty() && !flag_value(given, "--config")) {
    plan.arguments = {"--config", file.path()};
  }
  // An argument overrides the file, so only a value that the user asked for becomes one.
  const auto settle = [&](const std::string& flag, const std::string& otherwise, bool asked_for) {
    if (auto value = flag_value(given, flag)) return *value;
    if (auto value = file.value(flag); value && !asked_for) return *value;
    plan.arguments.push_back(flag);
    plan.arguments.push_back(otherwise);
    return otherwise;
  };
  plan.http_addr = settle("--http-addr", context.http_addr, context.http_addr != kDefaultDaemon);
  plan.db_prefix = settle("--db-prefix", std::string(kDefaultDbPrefix), false);
  settle("--ipalloc-range", std::string(kDefaultRange), false);
  if (!context.status_addr.empty()) settle("--status-addr", context.status_addr, true);
  plan.bridge =
      flag_value(given, "--weave-bridge").value_or(file.value("--weave-bridge").value_or("weave"));
  plan.arguments.insert(plan.arguments.end(), given.begin(), given.end());
  return plan;
}

std::optional<RunningWeaver> find_weaver(const Context& context) {
  auto pid = parse_u64(unit_property("MainPID"));
  if (pid && *pid != 0) return running(static_cast<pid_t>(*pid), true);
  pid = parse_u64(trim(os::text_or_empty(files(context).pid_file)));
  auto launched = pid && *pid != 0 ? running(static_cast<pid_t>(*pid), false) : std::nullopt;
  if (!launched) return in_this_network();
  launched->launched = true;
  return launched;
}

Result<void, Failure> check_stoppable(const Context& context,
                                      const std::optional<RunningWeaver>& weaver) {
  if (!weaver && answers(context)) {
    return Failure{"a daemon answers at " + context.http_addr +
                   ", but no weaver process was found on this host: stop it where it runs"};
  }
  if (weaver && parent_name(weaver->pid) == "weave-kube") {
    return Failure{"weave-kube runs weaver (pid " + std::to_string(weaver->pid) +
                   ") and would start it again: delete its DaemonSet first. To reset only this "
                   "node, drain it, delete /var/lib/weave on it, reboot it, and uncordon it"};
  }
  return {};
}

bool may_signal(pid_t pid) {
  return ::kill(pid, 0) == 0 || errno == ESRCH;
}

std::string may_not_stop(pid_t pid) {
  return "not permitted to stop weaver (pid " + std::to_string(pid) + "). Try as root.";
}

ExitCode launch(const Context& context, const LaunchSpec& spec) {
  if (asks_for_help(spec.arguments)) return show_weavers_help(context);
  if (auto weaver = find_weaver(context)) {
    return context.fail("weaver is already running, pid " + std::to_string(weaver->pid) +
                        "; run `weave stop` first");
  }
  if (auto unit = unit_text()) return launch_by_systemd(context, spec, *unit);
  return launch_process(context, spec);
}

ExitCode stop(const Context& context) {
  auto weaver = find_weaver(context);
  if (auto can = check_stoppable(context, weaver); !can) return context.fail(can.error());
  if (!weaver && !systemd_restarts_it()) {
    ::unlink(files(context).pid_file.c_str());
    context.err << "weave: weaver does not run here\n";
    return ExitCode::done;
  }
  const ExitCode code = weaver && !weaver->under_systemd ? stop_process(context, weaver->pid)
                                                         : context.finish(systemctl("stop"));
  return code == ExitCode::done ? context.report("Stopped weaver") : code;
}

}  // namespace weft::cli
