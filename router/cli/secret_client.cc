// SPDX-License-Identifier: Apache-2.0
#include "router/cli/secret_client.h"

#include <algorithm>
#include <cerrno>
#include <thread>

#include "base/json/parse.h"
#include "base/text.h"
#include "gossip/trust/rules.h"
#include "gossip/trust/token.h"
#include "router/cli/draft_review.h"
#include "router/cli/state_directory.h"

namespace weft::cli {
namespace {

using SecretJson = nlohmann::json;

constexpr unsigned kSecretsOk = 200;
constexpr unsigned kSecretsTaken = 204;
constexpr unsigned kNobodyCame = 408;
// How long a new document may take to reach the neighbors, before it is called good without them.
constexpr std::chrono::seconds kSettleTime{3};
constexpr std::chrono::milliseconds kSettleInterval{20};
// How often one that must hold is signed again.
constexpr int kTriesMax = 4;
// Hosts that one line names; the rest are counted.
constexpr std::size_t kNamedMax = 10;

std::string trust_socket(const Context& context) {
  if (auto given = context.variable("WEFT_TRUST_SOCKET")) return *given;
  return state_directory(context) + "trust.sock";
}

NamedHost host_in(const SecretJson& one) {
  const std::string nickname = one.at("nickname");
  const std::string name = one.at("name");
  return {.name = name,
          .label = nickname.empty() ? name : nickname,
          .peers = one.value("peers", std::size_t{0})};
}

std::vector<NamedHost> hosts_in(const SecretJson& list) {
  std::vector<NamedHost> out;
  for (const SecretJson& one : list)
    out.push_back(host_in(one));
  return out;
}

// An older weaver sends only the text.
trust::LinkCause cause_in_older_text(const std::string& trouble) {
  using trust::LinkCause;
  if (trouble.starts_with(trust::kTokenRefused)) return LinkCause::token_refused;
  if (trouble.starts_with("no secret in common")) return LinkCause::wrong_password;
  if (trouble.starts_with("cannot resolve")) return LinkCause::unresolved;
  return trouble.starts_with("dial ") ? LinkCause::dial_failed : LinkCause::other;
}

SecretProgress parse_progress(const std::string& text) {
  const SecretJson in = parse_json(text);
  return {.document = in.at("charter"),
          .join_policy = in.at("door"),
          .admin_key = in.at("adminKey"),
          .secrets = in.at("secrets"),
          .hosts = in.at("hosts"),
          .holders = in.at("holders"),
          .behind = hosts_in(in.at("behind")),
          .away = hosts_in(in.at("away")),
          .keyless = hosts_in(in.at("keyless")),
          .need_older = hosts_in(in.at("needOlder")),
          .need_older_elsewhere = hosts_in(in.at("needOlderElsewhere")),
          .member_list = hosts_in(in.at("roll")),
          .newcomers = hosts_in(in.at("newcomers")),
          .revoked_members = hosts_in(in.at("struckOnRoll")),
          .connections = in.at("connections"),
          .connections_newest = in.at("connectionsNewest"),
          .established = in.value("established", in.at("connections").get<std::size_t>()),
          .spreading = in.value("spreading", std::size_t{0}),  // unknown to an older weaver
          .undone = in.value("undone", std::uint64_t{0}),
          .address = in.at("address"),
          .trouble = in.at("trouble"),
          .cause = in.value("cause", cause_in_older_text(in.at("trouble"))),
          .barred = in.value("barred", ""),
          .missing_options = in.value("missingOptions", std::map<std::string, std::string>()),
          .options = in.value("options", std::map<std::string, std::string>()),
          .adopted_options = in.value("adoptedOptions", std::map<std::string, std::string>()),
          .identity = in.value("identity", ""),
          .revoked = in.value("revoked", false),
          .json = text};
}

}  // namespace

SecretClient::SecretClient(const Context& context) : socket_(trust_socket(context)) {}

Result<std::string, Failure> SecretClient::ask(const HttpCall& call) const {
  auto reply = io::fetch(io::HttpAddress{io::UnixPath{socket_}}, call);
  if (!reply && reply.error().sys_errno == EACCES) {
    return Failure{"only root can run this command: " + socket_ + ": permission denied"};
  }
  if (!reply) {
    return Failure{"weaver does not answer at " + socket_ + ": " + to_string(reply.error()) +
                   ".\nIs it running on this host? See weave status."};
  }
  if (reply->status == kSecretsOk || reply->status == kSecretsTaken) return std::move(reply->body);
  return Failure{std::string(trim(reply->body)), reply->status};
}

Result<SecretProgress, Failure> SecretClient::progress() const {
  auto answer = ask({.target = "/trust"});
  if (!answer) return answer.error();
  try {
    return parse_progress(*answer);
  } catch (const SecretJson::exception&) {
    return Failure{"cannot parse weaver's reply; check that weave and weaver are the same version"};
  }
}

SecretProgress SecretClient::watch(std::chrono::seconds limit,
                                   const std::function<bool(const SecretProgress&)>& over) const {
  SecretProgress latest;
  const auto end = std::chrono::steady_clock::now() + limit;
  while (std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(kPollInterval);
    auto answer = progress();
    if (!answer) continue;
    latest = std::move(*answer);
    if (over(latest)) break;
  }
  return latest;
}

Result<trust::MembershipDocument, Failure> SecretClient::draft() const {
  auto answer = ask({.target = "/trust/draft"});
  if (!answer) return answer.error();
  auto document = trust::parse_document(as_bytes(*answer));
  if (!document) {
    return Failure{
        "cannot parse weaver's membership document; check that weave and weaver are the same "
        "version"};
  }
  return std::move(*document);
}

Result<std::string, Failure> SecretClient::hand_over(
    const trust::MembershipDocument& document) const {
  return ask({.method = "PUT",
              .target = "/trust/charter",
              .body = std::string(as_text(trust::write(document)))});
}

Result<std::string, Failure> SecretClient::revoke(
    const std::vector<trust::Revocation>& revocations) const {
  return ask({.method = "POST",
              .target = "/trust/strikes",
              .body = std::string(as_text(trust::write(revocations)))});
}

void SecretClient::forget_undone() const {
  (void)ask({.method = "DELETE", .target = "/trust/undone"});
}

Result<std::string, Failure> SecretClient::invite(const std::string& secret,
                                                  std::chrono::seconds valid) const {
  return ask({.method = "POST",
              .target = "/trust/invitation",
              .form = {{"secret", secret}, {"seconds", std::to_string(valid.count())}}});
}

Result<std::optional<NamedHost>, Failure> SecretClient::await_guest() const {
  auto answer = ask({.target = "/trust/invitation", .timeout = std::nullopt});
  if (!answer) {
    if (answer.error().status == kNobodyCame) return std::nullopt;
    return answer.error();
  }
  const SecretJson guest = parse_json(*answer);
  if (!guest.is_object()) return Failure{"cannot parse weaver's reply"};
  return host_in(guest);
}

Result<std::string, Failure> SecretClient::join(const std::string& secret, const std::string& peer,
                                                const std::string& http_proxy) const {
  return ask({.method = "PUT",
              .target = "/trust/membership",
              .form = {{"secret", secret}, {"peer", peer}, {"proxy", http_proxy}}});
}

Result<std::string, Failure> SecretClient::take_back_join() const {
  return ask({.method = "DELETE", .target = "/trust/membership"});
}

Result<void, Failure> Signer::prepare() {
  // There the Secret decides, and a new node would be given what it holds.
  if (context_.variable("KUBERNETES_SERVICE_HOST")) {
    return Failure{
        "on Kubernetes the password is in the Secret weave-passwd: change it there, or copy it "
        "from there to a new host; see docs/kubernetes.md"};
  }
  auto answer = client_.draft();
  if (!answer) return answer.error();
  document_ = draft_ = std::move(*answer);
  // An older weaver does not have this page.
  if (const auto bytes = client_.ask({.target = "/trust/charter"})) {
    if (auto parsed = trust::parse_document(as_bytes(*bytes))) in_force_ = std::move(*parsed);
  }
  const auto wanted = expected_key();
  if (!wanted) {
    auto key = first_admin_key(context_, key_file_, ExistingKey::reuse);
    if (key) admin_ = std::move(*key);
    return without_value(key);
  }
  auto found = read_admin_key(admin_key_path(key_file_, trust::to_string(*wanted)));
  if (!found) return found.error();
  admin_ = std::move(*found);
  if (admin_ && trust::fingerprint(admin_->public_key()) == *wanted) return {};
  return Failure{"the admin key " + trust::to_string(*wanted) + " is not on this host" +
                 (admin_ ? ": " + key_file_ + " holds a different key" : " (" + key_file_ + ")")};
}

bool Signer::has_reserved(PeerName host) const {
  return in_force_ && in_force_->member_list.contains(host) &&
         trust::is_placeholder(in_force_->member_list.at(host));
}

void Signer::choose_join_policy(trust::JoinPolicy policy) {
  document_.join_policy = policy;
  policy_chosen_ = true;
}

Result<void, Failure> Signer::hand_over() {
  const std::string fingerprint = trust::to_string(trust::fingerprint(admin_->public_key()));
  DraftReview review(admin_key_path(key_file_, fingerprint), *admin_);
  if (in_force_) review.consider(*in_force_);
  if (auto done = review.approve(context_, {draft_, document_, policy_chosen_}); !done) return done;
  trust::sign(document_, *admin_);
  if (auto answer = client_.hand_over(document_); !answer) return answer.error();
  review.record(context_, document_);
  return settle();
}

Result<void, Failure> Signer::settle() {
  settled_ = false;
  const auto end = std::chrono::steady_clock::now() + kSettleTime;
  while (true) {
    const auto progress = client_.progress();
    if (!progress) return {};
    if (auto done = check_not_undone(*progress); !done) return done;
    settled_ = progress->spreading == 0;
    if (settled_) return {};
    if (std::chrono::steady_clock::now() > end) return {};
    std::this_thread::sleep_for(kSettleInterval);
  }
}

Result<void, Failure> Signer::check_not_undone(const SecretProgress& now) const {
  if (now.undone != document_.number) return {};
  client_.forget_undone();
  return Failure{std::string(kOvertaken)};
}

bool Signer::accepts(const std::string& secret) const {
  const auto next = client_.draft();
  return !next || next->number <= document_.number ||
         std::ranges::any_of(next->secrets, [&secret](const crypto::Password& one) {
           return as_text(one.reveal()) == secret;
         });
}

Result<void, Failure> Signer::insist(
    const std::function<void(trust::MembershipDocument&)>& change) {
  Result<void, Failure> done;
  for (int i = 0; i < kTriesMax; ++i) {
    if (i > 0 && !prepare()) break;
    change(document_);
    done = hand_over();
    if (done || done.error().cause.code == Errc::refused) break;
  }
  return done;
}

// The key that has signed before, or that the password names; nothing: the first may sign.
std::optional<trust::Fingerprint> Signer::expected_key() const {
  if (document_.admin != crypto::HostKey{}) return trust::fingerprint(document_.admin);
  return trust::named_admin(document_.secrets.front().reveal());
}

std::string listed(std::vector<std::string> items) {
  if (items.size() > kNamedMax) {
    const std::size_t rest = items.size() - kNamedMax;
    items.resize(kNamedMax);
    items.push_back("and " + std::to_string(rest) + " more");
  }
  return join(items, ", ");
}

std::string full_name(const NamedHost& host) {
  return host.label == host.name ? host.name : host.label + " (" + host.name + ")";
}

PeerName peer_name_of(const NamedHost& host) {
  return PeerName::parse(host.name).value_or(PeerName{});
}

std::string labels_of(const std::vector<NamedHost>& hosts) {
  std::vector<std::string> out;
  out.reserve(hosts.size());
  for (const NamedHost& host : hosts)
    out.push_back(host.label);
  return listed(std::move(out));
}

void print_newcomers(const Context& context, const SecretProgress& before) {
  // DraftReview reports a listed host's new key.
  std::vector<NamedHost> joined = before.newcomers;
  std::erase_if(joined, [&before](const NamedHost& host) {
    return std::ranges::count(before.member_list, host.name, &NamedHost::name) != 0;
  });
  if (before.document == 0 || joined.empty()) return;
  context.err << "Joined since the last change: " << labels_of(joined)
              << ". Remove any that you do not recognize with weave revoke\n";
}

}  // namespace weft::cli
