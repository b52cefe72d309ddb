// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/token_join.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/os/root_helper.h"
#include "base/text.h"
#include "gossip/trust/join_state.h"
#include "ipam-crdt/ring_wire.h"
#include "router/config/joined_marker.h"
#include "router/config/text_file.h"
#include "router/daemon/options/mesh_options.h"

namespace weft::daemon {
namespace {

constexpr const char* kNicknameOption = "nickname";
// Not passed on as an option: the state file has the name.
constexpr const char* kBorrowedName = "name";

bool has_finished_joining(const StoredState& stored) {
  return trust::join_state({}, stored.trust) == trust::JoinState::joined;
}

std::string configured_value(const Options& configured, const std::string& name) {
  return name == kNicknameOption ? configured.nickname : mesh_options(configured)[name];
}

Result<TokenJoin, Failure> read_join_file(const std::string& path, const StoredState& stored) {
  const auto text = config::read_text_file(path, trust::kTokenFileMax);
  if (!text) return Failure{"--join-file: " + text.error().text};
  const trust::JoinLine line = trust::split_join_line(*text);
  if (!line.secret.starts_with(trust::kTokenPrefix)) {
    return Failure{path + " has no token; write the output of weave invite --reusable there"};
  }
  auto token = trust::parse_token(line.secret);
  if (!token) return Failure{path + ": " + std::string(token.error().what)};
  TokenJoin out{.token = std::move(*token), .targets = {}, .http_proxy = stored.http_proxy};
  if (line.peer.empty() && out.token.replaces.known()) return out;
  if (!check_peer(line.peer))
    return Failure{path + ": the token must end with @HOST or @HOST:PORT"};
  out.targets.push_back(line.peer);
  return out;
}

// An interrupted `weave join` may leave the marker behind.
bool is_about_to_join(const Options& options) {
  constexpr std::chrono::minutes kJoinTimeMax{12};
  using Clock = std::chrono::system_clock;
  const auto marker = os::stat_file(config::joining_marker(options.joined_marker));
  const bool marked = marker && Clock::now() - Clock::from_time_t(marker->st_mtime) < kJoinTimeMax;
  return options.passwords.empty() && (marked || std::getenv(config::kJoiningVariable) != nullptr);
}

Result<void, Failure> prevent_second_ring(Options& options, const StoredState& stored) {
  if (!options.ipam) return {};
  const auto* consensus = std::get_if<ipam::InitConsensus>(&options.ipam->init);
  if (consensus == nullptr) return {};
  if (!stored.allocator.ring) {
    // The host that ran `weave init` has no peers configured, so it would be its own quorum again.
    if (consensus->peer_count == 0 && options.peers.empty() && stored.targets.empty() &&
        !options.joined_marker.empty() && os::stat_file(options.joined_marker))
      options.ipam->init = ipam::InitObserver{};
    return {};
  }
  const auto ring = ipam::parse_ring(*stored.allocator.ring);
  if (!ring || ring->universe == options.ipam->range.range() ||
      std::ranges::all_of(ring->entries,
                          [&](const auto& one) { return one.peer == ring->holder; })) {
    return {};
  }
  return Failure{
      "--ipalloc-range " + options.ipam->range.text() + " differs from the mesh's range [" +
      ring->universe.start.text() + "," + ring->universe.end.text() +
      "): restore the setting, or run weave reset --force on all hosts to change the range"};
}

}  // namespace

Result<std::optional<TokenJoin>, Failure> find_token(const Options& configured,
                                                     const StoredState& stored) {
  std::optional<TokenJoin> out;
  if (!configured.passwords.empty() || has_finished_joining(stored)) return out;
  if (const auto pending = trust::pending_invitation(stored.trust)) {
    auto token = trust::parse_token(as_text(pending->reveal()));
    if (token) out = TokenJoin{std::move(*token), stored.targets, stored.http_proxy};
  }
  if (configured.join_file.empty()) return out;
  if (!out && stored.allocator.ring) {
    return Failure{"--join-file: this host has addresses of another mesh; run weave reset first"};
  }
  auto read = read_join_file(configured.join_file, stored);
  // The file may have been deleted while the host is still trying.
  if (!read && !out) return read.error();
  if (read) out = std::move(*read);
  return out;
}

Result<void, Failure> check_rejoin(const Options& options, const crypto::HostKey& admin,
                                   std::uint64_t now) {
  if (options.join_file.empty()) return Failure{"join-file is not set"};
  if (options.name || !options.passwords.empty()) return Failure{"its name or password is fixed"};
  const auto join = read_join_file(options.join_file, {});
  if (!join) return join.error();
  const std::string token = "the token in " + options.join_file;
  if (join->token.admin != admin) return Failure{token + " is of another admin key"};
  if (join->token.replaces.known()) return Failure{token + " replaces a host"};
  if (join->token.expires <= now) return Failure{token + " has expired"};
  return {};
}

bool has_other_token(const Options& options, const trust::Token& pending,
                     const std::vector<std::string>& targets) {
  if (options.join_file.empty()) return false;
  const auto join = read_join_file(options.join_file, {});
  return join && (join->token.ticket_seed != pending.ticket_seed || join->targets != targets);
}

bool has_borrowed_name(const StoredState& stored, const std::optional<TokenJoin>& join) {
  return stored.adopted.contains(kBorrowedName) && !stored.allocator.ring &&
         !has_finished_joining(stored) && !(join && join->token.replaces.known());
}

Result<> store_join(const Options& configured, const StoredState& before,
                    const std::optional<TokenJoin>& join, Store& store) {
  if (!join) {
    // A member keeps them if it gets a password file, as when the admin key is replaced.
    const bool member = has_finished_joining(before) || before.allocator.ring;
    return member || before.adopted.empty() ? Result<>() : store.set_adopted({});
  }
  const trust::Token& token = join->token;
  gossip::MeshOptions differing = options_to_adopt(configured, token.options);
  if (token.options.contains(kNicknameOption)) {
    differing[kNicknameOption] = token.options.at(kNicknameOption);
  }
  if (token.replaces.known()) differing[kBorrowedName] = token.replaces.text();
  AdoptedOptions adopted;
  for (const auto& [name, value] : differing)
    adopted[name] = {.value = value, .configured = configured_value(configured, name)};
  if (auto done = store.set_adopted(adopted); !done) return done;
  if (auto done = store.set_http_proxy(join->http_proxy); !done) return done;
  return store.commit({trust::joining(crypto::Password(trust::token_text(token))),
                       peer::StoreTargets{join->targets}});
}

Result<Options, Failure> with_adopted_options(const Options& configured,
                                              std::vector<std::string> arguments,
                                              const StoredState& stored) {
  Options out = configured;
  gossip::MeshOptions adopted;
  std::vector<std::string> flags;
  for (const auto& [name, one] : stored.adopted) {
    if (name == kBorrowedName || configured_value(configured, name) != one.configured) continue;
    adopted[name] = one.value;
    flags.push_back("--" + name + "=" + one.value);
  }
  if (!flags.empty()) {
    arguments.insert(std::ranges::find(arguments, "--"), flags.begin(), flags.end());
    auto parsed = parse_options(arguments, {.host_name = configured.nickname,
                                            .machine_uuid = configured.machine_uuid,
                                            .on_node = configured.on_node});
    if (!parsed) {
      return Failure{"this host's options do not fit the mesh's (" + join(flags, " ") +
                     "): " + std::string(trim(parsed.error().text))};
    }
    out = std::move(*parsed);
    out.passwords = configured.passwords;
    out.newest_password_forms = configured.newest_password_forms;
    out.adopted = std::move(adopted);
  }
  const bool joins = is_about_to_join(out);
  out.awaits_invitation =
      joins && trust::join_state(out.passwords, stored.trust) == trust::JoinState::unencrypted;
  // Without a peer to dial, it would start a ring of its own.
  if (out.ipam && stored.targets.empty() && !stored.allocator.ring &&
      (stored.adopted.contains(kBorrowedName) || (joins && out.peers.empty()))) {
    out.ipam->init = ipam::InitConsensus{2};
  }
  if (auto done = prevent_second_ring(out, stored); !done) return done.error();
  return out;
}

}  // namespace weft::daemon
