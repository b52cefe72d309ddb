// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/dns_probe.h"

#include <array>
#include <thread>

#include <unistd.h>

#include "router/cli/addresses.h"
#include "router/cli/setup/firewalld.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/cli/weaver_options.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/route.h"
#include "router/host/linux/veth.h"
#include "router/io/udp_question.h"

namespace weft::cli {
namespace {

constexpr int kProbeTries = 6;
constexpr std::chrono::milliseconds kProbeWait{500};
constexpr std::uint16_t kProbePort = 53;
constexpr const char* kProbeInterface = "eth0";
// A query without a question: a server says that it is malformed, and forwards nothing.
constexpr std::array<Byte, 12> kEmptyQuery{};

Result<bool> ask_from_inside(const DnsProbe& probe) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto link = linux_net::find_link(*nl, kProbeInterface);
  if (!link) return link.error();
  if (const auto up = linux_net::set_link_up(*nl, link->index); !up) return up.error();
  if (const auto added = linux_net::add_addr(*nl, link->index, probe.address); !added)
    return added.error();
  const auto routed = linux_net::add_route(
      *nl, {.to = IpNet::all(Family::ipv4), .gateway = probe.gateway, .link = link->index});
  if (!routed) return routed.error();
  io::EventLoop loop;
  bool answered = false;
  for (int tries = 0; tries < kProbeTries && !answered; ++tries) {
    const auto question = io::UdpQuestion::ask(loop, Endpoint{probe.server, kProbePort},
                                               kEmptyQuery, [&](const Result<ByteView>& answer) {
                                                 answered = answer.has_value();
                                                 if (answered) loop.stop();
                                               });
    // A firewall that is being reloaded rejects for a moment, which ends the loop at once.
    const auto next_try = std::chrono::steady_clock::now() + kProbeWait;
    loop.run_for(kProbeWait);
    if (!answered) std::this_thread::sleep_until(next_try);
  }
  return answered;
}

bool ufw_runs() {
  return text_of_file("/etc/ufw/ufw.conf").find("\nENABLED=yes") != std::string::npos;
}

}  // namespace

Result<bool> probe_dns(const DnsProbe& probe) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto bridge = linux_net::find_link(*nl, probe.bridge);
  if (!bridge) return bridge.error();
  const auto inside = linux_net::NetNs::create();
  if (!inside) return inside.error();
  const std::string name = "weftdns" + std::to_string(::getpid());
  const auto made = linux_net::create_veth(*nl, {.name = name,
                                                 .peer_name = kProbeInterface,
                                                 .mtu = bridge->mtu,
                                                 .mac = {},
                                                 .peer_mac = {},
                                                 .peer_ns = &*inside});
  if (!made) return made.error();
  const auto port = linux_net::find_link(*nl, name);
  if (!port) return port.error();
  const auto plugged = linux_net::plug_in_link(*nl, port->index, bridge->index);
  auto answered = plugged ? linux_net::run_in(*inside, [&] { return ask_from_inside(probe); })
                          : Result<bool>(plugged.error());
  (void)linux_net::delete_link(*nl, port->index);
  return answered;
}

std::string firewall_rule_for(const std::string& server) {
  if (ufw_runs()) {
    return "ufw allow to " + server + " port 53";
  }
  if (firewalld_runs()) {
    return "firewall-cmd --permanent --zone=weave --add-service=dns && firewall-cmd --reload "
           "(docs/install.md shows how to create that zone)";
  }
  const auto rule = [&server](const char* protocol) {
    return "iptables -I INPUT -d " + server + " -p " + protocol + " --dport 53 -j ACCEPT";
  };
  return rule("udp") + " && " + rule("tcp");
}

void warn_if_ufw_lacks_port(const Context& context) {
  const std::string port = WeaverOptions::usual(context).value("--port").value_or("6783");
  if (!ufw_runs() || text_of_file("/etc/ufw/user.rules").find(port) != std::string::npos) return;
  context.err << "weave: ufw has no rule for the mesh's port. If other hosts connect to this one, "
                 "run: ufw allow "
              << port << "\n";
}

void verify_dns(const Context& context, const std::string& bridge) {
  const Api api(context);
  const std::string server = dns_server_address(api);
  const auto at = Ipv4Addr::parse(server);
  if (!at) return;
  const auto untested = [&](const std::string& why) {
    context.err << "weave: DNS through the bridge " << bridge << " was not tested: " << why << "\n";
  };
  const auto borrowed = Acquired::acquire(api, "weave:dns-probe", {});
  if (!borrowed) return untested(borrowed.error().text);
  const Cidr address = borrowed->numbers().front();
  const auto answered =
      probe_dns({.bridge = bridge, .address = address, .gateway = *at, .server = *at});
  (void)api.release("weave:dns-probe", address.addr());
  if (!answered) return untested(to_string(answered.error()));
  if (!*answered) {
    context.err << "weave: a DNS lookup through the bridge " << bridge
                << " gets no answer, so containers "
                << "cannot resolve names. Allow it in this host's firewall: "
                << firewall_rule_for(server) << "\n";
  } else if (!context.json) {
    context.out << "A DNS lookup through the bridge " << bridge << " works.\n";
  }
}

}  // namespace weft::cli
