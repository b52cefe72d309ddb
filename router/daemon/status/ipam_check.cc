// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/ipam_check.h"

#include <algorithm>
#include <map>
#include <set>

#include "router/daemon/status/format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/living_claims.h"
#include "router/dns/core/marks.h"

namespace weft::daemon {
namespace {

using linux_net::AddressInUse;

std::string place_of(const AddressInUse& at) {
  return at.interface + " in " + at.netns;
}

class Comparison {
 public:
  explicit Comparison(const IpamCheckInput& in) : in_(in) {}

  IpamCheckReport run() {
    out_.complete = in_.in_use != nullptr && in_.in_use->ports_unseen == 0;
    out_.unsure = in_.in_use != nullptr && in_.in_use->bare != 0;
    look_at_strays();
    look_at_store();
    if (in_.in_use != nullptr) look_at_addresses_in_use();
    if (out_.complete) look_for_leaks();
    for (const auto& [owner, addresses] : in_.owned)
      out_.held += count_inside(addresses);
    return std::move(out_);
  }

 private:
  void add(IpamFault fault, std::string ident, std::string address, std::string text) {
    out_.findings.push_back({.fault = fault,
                             .ident = std::move(ident),
                             .address = std::move(address),
                             .text = std::move(text)});
  }

  std::size_t count_inside(const std::vector<Cidr>& addresses) const {
    return static_cast<std::size_t>(std::count_if(
        addresses.begin(), addresses.end(), [&](Cidr a) { return in_.range.contains(a.addr()); }));
  }

  void look_at_strays() {
    for (const ipam::StrayStatus& stray : in_.strays) {
      add(IpamFault::stray, stray.ident, stray.address.text(), stray_text(stray));
    }
  }

  void look_at_store() {
    if (!in_.ring_as_stored) {
      add(IpamFault::not_stored, "", "", "the ring in the state file is not the ring in use");
    }
    std::set<std::string> idents;
    for (const auto* table : {&in_.owned, &in_.stored}) {
      for (const auto& [ident, addresses] : *table)
        idents.insert(ident);
    }
    for (const std::string& ident : idents) {
      auto held = in_.owned.find(ident);
      auto stored = in_.stored.find(ident);
      bool both = held != in_.owned.end() && stored != in_.stored.end();
      if (both && held->second == stored->second) continue;
      add(IpamFault::not_stored, ident, "",
          "the addresses of " + printable(ident) + " in the state file are not those in use");
    }
  }

  void look_at_addresses_in_use() {
    std::map<std::pair<Ipv4Addr, Family>, const AddressInUse*> first;
    std::set<Ipv4Addr> held;
    for (const auto& [owner, addresses] : in_.owned) {
      for (Cidr address : addresses)
        held.insert(address.addr());
    }
    for (const AddressInUse& at : in_.in_use->addresses) {
      if (!at.plugged || !in_.range.contains(at.address.addr())) continue;
      ++out_.in_use;
      const AddressInUse* other = nullptr;
      for (const Family family : {Family::ipv4, Family::ipv6}) {
        if (!(family == Family::ipv4 ? at.as_ipv4 : at.as_ipv6)) continue;
        const auto [known, fresh] = first.emplace(std::pair(at.address.addr(), family), &at);
        if (!fresh) other = known->second;
      }
      const std::string address = at.address.text();
      if (other != nullptr) {
        add(IpamFault::duplicate, at.netns, address,
            address + " is on " + place_of(*other) + " and on " + place_of(at) +
                "; restart one of the two containers");
      } else if (!held.contains(at.address.addr())) {
        add(IpamFault::unrecorded, at.netns, address,
            address + " is on " + place_of(at) + ", but it is not recorded as allocated");
      }
    }
  }

  // An address counts as in use anywhere on this host, even on another bridge than ours.
  void look_for_leaks() {
    std::set<Ipv4Addr> alive;
    for (const AddressInUse& at : in_.in_use->addresses)
      alive.insert(at.address.addr());
    for (const auto& [ident, addresses] : in_.owned) {
      if (ident == ipam::kReservedOwner) continue;    // on no interface, or on one elsewhere
      if (ident.ends_with(dns::kOfDocker)) continue;  // a stopped container keeps its --ip
      for (Cidr address : addresses) {
        if (!in_.range.contains(address.addr()) || alive.contains(address.addr())) continue;
        const std::string holder =
            filed_under_itself(ident, address) ? "an unknown owner" : printable(ident);
        add(IpamFault::leaked, ident, address.text(),
            holder + " holds " + address.text() + ", which is on no interface of this host" +
                (out_.unsure ? "; it is kept while an interface on the bridge has no address"
                             : ""));
      }
    }
  }

  const IpamCheckInput& in_;
  IpamCheckReport out_;
};

}  // namespace

std::string_view to_string(IpamFault fault) {
  switch (fault) {
    case IpamFault::stray:
      return "stray";
    case IpamFault::leaked:
      return "leaked";
    case IpamFault::unrecorded:
      return "unrecorded";
    case IpamFault::duplicate:
      return "duplicate";
    case IpamFault::not_stored:
      return "not-stored";
  }
  return "unknown";
}

IpamCheckReport compare_ipam(const IpamCheckInput& input) {
  return Comparison(input).run();
}

nlohmann::ordered_json ipam_check_json(const IpamCheckReport& report) {
  nlohmann::ordered_json findings = nlohmann::ordered_json::array();
  bool clean = true;
  for (const IpamFinding& finding : report.findings) {
    clean = clean && finding.fixed;
    findings.push_back({{"fault", to_string(finding.fault)},
                        {"ident", printable(finding.ident)},
                        {"address", finding.address},
                        {"text", finding.text},
                        {"fixed", finding.fixed}});
  }
  return {{"clean", clean},
          {"complete", report.complete},
          {"held", report.held},
          {"living", report.in_use},
          {"findings", std::move(findings)}};
}

}  // namespace weft::daemon
