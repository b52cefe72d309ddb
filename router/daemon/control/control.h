// SPDX-License-Identifier: Apache-2.0
// The interface between the HTTP API and the running daemon. The API parses and formats; this
// decides and acts. Everything runs on the control thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/ip.h"
#include "base/result.h"
#include "gossip/status.h"
#include "ipam-crdt/config.h"
#include "ipam-crdt/owned_table.h"
#include "ipam-crdt/request.h"
#include "router/daemon/control/name_control.h"
#include "router/daemon/status/notices.h"

namespace weft::daemon {

struct Snapshot;         // snapshot.h
struct IpamCheckReport;  // ipam_check.h
class DockerControl;     // docker_control.h

using IpamCallback = std::function<void(const ipam::Outcome&)>;

inline constexpr const char* kForeignGateway =
    "the pods' gateway address belongs to another node: see weave status";

class Control {
 public:
  Control() = default;
  Control(const Control&) = delete;
  Control& operator=(const Control&) = delete;
  virtual ~Control() = default;

  // A brief one lacks other peers' connections, the broadcast routes and the DNS entries. It first
  // updates the table of hosts.
  virtual Snapshot snapshot(gossip::Detail detail) = 0;
  virtual bool ready() const = 0;  // Snapshot::ready, without the cost of a snapshot
  // This is a Kubernetes node whose gateway address belongs to another node.
  virtual bool refuses_pods() const = 0;

  // Mesh. The error text names every target that was refused.
  virtual Result<void, Failure> connect(const std::vector<std::string>& targets, bool replace) = 0;
  virtual void forget(const std::vector<std::string>& targets) = 0;
  // An operator has removed the host with this peer name; this host is being reset.
  virtual void on_host_removed(const std::string& host) = 0;
  virtual void on_leaving() = 0;

  // Replaces all notices of the program that runs us.
  virtual void set_notices(std::vector<Notice> notices) = 0;

  // The bridge's own addresses. Errors are for people.
  virtual Result<void, Failure> expose(Cidr address, bool skip_nat) = 0;
  virtual Result<void, Failure> hide(Cidr address) = 0;
  // From now on, --forward-from defaults to `any` on this host.
  virtual Result<void, Failure> become_gateway() = 0;
  // Somebody has joined a container to the bridge who will not tell when it ends.
  virtual void on_attached(const std::string& ident) = 0;

  // IPAM; only called when ipam_enabled(). The callback comes once, and only after the outcome is
  // on disk. cancel() drops a request that still waits.
  virtual bool ipam_enabled() const = 0;
  virtual const ipam::AllocatorConfig& ipam_config() const = 0;
  virtual ipam::RequestId ask(ipam::Request request, IpamCallback done) = 0;
  virtual void cancel(ipam::RequestId request) = 0;
  virtual const ipam::OwnedMap& owned() const = 0;
  // Compares memory, state file and addresses in use in the namespaces; with `fix`, repairs what it
  // can, which may take a while. The callback comes once.
  virtual void check_ipam(bool fix, std::function<void(const IpamCheckReport&)> done) = 0;

  // Null: names are off.
  virtual NameControl* names() = 0;
  // Only called when ipam_enabled().
  virtual DockerControl& docker() = 0;
};

}  // namespace weft::daemon
