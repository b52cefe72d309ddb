// SPDX-License-Identifier: Apache-2.0
// One request on its way through the API, the table of routes it is matched with, and the answers
// that all handlers share. Inner header of the api*.cc files.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/address_mapping.h"
#include "base/result.h"
#include "router/daemon/api/status_renderer.h"
#include "router/daemon/control/control.h"
#include "router/daemon/control/ping.h"
#include "router/daemon/status/process_stats.h"
#include "router/io/http.h"

namespace weft::daemon {

struct Traffic;  // map/conversations.h

// What a request changes in the state file.
enum class Saved : unsigned char { targets, exposed, names, name_server, docker };

struct ApiOptions {
  // The trackers that GET /ipinfo/tracker lists: "no-masq-local", or nothing.
  std::string range_tracker;
  // Read again for every GET /metrics.
  std::function<ProcessStats()> process_stats = read_process_stats;
  // Clients of the control address may call this host so, beside "localhost" and its addresses.
  std::string host_name;
  bool any_host = false;  // or as they like: it is a unix socket
  // Grants access to container connections; empty: nobody has access.
  std::string map_token;
  // Answers now or later.
  std::function<void(std::function<void(const Traffic&)>)> ask_traffic;
  AddressMapping mapping{};
  // Runs a function when all changes so far are on disk, or were refused.
  std::function<void(std::function<void()>)> after_commit = [](const auto& done) {
    done();
  };
  // Fails if the disk has refused changes of this kind.
  std::function<Result<void, Failure>(Saved)> saved = [](Saved) {
    return Result<void, Failure>();
  };
  // Whether a local client may make changes; empty: all may.
  std::function<bool(const io::HttpExchange&)> may_change{};
  StatusRenderer* renderer = nullptr;  // null: snapshots are formatted at once
  // Starts a round of pings; false: too many are running.
  std::function<bool(const PingRequest&, PingDone)> ping{};
};

struct ApiCall {
  Control& control;
  const ApiOptions& options;
  std::shared_ptr<io::HttpExchange> exchange;
  // The path segments that matched {} in the pattern, in order.
  std::vector<std::string> path;
  bool misled = false;  // the request was meant for a host of another name

  const HttpRequest& request() const { return exchange->request(); }
  // With api-access = root, other machines are not told which containers the mesh has.
  bool hides_names() const { return options.may_change && (!request().local || misled); }
  void reply(HttpResponse response) const { exchange->reply(std::move(response)); }
  // Replies once the change is on disk; with 507 if the disk has refused it.
  void reply_when_saved(Saved what, HttpResponse response) const;
  // Replies with a function of the snapshot. `variant` is all that it depends on beside the path.
  void render(const std::string& variant, const PrepareRender& prepare,
              gossip::Detail detail = gossip::Detail::full) const;
  void render(const std::string& variant, const Render& of_snapshot,
              gossip::Detail detail = gossip::Detail::full) const;
};

enum class RouteGroup : unsigned char {
  metrics,  // on all three listeners
  status,   // on the status listener and the control listener
  control,  // on the control listener
};

struct Route {
  std::string_view method;
  std::string_view pattern;  // "/ip/{}/{}": {} is any segment that is not empty
  RouteGroup group = RouteGroup::control;
  bool changes = false;      // something; allowed for local clients only
  bool needs_ipam = false;   // else the path does not exist
  bool needs_names = false;  // likewise
  void (*handle)(const ApiCall& call) = nullptr;
};

// What to tell a client whose change the disk has refused.
std::string unsaved_change(const std::string& problem);

HttpResponse text_reply(unsigned status, std::string text);
HttpResponse json_reply(std::string text);
// The message and a newline, as Go's http.Error; the client must not guess another content type.
HttpResponse error_reply(unsigned status, std::string_view message);
// Without a body, and so without a content type.
HttpResponse empty_reply(unsigned status);
HttpResponse not_found_reply();
HttpResponse names_hidden_reply();

// The number that a client means by an address of either family. Nothing after an answer was
// sent, which begins with `doing`; if it is no address at all, with `unreadable`.
std::optional<Cidr> parse_number(const ApiCall& call, const std::string& text,
                                 const std::string& unreadable, const std::string& doing = "");
// The same of an address without a length; it is returned as it was written.
std::optional<IpAddr> parse_client_address(const ApiCall& call, const std::string& text);
// A number in the one family that older clients expect, or in all with `family=all`.
std::vector<std::string> addresses_for(const ApiCall& call, const std::vector<Cidr>& numbers);

// Sends a request to the allocator; `word` turns its outcome into an answer. The request is
// cancelled if the client leaves first.
void ask_allocator(const ApiCall& call, ipam::Request request,
                   std::function<HttpResponse(const ipam::Outcome&)> word);

}  // namespace weft::daemon
