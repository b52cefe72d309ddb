// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/mesh_driver.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include "base/private_address.h"
#include "router/daemon/edges/engine.h"
#include "router/io/udp.h"

namespace weft::daemon {
namespace {

using gossip::Node;

constexpr Duration kRoutePollInterval = std::chrono::seconds(1);
// One new route is news enough.
constexpr std::size_t kUnroutableMax = 16;
// Longer than any back-off: nobody dials that destination any more.
constexpr Duration kUnroutableFor = 2 * gossip::kRetryMax;

std::string reason_of(const Error& error) {
  if (error.sys_errno == EACCES) return "Connection refused by a firewall";
  return error.sys_errno != 0 ? std::strerror(error.sys_errno) : to_string(error);
}

gossip::LinkCause dial_cause(const Error& error) {
  if (error.sys_errno == ECONNREFUSED) return gossip::LinkCause::port_closed;
  if (error.sys_errno == EACCES) return gossip::LinkCause::firewall;
  if (error.sys_errno == ETIMEDOUT) return gossip::LinkCause::timed_out;
  const bool no_route = error.sys_errno == ENETUNREACH || error.sys_errno == EHOSTUNREACH;
  return no_route ? gossip::LinkCause::no_route : gossip::LinkCause::dial_failed;
}

}  // namespace

MeshDriver::MeshDriver(io::EventLoop& loop, Engine& engine, Endpoint host,
                       const std::optional<HttpProxy>& proxy)
    : loop_(loop),
      engine_(engine),
      host_(host),
      connector_(loop),
      resolver_(loop),
      route_poll_(loop, [this] { look_for_routes(); }) {
  if (proxy) proxy_.emplace(loop, *proxy, host_.with_port(0), proxy_handlers());
}
MeshDriver::~MeshDriver() = default;

ProxyDialer::Handlers MeshDriver::proxy_handlers() {
  return {.on_stream =
              [this](gossip::LinkId link, std::unique_ptr<io::TcpStream> stream) {
                adopt(link, std::move(stream));
              },
          .on_open =
              [this](gossip::LinkId link, ByteView early) {
                engine_.on_mesh(&Node::on_dialled, link, streams_.at(link)->local());
                engine_.on_mesh(&Node::on_bytes, link, early);
              },
          .on_failed =
              [this](gossip::LinkId link, const std::string& reason) {
                if (const auto stream = streams_.extract(link)) stream.mapped()->abort();
                engine_.on_mesh(&Node::on_dial_failed, link, reason);
              }};
}

Result<> MeshDriver::listen(std::uint16_t port) {
  auto listener = io::TcpListener::open(
      loop_, host_.with_port(port),
      [this](std::unique_ptr<io::TcpStream> stream) { on_accepted(std::move(stream)); },
      io::TcpProfile::mesh_link);
  if (!listener) return listener.error();
  listeners_.push_back(std::move(*listener));
  return {};
}

void MeshDriver::carry_out(const gossip::Effect& effect) {
  if (const auto* to_dial = std::get_if<gossip::Dial>(&effect)) dial(*to_dial);
  if (const auto* to_resolve = std::get_if<gossip::Resolve>(&effect)) resolve(to_resolve->host);
  if (const auto* to_send = std::get_if<gossip::Send>(&effect)) send(*to_send);
  if (const auto* to_close = std::get_if<gossip::Close>(&effect)) {
    streams_.erase(to_close->link);  // flushes briefly, then resets
    dialling_.erase(to_close->link);
    if (proxy_) proxy_->cancel(to_close->link);
  }
}

void MeshDriver::close_all() {
  listeners_.clear();
  if (proxy_) proxy_->cancel_all();
  streams_.clear();
  dialling_.clear();
}

bool MeshDriver::acknowledges(gossip::LinkId link) const {
  const auto stream = streams_.find(link);
  return stream != streams_.end() && stream->second->is_acknowledged();
}

bool MeshDriver::is_rerouted(gossip::LinkId link) const {
  const auto stream = streams_.find(link);
  // With --host, a new connection would have the same address.
  if (stream == streams_.end() || !host_.ip.any()) return false;
  const auto source = io::source_towards(stream->second->remote().ip);
  return source && source != sources_.at(link);
}

std::optional<Duration> MeshDriver::min_round_trip(gossip::LinkId link) const {
  const auto stream = streams_.find(link);
  return stream == streams_.end() ? std::nullopt : stream->second->min_round_trip();
}

void MeshDriver::set_patient(gossip::LinkId link, bool patient) {
  if (const auto stream = streams_.find(link); stream != streams_.end())
    stream->second->set_patient(patient);
}

void MeshDriver::prefer_bbr(gossip::LinkId link) {
  if (const auto stream = streams_.find(link); stream != streams_.end())
    stream->second->prefer_bbr();
}

void MeshDriver::set_silent(gossip::LinkId link, bool silent) {
  if (const auto stream = streams_.find(link); stream != streams_.end())
    stream->second->set_silent(silent);
}

void MeshDriver::dial(const gossip::Dial& dial) {
  gossip::LinkId link = dial.link;
  if (proxy_ && !dial.proxy_target.empty()) return proxy_->dial(link, dial.proxy_target);
  if (const Family family = dial.to.ip.family(); !SocketFamilies::bound_to(host_.ip).has(family)) {
    return engine_.on_mesh(&Node::on_dial_failed, link,
                           "this weaver has no socket for " + std::string(to_string(family)) +
                               ": it listens at " + host_.text() + " (--host)");
  }
  // The link would become the path for its own packets.
  if (std::ranges::any_of(bridge_addresses_, [&](const IpNet& own) {
        return own.contains(dial.to.ip) && own.addr() != dial.to.ip &&
               io::source_towards(dial.to.ip) == own.addr();
      })) {
    return engine_.on_mesh(
        &Node::on_dial_failed, link,
        std::string("that address is inside the mesh; use the host's ordinary address"));
  }
  dialling_[link] = dial.to;
  connector_.connect(
      {.to = dial.to, .from = host_.with_port(0), .profile = io::TcpProfile::mesh_link},
      [this, link, dial](Result<std::unique_ptr<io::TcpStream>> done) {
        if (dialling_.erase(link) == 0) return;  // closed meanwhile
        if (!done) return on_dial_failed(dial, done.error());
        Endpoint local = (*done)->local();
        adopt(link, std::move(*done));
        engine_.on_mesh(&Node::on_dialled, link, local);
      });
}

void MeshDriver::on_dial_failed(const gossip::Dial& dial, const Error& error) {
  const IpAddr& to = dial.to.ip;
  const bool fits = unroutable_.size() < kUnroutableMax || unroutable_.contains(to);
  // A router may say "unreachable", too: then this host has a route.
  if (error.sys_errno == ENETUNREACH && fits && !io::source_towards(to)) {
    if (unroutable_.empty()) route_poll_.arm(loop_.now() + kRoutePollInterval);
    unroutable_[to] = loop_.now();
  }
  engine_.on_mesh(&Node::on_dial_error, dial.link, reason_of(error), dial_cause(error));
}

void MeshDriver::look_for_routes() {
  const auto routed = std::erase_if(
      unroutable_, [](const auto& one) { return io::source_towards(one.first).has_value(); });
  if (routed != 0) engine_.on_mesh(&Node::on_network_change);
  std::erase_if(unroutable_,
                [now = loop_.now()](const auto& one) { return now - one.second > kUnroutableFor; });
  if (!unroutable_.empty()) route_poll_.arm(loop_.now() + kRoutePollInterval);
}

void MeshDriver::on_interfaces_changed(std::string_view bridge) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return;
  const auto links = linux_net::list_links(*nl);
  const auto addresses = linux_net::list_addrs(*nl);
  if (!links || !addresses) return;
  const auto own = std::ranges::find(*links, bridge, &linux_net::Link::name);
  bridge_addresses_.clear();
  for (const linux_net::IfAddr& one : *addresses) {
    if (own != links->end() && one.link == own->index) bridge_addresses_.push_back(one.address);
  }
  subnets_ = lan_subnets(*links, *addresses, bridge);
  const UplinkWatch::Change change = uplinks_.on_look(*links, *addresses, bridge);
  bool closed = false;
  for (auto stream = streams_.begin(); stream != streams_.end();) {
    const IpAddr local = stream->second->local().ip;
    if (!change.gone.contains(local)) {
      ++stream;
      continue;
    }
    stream->second->abort();
    engine_.on_mesh(&Node::on_closed, stream->first,
                    "this host no longer has the address " + local.text());
    stream = streams_.erase(stream);
    closed = true;
  }
  if (closed || change.gained) engine_.on_mesh(&Node::on_network_change);
  if (std::ranges::any_of(change.gone, [](const IpAddr& ip) {
        return !is_private_address(ip) && !ip.link_local() && !ip.loopback();
      })) {
    engine_.on_mesh(&Node::on_public_address_lost);
  }
}

void MeshDriver::resolve(const std::string& host) {
  resolver_.resolve(
      host, SocketFamilies::bound_to(host_.ip), [this, host](Result<std::vector<Endpoint>> found) {
        std::vector<Endpoint> addresses = found ? std::move(*found) : std::vector<Endpoint>();
        const std::string error = found ? "" : reason_of(found.error());
        if (!found && found.error().code == Errc::not_found && host_.ip.is_ipv4()) {
          return ask_for_ipv6(host, error);
        }
        auto others = alternatives_ ? alternatives_(host, addresses) : std::vector<std::string>();
        if (!others.empty()) return resolve_instead(host, std::move(others));
        engine_.on_mesh(&Node::on_resolved, host, std::move(addresses), error);
      });
}

void MeshDriver::resolve_instead(const std::string& host, std::vector<std::string> names) {
  if (names.empty()) {
    return engine_.on_mesh(&Node::on_resolved, host, std::vector<Endpoint>(),
                           "it has only a mesh address: use the host's address outside the mesh");
  }
  const std::string name = names.front();
  names.erase(names.begin());
  const auto on_answer = [this, host, names](const Result<std::vector<Endpoint>>& found) {
    if (!found || !alternatives_(host, *found).empty()) return resolve_instead(host, names);
    engine_.on_mesh(&Node::on_resolved, host, *found, "");
  };
  resolver_.resolve(name, SocketFamilies::bound_to(host_.ip), on_answer);
}

// A name server's answer does not open sockets for IPv6, but the operator is told what would.
void MeshDriver::ask_for_ipv6(const std::string& host, const std::string& error) {
  const auto tell = [this, host, error](const Result<std::vector<Endpoint>>& found) {
    engine_.on_mesh(&Node::on_resolved, host, std::vector<Endpoint>(),
                    found ? "it has IPv6 addresses only: start weaver with --host=::" : error);
  };
  resolver_.resolve(host, SocketFamilies{.ipv4 = false, .ipv6 = true}, tell);
}

void MeshDriver::send(const gossip::Send& send) {
  auto stream = streams_.find(send.link);
  if (stream == streams_.end()) return;  // broke meanwhile; the peer hears of it
  if (Result<> queued = stream->second->write(send.bytes); queued) return;
  stream->second->abort();
  streams_.erase(stream);
  engine_.on_mesh(&Node::on_closed, send.link, "it reads too slowly: the send queue is full");
}

void MeshDriver::on_accepted(std::unique_ptr<io::TcpStream> stream) {
  auto link = engine_.on_mesh(&Node::on_accept, stream->local(), stream->remote());
  if (link) adopt(*link, std::move(stream));
}

void MeshDriver::adopt(gossip::LinkId link, std::unique_ptr<io::TcpStream> stream) {
  io::TcpStream& started = *stream;
  streams_[link] = std::move(stream);
  std::erase_if(sources_, [this](const auto& one) { return !streams_.contains(one.first); });
  sources_[link] = io::source_towards(started.remote().ip);
  started.start({
      .on_data =
          [this, link](ByteView bytes) {
            if (awaits_proxy(link)) return proxy_->on_data(link, bytes);
            engine_.on_mesh(&Node::on_bytes, link, bytes);
          },
      .on_closed =
          [this, link](const Error& error) {
            if (awaits_proxy(link)) return proxy_->on_closed(link);
            streams_.erase(link);
            engine_.on_mesh(&Node::on_closed, link, reason_of(error));
          },
      .on_drained = [this, link] { engine_.on_mesh(&Node::on_drained, link); },
  });
}

}  // namespace weft::daemon
