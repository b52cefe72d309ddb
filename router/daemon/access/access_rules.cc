// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/access_rules.h"

#include <algorithm>
#include <set>
#include <utility>

#include "router/daemon/control/log.h"
#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/routes/route_settings.h"
#include "router/dataplane/dataplane.h"
#include "router/host/linux/bridge_netfilter.h"
#include "router/host/linux/policy_tables.h"

namespace weft::daemon {
namespace {

constexpr std::chrono::seconds kRulesCheckInterval{5};
constexpr std::chrono::milliseconds kRulesCheckPause{100};
constexpr std::chrono::seconds kOpenWithin{10};
constexpr unsigned kNoRules = 404;

Result<> remove_rules_from_kernel(linux_net::Nft& nft, const std::string& bridge) {
  if (auto gone = remove_docker_guards(nft); !gone) return gone;
  if (auto gone = linux_net::remove_policy_tables(nft); !gone) return gone;
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto link = linux_net::find_link(*nl, bridge);
  if (!link) return link.error();
  return linux_net::set_bridge_netfilter(*nl, link->index, {});
}

bool names_predecessor(const rules::RuleSet& set, const AccessParts& parts) {
  const PeerName bound = set.host(parts.options.nickname);
  if (!bound.known() || bound == parts.config.self()) return false;
  const trust::Directory directory = parts.config.directory();
  const trust::HostEntry* host = directory.find(bound);
  return host == nullptr || !host->seen.online;
}

}  // namespace

AccessRules::AccessRules(const AccessParts& parts)
    : parts_(parts), give_up_(parts.loop, [this] { answer_waiting(); }) {
  const auto on_containers = [this] {
    if (enforcement_) enforcement_->on_containers_change();
  };
  parts_.engine.on_containers_change(on_containers);
  parts_.docker.on_containers_change(on_containers);
  parts_.config.on_change([this] {
    follow_document();
    if (enforcement_) enforcement_->on_reports_change();
  });
  follow_document();
}

void AccessRules::watch(host_watch::HostWatcher& watcher) {
  watcher.keep({.name = "access rules", .interval = kRulesCheckInterval, .pause = kRulesCheckPause},
               {.links = true, .addresses = true, .own_rules = true}, [this] {
                 if (!enforcement_) return look_for_leftovers();
                 enforcement_->on_containers_change();
                 return host_watch::Finding{};
               });
}

void AccessRules::follow_document() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::rules);
  if (document == nullptr ||
      std::exchange(signature_, document->signature) == document->signature) {
    return;
  }
  rules_.reset();
  if (!document->text.empty()) rules_ = rules::parse_rule_set(document->text);
  if (rules_ && access_mode(parts_.options, parts_.peer)) {
    if (!enforcement_) {
      enforcement_ = std::make_unique<Enforcement>(parts_, [this] { answer_waiting(); });
    }
    enforcement_->set_rules(*document, *rules_);
  } else {
    end_enforcement();
    const std::string problem(rules_ ? rules::kInCluster : "");
    static_cast<void>(parts_.config.set_applied(trust::ConfigKind::rules,
                                                {.number = document->number, .problem = problem}));
  }
}

void AccessRules::end_enforcement() {
  const bool enforced = std::exchange(enforcement_, nullptr) != nullptr;
  may_have_leftovers_ = true;
  if (enforced) {
    log(LogLevel::info, "rules", "the mesh has no access rules any more");
    parts_.engine.with_packets([this](TimePoint, auto&) { parts_.dataplane.on_sources(nullptr); });
    static_cast<void>(parts_.config.set_field(trust::kInventoryTag, std::nullopt));
    static_cast<void>(parts_.config.set_field(trust::kStationsTag, std::nullopt));
    parts_.owned_names = {};
    auto nft = linux_net::Nft::open();
    // The watcher tries again, and reports a failure.
    if (nft) static_cast<void>(remove_rules_from_kernel(*nft, parts_.options.bridge));
  }
  answer_waiting();
}

// A host that has lost its state keeps the tables until the mesh has told it the rules again.
host_watch::Finding AccessRules::look_for_leftovers() {
  auto nft = linux_net::Nft::open();
  if (!nft) return {};
  const auto stamp = linux_net::read_rules_stamp(*nft);
  // Reloading a saved ruleset can bring the tables back at any time.
  const bool had_tables = std::exchange(may_have_leftovers_, stamp && !stamp->empty());
  if (!may_have_leftovers_) {
    if (parts_.kernel_path && had_tables) static_cast<void>(linux_net::open_overlay_port(*nft));
    return {};
  }
  if (!signature_) {
    return {.wrong = {"the kernel enforces rules that this host has no record of; if the mesh has "
                      "none, run weave policy off"}};
  }
  const auto gone = remove_rules_from_kernel(*nft, parts_.options.bridge);
  if (gone) return {};
  return {.wrong = {"cannot remove them from the kernel: " + to_string(gone.error())}};
}

void AccessRules::serve_view(const std::shared_ptr<io::HttpExchange>& exchange) {
  if (enforcement_) return enforcement_->agent().serve(exchange);
  exchange->reply({.status = kNoRules, .body = "this host enforces no access rules\n"});
}

void AccessRules::when_open(Opened then) {
  if (waiting_.empty()) give_up_.arm(parts_.loop.now() + kOpenWithin);
  waiting_.push_back(std::move(then));
}

void AccessRules::answer_waiting() {
  give_up_.arm(std::nullopt);
  Result<void, Failure> result;
  if (closed()) result = Failure{"the access rules are not in force: " + enforcement_->problem()};
  for (const Opened& then : std::exchange(waiting_, {}))
    then(result);
}

std::vector<std::string> AccessRules::unmatched_names() const {
  if (!rules_ || !enforcement_) return {};
  std::set<std::string> names;
  for (const rules::Rule& rule : rules_->file.rules) {
    for (const auto* parties : {&rule.sources, &rule.targets}) {
      for (const rules::Party& party : *parties)
        names.insert(party.name);
    }
  }
  const peer::NameNews* dns = parts_.peer.names();
  for (const auto& [name, holders] : rules_->file.owned_names) {
    // It may be a host's, by `weave expose -h`.
    const std::string full = name + "." + parts_.options.dns.domain;
    const auto* addresses = dns == nullptr ? nullptr : dns->table().living().addresses(full);
    const auto is_confirmed = [&](const auto& one) {
      return parts_.owned_names.allows(full, one.first);
    };
    if (addresses == nullptr || std::ranges::none_of(*addresses, is_confirmed)) names.insert(name);
  }
  names.erase("");
  for (const auto& [name, addresses] : rules_->addresses)
    names.erase(name);
  for (const rules::Host& host : enforcement_->view().hosts) {
    for (const rules::Container& container : host.inventory.containers) {
      for (const std::string& name : container.names)
        names.erase(name);
    }
  }
  return {names.begin(), names.end()};
}

AccessRulesStatus AccessRules::status(gossip::Detail detail) const {
  const peer::ConfigNews& news = parts_.config.news();
  const auto* document = news.document(trust::ConfigKind::rules);
  AccessRulesStatus out;
  out.missing = document == nullptr && std::ranges::any_of(news.reports(), [](const auto& entry) {
                  return entry.second.report.fields.contains(trust::kInventoryTag);
                });
  out.report_bytes_max = peer::kReportBytesMax;
  out.older_report_bytes_max = peer::kMessageReportBytesMax;
  out.dropped_reports = news.dropped_report_count();
  out.too_large_for_older =
      !news.fits_message() && parts_.peer.has_older_neighbor(gossip::Channel::config);
  if (!rules_ || document == nullptr) return out;
  out.count = rules_->file.count();
  out.audit = rules_->mode == rules::Mode::audit;
  out.closed = closed();
  out.key_replaced = !news.is_admin(document->admin);
  out.names_predecessor = names_predecessor(*rules_, parts_);
  if (detail == gossip::Detail::full) out.unmatched_names = unmatched_names();
  const bool has_bindings = rules_->binds_names();
  for (const ConfigHost& host : parts_.config.hosts(trust::ConfigKind::rules)) {
    if (!host.online) continue;
    std::string problem = "the newest rules have not arrived there";
    if (!host.supported) problem = "Weave and older versions of Weft cannot enforce them; upgrade";
    if (host.applied && host.applied->number >= document->number) problem = host.applied->problem;
    // Older versions skip the header's lines without a word.
    if (problem.empty() && has_bindings && host.rules_syntax < rules::kTagSyntax) {
      problem = rules::kIgnoresNames;
    }
    if (host.name == parts_.config.self() && enforcement_) problem = enforcement_->problem();
    out.hosts.push_back({.name = host.name,
                         .nickname = host.nickname,
                         .reports = host.applied.has_value(),
                         .problem = std::move(problem)});
  }
  add_confinement(out);
  return out;
}

void AccessRules::add_confinement(AccessRulesStatus& out) const {
  if (!enforcement_ || !rules_) return;
  for (rules::Conflict& conflict : enforcement_->conflicts()) {
    out.conflicts.push_back({.address = conflict.address,
                             .owner = conflict.owner,
                             .losers = std::move(conflict.losers),
                             .floating = rules_->file.floating.contains(conflict.address)});
  }
  out.mac_conflicts = enforcement_->mac_conflicts();
  if (!rules_->strict || out.audit) return;
  const auto& reports = parts_.config.news().reports();
  for (const AccessRulesStatus::Host& host : out.hosts) {
    const auto held = reports.find(host.name);
    if (held != reports.end() && held->second.report.fields.contains(trust::kInventoryTag))
      continue;
    if (!rules_->exempt.contains(host.name)) out.shut_out.push_back(host.name);
  }
}

}  // namespace weft::daemon
