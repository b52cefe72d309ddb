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

#include "base/os/unique_fd.h"
#include "plugin/npc/agent/mesh_agent.h"
#include "plugin/npc/agent/pages.h"
#include "router/io/hang_up.h"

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

void wait_for_lock(int lock, const kube::Log& log) {
  if (::flock(lock, LOCK_EX | LOCK_NB) == 0) return;
  const std::string pod = holder_of(lock);
  log(kube::line(LogLevel::info, "main",
                 "another weave-npc serves this node" + (pod.empty() ? "" : ", in the pod " + pod) +
                     ": waiting until it exits. Denied connections appear in its log"));
  while (::flock(lock, LOCK_EX) != 0 && errno == EINTR) {
  }
}

// The lock is held until this process ends, however it does.
UniqueFd take_lock(const npc::Options& options, const kube::Log& log) {
  const std::string path = options.directory + "/npc.lock";
  UniqueFd lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock.valid()) return lock;
  wait_for_lock(lock.value(), log);
  const std::string& pod = options.pod_name;
  const bool named =
      ::ftruncate(lock.value(), 0) == 0 && ::pwrite(lock.value(), pod.data(), pod.size(), 0) >= 0;
  if (!named) log(kube::line(LogLevel::warning, "main", "cannot write to " + path));
  return lock;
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
    npc::MeshAgent agent(loop, options, log);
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
  const auto parsed = npc::parse_options({argv + 1, argv + argc}, [](const std::string& name) {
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
  for (const std::string& warning : options.warnings)
    log(kube::line(LogLevel::warning, "main", warning));
  end_when_asked();
  const auto lock = take_lock(options, log);
  if (!lock.valid()) {
    return fail(log,
                "cannot open " + options.directory + "/npc.lock; WEFT_NPC_DIR sets the directory");
  }
  return options.expected ? serve(options, log) : leave(log);
}
