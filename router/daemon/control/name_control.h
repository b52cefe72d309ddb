// SPDX-License-Identifier: Apache-2.0
// What the HTTP API may ask about names; beside control.h. Everything runs on the control thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "router/dns/core/table.h"

namespace weft::daemon {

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
  virtual std::vector<dns::Entry> entries() const = 0;

  // `done` comes once, when the change is on disk. A name of another domain changes nothing.
  // Refused if there are too many names.
  virtual Result<> add_name(const std::string& container, const IpAddr& address,
                            const std::string& name, std::function<void()> done) = 0;
  virtual void remove_names(const dns::Selection& which, std::function<void()> done) = 0;

  // Opens the DNS server, now and after restarts; `for_host`: this host's resolver uses it, too.
  // `done` gets its address, which may take until IPAM is ready.
  using Opened = std::function<void(const Result<Endpoint, Failure>&)>;
  virtual void open_server(bool for_host, Opened done) = 0;
  // Closes it, unless weaver was started with --dns.
  virtual void close_server() = 0;
};

}  // namespace weft::daemon
