// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/trust_api.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/text.h"
#include "router/daemon/api/api_call.h"
#include "router/daemon/status/format.h"

namespace weft::daemon {
namespace {

using TrustJson = nlohmann::json;

constexpr unsigned kNotTaken = 409;
constexpr unsigned kNotStored = 507;
constexpr unsigned kNobodyCame = 408;
constexpr std::uint64_t kInvitationSecondsMax = 7 * 24 * 3600;

// Answers when the change is on disk, or at once if it was refused.
template <class Change>
void answer_when_stored(const std::shared_ptr<io::HttpExchange>& exchange, Change change) {
  const auto stored = [exchange](const Result<void, Failure>& done) {
    exchange->reply(done ? empty_reply(204) : error_reply(kNotStored, done.error().text));
  };
  if (const Result<> taken = change(stored); !taken) {
    exchange->reply(error_reply(kNotTaken, taken.error().what));
  }
}

HttpResponse binary_reply(ByteView body) {
  HttpResponse response;
  response.content_type = "application/octet-stream";
  response.body = as_text(body);
  return response;
}

}  // namespace

struct TrustApi::Route {
  std::string_view request;
  void (TrustApi::*handle)(const Exchange&) const;
};

io::HttpHandler TrustApi::handler() const {
  return [this](const Exchange& exchange) {
    answer(exchange);
  };
}

void TrustApi::answer(const Exchange& exchange) const {
  static constexpr std::array kRoutes{Route{"GET /trust", &TrustApi::serve_status},
                                      Route{"GET /trust/draft", &TrustApi::serve_draft},
                                      Route{"GET /trust/roster", &TrustApi::serve_roster},
                                      Route{"GET /trust/charter", &TrustApi::serve_document},
                                      Route{"PUT /trust/charter", &TrustApi::take_document},
                                      Route{"DELETE /trust/undone", &TrustApi::forget_undone},
                                      Route{"POST /trust/forgotten-keys", &TrustApi::forget_keys},
                                      Route{"POST /trust/strikes", &TrustApi::take_revocations},
                                      Route{"POST /trust/invitation", &TrustApi::invite},
                                      Route{"GET /trust/invitation", &TrustApi::serve_guest},
                                      Route{"PUT /trust/membership", &TrustApi::join},
                                      Route{"DELETE /trust/membership", &TrustApi::leave},
                                      Route{"PUT /trust/cluster", &TrustApi::follow_cluster}};
  const HttpRequest& request = exchange->request();
  const auto* route =
      std::ranges::find(kRoutes, request.method + " " + request.path, &Route::request);
  if (route == kRoutes.end()) return exchange->reply(not_found_reply());
  (this->*route->handle)(exchange);
}

void TrustApi::serve_status(const Exchange& exchange) const {
  const gossip::SecretStatus status = membership_.status();
  const auto host = [this](PeerName name) {
    return TrustJson{{"name", name.text()}, {"nickname", printable(membership_.nickname(name))}};
  };
  const auto hosts = [&host](const std::vector<PeerName>& names) {
    TrustJson out = TrustJson::array();
    for (const PeerName name : names)
      out.push_back(host(name));
    return out;
  };
  TrustJson elsewhere = TrustJson::array();
  for (const auto& [name, count] : status.need_older_elsewhere) {
    elsewhere.push_back(host(name));
    elsewhere.back()["peers"] = count;
  }
  const gossip::LinkStatus trouble = membership_.trouble();
  const TrustJson body{{"charter", status.number},
                       {"door", trust::to_string(status.join_policy)},
                       {"adminKey", status.admin ? trust::to_string(*status.admin) : ""},
                       {"secrets", status.secrets},
                       {"hosts", status.hosts},
                       {"holders", status.holders},
                       {"behind", hosts(status.behind)},
                       {"away", hosts(status.away)},
                       {"keyless", hosts(status.keyless)},
                       {"needOlder", hosts(status.need_older)},
                       {"needOlderElsewhere", std::move(elsewhere)},
                       {"roll", hosts(status.member_list)},
                       {"newcomers", hosts(status.newcomers)},
                       {"struckOnRoll", hosts(status.struck_on_roll)},
                       {"connections", status.connections},
                       {"established", membership_.established()},
                       {"connectionsNewest", status.connections_newest},
                       {"spreading", status.spreading},
                       {"undone", status.undone},
                       {"identity", membership_.identity()},
                       {"address", membership_.address()},
                       {"options", mesh_options(membership_.options())},
                       {"adoptedOptions", membership_.options().adopted},
                       {"revoked", membership_.revoked()},
                       {"missingOptions", membership_.missing_options()},
                       {"barred", membership_.why_barred()},
                       {"cause", trouble.cause},
                       {"trouble", printable(trouble.error)}};
  exchange->reply(json_reply(dump_json(body, 4) + "\n"));
}

void TrustApi::serve_document(const Exchange& exchange) const {
  const trust::MembershipDocument& document = membership_.document();
  if (document.admin == crypto::HostKey{}) return exchange->reply(not_found_reply());
  exchange->reply(binary_reply(trust::write(document)));
}

void TrustApi::serve_draft(const Exchange& exchange) const {
  const auto draft = membership_.draft();
  if (!draft) return exchange->reply(error_reply(kNotTaken, draft.error().what));
  exchange->reply(binary_reply(trust::write(*draft)));
}

void TrustApi::serve_roster(const Exchange& exchange) const {
  exchange->reply(binary_reply(trust::write(membership_.draft_roster())));
}

void TrustApi::take_document(const Exchange& exchange) const {
  auto document = trust::parse_document(as_bytes(exchange->request().body));
  if (!document) return exchange->reply(error_reply(400, to_string(document.error())));
  answer_when_stored(exchange, [&](const Membership::Done& stored) {
    return membership_.take(std::move(*document), stored);
  });
}

void TrustApi::forget_undone(const Exchange& exchange) const {
  membership_.on_undone_told();
  exchange->reply(empty_reply(204));
}

void TrustApi::forget_keys(const Exchange& exchange) const {
  answer_when_stored(exchange, [&](const Membership::Done& stored) {
    return membership_.forget_keys(exchange->request().parameter("host").value_or(""), stored);
  });
}

void TrustApi::take_revocations(const Exchange& exchange) const {
  const auto revocations = trust::parse_revocations(as_bytes(exchange->request().body));
  if (!revocations) return exchange->reply(error_reply(400, to_string(revocations.error())));
  answer_when_stored(exchange, [&](const Membership::Done& stored) {
    return membership_.revoke(*revocations, stored);
  });
}

void TrustApi::invite(const Exchange& exchange) const {
  const auto secret = exchange->request().parameter("secret").value_or("");
  const auto seconds = parse_u64(exchange->request().parameter("seconds").value_or(""));
  if (secret.empty() || secret.size() > trust::kSecretSizeMax || !seconds || *seconds == 0 ||
      *seconds > kInvitationSecondsMax) {
    return exchange->reply(
        error_reply(400, "an invitation needs the parameters secret and seconds"));
  }
  const auto open = membership_.invite(crypto::Password(secret), std::chrono::seconds(*seconds));
  exchange->reply(open ? empty_reply(204) : error_reply(kNotTaken, open.error().what));
}

void TrustApi::serve_guest(const Exchange& exchange) const {
  exchange->on_abort([this] { membership_.withdraw_invitation(); });
  membership_.await_guest([exchange](const std::optional<gossip::Joined>& guest) {
    if (!guest) return exchange->reply(error_reply(kNobodyCame, "no host has used the invitation"));
    const TrustJson body{{"name", guest->peer.text()}, {"nickname", printable(guest->nickname)}};
    exchange->reply(json_reply(dump_json(body, 4) + "\n"));
  });
}

void TrustApi::join(const Exchange& exchange) const {
  const auto secret = exchange->request().parameter("secret").value_or("");
  const auto peer = exchange->request().parameter("peer").value_or("");
  if (secret.empty() ||
      (!trust::parse_token(secret) && (secret.size() > trust::kSecretSizeMax || peer.empty()))) {
    return exchange->reply(error_reply(400, "joining needs the parameters secret and peer"));
  }
  answer_when_stored(exchange, [&](const Membership::Done& stored) {
    const auto proxy = exchange->request().parameter("proxy").value_or("");
    return membership_.join(crypto::Password(secret), {.peer = peer, .http_proxy = proxy}, stored);
  });
}

void TrustApi::leave(const Exchange& exchange) const {
  answer_when_stored(exchange,
                     [&](const Membership::Done& stored) { return membership_.leave(stored); });
}

void TrustApi::follow_cluster(const Exchange& exchange) const {
  std::vector<std::string> passwords;
  std::optional<trust::JoinPolicy> join_policy;
  trust::MemberList nodes;
  for (const auto& [name, value] : exchange->request().parameters) {
    if (name == "password") passwords.push_back(value);
    if (name == "door") join_policy = trust::parse_join_policy(value);
    if (name != "host") continue;
    const auto peer = PeerName::parse(value.substr(0, value.find(' ')));
    const auto key = from_hex(value.substr(value.find(' ') + 1));
    crypto::HostKey host;
    if (!peer || !key || key->size() != host.bytes.size()) continue;  // anybody may annotate nodes
    std::ranges::copy(*key, host.bytes.begin());
    if (nodes.size() < trust::kHostsMax) nodes.emplace(*peer, host);
  }
  if (!join_policy)
    return exchange->reply(error_reply(400, "the join policy must be weave, secret or invited"));
  answer_when_stored(exchange, [&](const Membership::Done& stored) {
    return membership_.follow_cluster(passwords, *join_policy, std::move(nodes), stored);
  });
}

std::string trust_socket_path(const std::string& db_prefix) {
  return db_prefix.substr(0, db_prefix.find_last_of('/') + 1) + "trust.sock";
}

}  // namespace weft::daemon
