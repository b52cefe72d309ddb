// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/membership.h"

#include <algorithm>
#include <utility>

#include "gossip/trust/drafts.h"
#include "gossip/trust/join_state.h"
#include "gossip/trust_exchange.h"
#include "router/daemon/api/api_call.h"
#include "router/daemon/control/log.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/options/options.h"
#include "router/daemon/options/passwords.h"
#include "router/daemon/state/state_writer.h"
#include "router/host/linux/link.h"
#include "router/host/linux/underlay.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

// Time for the answer to leave before everything is closed.
constexpr std::chrono::milliseconds kAnswerTime{100};
constexpr std::uint16_t kDefaultPort = 6783;

Result<> refused(std::string_view why) {
  return Error{.code = Errc::refused, .what = why};
}

std::string without_default_port(const std::string& address) {
  const std::string suffix = ":" + std::to_string(kDefaultPort);
  return address.ends_with(suffix) ? address.substr(0, address.size() - suffix.size()) : address;
}

// A signed document overrides the password files, which count again when the state is lost.
void check_password_files(const Options& options, const trust::Members& members, Conditions& out) {
  const std::vector<crypto::Password>& given = options.passwords;
  const auto accepted = std::ranges::find_if(given, [&members](const crypto::Password& one) {
    return trust::accepts(members.document(), trust::digest_of(one));
  });
  if (accepted == given.end()) {
    if (given.empty() || members.revocations().empty()) return;
    out.push_back(Condition::advice(
        "password-file-outdated"_code,
        "a revoked host may know the password in this host's configuration, which counts again "
        "after a reset or a loss of state; replace it with the output of weave secret show, and "
        "restart weaver"));
  } else if (std::cmp_greater_equal(accepted - given.begin(), options.newest_password_forms)) {
    out.push_back(Condition::problem(
        "password-file-ignored"_code,
        "the last password-file is ignored, because the admin key sets this mesh's password; "
        "remove that line, then run weave secret change, or replace a lost key (docs/secrets.md)"));
  }
}

// Weave checks no keys, so it goes on relaying for a host that was revoked with --keep-secret.
void check_revoked_hosts(const gossip::Node& node, Conditions& out) {
  const trust::Knowledge known = node.members().knowledge();
  if (known.document.join_policy != trust::JoinPolicy::weave) return;
  for (const auto& [name, met] : known.met) {
    if (!known.struck.contains(met.key) || !trust::accepts(known.document, met.secret) ||
        !node.routes().unicast().contains(name) || node.members().guests().is_replaced(met.key)) {
      continue;
    }
    out.push_back(Condition::problem(
        "revoked-host-has-password"_code,
        name.text() +
            " was revoked, but is still connected through Weave or an older Weft; run weave secret "
            "change, give those relays the new password, then run weave secret finish and weave "
            "rmpeer",
        name.text()));
  }
}

}  // namespace

Membership::Membership(Parts parts)
    : parts_(std::move(parts)),
      invitation_over_(parts_.loop, [this] { withdraw_invitation(); }),
      restart_(parts_.loop, [this] { parts_.restart(); }) {
  parts_.engine.on_joined([this](const gossip::Joined& guest) { on_guest(guest); });
}

gossip::SecretStatus Membership::status() const {
  gossip::SecretStatus out = node().secret_status();
  const trust::Directory directory = parts_.directory();
  std::erase_if(out.away, [&](PeerName name) { return directory.hosts().at(name).seen.departed; });
  // Behind Weave, a revoked host looks like one without a key, which is to be given new passwords.
  std::erase_if(out.keyless, [known = node().members().knowledge()](PeerName name) {
    return known.met.contains(name) && known.struck.contains(known.met.at(name).key);
  });
  return out;
}

void Membership::add_conditions(Conditions& out) const {
  if (!node().members().has_signed_document() || revoked()) return;
  check_password_files(parts_.options, node().members(), out);
  check_revoked_hosts(node(), out);
}

// Those that have dialled us know best.
std::string Membership::address() const {
  const gossip::MeshStatus mesh = node().status(parts_.loop.now());
  for (const gossip::PeerStatus& peer : mesh.peers) {
    for (const gossip::ConnectionRecord& connection : peer.connections) {
      if (connection.peer != mesh.name || !connection.outbound) continue;
      return without_default_port(connection.remote_address.text());
    }
  }
  auto nl = linux_net::Netlink::open();
  if (!nl) return "";
  const auto bridge = linux_net::find_link(*nl, parts_.options.bridge);
  const auto own = linux_net::underlay_address(*nl, bridge ? bridge->index : linux_net::IfIndex{},
                                               parts_.families);
  return own ? without_default_port(Endpoint{*own, mesh.port}.text()) : "";
}

std::size_t Membership::established() const {
  return static_cast<std::size_t>(std::ranges::count(node().status(parts_.loop.now()).links,
                                                     gossip::LinkState::established,
                                                     &gossip::LinkStatus::state));
}

gossip::LinkStatus Membership::trouble() const {
  gossip::LinkStatus out;
  for (const gossip::LinkStatus& link : node().status(parts_.loop.now()).links) {
    // A member that was cut off with the replaced host may dial before one that has the invitation.
    if (link.target.empty() &&
        link.error.ends_with(gossip::token_refusal(trust::Verdict::token_unknown))) {
      if (!out.error.empty()) continue;
      out = link;
      out.cause = gossip::LinkCause::token_not_spread;
    } else if (trust::is_token_refusal(link.cause)) {
      return link;
    }
    // A shared list of peers includes this host, which must not hide what the others answer.
    const bool better =
        out.error.empty() || out.target.empty() || out.cause == gossip::LinkCause::own_address;
    if (better && !link.target.empty()) out = link;
  }
  return out;
}

const trust::MembershipDocument& Membership::document() const {
  return node().members().document();
}

Result<trust::MembershipDocument> Membership::draft() const {
  if (node().members().document().secrets.empty()) {
    return Error{.code = Errc::refused,
                 .what =
                     "this host has no password, so the mesh is not encrypted: see "
                     "docs/install.md"};
  }
  return node().members().draft();
}

trust::Roster Membership::draft_roster() const {
  const auto now = parts_.loop.wall_offset().unix_seconds(parts_.loop.now());
  trust::Roster out =
      trust::draft_roster(node().members(), parts_.directory(), static_cast<std::uint64_t>(now));
  const auto number_of = [&news = parts_.peer.config_news()](trust::ConfigKind kind) {
    const trust::ConfigDocument* document = news.document(kind);
    return document != nullptr && news.is_admin(document->admin) ? document->number : 0;
  };
  out.routes_number = number_of(trust::ConfigKind::routes);
  out.rules_number = number_of(trust::ConfigKind::rules);
  return out;
}

Result<> Membership::take(trust::MembershipDocument document, Done stored) {
  const crypto::HostKey admin = document.admin;
  auto taken = parts_.engine.on_mesh(&gossip::Node::take_document, std::move(document));
  if (!taken) return taken;
  parts_.on_signed(admin);
  after_commit(std::move(stored));
  return {};
}

Result<> Membership::revoke(const trust::Revocations& revocations, Done stored) {
  parts_.engine.on_mesh(&gossip::Node::take_revocations, revocations);
  const auto known = node().members().knowledge();
  const bool held = std::ranges::all_of(revocations, [&](const trust::Revocation& revocation) {
    return known.struck.contains(revocation.key);
  });
  if (!held) return refused("not signed by the mesh's admin key, or there are too many");
  after_commit(std::move(stored));
  return {};
}

Result<> Membership::forget_keys(const std::string& host, Done stored) {
  std::vector<PeerName> found;
  if (const auto name = PeerName::parse(host)) {
    found.push_back(*name);
  } else {
    for (const trust::HostEntry& one : parts_.directory().resolve(host))
      found.push_back(one.name);
  }
  std::erase_if(found, [this](PeerName name) { return !node().remembered_keys().contains(name); });
  if (found.empty()) return refused("this host remembers no keys of a host with that name");
  if (found.size() > 1) return refused("several hosts have that nickname: give the peer name");
  const gossip::PeerRecord* record = node().topology().find(found.front());
  if (record != nullptr && record->signer) {
    return refused("that host still uses end-to-end encryption: roll it back first");
  }
  parts_.engine.on_mesh(&gossip::Node::forget_keys, found.front());
  after_commit(std::move(stored));
  return {};
}

Result<> Membership::follow_cluster(const std::vector<std::string>& passwords,
                                    trust::JoinPolicy join_policy, trust::MemberList nodes,
                                    Done stored) {
  if (!node().host_key()) {
    return refused("weaver was started without a password: restart its pod to encrypt the mesh");
  }
  std::vector<GivenPassword> given;
  given.reserve(passwords.size());
  for (const std::string& password : passwords)
    given.push_back(password_in_value("the cluster's Secret", password));
  auto accepted = accept_passwords(given);
  if (!accepted || accepted->passwords.empty()) return refused("no password can be used");
  const bool storable = std::ranges::all_of(accepted->passwords, [](const crypto::Password& one) {
    return one.reveal().size() <= trust::kSecretSizeMax;
  });
  // Who belongs to the mesh is stored together with its passwords, unless the join policy is
  // `weave`.
  if (join_policy != trust::JoinPolicy::weave && !storable) {
    log(LogLevel::warning, "main",
        "the join policy is unchanged, because the cluster's password is longer than 255 bytes: "
        "put a shorter one into the Secret, or set the join policy to weave");
    return refused("the password is longer than 255 bytes");
  }
  trust::MembershipDocument document{.join_policy = join_policy, .member_list = std::move(nodes)};
  document.secrets = std::move(accepted->passwords);
  parts_.engine.on_mesh(&gossip::Node::follow_cluster, std::move(document), accepted->newest_forms);
  // The cluster tells this again at every start, so it does not depend on the disk.
  parts_.engine.after_commit([stored = std::move(stored)] { stored({}); });
  return {};
}

std::string Membership::identity() const {
  const auto key = node().host_key();
  return key ? node().name().text() + " " + to_hex(key->bytes) : "";
}

Result<> Membership::invite(const crypto::Password& secret, Duration valid) {
  if (auto open = parts_.engine.on_mesh(&gossip::Node::invite, secret, valid); !open) return open;
  invited_ = true;
  guest_.reset();
  invitation_over_.arm(parts_.loop.now() + valid);
  return {};
}

void Membership::await_guest(std::function<void(const std::optional<gossip::Joined>&)> done) {
  if (guest_ || !invited_) return done(std::exchange(guest_, std::nullopt));
  awaiting_ = std::move(done);
}

void Membership::withdraw_invitation() {
  if (!invited_) return;
  parts_.engine.on_mesh(&gossip::Node::withdraw_invitation);
  on_guest(std::nullopt);
}

void Membership::on_guest(const std::optional<gossip::Joined>& guest) {
  invited_ = false;
  invitation_over_.arm(std::nullopt);
  if (awaiting_) return std::exchange(awaiting_, nullptr)(guest);
  guest_ = guest;
}

Result<> Membership::may_join() const {
  const auto state = trust::join_state(parts_.options.passwords, node().members());
  if (state == trust::JoinState::configured) {
    return refused(
        "weaver was started with a password, so this host already belongs to a mesh: remove the "
        "password from /etc/weave/weaver.conf, run weave reset, and start weaver again");
  }
  if (state == trust::JoinState::joined) {
    return refused("this host belongs to a mesh already; to leave it: weave reset");
  }
  const auto links = node().status(parts_.loop.now()).links;
  if (std::ranges::any_of(links, [](const auto& link) { return link.link.has_value(); })) {
    return refused(
        "this host is connected to other hosts without a password; to leave them: weave reset");
  }
  const ipam::Allocator* allocator = parts_.peer.allocator();
  if (allocator != nullptr && !allocator->status().entries.empty()) {
    return refused(
        "this host has already started a mesh of its own and owns addresses: run weave reset, and "
        "start weaver again");
  }
  return {};
}

Result<> Membership::join(const crypto::Password& invitation, const Entrance& entrance,
                          const Done& stored) {
  if (auto may = may_join(); !may) return may;
  if (!parts_.options.join_file.empty()) {
    return refused("weaver.conf sets join-file: put the token into that file, and restart weaver");
  }
  const auto token = trust::parse_token(as_text(invitation.reveal()));
  const bool replaces = token && token->replaces.known();
  if (replaces && parts_.options.name.value_or(token->replaces) != token->replaces) {
    return refused("a replacement takes the old host's peer name: start weaver without --name");
  }
  if (entrance.peer.empty() ? !replaces : !check_peer(entrance.peer)) {
    return refused("the peer is not a valid host name or address");
  }
  if (!entrance.http_proxy.empty()) {
    if (const auto proxy = HttpProxy::parse(entrance.http_proxy); !proxy) return proxy.error();
    if (parts_.options.http_proxy_given) {
      return refused(
          "weaver's configuration sets http-proxy: change it there, or omit --http-proxy");
    }
  }
  log(LogLevel::info, "main",
      "joining the mesh" + (entrance.peer.empty() ? "" : " of " + entrance.peer) +
          " by invitation: restarting with encryption");
  store(trust::joining(invitation), entrance, stored);
  return {};
}

Result<> Membership::leave(const Done& stored) {
  const auto state = trust::join_state(parts_.options.passwords, node().members());
  if (state != trust::JoinState::invited && state != trust::JoinState::applying) {
    return refused("no join is in progress");
  }
  store({}, {}, stored);
  return {};
}

void Membership::after_commit(Done stored) {
  parts_.engine.after_commit([this, stored = std::move(stored)] {
    const auto result = parts_.engine.stored();
    stored(result ? result : Failure{unsaved_change(result.error().text)});
  });
}

void Membership::write(trust::StoreDocument document, const Entrance& entrance) {
  std::vector<std::string> targets;
  if (!entrance.peer.empty()) targets.push_back(entrance.peer);
  parts_.state.set(StateWriter::Setting::http_proxy,
                   [url = entrance.http_proxy](Store& file) { return file.set_http_proxy(url); });
  parts_.engine.with_peer([&](TimePoint, peer::PeerEffects& out) {
    out.store.emplace_back(std::move(document));
    out.store.emplace_back(peer::StoreTargets{std::move(targets)});
    out.store.emplace_back(peer::StoreAddressBook{});
  });
}

// The next Daemon goes by the file, so without a commit there is nothing to restart for.
void Membership::store(trust::StoreDocument document, const Entrance& entrance,
                       const Done& stored) {
  write(std::move(document), entrance);
  parts_.engine.after_commit([this, stored] {
    const auto result = parts_.engine.stored();
    if (result) {
      restart_.arm(parts_.loop.now() + kAnswerTime);
    } else {
      write({}, {});  // or the disk would get the invitation later
    }
    stored(result);
  });
}

std::string_view Membership::why_barred() const {
  return parts_.peer.why_barred(parts_.loop.now());
}

bool Membership::revoked() const {
  return node().revoked();
}

void Membership::on_undone_told() {
  parts_.engine.on_mesh(&gossip::Node::on_undone_told);
}

gossip::MeshOptions Membership::missing_options() const {
  return options_to_adopt(parts_.options, node().inviter_options());
}

const gossip::Node& Membership::node() const {
  return parts_.peer.node();
}

}  // namespace weft::daemon
