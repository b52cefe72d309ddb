// SPDX-License-Identifier: Apache-2.0
#include "router/host/privsep/helper_process.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <thread>

#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"
#include "base/text.h"

namespace weft::privsep {
namespace {

// Each has a thread in the helper. One is the BoundedChannel, and the others are enough that no
// thread waits behind a stalled disk, iptables and resolvectl.
constexpr std::size_t kChannels = 6;
constexpr const char* kHelperName = "weft-helper";

[[noreturn]] void exit_without_helper() {
  std::fputs("the root helper, weft-helper, has exited; exiting too\n", stderr);
  ::_exit(1);
}

thread_local bool wait_is_bounded = false;

os::RootMessage receive_reply(const UniqueFd& channel) {
  auto reply = os::receive_root_message(channel.value(), os::kRootReplyMax);
  if (!reply) exit_without_helper();
  return std::move(*reply);
}

class BoundedChannel {
 public:
  explicit BoundedChannel(UniqueFd channel) : channel_(std::move(channel)) {}

  os::RootMessage exchange(const os::RootMessage& request) {
    for (; owed_ > 0 && is_readable(0); --owed_)
      receive_reply(channel_);
    os::RootMessage reply{.code = ETIMEDOUT};
    if (owed_ > 0) return reply;
    if (!os::send_root_message(channel_.value(), request)) exit_without_helper();
    for (owed_ = 2; owed_ > 0 && await(); --owed_) {
      os::RootMessage next = receive_reply(channel_);
      if (owed_ == 2) reply = std::move(next);
    }
    return reply;
  }

 private:
  bool is_readable(int milliseconds) const {
    pollfd wanted{.fd = channel_.value(), .events = POLLIN, .revents = 0};
    return ::poll(&wanted, 1, milliseconds) > 0;
  }

  // In steps, so that a pause of the whole host does not count against the helper.
  bool await() const {
    constexpr int kSteps = 10, kStepMilliseconds = 100;
    for (int step = 0; step < kSteps; ++step) {
      if (is_readable(kStepMilliseconds)) return true;
    }
    return false;
  }

  UniqueFd channel_;
  int owed_ = 0;  // of the two messages that answer a request
};

class ChannelPool {
 public:
  explicit ChannelPool(std::vector<UniqueFd> channels) : idle_(std::move(channels)) {}

  os::RootMessage exchange(const os::RootMessage& request) {
    std::unique_lock lock(mutex_);
    returned_.wait(lock, [this] { return !idle_.empty(); });
    UniqueFd channel = std::move(idle_.back());
    idle_.pop_back();
    lock.unlock();
    if (!os::send_root_message(channel.value(), request)) exit_without_helper();
    os::RootMessage reply = receive_reply(channel);
    // A lock or a listening socket must end when the caller closes it.
    receive_reply(channel);
    lock.lock();
    idle_.push_back(std::move(channel));
    returned_.notify_one();
    return reply;
  }

 private:
  std::mutex mutex_;
  std::condition_variable returned_;
  std::vector<UniqueFd> idle_;
};

// An empty message follows each reply, once the helper has closed its copies of the descriptors.
void serve_channel(const RootService& service, const UniqueFd& channel) {
  while (const auto request = os::receive_root_message(channel.value(), os::kRootRequestMax)) {
    if (!os::send_root_message(channel.value(), service.answer(*request))) return;
    if (!os::send_root_message(channel.value(), {})) return;
  }
}

void wait_for_hangup(const UniqueFd& lifeline) {
  pollfd wanted{.fd = lifeline.value(), .events = 0, .revents = 0};
  while (::poll(&wanted, 1, -1) <= 0) {
  }
}

// systemd passes in the DNS sockets of the previous run.
void close_inherited(const std::vector<UniqueFd>& kept) {
  for (const std::string& name : os::names_in("/proc/self/fd")) {
    const auto fd = static_cast<int>(parse_u64(name).value_or(0));
    if (fd > STDERR_FILENO && std::ranges::count(kept, fd, &UniqueFd::value) == 0) ::close(fd);
  }
  ::unsetenv("NOTIFY_SOCKET");
}

// Scripts that look for the daemon by its name must find one process. The arguments stay, because
// root's tools read them here, where the daemon cannot change them.
void rename_process() {
  ::prctl(PR_SET_NAME, kHelperName);
  std::string name = kHelperName;
  name.resize(std::strlen(program_invocation_name), ' ');
  std::ranges::copy(name, program_invocation_name);
}

[[noreturn]] void run_helper(const RootService& service, std::vector<UniqueFd> ends, pid_t daemon) {
  close_inherited(ends);
  rename_process();
  // A helper that was stopped must still exit. The daemon's user may send no other signal.
  ::prctl(PR_SET_PDEATHSIG, SIGCONT);
  // systemd and terminals signal both processes, and the daemon needs its helper to stop. Child
  // processes would inherit SIG_IGN.
  for (const int signal : {SIGTERM, SIGINT})
    std::signal(signal, [](int) {});
  for (std::size_t i = 0; i < kChannels; ++i)
    std::thread(serve_channel, std::cref(service), std::move(ends[i])).detach();
  wait_for_hangup(ends.back());
  while (::getppid() == daemon)
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  ::_exit(0);
}

}  // namespace

Result<UniqueFd> fork_helper(const RootService& service) {
  std::vector<UniqueFd> ours;
  std::vector<UniqueFd> theirs;
  // The last pair is the lifeline.
  for (std::size_t i = 0; i <= kChannels; ++i) {
    std::array<int, 2> pair{};
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair.data()) != 0) {
      return Error{Errc::system, errno, "cannot create a socket pair"};
    }
    ours.emplace_back(pair[0]);
    theirs.emplace_back(pair[1]);
  }
  const pid_t daemon = ::getpid();
  const pid_t helper = ::fork();
  if (helper < 0) return Error{Errc::system, errno, "cannot start the root helper"};
  if (helper == 0) {
    ours.clear();
    run_helper(service, std::move(theirs), daemon);
  }
  UniqueFd lifeline = std::move(ours.back());
  ours.pop_back();
  const auto bounded = std::make_shared<BoundedChannel>(std::move(ours.back()));
  ours.pop_back();
  const auto pool = std::make_shared<ChannelPool>(std::move(ours));
  os::set_root_helper([bounded, pool](const os::RootMessage& request) {
    return wait_is_bounded ? bounded->exchange(request) : pool->exchange(request);
  });
  return lifeline;
}

void exit_with_helper(UniqueFd lifeline) {
  // The thread inherits this mask, so that it takes none of the daemon's signals.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread([watched = std::move(lifeline)] {
    wait_for_hangup(watched);
    exit_without_helper();
  }).detach();
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

BoundedHelperWait::BoundedHelperWait() {
  wait_is_bounded = true;
}

BoundedHelperWait::~BoundedHelperWait() {
  wait_is_bounded = false;
}

}  // namespace weft::privsep
