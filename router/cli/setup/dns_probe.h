// SPDX-License-Identifier: Apache-2.0
// Tests whether a container's DNS queries reach weaver, as a container would: from a network
// namespace of its own, through a bridge and this host's firewall.
#pragma once

#include <optional>
#include <string>

#include "base/ip.h"
#include "router/cli/api.h"

namespace weft::cli {

struct DnsProbe {
  std::string bridge;
  Cidr address;  // one that no container has
  Ipv4Addr gateway, server;
};

// Nothing if an answer came. Otherwise, the command that lets such queries through this host's
// firewall. An error: the test could not be set up.
Result<std::optional<std::string>> probe_dns(const DnsProbe& probe);

// Open connections survive `ufw enable`, so a closed mesh port would show only at the next restart.
void warn_if_ufw_lacks_port(const Context& context);

// Tests the mesh's bridge with an address that is borrowed from weaver, and says the result.
void verify_dns(const Context& context, const std::string& bridge);
// The same for a connection to this host's SSH port. It says nothing unless a rule drops that.
void warn_if_ssh_is_dropped(const Context& context, const std::string& bridge);

}  // namespace weft::cli
