// SPDX-License-Identifier: Apache-2.0
#include "router/host/privsep/drop_root.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <limits>

#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/text.h"
#include "router/host/privsep/helper_process.h"

namespace weft::privsep {
namespace {

constexpr const char* kDefaultUser = "weft";
// Without that account. Debian and systemd both leave this number unassigned, and it fits in a
// user namespace of the usual size.
constexpr uid_t kDefaultId = 65530;
constexpr std::uint32_t kKeptCapabilities =
    1U << CAP_NET_ADMIN | 1U << CAP_NET_RAW | 1U << CAP_NET_BIND_SERVICE;

using CapabilitySets = std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3>;

struct Account {
  uid_t uid = kDefaultId;
  gid_t gid = kDefaultId;
};

std::optional<Account> find_account(const std::string& user) {
  if (user == "root") return Account{.uid = 0, .gid = 0};
  if (const passwd* entry = ::getpwnam(user.c_str())) {
    return Account{.uid = entry->pw_uid, .gid = entry->pw_gid};
  }
  if (user == kDefaultUser) return Account{};
  const auto number = parse_u64(user);
  // To setresuid(2), the largest number means "unchanged".
  if (!number || *number >= std::numeric_limits<uid_t>::max()) return std::nullopt;
  return Account{.uid = static_cast<uid_t>(*number), .gid = static_cast<gid_t>(*number)};
}

bool call_capabilities(long call, CapabilitySets& sets) {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  return ::syscall(call, &header, sets.data()) == 0;
}

std::uint32_t own_capabilities() {
  CapabilitySets sets{};
  return call_capabilities(SYS_capget, sets) ? sets[0].effective : 0;
}

bool become(const Account& account) {
  const std::uint32_t kept = own_capabilities() & kKeptCapabilities;
  CapabilitySets sets{{{.effective = kept, .permitted = kept, .inheritable = 0}}};
  // A change of user resets this signal and the dumpable flag.
  int parent_death = 0;
  ::prctl(PR_GET_PDEATHSIG, &parent_death);
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && ::prctl(PR_SET_KEEPCAPS, 1) == 0 &&
         ::setgroups(0, nullptr) == 0 && ::setresgid(account.gid, account.gid, account.gid) == 0 &&
         ::setresuid(account.uid, account.uid, account.uid) == 0 &&
         call_capabilities(SYS_capset, sets) && ::prctl(PR_SET_PDEATHSIG, parent_death) == 0 &&
         ::prctl(PR_SET_DUMPABLE, 0) == 0;
}

// A user namespace or a security profile may forbid one step, and the others cannot be undone.
bool can_become(const Account& account) {
  const pid_t trial = ::fork();
  if (trial == 0) ::_exit(become(account) ? 0 : 1);
  int status = 0;
  if (trial > 0) TEMP_FAILURE_RETRY(::waitpid(trial, &status, 0));
  return status == 0;
}

// The kernel applies this limit, which counts threads too, to every user but root.
bool lift_process_limit() {
  constexpr rlim_t kThreadsMin = 64;
  rlimit limit{.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
  if (::setrlimit(RLIMIT_NPROC, &limit) == 0 || ::getrlimit(RLIMIT_NPROC, &limit) != 0) return true;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NPROC, &limit);
  return limit.rlim_max >= kThreadsMin;
}

std::string find_obstacle(const DropOptions& options, const Account& account) {
  std::vector<std::string> missing;
  const auto require = [&missing, held = own_capabilities()](unsigned bit, const char* name) {
    if ((held & 1U << bit) == 0) missing.emplace_back(name);
  };
  require(CAP_SETUID, "CAP_SETUID");
  require(CAP_SETGID, "CAP_SETGID");
  if (options.needs_kill) require(CAP_KILL, "CAP_KILL");
  if (!missing.empty()) return "it was started without " + join(missing, ", ");
  if (!lift_process_limit()) return "its limit of processes (ulimit -u) is below 64";
  if (can_become(account)) return "";
  return "its sandbox forbids the change to user " + std::to_string(account.uid);
}

// The kernel ignores the limit for a core_pattern that is a pipe, unless it is 1. That is also too
// small for a file.
void disable_core_dumps() {
  const rlimit none{.rlim_cur = 1, .rlim_max = 1};
  if (::setrlimit(RLIMIT_CORE, &none) != 0) ::prctl(PR_SET_DUMPABLE, 0);
}

}  // namespace

Result<Dropped, Failure> drop_root(const DropOptions& options, const RootService& service) {
  disable_core_dumps();
  const bool chosen = !options.user.empty();
  if (!chosen && ::geteuid() != 0) return Dropped{};
  const std::string user = chosen ? options.user : kDefaultUser;
  const std::string subject = "cannot run as the user " + user;
  const auto account = find_account(user);
  if (!account) return Failure{subject + ": there is no such user; create it, or give a number"};
  if (account->uid == ::geteuid()) return Dropped{};
  if (std::string obstacle = find_obstacle(options, *account); !obstacle.empty()) {
    if (chosen) return Failure{subject + ": " + obstacle};
    return Dropped{.obstacle = std::move(obstacle)};
  }
  const pid_t parent = ::getppid();
  auto lifeline = fork_helper(service);
  if (!lifeline) return Failure::of(lifeline.error(), subject);
  if (!become(*account)) return Failure::of({Errc::system, errno, "the change failed"}, subject);
  // The signal was not armed during the change.
  int parent_death = 0;
  if (::getppid() != parent && ::prctl(PR_GET_PDEATHSIG, &parent_death) == 0) ::raise(parent_death);
  exit_with_helper(std::move(*lifeline));
  return Dropped{};
}

}  // namespace weft::privsep
