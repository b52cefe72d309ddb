// SPDX-License-Identifier: Apache-2.0
// TCP transport of the mesh: a connection per link, dialling, accepting and name look-ups. Decides
// nothing; the peer does.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "gossip/effects.h"
#include "router/daemon/edges/proxy_dialer.h"
#include "router/daemon/edges/uplink_watch.h"
#include "router/io/resolver.h"
#include "router/io/tcp.h"

namespace weft::daemon {

class Engine;

class MeshDriver {
 public:
  // Listens at the address of `host`, and dials from it.
  MeshDriver(io::EventLoop& loop, Engine& engine, Endpoint host,
             const std::optional<HttpProxy>& proxy);
  MeshDriver(const MeshDriver&) = delete;
  MeshDriver& operator=(const MeshDriver&) = delete;
  ~MeshDriver();

  Result<> listen(std::uint16_t port);
  // Handles Dial, Resolve, Send and Close, and ignores other effects.
  void carry_out(const gossip::Effect& effect);
  // Returns other names to try if a peer's name has resolved to unusable addresses.
  using Alternatives =
      std::function<std::vector<std::string>(const std::string&, const std::vector<Endpoint>&)>;
  void set_alternatives(Alternatives alternatives) { alternatives_ = std::move(alternatives); }
  void close_all();
  void resume_proxy() {
    if (proxy_) proxy_->resume();
  }
  // Whether the peer's kernel acknowledges what is sent on the link.
  bool acknowledges(gossip::LinkId link) const;
  // Whether the route to the peer has another source address than when the link began.
  bool is_rerouted(gossip::LinkId link) const;
  // See io::TcpStream.
  std::optional<Duration> min_round_trip(gossip::LinkId link) const;
  void set_patient(gossip::LinkId link, bool patient);
  void prefer_bbr(gossip::LinkId link);
  void set_silent(gossip::LinkId link, bool silent);
  const std::vector<IpNet>& subnets() const { return subnets_; }  // see lan_subnets()
  // Closes connections whose local address is gone, and tells the node of a new way out.
  void on_interfaces_changed(std::string_view bridge);

 private:
  void dial(const gossip::Dial& dial);
  void on_dial_failed(const gossip::Dial& dial, const Error& error);
  ProxyDialer::Handlers proxy_handlers();
  bool awaits_proxy(gossip::LinkId link) const { return proxy_ && proxy_->awaits(link); }
  void look_for_routes();
  void resolve(const std::string& host);
  void resolve_instead(const std::string& host, std::vector<std::string> names);
  void ask_for_ipv6(const std::string& host, const std::string& error);
  void send(const gossip::Send& send);
  void on_accepted(std::unique_ptr<io::TcpStream> stream);
  void adopt(gossip::LinkId link, std::unique_ptr<io::TcpStream> stream);

  io::EventLoop& loop_;
  Engine& engine_;
  Endpoint host_;
  std::map<gossip::LinkId, std::unique_ptr<io::TcpStream>> streams_;
  // Of the routes, when the streams began. A socket's own address may be a floating one.
  std::map<gossip::LinkId, std::optional<IpAddr>> sources_;
  std::map<gossip::LinkId, Endpoint> dialling_;
  std::vector<std::unique_ptr<io::TcpListener>> listeners_;
  std::optional<ProxyDialer> proxy_;
  io::TcpConnector connector_;
  io::Resolver resolver_;
  Alternatives alternatives_;
  UplinkWatch uplinks_;
  std::vector<IpNet> bridge_addresses_, subnets_;
  // Destinations without a route, and when a dial last found that. They are polled: route
  // notifications would be a flood on a host that speaks BGP.
  std::map<IpAddr, TimePoint> unroutable_;
  io::Timer route_poll_;
};

}  // namespace weft::daemon
