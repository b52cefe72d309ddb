// SPDX-License-Identifier: Apache-2.0
// A daemon to talk to without one: addresses in a plain map, targets in a list, and a switch that
// makes requests wait. Also one HTTP exchange whose answer can be looked at.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "router/daemon/control/control.h"
#include "router/daemon/status/ipam_check.h"
#include "router/daemon/status/snapshot.h"
#include "router/io/http.h"
#include "tests/unit/router/daemon/fake_docker.h"
#include "tests/unit/router/daemon/fake_names.h"

namespace weft::daemon::fake {

class FakeControl final : public Control {
 public:
  FakeControl();

  Snapshot snapshot(gossip::Detail detail) override {
    last_detail = detail;
    return seen;
  }
  gossip::Detail last_detail = gossip::Detail::full;
  bool ready() const override { return seen.ready; }
  bool refuses_pods() const override { return has_foreign_gateway; }
  bool has_foreign_gateway = false;
  Result<void, Failure> connect(const std::vector<std::string>& wanted, bool replace) override;
  void forget(const std::vector<std::string>& unwanted) override;
  void on_host_removed(const std::string& host) override { removed.push_back(host); }
  void on_leaving() override { leaving = true; }
  void set_notices(std::vector<Notice> notices) override { told.set(seen.now, std::move(notices)); }
  Result<void, Failure> expose(Cidr address, bool skip_nat) override;
  Result<void, Failure> become_gateway() override {
    gateway = true;
    return {};
  }
  Result<void, Failure> hide(Cidr address) override;
  void on_attached(const std::string& ident) override { attached.push_back(ident); }
  bool ipam_enabled() const override { return ipam_on; }
  const ipam::AllocatorConfig& ipam_config() const override { return config; }
  ipam::RequestId ask(ipam::Request request, IpamCallback done) override;
  void cancel(ipam::RequestId request) override;
  const ipam::OwnedMap& owned() const override { return addresses; }
  void check_ipam(bool fix, std::function<void(const IpamCheckReport&)> done) override;
  NameControl* names() override { return names_on ? &served_names : nullptr; }
  DockerControl& docker() override { return served_docker; }

  // Answers everything that waits.
  void answer_all(const ipam::Outcome& outcome);

  Snapshot seen;
  Notices told;
  ipam::AllocatorConfig config;
  bool ipam_on = true;
  bool names_on = true;
  FakeNames served_names{PeerName::from_u48(0x7a0000000001)};
  FakeDocker served_docker;
  bool wait = false;  // requests are held back until answer_all()
  bool shut_down = false;
  IpamCheckReport check_report;  // what check_ipam() finds; a repair fixes all of it
  ipam::OwnedMap addresses;
  std::map<ipam::RequestId, IpamCallback> waiting;
  std::vector<ipam::RequestId> cancelled;
  std::vector<std::string> targets, attached, removed;
  bool leaving = false;
  std::map<Cidr, bool> exposed;  // → skip NAT
  bool gateway = false;
  std::optional<std::string> bridge_failure;
  std::map<std::string, std::uint64_t> dead_peers;  // → addresses they own
  std::vector<std::string> live_peers;
  std::optional<ipam::Request> last;
  std::function<void(const ipam::Request&)> on_ask;

 private:
  bool taken(Ipv4Addr address) const;
  ipam::Outcome serve(const ipam::Allocate& wanted);
  ipam::Outcome serve(const ipam::Claim& wanted);
  ipam::Outcome serve(const ipam::Release& wanted);
  ipam::Outcome serve(const ipam::AwaitRing& wanted);
  static ipam::Outcome serve(const ipam::AwaitBlock&) { return ipam::effect::Refused{"no peers"}; }
  ipam::Outcome serve(const ipam::TakeOver& wanted);
  ipam::Outcome serve(const ipam::GiveAllAway& wanted);

  std::uint64_t last_request_ = 0;
};

class FakeExchange final : public io::HttpExchange {
 public:
  explicit FakeExchange(HttpRequest request) : request_(std::move(request)) {}
  const HttpRequest& request() const override { return request_; }
  void reply(HttpResponse response) override {
    if (!response_) response_ = std::move(response);
  }
  void on_abort(std::function<void()> handler) override { abort_ = std::move(handler); }

  const std::optional<HttpResponse>& response() const { return response_; }
  // The client goes away.
  void abort() {
    if (abort_) abort_();
  }

 private:
  HttpRequest request_;
  std::optional<HttpResponse> response_;
  std::function<void()> abort_;
};

// "GET", "/ip/c1?check-alive=true", "a=1&b=2" (a form), from this host.
HttpRequest request(std::string method, std::string_view url, std::string_view form = "");

}  // namespace weft::daemon::fake
