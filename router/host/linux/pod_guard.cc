// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/pod_guard.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "router/host/linux/guard_entries.h"
#include "router/host/linux/internal/sys_error.h"
#include "router/host/linux/link.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/nft_elements.h"

namespace weft::linux_net {
namespace {

// The anti-spoofing rules. The bridge does not learn from frames that are dropped here, since it
// learns after this hook. IPv4 and ARP must have assigned addresses, all other frames the right
// MAC. Tagged frames are neither IP nor ARP to these rules, so tags without a number (VLAN 0) are
// refused: receivers strip them, and the packet inside would escape the check. "dropped" counts by
// port, for a day, for the operator's eyes.
constexpr std::string_view kRules =
    "add table bridge weft\n"
    "add set bridge weft guarded { type ifname; }\n"
    "add set bridge weft macs { type ifname . ether_addr; }\n"
    "add set bridge weft addresses { type ifname . ether_addr . ipv4_addr; }\n"
    "add set bridge weft dropped "
    "{ type ifname; size 4096; flags dynamic,timeout; timeout 1d; }\n"
    "add chain bridge weft arrival "
    "{ type filter hook prerouting priority -300; policy accept; }\n"
    "add chain bridge weft guard\n"
    "add chain bridge weft refuse\n"
    "flush chain bridge weft arrival\n"
    "flush chain bridge weft guard\n"
    "flush chain bridge weft refuse\n"
    "add rule bridge weft arrival iifname @guarded goto guard\n"
    "add rule bridge weft guard ether type ip iifname . ether saddr . ip saddr @addresses accept\n"
    "add rule bridge weft guard ether type arp iifname . ether saddr @macs "
    "iifname . arp saddr ether . arp saddr ip @addresses accept comment \"ARP in its own name\"\n"
    "add rule bridge weft guard ether type arp iifname . ether saddr @macs "
    "iifname . arp saddr ether @macs arp saddr ip 0.0.0.0 accept comment \"ARP probe\"\n"
    "add rule bridge weft guard ether type ip iifname . ether saddr @macs ip saddr 0.0.0.0 "
    "ip daddr 255.255.255.255 udp sport 68 udp dport 67 accept comment \"DHCP client\"\n"
    "add rule bridge weft guard ether type { ip, arp } goto refuse\n"
    "add rule bridge weft guard ether type 8021q vlan id 0 goto refuse\n"
    "add rule bridge weft guard ether type 8021ad vlan id 0 goto refuse\n"
    "add rule bridge weft guard ether type ip6 icmpv6 type { nd-router-advert, nd-redirect } "
    "goto refuse comment \"containers are no routers\"\n"
    "add rule bridge weft guard iifname . ether saddr @macs accept\n"
    "add rule bridge weft guard goto refuse\n"
    "add rule bridge weft refuse update @dropped { iifname counter } drop\n";
// What the rules above let pass of IPv6 has the right MAC, and is no router's. The target of an
// advertisement is looked at in a chain of its own: beside a match of ICMPv6 newer versions of nft
// list it by another name, which they refuse to load with this set.
constexpr std::string_view kRules6 =
    "add set bridge weft guarded6 { type ifname; }\n"
    "add set bridge weft addresses6 { type ifname . ipv6_addr; }\n"
    "add set bridge weft targets6 { typeof iifname . @th,64,128; }\n"
    "add chain bridge weft arrival6 "
    "{ type filter hook prerouting priority -299; policy accept; }\n"
    "add chain bridge weft guard6\n"
    "add chain bridge weft advertised6\n"
    "flush chain bridge weft arrival6\n"
    "flush chain bridge weft guard6\n"
    "flush chain bridge weft advertised6\n"
    "add rule bridge weft arrival6 ether type ip6 iifname @guarded6 goto guard6\n"
    "add rule bridge weft guard6 icmpv6 type nd-neighbor-advert jump advertised6\n"
    "add rule bridge weft guard6 iifname . ip6 saddr @addresses6 accept\n"
    "add rule bridge weft guard6 ip6 saddr :: icmpv6 type "
    "{ nd-neighbor-solicit, mld-listener-report, mld2-listener-report } accept "
    "comment \"before it has an address\"\n"
    "add rule bridge weft guard6 goto refuse\n"
    "add rule bridge weft advertised6 iifname . @th,64,128 @targets6 return\n"
    "add rule bridge weft advertised6 goto refuse\n";

using RulesOf = std::array<std::pair<const char*, std::size_t>, 3>;
constexpr RulesOf kRulesOf{{{"arrival", 1}, {"guard", 10}, {"refuse", 1}}};
constexpr RulesOf kRulesOf6{{{"arrival6", 1}, {"guard6", 4}, {"advertised6", 2}}};

bool has_rules(const GuardListing& listing, const RulesOf& expected) {
  return std::ranges::all_of(expected, [&](const auto& chain) {
    const auto found = listing.rules.find(chain.first);
    return found != listing.rules.end() && found->second == chain.second;
  });
}

using SetsOf = std::array<std::pair<const char*, std::vector<NftElement>*>, 3>;

// False: a set is missing.
Result<bool> list_part(Nft& nft, const SetsOf& sets, const RulesOf& chains, GuardListing& into) {
  for (const auto& [set, elements] : sets) {
    auto found = nft.elements().elements(
        {.family = NftFamily::bridge, .table = std::string(kNftTable), .set = set});
    if (!found && found.error().code == Errc::not_found) return false;
    if (!found) return found.error();
    *elements = std::move(*found);
  }
  for (const auto& [chain, rules] : chains) {
    const auto counted = nft.elements().counts(NftFamily::bridge, kNftTable, chain);
    if (!counted) return counted.error();
    into.rules[chain] = counted->rules;
  }
  return true;
}

// A name inside quotes must not end them.
bool fit_for_nft(const std::string& name) {
  return valid_link_name(name) && name.find_first_of("\"\\*") == std::string::npos;
}

GuardEntries without(const GuardEntries& a, const GuardEntries& b) {
  GuardEntries out;
  std::set_difference(a.begin(), a.end(), b.begin(), b.end(), std::inserter(out, out.end()));
  return out;
}

// Element by element: whoever else works on the table may have left a part of a guard.
Result<void, Failure> change(Nft& nft, const GuardListing& listing, std::string_view host_name,
                             const PodGuard* to) {
  GuardEntries held = entries_in(listing);
  std::erase_if(held, [&](const GuardEntry& entry) { return entry.host_name != host_name; });
  const GuardEntries wanted = to != nullptr ? entries_of(*to) : GuardEntries();
  const std::string text = render_guard_entries(without(held, wanted), without(wanted, held));
  return nft.apply(text);
}

// Makes the rules that `guard` and others need, and the others' guards as far as they are missing.
Result<void, Failure> mend(Nft& nft, const GuardListing& listing, const PodGuard& guard,
                           const std::vector<PodGuard>& others) {
  const GuardTable table = read_guard_table(listing);
  GuardEntries missing;
  for (const PodGuard& other : others) {
    const PodGuard* held = table.find(other.host_name);
    if (!fit_for_nft(other.host_name) || (held != nullptr && held->mac != other.mac)) continue;
    missing.merge(entries_of(other));
  }
  const bool ipv6 = needs_ipv6(missing) || needs_ipv6(entries_of(guard));
  return nft.apply(render_guard_rules() + (ipv6 ? render_guard_rules6() : "") +
                   render_guard_entries({}, without(missing, entries_in(listing))));
}

// Makes a change that follows from what is there, anew if that has changed meanwhile: weaver mends
// the table while plugins work on it.
template <class Change>
Result<void, Failure> as_of_now(Change change) {
  constexpr int kTries = 5;
  for (int tries = 1;; ++tries) {
    auto done = change();
    if (done || done.error().cause.code != Errc::not_found || tries == kTries) return done;
  }
}

}  // namespace

const PodGuard* GuardTable::find(std::string_view host_name) const {
  auto at = std::find_if(guards.begin(), guards.end(),
                         [&](const PodGuard& guard) { return guard.host_name == host_name; });
  return at == guards.end() ? nullptr : &*at;
}

std::string render_guard_rules() {
  return std::string(kRules);
}

std::string render_guard_rules6() {
  return std::string(kRules6);
}

GuardTable read_guard_table(const GuardListing& listing) {
  GuardTable out{.intact = has_rules(listing, kRulesOf),
                 .intact6 = has_rules(listing, kRulesOf6),
                 .guards = {}};
  for (const GuardEntry& entry : entries_in(listing)) {
    if (out.guards.empty() || out.guards.back().host_name != entry.host_name) {
      out.guards.push_back({.host_name = entry.host_name, .mac = {}, .addresses = {}});
    }
    PodGuard& guard = out.guards.back();
    if (entry.set == GuardSet::macs) guard.mac = *entry.mac;
    const bool given = entry.set == GuardSet::addresses ||
                       (entry.set == GuardSet::addresses6 && !entry.address->link_local());
    if (given) guard.addresses.push_back(*entry.address);
  }
  for (PodGuard& guard : out.guards)
    std::sort(guard.addresses.begin(), guard.addresses.end());
  return out;
}

Result<GuardListing> list_guard_table(Nft& nft) {
  GuardListing listing;
  const SetsOf sets{
      {{"guarded", &listing.guarded}, {"macs", &listing.macs}, {"addresses", &listing.addresses}}};
  const auto there = list_part(nft, sets, kRulesOf, listing);
  if (!there) return there.error();
  if (!*there) return GuardListing{};
  const SetsOf sets6{{{"guarded6", &listing.guarded6},
                      {"addresses6", &listing.addresses6},
                      {"targets6", &listing.targets6}}};
  if (const auto listed = list_part(nft, sets6, kRulesOf6, listing); !listed) return listed.error();
  return listing;
}

Result<GuardTable> list_guards(Nft& nft) {
  const auto listing = list_guard_table(nft);
  if (!listing) return listing.error();
  return read_guard_table(*listing);
}

Result<void, Failure> guard_pod(Nft& nft, const PodGuard& guard,
                                const std::function<std::vector<PodGuard>()>& others) {
  if (!fit_for_nft(guard.host_name)) {
    return Failure::of({Errc::bad_value, 0, "invalid interface name for anti-spoofing rules"}, "");
  }
  return as_of_now([&]() -> Result<void, Failure> {
    auto listing = list_guard_table(nft);
    if (!listing) return Failure::of(listing.error(), "");
    const GuardTable table = read_guard_table(*listing);
    if (!table.intact || (!table.intact6 && needs_ipv6(entries_of(guard)))) {
      if (auto mended = mend(nft, *listing, guard, others()); !mended) return mended;
      listing = list_guard_table(nft);
      if (!listing) return Failure::of(listing.error(), "");
    }
    return change(nft, *listing, guard.host_name, &guard);
  });
}

Result<bool, Failure> unguard_pod(Nft& nft, std::string_view host_name) {
  bool was_there = false;
  auto gone = as_of_now([&]() -> Result<void, Failure> {
    const auto listing = list_guard_table(nft);
    if (!listing) return Failure::of(listing.error(), "");
    if (read_guard_table(*listing).find(host_name) == nullptr) return {};
    was_there = true;
    return change(nft, *listing, host_name, nullptr);
  });
  if (!gone) return gone.error();
  return was_there;
}

Result<void, Failure> unguard_if_gone(Nft& nft, const std::string& host_name) {
  const auto listing = list_guard_table(nft);
  if (!listing) return Failure::of(listing.error(), "");
  auto nl = Netlink::open();
  if (!nl) return Failure::of(nl.error(), "");
  // The link is looked for after the guards, since an interface is made before its guard.
  const auto link = find_link(*nl, host_name);
  if (link) return {};
  if (link.error().code != Errc::not_found) return Failure::of(link.error(), "");
  // Deletes only the guard that we saw: if it has changed meanwhile, somebody is working on it.
  auto gone = change(nft, *listing, host_name, nullptr);
  return gone || gone.error().cause.code == Errc::not_found ? Result<void, Failure>() : gone;
}

Result<> remove_guards(Nft& nft) {
  return nft.delete_table(NftFamily::bridge, kNftTable);
}

}  // namespace weft::linux_net
