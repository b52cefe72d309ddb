// SPDX-License-Identifier: Apache-2.0
// weaver: reads the options, opens the state file, finds out who we are, and runs the daemon.
#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/http/http_text.h"
#include "base/os/file.h"
#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"
#include "base/result.h"
#include "base/text.h"
#include "base/version.h"
#include "ipam-crdt/ring_wire.h"
#include "router/daemon/control/log.h"
#include "router/daemon/daemon.h"
#include "router/daemon/edges/packet_edges.h"
#include "router/daemon/membership/token_join.h"
#include "router/daemon/privsep/weaver_service.h"
#include "router/daemon/state/joined_note.h"
#include "router/daemon/state/sqlite_files.h"
#include "router/daemon/state/weave_migration.h"
#include "router/host/linux/dump_retry.h"
#include "router/host/linux/link.h"
#include "router/host/privsep/drop_root.h"
#include "router/host/privsep/helper_process.h"
#include "router/io/hang_up.h"

namespace weft::daemon {
namespace {

// Also removes the variable: no child process of ours needs a password.
std::optional<std::string> take_variable(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr) return std::nullopt;
  std::string out = value;
  ::unsetenv(name);
  return out;
}

Environment environment() {
  std::array<char, 256> name{};
  Environment env;
  if (::gethostname(name.data(), name.size() - 1) == 0) env.host_name = name.data();
  env.weave_password = take_variable("WEAVE_PASSWORD");
  env.weave_password_old = take_variable("WEAVE_PASSWORD_OLD");
  // Only root can read it.
  env.machine_uuid = lower_case(trim(os::text_or_empty("/sys/class/dmi/id/product_uuid")));
  env.on_node = std::getenv("KUBERNETES_SERVICE_HOST") != nullptr;
  return env;
}

int fail(const Failure& failure) {
  log(LogLevel::error, "main", failure.text);
  return 1;
}

// The open state file, adopted under this peer's name.
struct OpenState {
  std::unique_ptr<Store> store;
  StoredState stored;
  Identity identity;
  std::vector<LogLine> notices;
};

// If a bridge of ours exists without state, the state is lost, and with it our record of addresses.
// So we take another name, and the old name's addresses can be reclaimed. A bridge of Weave's is no
// such sign: no state of ours could be missing.
std::optional<MacAddr> weave_bridge(const Options& options, const Store& store,
                                    std::vector<LogLine>& notices) {
  auto found = HostNetwork::existing_bridge(options.bridge);
  if (!found) return std::nullopt;
  if (!found->ours) return found->link.mac;
  PeerName lost = PeerName::from_u48(found->link.mac.value);
  if (options.name == lost) return std::nullopt;
  notices.push_back({.level = LogLevel::warning,
                     .component = "store",
                     .text = "the state of " + lost.text() + ", which created the bridge " +
                             options.bridge + ", is not in " + store.path() +
                             ": starting as a new peer; run 'weave rmpeer " + lost.text() +
                             "' to reclaim its addresses"});
  return std::nullopt;
}

// Docker can also create a bridge of that name, but without Weave's port.
bool succeeds_weave(const NameCandidates& found) {
  if (!found.weave_bridge) return found.weave.has_value();
  auto nl = linux_net::Netlink::open();
  return nl && linux_net::find_link(*nl, linux_net::kBridgeEnd);
}

Result<OpenState, Failure> open_state(const Options& options, const std::string& path) {
  OpenState out;
  const auto faulty_disk = [&](const Error& error) {
    return Failure::of(error, path, "check the disk");
  };
  const WeaveTurn weave = WeaveTurn::look(options.db_prefix);
  auto opened = Store::open(path);
  if (!opened) return opened.error();
  out.store = std::move(*opened);
  auto moved =
      migrate_weave_state({.db_prefix = options.db_prefix, .given = options.name}, *out.store);
  if (!moved) return moved.error();
  out.notices = std::move(moved->notices);
  auto before = out.store->load();
  if (!before) return faulty_disk(before.error());
  NameCandidates candidates{.given = options.name,
                            .stored = before->name,
                            .weave = moved->name,
                            .weave_bridge = std::nullopt};
  bool known = candidates.stored || candidates.weave;
  const auto join = find_token(options, *before);
  if (!join) return join.error();
  if (has_borrowed_name(*before, *join)) candidates.stored.reset();
  if (!known) candidates.weave_bridge = weave_bridge(options, *out.store, out.notices);
  crypto::SodiumRng rng;
  auto identity = choose_identity(candidates, rng);
  if (!identity) return Failure::of(identity.error(), "peer name");
  out.identity = *identity;
  if (*join && (*join)->token.replaces.known()) {
    out.identity = {.name = (*join)->token.replaces, .source = NameSource::replaced};
    if (options.name.value_or(out.identity.name) != out.identity.name) {
      return Failure{"a replacement takes the old host's peer name: remove --name"};
    }
  }
  auto kept = out.store->adopt_name(out.identity.name);
  if (kept && succeeds_weave(candidates)) kept = out.store->set_gateway();
  if (kept) kept = store_join(options, *before, *join, *out.store);
  if (kept) kept = end_migration(options.db_prefix);
  if (!kept) return faulty_disk(kept.error());
  if (options.passwords.empty()) {
    auto warning = keep_joined_note(options.db_prefix, options.joined_marker, *out.store, rng);
    if (!warning) return faulty_disk(warning.error());
    if (*warning) out.notices.push_back(std::move(**warning));
  }
  auto stored = out.store->load();
  if (!stored) return faulty_disk(stored.error());
  out.stored = std::move(*stored);
  (void)weave.note(out.stored, *out.store);  // a disk that takes nothing now is noticed again
  if (!weave.outdates(out.stored)) return out;
  out.stored.allocator.outdated = true;
  out.stored.weave_seen = weave.wrote;
  out.stored.given_by_weave = given_by_weave(options.db_prefix, identity->name);
  out.notices.push_back({.level = LogLevel::info,
                         .component = "store",
                         .text = "Weave has served this host since our last run: address "
                                 "allocation waits for a peer's ring, for at most ten seconds"});
  return out;
}

// The next open_state() finds a host that has yet to join, and reads its token.
Result<void, Failure> renew_identity(const std::string& path) {
  const auto store = Store::open(path);
  if (!store) return store.error();
  crypto::SodiumRng rng;
  const auto identity = choose_identity({}, rng);
  const Result<> done = identity ? (*store)->renew_identity(identity->name) : identity.error();
  if (!done) return Failure::of(done.error(), path, "check the disk");
  return {};
}

// The name for --print-peer-name. A newly chosen one is stored, since the caller will pass it back.
int print_peer_name(const Options& options, const std::string& path) {
  std::optional<PeerName> name = options.name ? options.name : Store::peek_name(path);
  if (!name) {
    auto state = open_state(options, path);
    if (!state) return fail(state.error());
    name = state->identity.name;
  }
  std::printf("%s\n", name->text().c_str());
  return 0;
}

// For --check-config, which changes nothing, because another weaver may be running.
Result<void, Failure> check_config(const Options& options, const std::string& path) {
  if (!options.ipam) return {};
  const Cidr range = options.ipam->range;
  const auto ring = ipam::parse_ring(Store::peek_ring(path));
  if (ring && !ring->entries.empty() && ring->universe != range.range()) {
    return Failure{"--ipalloc-range " + range.text() + " differs from this host's stored range [" +
                   ring->universe.start.text() + "," + ring->universe.end.text() +
                   "): restore the setting, or remove Weft from all hosts to change the range"};
  }
  return HostNetwork::check_range(options, range);
}

void log_start(const Options& options, const OpenState& state) {
  const Identity& identity = state.identity;
  log(LogLevel::info, "main", "weaver " + version() + " options: " + options.summary);
  for (const std::string& warning : options.warnings)
    log(LogLevel::warning, "options", warning);
  for (const LogLine& notice : state.store->notices())
    log(notice);
  for (const LogLine& notice : state.notices)
    log(notice);
  log(LogLevel::info, "main",
      "our name is " + display_name(identity.name, options.nickname) + ", " +
          std::string(to_string(identity.source)));
}

void log_encryption(const Options& options, const StoredState& stored) {
  const bool joined = options.passwords.empty() && trust::has_joined(stored.trust);
  log(LogLevel::info, "main",
      joined                      ? "traffic between peers is encrypted: we joined by invitation"
      : options.passwords.empty() ? "traffic between peers is NOT encrypted: no password was given"
                                  : "traffic between peers is encrypted");
}

Failure too_few_files(const std::string& why) {
  return {"cannot start: " + why + "; raise the limit with ulimit -n or LimitNOFILE"};
}

// Each feature has opened its own files by now. Signals, links and netlink requests need more.
Result<void, Failure> check_spare_files() {
  std::array<UniqueFd, 16> spare;
  for (UniqueFd& file : spare) {
    file = UniqueFd(::eventfd(0, EFD_CLOEXEC));
    if (!file.valid()) return too_few_files("weaver has reached its limit of open files");
  }
  return {};
}

int serve(Options options, const std::vector<std::string>& arguments, OpenState state,
          const std::string& path) {
  const io::ServiceEnvironment service = io::ServiceEnvironment::take();
  io::SocketStore sockets(service.notify_socket);
  for (bool new_name = true;;) {
    auto in_force = with_adopted_options(options, arguments, state.stored);
    if (!in_force) return fail(in_force.error());
    in_force->user = options.user;
    in_force->root_obstacle = options.root_obstacle;
    if (new_name || !in_force->adopted.empty()) log_start(*in_force, state);
    log_encryption(options, state.stored);
    Daemon::End end = Daemon::End::stop;
    {
      std::optional<privsep::BoundedHelperWait> bounded_wait;  // also while the daemon stops
      Daemon daemon(std::move(*in_force), state.identity, std::move(state.store),
                    std::move(state.stored), service, sockets);
      if (const auto started = daemon.start(); !started) return fail(started.error());
      if (const auto spare = check_spare_files(); !spare) return fail(spare.error());
      const linux_net::DumpPatience none_while_serving(std::chrono::seconds(0));
      bounded_wait.emplace();
      end = daemon.run();
      if (end == Daemon::End::stop) return 0;
      AcceptedPasswords held = daemon.passwords();
      options.passwords = std::move(held.passwords);
      options.newest_password_forms = held.newest_forms;
    }
    new_name = end == Daemon::End::rejoin;
    if (new_name) {
      if (const auto done = renew_identity(path); !done) return fail(done.error());
    }
    auto opened = open_state(options, path);
    if (!opened) return fail(opened.error());
    state = std::move(*opened);
  }
}

// Each DNS query that is forwarded has sockets of its own, and the usual limit is 1024.
Result<void, Failure> raise_descriptor_limit() {
  constexpr rlim_t kWanted = 16'384;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= kWanted) return {};
  if (limit.rlim_max < kOpenFilesMin) {
    return too_few_files("the limit of open files is " + std::to_string(limit.rlim_max) +
                         ", and weaver needs at least " + std::to_string(kOpenFilesMin));
  }
  limit.rlim_cur = std::min(kWanted, limit.rlim_max);
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
  return {};
}

// Before the state file is opened, because it holds what other hosts have sent.
Result<void, Failure> drop_root(Options& options, const std::string& path) {
  if (options.user.empty()) options.user = take_variable(privsep::kUserVariable).value_or("");
  const std::string database = resolved_state_path(path);
  // The helper ends weave-npc, and weave-kube ends weaver.
  const auto dropped = privsep::drop_root({.user = options.user, .needs_kill = true},
                                          weaver_service(options, database));
  if (!dropped) return dropped.error();
  options.root_obstacle = dropped->obstacle;
  if (os::has_root_helper()) open_database_by_helper(database);
  return {};
}

int run(Options options, const std::vector<std::string>& arguments) {
  start_log(options.log_level);
  if (const auto raised = raise_descriptor_limit(); !raised) return fail(raised.error());
  // At boot, a runtime may be creating interfaces. `weave launch` waits for 30 s.
  const linux_net::DumpPatience patience(std::chrono::seconds(20));
  std::string path = options.db_prefix + "weft.db";
  if (const auto dropped = drop_root(options, path); !dropped) return fail(dropped.error());
  if (options.check_config) {
    const auto checked = check_config(options, path);
    if (!checked) std::fprintf(stderr, "weaver: %s\n", checked.error().text.c_str());
    return checked ? 0 : 1;
  }
  if (options.print_peer_name) return print_peer_name(options, path);
  auto opened = open_state(options, path);
  if (!opened) return fail(opened.error());
  return serve(std::move(options), arguments, std::move(*opened), path);
}

}  // namespace
}  // namespace weft::daemon

int main(int argc, char** argv) {
  using namespace weft::daemon;
  std::signal(SIGPIPE, SIG_IGN);
  weft::io::hold_hang_up();
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  auto parsed = parse_options(arguments, environment());
  if (parsed) return run(std::move(*parsed), arguments);
  const weft::EarlyExit early = parsed.error();
  std::fputs(early.text.c_str(), early.code == 0 ? stdout : stderr);
  return early.code;
}
