// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/dns_probe.h"

#include <array>
#include <functional>
#include <thread>

#include <unistd.h>

#include "base/printable.h"
#include "crypto/sodium_rng.h"
#include "router/cli/addresses.h"
#include "router/cli/setup/firewall_remedy.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/cli/weaver_options.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/route.h"
#include "router/host/linux/veth.h"
#include "router/io/udp_question.h"
#include "router/trace/core/name_lookup.h"
#include "router/trace/packet_trace.h"
#include "router/trace/test_flow.h"

namespace weft::cli {
namespace {

constexpr int kProbeTries = 6;
constexpr std::chrono::milliseconds kProbeWait{500};
constexpr std::uint16_t kProbePort = 53;
constexpr const char* kProbeInterface = "eth0";
// A query without a question: a server says that it is malformed, and forwards nothing.
constexpr std::array<Byte, 12> kEmptyQuery{};

Result<> configure_inside(const DnsProbe& probe) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto link = linux_net::find_link(*nl, kProbeInterface);
  if (!link) return link.error();
  if (const auto up = linux_net::set_link_up(*nl, link->index); !up) return up.error();
  if (const auto added = linux_net::add_addr(*nl, link->index, probe.address); !added)
    return added.error();
  const auto routed = linux_net::add_route(
      *nl, {.to = IpNet::all(Family::ipv4), .gateway = probe.gateway, .link = link->index});
  return routed ? Result<>() : routed.error();
}

Result<bool> ask_from_inside(const DnsProbe& probe) {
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

// Sends a request under a trace of this host. Nothing: no rule of nftables has dropped it.
std::optional<trace::Rule> dropping_rule(const DnsProbe& probe, const linux_net::NetNs& inside,
                                         trace::ProbeKind kind, std::uint16_t port) {
  const auto cookie = static_cast<std::uint32_t>(crypto::SodiumRng().next());
  const trace::FlowSpec spec{.probe = {kind, cookie, probe.server},
                             .source = probe.address.addr(),
                             .port = port,
                             .query = trace::write_dns_query(static_cast<std::uint16_t>(cookie),
                                                             "invalid.", Family::ipv4)};
  const auto traced = trace::PacketTrace::open(spec.probe, probe.bridge);
  auto flow = linux_net::run_in(inside, [&spec] { return trace::TestFlow::open(spec); });
  if (!traced || !flow) return std::nullopt;
  // A new bridge port can lose its first ARP request.
  for (int tries = 0; tries < kProbeTries && !flow->answered(); ++tries) {
    (*traced)->restart();
    flow->send();
    trace::await_answers(std::span(&*flow, 1), kProbeWait);
    const auto seen =
        (*traced)->summary([&flow](const auto&, const auto&) { return std::set{flow->client()}; });
    if (seen && seen->request.rule) return seen->request.rule;
  }
  return std::nullopt;
}

// Runs `test` while a namespace with the probe's address is on the bridge.
Result<> with_client(const DnsProbe& probe,
                     const std::function<Result<>(const linux_net::NetNs&)>& test) {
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
  Result<> done = linux_net::plug_in_link(*nl, port->index, bridge->index);
  if (done) done = linux_net::run_in(*inside, [&probe] { return configure_inside(probe); });
  if (done) done = test(*inside);
  (void)linux_net::delete_link(*nl, port->index);
  return done;
}

// Runs `test` for the mesh's bridge, with an address that is borrowed from weaver.
Result<void, Failure> with_borrowed_address(const Context& context, const std::string& bridge,
                                            const std::function<Result<>(const DnsProbe&)>& test) {
  const Api api(context);
  const auto server = Ipv4Addr::parse(dns_server_address(api));
  if (!server) return {};
  const auto borrowed = Acquired::acquire(api, "weave:dns-probe", {});
  if (!borrowed) return borrowed.error();
  const Cidr address = borrowed->numbers().front();
  const auto done =
      test({.bridge = bridge, .address = address, .gateway = *server, .server = *server});
  (void)api.release("weave:dns-probe", address.addr());
  if (!done) return Failure{to_string(done.error())};
  return {};
}

}  // namespace

Result<std::optional<std::string>> probe_dns(const DnsProbe& probe) {
  std::optional<std::string> out;
  const auto done = with_client(probe, [&](const linux_net::NetNs& inside) -> Result<> {
    const auto answered = linux_net::run_in(inside, [&probe] { return ask_from_inside(probe); });
    if (!answered) return answered.error();
    if (*answered) return {};
    const auto rule = dropping_rule(probe, inside, trace::ProbeKind::datagram, kProbePort);
    const auto remedy = remedy_for(
        rule, {.destination = probe.server, .protocols = {"udp", "tcp"}, .port = kProbePort},
        local_firewall_manager());
    out = remedy ? remedy->text() : "accept UDP and TCP port 53 in " + printable(rule->text());
    return {};
  });
  if (!done) return done.error();
  return out;
}

void warn_if_ufw_lacks_port(const Context& context) {
  const std::string port = WeaverOptions::usual(context).value("--port").value_or("6783");
  if (!ufw_runs() || text_of_file("/etc/ufw/user.rules").contains(port)) return;
  context.err << "weave: ufw has no rule for the mesh's port. If other hosts connect to this one, "
                 "run: ufw allow "
              << port << "\n";
}

void verify_dns(const Context& context, const std::string& bridge) {
  const auto tested = with_borrowed_address(context, bridge, [&](const DnsProbe& probe) {
    const auto remedy = probe_dns(probe);
    if (!remedy) return Result<>(remedy.error());
    if (*remedy) {
      context.err << "weave: a DNS lookup through the bridge " << bridge
                  << " gets no answer, so containers cannot resolve names. Allow it in this "
                     "host's firewall: "
                  << **remedy << "\n";
    } else if (!context.json) {
      context.out << "A DNS lookup through the bridge " << bridge << " works.\n";
    }
    return Result<>();
  });
  if (tested) return;
  context.err << "weave: DNS through the bridge " << bridge
              << " was not tested: " << tested.error().text << "\n";
}

void warn_if_ssh_is_dropped(const Context& context, const std::string& bridge) {
  constexpr std::uint16_t kSshPort = 22;
  std::optional<trace::Rule> rule;
  (void)with_borrowed_address(context, bridge, [&rule](const DnsProbe& probe) {
    return with_client(probe, [&](const linux_net::NetNs& inside) {
      rule = dropping_rule(probe, inside, trace::ProbeKind::syn, kSshPort);
      return Result<>();
    });
  });
  if (!rule || rule->table.starts_with("weft")) return;
  const auto remedy =
      remedy_for(rule, {.interface = bridge, .protocols = {"tcp"}, .port = kSshPort},
                 local_firewall_manager());
  if (!remedy) return;
  context.err << "weave: this host's firewall drops SSH from the mesh. To allow it, run: "
              << remedy->text() << "\n";
}

}  // namespace weft::cli
