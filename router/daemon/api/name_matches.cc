// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/name_matches.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/ident.h"
#include "gossip/trust/directory.h"
#include "router/daemon/control/name_control.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/host_lookup.h"
#include "router/daemon/status/snapshot.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

std::string rough_duration(Duration duration) {
  constexpr std::array<std::pair<std::int64_t, const char*>, 3> kUnits{
      {{86'400, " days"}, {3600, " hours"}, {60, " minutes"}}};
  const std::int64_t seconds = duration / std::chrono::seconds(1);
  for (const auto& [size, unit] : kUnits) {
    if (seconds >= 2 * size) return std::to_string(seconds / size) + unit;
  }
  return std::to_string(seconds) + " s";
}

class NameMatcher {
 public:
  NameMatcher(const Snapshot& snapshot, const NameControl* names, const std::string& text)
      : snapshot_(snapshot), names_(names), shown_(printable(text)), text_(dns::lower_case(text)) {}

  std::vector<NameMatch> run() {
    if (const auto address = IpAddr::parse(text_)) {
      const PeerName host = host_with_address(snapshot_, *address);
      if (host.known())
        add({.host = host, .addresses = {*address}}, "is an address of " + where(host));
    } else if (!add_host_by_dns_name()) {
      add_hosts();
      add_entries();
    }
    return std::move(out_);
  }

 private:
  const health::Host* listed(PeerName peer) const {
    const auto found = std::ranges::find(snapshot_.hosts, peer, &health::Host::name);
    return found == snapshot_.hosts.end() ? nullptr : &*found;
  }

  bool is_offline(PeerName peer) const {
    const health::Host* host = listed(peer);
    return host != nullptr && host->presence == health::Presence::offline;
  }

  std::string where(PeerName peer) const {
    if (peer == snapshot_.mesh.name) return "this host";
    std::string name = host_display_name(snapshot_, peer);
    if (!is_offline(peer)) return name;
    const auto& seen = listed(peer)->last_seen;
    return name + (seen ? ", which has been offline for " + rough_duration(snapshot_.now - *seen)
                        : ", which is offline");
  }

  void add(NameMatch match, const std::string& predicate) {
    match.is_offline = is_offline(match.host);
    match.text = shown_ + " " + predicate;
    out_.push_back(std::move(match));
  }

  bool add_host_by_dns_name() {
    if (names_ == nullptr) return false;
    const std::string whole = dns::with_dot(text_);
    const std::string relative = dns::with_dot(dns::without_domain(whole, names_->domain()));
    const auto* name = names_->host_names().find(dns::without_domain(relative, dns::kHostsZone));
    if (name == nullptr) return false;
    // Otherwise, an entry of the table may have that name.
    const auto kind = name->is_in_use ? NameMatch::Kind::host_name : NameMatch::Kind::host;
    for (const PeerName host : name->holders) {
      add({.kind = kind, .host = host, .addresses = name->addresses},
          "is the name of " + where(host) + dns_note(host));
    }
    if (!name->is_in_use) add_entries();
    return true;
  }

  void add_hosts() {
    auto hosts = trust::hosts_called(snapshot_.hosts, text_, [](const health::Host& host) {
      return trust::HostEntry{.name = host.name, .seen = {dns::lower_case(host.nickname)}};
    });
    if (hosts.empty()) {
      std::ranges::copy_if(snapshot_.hosts, std::back_inserter(hosts), [this](const auto& host) {
        return dns::host_label(host.nickname) == text_;
      });
    }
    for (const health::Host& host : hosts) {
      const std::string place = where(host.name);
      const std::string what = host.name == snapshot_.mesh.name ? place
                               : place == shown_                ? "a host"
                                                                : "the host " + place;
      add({.kind = NameMatch::Kind::host, .host = host.name, .addresses = named_addresses(host)},
          "is " + what + dns_note(host.name));
    }
  }

  std::vector<IpAddr> named_addresses(const health::Host& host) const {
    if (names_ == nullptr) return {};
    const auto* name = names_->host_names().find(dns::host_label(host.nickname));
    return name != nullptr && name->holders == std::vector{host.name} ? name->addresses
                                                                      : std::vector<IpAddr>();
  }

  std::string dns_note(PeerName peer) const {
    const health::Host* host = listed(peer);
    if (names_ == nullptr || host == nullptr || is_offline(peer)) return "";
    const std::string label = dns::host_label(host->nickname);
    const auto* name = names_->host_names().find(label);
    if (name == nullptr) return " (it has no DNS name, because its nickname is not a valid one)";
    if (name->holders != std::vector{peer})
      return " (it has no DNS name, because another host has the same nickname)";
    if (name->addresses.empty()) return " (it has no mesh address; run weave setup --named there)";
    const std::string full = label + "." + std::string(dns::kHostsZone) + names_->domain();
    const std::string bare = full.substr(0, full.size() - 1);
    return text_ == bare ? "" : " (its DNS name is " + bare + ")";
  }

  // As a container's resolver would try them.
  std::vector<std::string> candidates() const {
    const std::string whole = dns::with_dot(text_), domain = names_->domain();
    if (dns::is_below(whole, domain)) return {whole};
    if (dns::has_one_label(whole)) return {whole + domain};
    return {whole + domain, dns::registered_name(whole, domain),
            dns::registered_name(dns::without_domain(whole, "weave."), domain)};
  }

  void add_entries() {
    if (names_ == nullptr) return;
    std::vector<PeerName> departed;
    std::vector<dns::Entry> ended;
    for (const std::string& name : candidates()) {
      const KnownName known = names_->find(name);
      if (!known.entries.empty()) {
        add_living(known.entries);
        out_.back().former = former_address(known);
        return;
      }
      departed.insert(departed.end(), known.departed.begin(), known.departed.end());
      ended.insert(ended.end(), known.ended.begin(), known.ended.end());
    }
    for (const PeerName host : departed) {
      if (is_offline(host))
        add({.kind = NameMatch::Kind::container, .host = host}, "was on " + where(host));
    }
    if (!out_.empty() || ended.empty()) return;
    const dns::Entry& last = *std::ranges::max_element(ended, {}, &dns::Entry::tombstone);
    add({.kind = NameMatch::Kind::ended, .host = last.origin},
        "was on " + where(last.origin) + until(last) +
            ", when its container stopped or left the network, or the name was removed");
  }

  std::string until(const dns::Entry& ended) const {
    const std::chrono::seconds age(
        std::clamp<std::int64_t>(snapshot_.wall.unix_seconds(snapshot_.now) - ended.tombstone, 0,
                                 2 * dns::kTombstoneSeconds));
    return " until " + rough_duration(age) + " ago";
  }

  std::string former_address(KnownName known) const {
    std::erase_if(known.ended, [&known](const dns::Entry& one) {
      return std::ranges::count(known.entries, one.address, &dns::Entry::address) != 0;
    });
    if (known.ended.empty()) return "";
    const dns::Entry& last = *std::ranges::max_element(known.ended, {}, &dns::Entry::tombstone);
    return shown_ + " had the address " + last.address.text() + until(last);
  }

  void add_living(const std::vector<dns::Entry>& entries) {
    std::map<std::pair<PeerName, std::string>, std::vector<IpAddr>> holders;
    for (const dns::Entry& entry : entries) {
      // Any host can give a name to any address with `weave dns-add`.
      const PeerName owner = host_with_address(snapshot_, entry.address);
      const bool is_external = entry.container == "weave:extern";
      const std::string id = entry.container.substr(0, entry.container.find(':'));
      holders[{owner.known() || is_external ? owner : entry.origin,
               entry.container.starts_with("weave:") ? "" : id}]
          .push_back(entry.address);
    }
    for (const auto& [holder, addresses] : holders) {
      const auto& [host, id] = holder;
      add({.kind = id.empty() ? NameMatch::Kind::address : NameMatch::Kind::container,
           .host = host,
           .container = id,
           .addresses = addresses},
          host.known() ? "is on " + where(host)
                       : "is " + addresses.front().text() + ", outside the mesh");
    }
  }

  const Snapshot& snapshot_;
  const NameControl* names_;
  std::string shown_, text_;
  std::vector<NameMatch> out_;
};

}  // namespace

std::string_view to_string(NameMatch::Kind kind) {
  constexpr std::array<std::string_view, 5> kNames{"host", "host-name", "container", "ended",
                                                   "address"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::vector<NameMatch> match_name(const Snapshot& snapshot, const NameControl* names,
                                  const std::string& text) {
  return NameMatcher(snapshot, names, text).run();
}

}  // namespace weft::daemon
