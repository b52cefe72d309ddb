// SPDX-License-Identifier: Apache-2.0
// weave-npc. One instance serves a node; another waits until that one is gone.
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"
#include "plugin/npc/agent/mesh_agent.h"
#include "plugin/npc/agent/pages.h"
#include "router/host/netfilter/bridge_module.h"
#include "router/host/netfilter/root_firewall.h"
#include "router/host/privsep/drop_root.h"
#include "router/io/hang_up.h"
#include "router/io/http_client.h"

namespace {

using namespace weft;

constexpr int kFailed = 1;

int fail(const kube::Log& log, const std::string& why) {
  log(kube::line(LogLevel::error, "main", why));
  return kFailed;
}

// The kernel gives the first process of a container no signal that it has no handler for.
void end_when_asked() {
  for (const int signal : {SIGTERM, SIGINT})
    std::signal(signal, [](int) { ::_exit(0); });
}

// The pod that holds the lock; empty: one of an older version, which does not say.
std::string holder_of(int lock) {
  constexpr std::size_t kPodNameMax = 253;
  std::array<char, kPodNameMax> name{};
  const ssize_t size = ::pread(lock, name.data(), name.size(), 0);
  return size <= 0 ? std::string() : std::string(name.data(), static_cast<std::size_t>(size));
}

// The chart's liveness probe. An instance that waits for the lock, or is off, answers nothing.
int probe_liveness(const npc::Options& options, const kube::Log& log) {
  const UniqueFd lock = os::open_file(options.directory + "/npc.lock", O_RDONLY, 0);
  if (!options.expected || holder_of(lock.value()) != options.pod_name) return 0;
  const auto answer =
      io::fetch({io::UnixPath{options.directory + "/npc.sock"}},
                {.method = "GET", .target = "/status", .timeout = std::chrono::seconds(10)});
  return answer ? 0 : fail(log, "weave-npc does not answer: " + to_string(answer.error()));
}

// A restart undoes `weave policy off`, whichever of a node's two instances is the active one.
void resume_active(const npc::Options& options) {
  if (!options.expected || options.policy.mesh) return;
  static_cast<void>(
      io::fetch({io::UnixPath{options.directory + "/npc.sock"}},
                {.method = "PUT", .target = "/tables", .timeout = std::chrono::seconds(5)}));
}

void wait_for_lock(int lock, const npc::Options& options, const kube::Log& log) {
  if (::flock(lock, LOCK_EX | LOCK_NB) == 0) return;
  const std::string pod = holder_of(lock);
  log(kube::line(LogLevel::info, "main",
                 "another weave-npc serves this node" + (pod.empty() ? "" : ", in the pod " + pod) +
                     ": waiting until it exits. Denied connections appear in its log"));
  resume_active(options);
  while (::flock(lock, LOCK_EX) != 0 && errno == EINTR) {
  }
}

// The lock is held until this process ends, however it does.
UniqueFd take_lock(const npc::Options& options, const kube::Log& log) {
  const std::string path = options.directory + "/npc.lock";
  UniqueFd lock = os::open_file(path, O_RDWR | O_CREAT, 0600);
  if (!lock.valid()) return lock;
  wait_for_lock(lock.value(), options, log);
  const std::string& pod = options.pod_name;
  const bool named =
      ::ftruncate(lock.value(), 0) == 0 && ::pwrite(lock.value(), pod.data(), pod.size(), 0) >= 0;
  if (!named) log(kube::line(LogLevel::warning, "main", "cannot write to " + path));
  return lock;
}

// All that the root helper does for this program.
privsep::RootService root_service(const npc::Options& options) {
  using privsep::PathUse;
  privsep::PathRules paths;
  paths.allow(PathUse::state, options.directory + "/npc.lock");
  paths.allow_state(options.directory + "/npc.state");
  paths.allow(PathUse::listen, options.directory + "/npc.sock");
  paths.allow(PathUse::connect, options.directory + "/npc.sock");
  if (const auto* socket = std::get_if<io::UnixPath>(&options.metrics.where)) {
    paths.allow(PathUse::listen, socket->path);
  }
  paths.allow(PathUse::connect, options.directory + "/weaver.sock");
  paths.allow(PathUse::read, "/etc/hosts");
  paths.allow(PathUse::read, "/etc/resolv.conf");
  paths.allow(PathUse::read, options.cluster.token_file);
  paths.allow(PathUse::read, options.cluster.ca_file);
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO})
    paths.allow(PathUse::log, io::OutputFile(fd).path());
  privsep::RootService service(paths);
  service.add(os::RootRequest::remove_weave, {.numbers = 1},
              [bridge = options.policy.bridge](const os::RootMessage& request) {
                return netfilter::serve_remove_weave(bridge, request);
              });
  service.add(os::RootRequest::load_bridge_module, {}, [](const os::RootMessage&) {
    return os::RootMessage{.code = netfilter::request_bridge_module() ? 0 : EIO};
  });
  return service;
}

Result<void, Failure> drop_root(const npc::Options& options, const kube::Log& log) {
  const char* user = std::getenv(privsep::kUserVariable);
  const auto dropped =
      privsep::drop_root({.user = user == nullptr ? "" : user}, root_service(options));
  if (!dropped) return dropped.error();
  if (dropped->obstacle.empty()) return {};
  log(kube::line(LogLevel::warning, "main",
                 "weave-npc runs as root, because " + dropped->obstacle + "; update its manifest"));
  return {};
}

// Policies are not wanted here, so remove our rules: nobody would maintain them.
int leave(const kube::Log& log) {
  auto kernel = npc::Kernel::open();
  if (!kernel) return fail(log, "nftables: " + to_string(kernel.error()));
  if (auto gone = kernel->remove_tables(); !gone) {
    return fail(log, "nftables: " + to_string(gone.error()));
  }
  log(kube::line(LogLevel::warning, "main",
                 "EXPECT_NPC is 0: policies are not enforced on this node"));
  while (true)
    ::pause();
}

int serve(const npc::Options& options, const kube::Log& log) {
  auto parts = npc::KernelParts::open();
  if (!parts) {
    return fail(log, to_string(parts.error()) + "; weave-npc needs the capability NET_ADMIN");
  }
  io::EventLoop loop;
  if (auto done = loop.on_signals({SIGTERM, SIGINT}, [&](int) { loop.stop(); }); !done) {
    return fail(log, to_string(done.error()));
  }
  const io::HangUp hang_up(
      loop, [&](const std::string& what) { log(kube::line(LogLevel::info, "main", what)); });
  if (options.policy.mesh) {
    TimePoint checked_at;
    npc::MeshAgent agent(loop, options, [&](const LogLine& line) {
      if (loop.now() - checked_at > std::chrono::seconds(1)) {
        checked_at = loop.now();
        io::follow_renamed_log();
      }
      log(line);
    });
    loop.run();
  } else {
    npc::Agent agent(loop, options, std::move(*parts), log);
    const npc::Pages pages(loop, agent, log);
    loop.run();
    agent.save();
  }
  log(kube::line(LogLevel::info, "main",
                 "exiting; the kernel continues to enforce the last policies"));
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  io::hold_hang_up();
  end_when_asked();
  std::vector<std::string> arguments(argv + 1, argv + argc);
  const bool probes = !arguments.empty() && arguments.front() == "--liveness-probe";
  if (probes) arguments.clear();
  const auto parsed = npc::parse_options(arguments, [](const std::string& name) {
    const char* value = std::getenv(name.c_str());
    return std::string(value == nullptr ? "" : value);
  });
  if (!parsed) {
    const weft::EarlyExit early = parsed.error();
    std::fputs(early.text.c_str(), early.code == 0 ? stdout : stderr);
    return early.code;
  }
  const auto& options = *parsed;
  const kube::Log log = kube::log_to_stderr(options.log_level);
  if (probes) return probe_liveness(options, log);
  // The first log line starts a thread, which must not be root.
  if (const auto dropped = drop_root(options, log); !dropped)
    return fail(log, dropped.error().text);
  for (const std::string& warning : options.warnings)
    log(kube::line(LogLevel::warning, "main", warning));
  const auto lock = take_lock(options, log);
  if (!lock.valid()) {
    return fail(log,
                "cannot open " + options.directory + "/npc.lock; WEFT_NPC_DIR sets the directory");
  }
  return options.expected ? serve(options, log) : leave(log);
}
