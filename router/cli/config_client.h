// SPDX-License-Identifier: Apache-2.0
// Signed configuration documents of any kind, for the commands that change them: read the present
// one, sign the next, and wait until the hosts have applied it.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "base/json/json.h"
#include "gossip/trust/directory.h"
#include "gossip/trust/report_fields.h"
#include "router/cli/secret_client.h"

namespace weft::cli {

struct HostProgress {
  PeerName name;
  std::string label;  // its nickname, or its name if that is unknown
  bool self = false;
  bool online = false;
  bool supported = false;   // false for Weave and older versions of Weft, and while it is offline
  bool reads_tags = false;  // see rules::kTagSyntax
  bool reads_declarations = false;
  bool reported = true;    // false: the last two are not known yet
  trust::Applied applied;  // number 0: it has reported nothing
};

struct ConfigState {
  trust::ConfigDocument document;   // number 0: there is none
  bool key_replaced = false;        // a previous admin key signed it, so new hosts do not accept it
  std::vector<HostProgress> hosts;  // that are expected to apply it
  trust::Directory directory{};

  // Whether the host has reported on this document, with or without a problem.
  bool has_answered(const HostProgress& host) const {
    return host.online && host.applied.number == document.number;
  }
  // The host of that peer name or nickname; fails if there is not exactly one. Beside `hosts`, it
  // finds members that have departed, and on request the reserved names of revoked ones.
  Result<HostProgress, Failure> find_host(const std::string& wanted, bool or_revoked = false) const;
  // The labels of the hosts that `which` selects, as "a, b, c".
  std::string labels(const std::function<bool(const HostProgress&)>& which) const;
};

// Any member can take a departed host's nickname. Warns, and asks on a terminal unless forced.
struct Rebinding {
  std::string nickname;
  PeerName before, now;
};
Result<void, Failure> confirm(const Context& context, const Rebinding& change, bool force = false);
// What names an ephemeral host does not follow it through an expiry.
void warn_if_ephemeral(const Context& context, const ConfigState& state, PeerName name);

// Names the hosts that lack the document, or have a problem with it. `feature`: "routes".
void print_stragglers(const Context& context, const ConfigState& state, const std::string& feature);
// `word` gives the State of a host that has answered.
nlohmann::ordered_json hosts_json(const ConfigState& state,
                                  const std::function<std::string(const HostProgress&)>& word);

class ConfigClient {
 public:
  // `context` outlives it.
  ConfigClient(const Context& context, trust::ConfigKind kind)
      : context_(context), kind_(kind), client_(context) {}

  Result<ConfigState, Failure> state() const;
  // Waits a little for hosts that have just started, which would look like older versions.
  Result<ConfigState, Failure> reported_state() const;

  // Signs `text` as the successor of `before`, and gives it to the daemon. Hosts that are not on
  // the member list yet are added to it first. Returns the signed document.
  Result<trust::ConfigDocument, Failure> publish(const ConfigState& before, std::string text,
                                                 const std::string& key_file) const;
  // The same, but it leaves the member list as it is.
  Result<trust::ConfigDocument, Failure> sign(const ConfigState& before, std::string text,
                                              const crypto::HostKeyPair& admin) const;

  // Waits until `done` holds for each online host that supports documents, or `limit` is over, and
  // returns the last state. By default a host is done when it has applied the document without a
  // problem. Fails if another document has replaced this one, unless its text `includes` the
  // change.
  using Includes = std::function<bool(const std::string&)>;
  using HostDone = std::function<bool(const HostProgress&)>;
  Result<ConfigState, Failure> await(const trust::ConfigDocument& document,
                                     std::chrono::seconds limit, const HostDone& done = {},
                                     const Includes& includes = {}) const;

 private:
  Result<std::string, Failure> put(const trust::ConfigDocument& document) const;
  void publish_history(const trust::ConfigDocument& previous, const trust::ConfigDocument& next,
                       const crypto::HostKeyPair& admin) const;

  const Context& context_;
  trust::ConfigKind kind_;
  SecretClient client_;
};

}  // namespace weft::cli
