// SPDX-License-Identifier: Apache-2.0
// What the HTTP API may ask about names; beside control.h. Everything runs on the control thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "router/dns/core/host_names.h"
#include "router/dns/core/table.h"

namespace weft::daemon {

struct KnownName {
  std::vector<dns::Entry> entries{};  // that resolve
  std::vector<dns::Entry> ended{};    // tombstones
  std::vector<PeerName> departed{};   // hosts that had the name when they last went offline
};

// Whom the DNS server is opened for. Each includes the ones before it.
enum class DnsUse : std::uint8_t {
  containers,
  host,        // this host's resolver uses it
  named_host,  // and resolves the short names of hosts
};

struct OwnHostName {
  std::string name{};  // empty: it has none that resolves
  bool is_named = false;
};

class NameControl {
 public:
  NameControl() = default;
  NameControl(const NameControl&) = delete;
  NameControl& operator=(const NameControl&) = delete;
  virtual ~NameControl() = default;

  virtual std::string domain() const = 0;
  // Where containers of this host find the DNS server; nothing: there is none.
  virtual std::optional<Endpoint> server() const = 0;
  // The host's search domains, without final dots; none while the server is closed.
  virtual std::vector<std::string> search_domains() const = 0;
  // The servers to which this client's queries for other names are forwarded.
  virtual std::vector<std::string> upstream_servers(const IpAddr& client) const = 0;
  virtual std::vector<dns::Entry> entries() const = 0;
  virtual std::vector<dns::Entry> own_entries() const = 0;  // with tombstones
  // `name` is fully qualified, and in lowercase.
  virtual KnownName find(const std::string& name) const = 0;
  virtual const dns::HostNames& host_names() const = 0;
  virtual OwnHostName own_host_name() const = 0;

  // `done` comes once, when the change is on disk. A name of another domain changes nothing.
  // Refused if there are too many names.
  virtual Result<> add_name(const std::string& container, const IpAddr& address,
                            const std::string& name, std::function<void()> done) = 0;
  virtual void remove_names(const dns::Selection& which, std::function<void()> done) = 0;

  // Opens the DNS server, now and after restarts. `done` gets its address, which may take until
  // IPAM is ready.
  using Opened = std::function<void(const Result<Endpoint, Failure>&)>;
  virtual void open_server(DnsUse use, Opened done) = 0;
  // Goes back from DnsUse::named_host to DnsUse::host.
  virtual void end_short_names() = 0;
  // Closes it, unless weaver was started with --dns.
  virtual void close_server() = 0;
};

}  // namespace weft::daemon
