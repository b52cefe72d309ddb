// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api_ipam.h"

#include <array>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/overloaded.h"
#include "base/text.h"
#include "gossip/trust/directory.h"
#include "ipam-crdt/subnet.h"
#include "router/daemon/map/reach.h"
#include "router/daemon/status/ipam_check.h"
#include "router/daemon/status/report_json.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {
namespace {

// Owners are named by container IDs; a longer name cannot be an owner's.
constexpr std::size_t kIdentMax = 1024;

bool is_true(const ApiCall& call, std::string_view parameter) {
  return call.request().parameter(parameter) == "true";
}

// The owner a request names, or nothing after an answer was sent.
std::optional<std::string> parse_ident(const ApiCall& call) {
  const std::string& ident = call.path[0];
  if (ident.size() <= kIdentMax) return ident;
  call.reply(error_reply(
      400, "the name of the owner is longer than " + std::to_string(kIdentMax) + " bytes"));
  return std::nullopt;
}

// The subnet in the path, or the default one if the path ends before; nothing after an answer.
std::optional<Cidr> parse_subnet(const ApiCall& call) {
  const ipam::AllocatorConfig& config = call.control.ipam_config();
  if (call.path.size() < 3) return config.default_subnet;
  const std::string text = call.path[1] + "/" + call.path[2];
  const auto number = parse_number(call, text, "invalid CIDR address: ");
  if (!number) return std::nullopt;
  const auto subnet = Cidr::parse_subnet(number->text());
  if (!subnet) {
    call.reply(error_reply(400, std::string(subnet.error().what) + ": " + text));
    return std::nullopt;
  }
  if (!ipam::has_end(*subnet)) {
    call.reply(error_reply(400, "range " + text + " out of bounds: " + config.universe.text()));
    return std::nullopt;
  }
  return *subnet;
}

// Weave's answer when the caller gave up, or when the peer gives its space away.
HttpResponse cancelled_reply() {
  return text_reply(200, "cancelled");
}

// The answer to a request; `prefix` stands before the reason of a refusal.
std::function<HttpResponse(const ipam::Outcome&)> answer(unsigned done, std::string prefix = "") {
  return [done, prefix = std::move(prefix)](const ipam::Outcome& outcome) {
    return std::visit(Overloaded{[](const ipam::effect::Cancelled&) { return cancelled_reply(); },
                                 [&](const ipam::effect::Refused& r) {
                                   return error_reply(400, prefix + r.reason);
                                 },
                                 [&](const auto&) {
                                   return empty_reply(done);
                                 }},
                      outcome);
  };
}

// Weave's parameter check-alive is accepted and ignored: `ipam check` finds owners that are gone.
void allocate(const ApiCall& call) {
  const auto ident = parse_ident(call);
  if (!ident) return;
  const auto subnet = parse_subnet(call);
  if (!subnet) return;
  ask_allocator(call, ipam::Allocate{.owner = *ident, .subnet = *subnet},
                [call](const ipam::Outcome& outcome) {
                  const auto* given = std::get_if<ipam::effect::Allocated>(&outcome);
                  if (given == nullptr) return answer(200)(outcome);
                  return text_reply(200, join(addresses_for(call, {given->address}), " "));
                });
}

void claim(const ApiCall& call) {
  const auto ident = parse_ident(call);
  if (!ident) return;
  const std::string text = call.path[1] + "/" + call.path[2];
  const auto address = parse_number(call, text, "invalid CIDR address: ", "Unable to claim: ");
  if (!address) return;
  ask_allocator(call,
                ipam::Claim{.owner = *ident,
                            .address = *address,
                            .no_error_on_unknown = is_true(call, "noErrorOnUnknown")},
                answer(204, "Unable to claim: "));
}

void lookup(const ApiCall& call) {
  const auto subnet = parse_subnet(call);
  if (!subnet) return;
  const auto held = ipam::held_in(call.control.owned(), call.path[0], *subnet);
  call.reply(text_reply(200, join(addresses_for(call, held), " ")));
}

void list_owned(const ApiCall& call) {
  nlohmann::ordered_json owned;  // null when nobody owns anything, as in Weave
  for (const auto& [owner, held] : call.control.owned()) {
    owned.push_back({{"containerid", owner}, {"addrs", addresses_for(call, held)}});
  }
  const nlohmann::ordered_json body = {{"owned", std::move(owned)}};
  call.reply(json_reply(compact_json_text(body) + "\n"));
}

void release_all(const ApiCall& call) {
  ask_allocator(call, ipam::Release{.owner = call.path[0]}, answer(204));
}

void release_one(const ApiCall& call) {
  const auto address = parse_client_address(call, call.path[1]);
  if (!address) return;
  ask_allocator(call, ipam::Release{.owner = call.path[0], .address = address->last_32_bits()},
                answer(204, "Unable to free: "));
}

void wait_for_ring(const ApiCall& call) {
  ask_allocator(call, ipam::AwaitRing{}, answer(200));
}

void serve_default_subnet(const ApiCall& call) {
  call.reply(
      text_reply(200, join(addresses_for(call, {call.control.ipam_config().default_subnet}), " ")));
}

void serve_tracker(const ApiCall& call) {
  call.reply(text_reply(200, call.options.range_tracker + "\n"));
}

// `weave reset` asks for this whether or not IPAM is on. Two hosts with one name have the same
// addresses: the copy would give away what the original's containers use.
void give_space_away(const ApiCall& call) {
  if (!call.control.ipam_enabled()) {
    call.control.on_leaving();
    call.reply(empty_reply(204));
    return;
  }
  const gossip::MeshStatus mesh = call.control.snapshot(gossip::Detail::brief).mesh;
  if (mesh.name_collision && mesh.colliding_name == mesh.name) {
    call.reply(error_reply(409,
                           "another host used this host's peer name, and so its addresses, within "
                           "the last ten minutes: on the cloned host, run weave reset --copy"));
    return;
  }
  ask_allocator(call, ipam::GiveAllAway{}, [&control = call.control](const ipam::Outcome& outcome) {
    if (!std::holds_alternative<ipam::effect::Refused>(outcome)) control.on_leaving();
    return answer(204)(outcome);
  });
}

// Answers when everything that can be mended is. A check without `fix` needs no permission to
// change anything.
void check(const ApiCall& call) {
  const auto fix = parse_bool(call.request().parameter("fix").value_or("false"));
  if (!fix) {
    call.reply(error_reply(400, "unable to parse fix option: must be true or false"));
    return;
  }
  call.control.check_ipam(
      *fix && call.request().method == "POST",
      [exchange = call.exchange](const IpamCheckReport& report) {
        exchange->reply(json_reply(dump_json(ipam_check_json(report), 2) + "\n"));
      });
}

void take_over(const ApiCall& call) {
  const std::string& peer = call.path[0];
  const auto force = parse_bool(call.request().parameter("force").value_or("false"));
  if (!force) {
    call.reply(error_reply(400, "unable to parse force option: must be true or false"));
    return;
  }
  const Snapshot snapshot = call.control.snapshot(gossip::Detail::brief);
  auto meant = trust::hosts_called(reach(snapshot), peer, [](const HostReach& host) {
    return trust::HostEntry{.name = host.peer, .seen = {host.nickname}};
  });
  std::erase_if(meant, [&](const HostReach& host) {
    return host.member == nullptr || host.peer == snapshot.mesh.name;
  });
  // One of them may only be rebooting.
  if (meant.size() > 1)
    return call.reply(error_reply(400, which_host(peer, "weave rmpeer", meant)));
  const std::string name = meant.empty() ? peer : meant.front().name;
  const auto word = [peer, name, &control = call.control](const ipam::Outcome& outcome) {
    if (const auto* refused = std::get_if<ipam::effect::Refused>(&outcome)) {
      // Nothing that one may insist on.
      if (refused->ambiguous || refused->unstored) return error_reply(400, refused->reason);
      const bool is_alive = refused->reason.find(" is alive") != std::string::npos;
      return error_reply(409, refused->reason + (is_alive ? "; stop it first" : "") +
                                  ", or insist with force=true");
    }
    control.on_host_removed(name);
    const auto* taken = std::get_if<ipam::effect::TakenOver>(&outcome);
    const std::uint64_t gained = taken == nullptr ? 0 : taken->addresses;
    return text_reply(200, std::to_string(gained) + " IPs taken over from " + peer + "\n");
  };
  if (!call.control.ipam_enabled()) return call.reply(word(ipam::effect::TakenOver{}));
  ask_allocator(call, ipam::TakeOver{.peer = name, .force = *force}, word);
}

// Memory is ahead of the disk during a commit, and an address is not told before it is stored.
void lookup_stored(const ApiCall& call) {
  call.options.after_commit([call] { lookup(call); });
}

constexpr Route ipam_read(std::string_view pattern, void (*handle)(const ApiCall&)) {
  return {.method = "GET", .pattern = pattern, .needs_ipam = true, .handle = handle};
}

constexpr Route ipam_change(std::string_view method, std::string_view pattern,
                            void (*handle)(const ApiCall&)) {
  return {
      .method = method, .pattern = pattern, .changes = true, .needs_ipam = true, .handle = handle};
}

constexpr std::array kIpamRoutes{
    ipam_read("/ipinfo/defaultsubnet", serve_default_subnet),
    ipam_read("/ipinfo/tracker", serve_tracker),
    ipam_change("GET", "/ring", wait_for_ring),  // it may start an election
    ipam_read("/ipam/check", check),
    ipam_change("POST", "/ipam/check", check),
    ipam_read("/ip", list_owned),
    ipam_read("/ip/{}", lookup_stored),
    ipam_read("/ip/{}/{}/{}", lookup_stored),
    ipam_change("POST", "/ip/{}", allocate),
    ipam_change("POST", "/ip/{}/{}/{}", allocate),
    ipam_change("PUT", "/ip/{}/{}/{}", claim),
    ipam_change("DELETE", "/ip/{}", release_all),
    ipam_change("DELETE", "/ip/{}/{}", release_one),
    Route{.method = "DELETE", .pattern = "/peer", .changes = true, .handle = give_space_away},
    Route{.method = "DELETE", .pattern = "/peer/{}", .changes = true, .handle = take_over},
};

}  // namespace

std::span<const Route> ipam_routes() {
  return kIpamRoutes;
}

}  // namespace weft::daemon
