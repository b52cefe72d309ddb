// SPDX-License-Identifier: Apache-2.0
// The verbs, each a function of one Call. docs/cni.md lists the steps of each in order.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "plugin/cni/core/config.h"
#include "plugin/cni/daemon_client.h"
#include "plugin/cni/deadline.h"
#include "plugin/cni/plugin.h"
#include "plugin/cni/policy_client.h"
#include "plugin/cni/state_dir.h"

namespace weft::cni {

// The data of one call; outlives everything the verbs make from it.
struct Call {
  Role role = Role::network;
  Environment env;
  NetConf conf;
  std::string_view config_text;
  io::HttpAddress daemon;
  StateDir state;
  Timeouts timeouts;
  std::string& log;

  Attachment attachment() const { return {env.container_id, env.ifname}; }
  DaemonClient client(const Deadline& deadline) const { return {daemon, timeouts, deadline}; }
  // None: there is no weave-npc to ask.
  std::optional<PolicyClient> policies() const {
    if (conf.policy_socket.empty()) return std::nullopt;
    return PolicyClient(conf.policy_socket, timeouts);
  }
  void note(const std::string& line) const { log += line + "\n"; }
};

// What the invocation does not say comes from its environment variables.
Result<Call, Fault> make_call(const Invocation& invocation, Environment env, NetConf conf,
                              std::string& log);

Result<CniResult, Fault> add(const Call& call);
Result<void, Fault> del(const Call& call);
Result<void, Fault> check(const Call& call);
Result<void, Fault> gc(const Call& call);
Result<void, Fault> status(const Call& call);

// Releases the ident's addresses now or, if the daemon does not answer, queues the release. If it
// holds none by that ident, they may be on record as `found`: claimed because an interface had
// them.
Result<void, Fault> release_or_queue(const Call& call, const std::string& ident,
                                     const Deadline& deadline, const std::vector<Cidr>& found = {});
// Carries out queued releases, as far as the daemon answers.
void catch_up(const Call& call);
// Removes the links of an attachment; absent ones are no error. `netns` may be empty.
Result<void, Fault> unplug(const Call& call, const std::optional<AttachmentRecord>& record,
                           const std::string& netns);
// Tells weave-npc that the link is gone, if it was asked for this attachment.
void withdraw_policies(const Call& call, const std::optional<AttachmentRecord>& record);

}  // namespace weft::cni
