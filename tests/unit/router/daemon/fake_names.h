// SPDX-License-Identifier: Apache-2.0
// The names of a daemon without one: a table of this host alone, and a DNS server that opens at a
// word.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "router/daemon/control/name_control.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon::fake {

class FakeNames final : public NameControl {
 public:
  explicit FakeNames(PeerName self) : table(self) {}

  std::string domain() const override { return "weave.local."; }
  std::optional<Endpoint> server() const override { return at; }
  std::vector<std::string> search_domains() const override { return search; }
  std::vector<dns::Entry> entries() const override { return table.entries(); }
  std::vector<std::string> upstream_servers(const IpAddr&) const override { return {"192.0.2.53"}; }
  std::vector<dns::Entry> own_entries() const override { return table.own_entries(); }
  KnownName find(const std::string& name) const override {
    KnownName out{.entries = table.entries_named(name)};
    std::erase_if(out.entries, [](const dns::Entry& entry) { return !entry.alive(); });
    return out;
  }
  const dns::HostNames& host_names() const override { return hosts; }
  OwnHostName own_host_name() const override { return {}; }
  Result<> add_name(const std::string& container, const IpAddr& address, const std::string& name,
                    std::function<void()> done) override {
    if (dns::is_below(dns::lower_case(name), domain())) {
      if (auto added = table.add(container, address, name); !added) return added.error();
    }
    done();
    return {};
  }
  void remove_names(const dns::Selection& which, std::function<void()> done) override {
    table.remove(now, which);
    done();
  }
  void open_server(DnsUse use, Opened done) override {
    asked_for_host = use != DnsUse::containers;
    if (!why_closed.empty()) return done(Failure{why_closed});
    at = Endpoint::parse("10.32.0.1:53");
    done(*at);
  }
  void end_short_names() override {}
  void close_server() override { at.reset(); }

  dns::Table table;
  dns::HostNames hosts;
  dns::UnixTime now = 1'795'373'905;  // of the recording
  std::optional<Endpoint> at;
  std::vector<std::string> search;
  std::string why_closed;
  bool asked_for_host = false;
};

}  // namespace weft::daemon::fake
