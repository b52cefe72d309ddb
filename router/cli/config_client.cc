// SPDX-License-Identifier: Apache-2.0
#include "router/cli/config_client.h"

#include <algorithm>
#include <istream>
#include <thread>
#include <utility>

#include "base/json/parse.h"
#include "gossip/trust/config_history.h"
#include "router/cli/draft_review.h"
#include "router/rules/rule_set.h"

namespace weft::cli {
namespace {

// weaver sends a document to the mesh at once, and answers when its disk has it.
constexpr std::chrono::seconds kStoreTime{5};
constexpr std::chrono::seconds kFirstReportTime{5};

HostProgress host_progress_in(const nlohmann::json& one) {
  const std::string name = one.at("name");
  const std::string nickname = one.at("nickname");
  return {.name = PeerName::parse(name).value_or(PeerName{}),
          .label = nickname.empty() ? name : nickname,
          .self = one.at("self"),
          .online = one.at("online"),
          .supported = one.at("supported"),
          .reads_tags = one.value("readsNewestRules", false),
          .reads_declarations = one.value("rulesSyntax", 0) >= rules::kDeclarationSyntax,
          .reported = one.value("reported", true),
          .applied = {.number = one.at("number"),
                      .problem = one.at("problem"),
                      .detail = from_hex(one.at("detail").get<std::string>()).value_or(Bytes())}};
}

ConfigState config_state_in(const nlohmann::json& in) {
  ConfigState state{.key_replaced = in.at("keyReplaced")};
  const Bytes bytes = from_hex(in.at("document").get<std::string>()).value_or(Bytes());
  if (auto document = trust::parse_config_document(bytes)) state.document = std::move(*document);
  for (const nlohmann::json& one : in.at("hosts"))
    state.hosts.push_back(host_progress_in(one));
  // An older weaver sends no directory.
  for (const nlohmann::json& one : in.at(in.contains("directory") ? "directory" : "hosts")) {
    state.directory.put({.name = PeerName::parse(one.value("name", "")).value_or(PeerName{}),
                         .state = one.value("state", trust::HostState::member),
                         .ephemeral = one.value("ephemeral", false),
                         .seen = {.nickname = one.at("nickname"),
                                  .online = one.at("online"),
                                  .departed = one.value("departed", false)}});
  }
  return state;
}

}  // namespace

Result<HostProgress, Failure> ConfigState::find_host(const std::string& wanted,
                                                     bool or_revoked) const {
  std::vector<HostProgress> found;
  std::vector<std::string> names;
  for (const trust::HostEntry& host : directory.resolve(wanted)) {
    if (const auto at = std::ranges::find(hosts, host.name, &HostProgress::name);
        at != hosts.end()) {
      found.push_back(*at);
    } else if ((host.belongs() && host.seen.departed) ||
               (or_revoked && host.state == trust::HostState::revoked)) {
      found.push_back({.name = host.name, .label = host.label()});
    } else {
      continue;
    }
    names.push_back(host.name.text() + (host.seen.online ? "" : " (offline)"));
  }
  if (found.size() == 1) return found.front();
  if (found.empty() && wanted.starts_with(kTagPrefix) && tag_in(wanted).empty())
    return Failure{wanted + " is invalid: " + std::string(kTagForm)};
  if (found.empty()) {
    return Failure{"no host " + wanted + " belongs to this mesh; its hosts are: " +
                   labels([](const HostProgress&) { return true; })};
  }
  return Failure{"several hosts are called " + wanted +
                 "; use one of their peer names: " + listed(std::move(names))};
}

std::string ConfigState::labels(const std::function<bool(const HostProgress&)>& which) const {
  std::vector<std::string> out;
  for (const HostProgress& host : hosts) {
    if (which(host)) out.push_back(host.label);
  }
  std::ranges::sort(out);
  return listed(std::move(out));
}

Result<void, Failure> confirm(const Context& context, const Rebinding& change, bool force) {
  context.err << "Warning: " << change.nickname << " was the host " << change.before.text()
              << ", and is now " << change.now.text() << ", which gets its rights.\n";
  if (force || may_continue(context)) return {};
  return Failure{"nothing was changed"};
}

void warn_if_ephemeral(const Context& context, const ConfigState& state, PeerName name) {
  const trust::HostEntry* host = state.directory.find(name);
  if (host == nullptr || !host->ephemeral) return;
  context.err << "Warning: " << host->label()
              << " is ephemeral. If it expires, it returns under a new peer name with its token's "
                 "tags, and another host can take the old name with its rights. Use a tag of its "
                 "token instead.\n";
}

void print_stragglers(const Context& context, const ConfigState& state,
                      const std::string& feature) {
  const auto name = [&](const std::string& what,
                        const std::function<bool(const HostProgress&)>& which) {
    const std::string labels = state.labels(which);
    if (!labels.empty()) context.err << what << labels << ".\n";
  };
  name("Not confirmed yet by: ", [&](const HostProgress& host) {
    return host.online && host.supported && !state.has_answered(host);
  });
  name("Offline, and updated when they reconnect: ",
       [](const HostProgress& host) { return !host.online; });
  name("Without " + feature + ", because they run Weave or an older Weft: ",
       [](const HostProgress& host) { return host.online && !host.supported; });
  for (const HostProgress& host : state.hosts) {
    if (!state.has_answered(host) || host.applied.problem.empty()) continue;
    context.err << "On " << host.label << ": " << host.applied.problem << "\n";
  }
}

nlohmann::ordered_json hosts_json(const ConfigState& state,
                                  const std::function<std::string(const HostProgress&)>& word) {
  nlohmann::ordered_json hosts = nlohmann::ordered_json::array();
  for (const HostProgress& host : state.hosts) {
    std::string said = host.supported ? "pending" : "unsupported";
    if (!host.online) said = "offline";
    if (state.has_answered(host)) said = word(host);
    hosts.push_back({{"Name", host.name.text()},
                     {"NickName", host.label},
                     {"State", said},
                     {"Problem", state.has_answered(host) ? host.applied.problem : ""}});
  }
  return hosts;
}

Result<ConfigState, Failure> ConfigClient::state() const {
  const auto answer =
      client_.ask({.target = "/trust/config?kind=" + std::to_string(static_cast<int>(kind_))});
  if (!answer && answer.error().status == kNotFound) {
    return Failure{"the running weaver is older than this command: restart it", kNotFound};
  }
  if (!answer) return answer.error();
  try {
    return config_state_in(parse_json(*answer));
  } catch (const nlohmann::json::exception&) {
    return Failure{"cannot parse weaver's reply; check that weave and weaver are the same version"};
  }
}

Result<ConfigState, Failure> ConfigClient::reported_state() const {
  const auto end = std::chrono::steady_clock::now() + kFirstReportTime;
  const auto is_awaited = [](const HostProgress& host) {
    return host.online && host.supported && !host.reported;
  };
  auto now = state();
  while (now && std::ranges::any_of(now->hosts, is_awaited) &&
         std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(kPollInterval);
    now = state();
  }
  return now;
}

Result<trust::ConfigDocument, Failure> ConfigClient::publish(const ConfigState& before,
                                                             std::string text,
                                                             const std::string& key_file) const {
  if (text.size() > trust::kConfigTextMax) {
    return Failure{"with the hosts and addresses that it names, the change exceeds 256 KiB by " +
                   std::to_string(text.size() - trust::kConfigTextMax) +
                   " bytes; remove comments or join lines"};
  }
  const auto members = client_.progress();
  if (!members) return members.error();
  Signer signer(context_, key_file);
  if (auto done = signer.prepare(); !done) return done.error();
  // The member list binds the peer names in a document to host keys.
  if (members->document == 0 || !members->newcomers.empty()) {
    if (auto done = signer.insist([](trust::MembershipDocument&) {}); !done) return done.error();
    print_newcomers(context_, *members);
  }
  return sign(before, std::move(text), signer.admin());
}

Result<trust::ConfigDocument, Failure> ConfigClient::sign(const ConfigState& before,
                                                          std::string text,
                                                          const crypto::HostKeyPair& admin) const {
  if (auto done = check_predecessor(context_, before.document, kind_, admin.public_key()); !done)
    return done.error();
  const auto now = state();
  if (!now) return now.error();
  if (now->document != before.document) {
    return Failure{"another change was made at the same moment, so this one was not: try again"};
  }
  // A thief of the previous key may have used up the numbers. Otherwise they go on, because hosts
  // confirm a document by its number.
  const bool used_up = before.key_replaced && before.document.number > UINT32_MAX;
  trust::ConfigDocument document{
      .kind = kind_, .number = used_up ? 1 : before.document.number + 1, .text = std::move(text)};
  trust::sign(document, admin);
  const auto taken = put(document);
  const auto after = taken ? now : state();
  if (!taken && (!after || after->document != document)) return taken.error();
  publish_history(before.document, document, admin);
  if (taken) return document;
  if (taken.error().status != 0) return taken.error();
  context_.err << "The change is in force, but this host's disk has not stored it yet.\n";
  return document;
}

Result<std::string, Failure> ConfigClient::put(const trust::ConfigDocument& document) const {
  return client_.ask({.method = "PUT",
                      .target = "/trust/config",
                      .body = std::string(as_text(trust::write(document))),
                      .timeout = kStoreTime});
}

// It fails if a later change has overtaken this one, whose history then counts.
void ConfigClient::publish_history(const trust::ConfigDocument& previous,
                                   const trust::ConfigDocument& next,
                                   const crypto::HostKeyPair& admin) const {
  const auto kind = trust::history_kind(kind_);
  if (!kind) return;
  const auto held = ConfigClient(context_, *kind).state();
  if (!held) return;
  trust::ConfigDocument history{.kind = *kind,
                                .number = next.number,
                                .text = trust::extend_history(held->document, previous, next)};
  trust::sign(history, admin);
  static_cast<void>(put(history));
}

Result<ConfigState, Failure> ConfigClient::await(const trust::ConfigDocument& document,
                                                 std::chrono::seconds limit, const HostDone& done,
                                                 const Includes& includes) const {
  const auto end = std::chrono::steady_clock::now() + limit;
  // What `done` looks at may change once more, when a host reads the other hosts' reports.
  bool was_settled = !done;
  while (true) {
    auto now = state();
    if (now && now->document != document && !(includes && includes(now->document.text))) {
      return Failure{
          "another change was signed at the same moment and replaced this one: check "
          "the result, and retry if needed"};
    }
    const auto is_settled = [&](const HostProgress& host) {
      if (!host.online || !host.supported) return true;
      return now->has_answered(host) && (done ? done(host) : host.applied.problem.empty());
    };
    const bool settled = now && std::ranges::all_of(now->hosts, is_settled);
    if (std::exchange(was_settled, settled || !done) && settled) return now;
    if (std::chrono::steady_clock::now() > end) return now;
    std::this_thread::sleep_for(kPollInterval);
  }
}

}  // namespace weft::cli
