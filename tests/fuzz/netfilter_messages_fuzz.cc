// SPDX-License-Identifier: Apache-2.0
// What netfilter and sock_diag tell by netlink: whatever it is, it is read within its bounds, and
// what was read as an element can be written again.
#include <algorithm>

#include "base/ensure.h"
#include "router/host/linux/flow_table.h"
#include "router/host/linux/nft_elements_wire.h"
#include "router/host/linux/nft_listing.h"
#include "router/host/linux/nft_watch.h"
#include "router/host/linux/packet_log.h"
#include "router/host/linux/pod_guard.h"
#include "router/host/linux/tcp_sockets.h"
#include "tests/fuzz/input.h"

namespace netfilter_messages_fuzz {

using namespace weft;
using namespace weft::linux_net;

namespace {

// Whatever the sets against spoofing hold, guards are read in order.
void check_guards(const std::vector<NftElement>& elements) {
  const GuardTable table = read_guard_table({.guarded = elements,
                                             .macs = elements,
                                             .addresses = elements,
                                             .guarded6 = elements,
                                             .addresses6 = elements,
                                             .targets6 = elements,
                                             .rules = {}});
  for (const PodGuard& guard : table.guards) {
    ensure(table.find(guard.host_name) == &guard, "a name has two guards");
    ensure(std::is_sorted(guard.addresses.begin(), guard.addresses.end()), "addresses: no order");
  }
}

}  // namespace

extern "C" int fuzz_netfilter_messages(const std::uint8_t* data, std::size_t size) {
  const Bytes message = to_bytes(fuzz::view(data, size));  // aligned, as a socket's buffer is
  static_cast<void>(parse_answers(message));
  if (const auto packet = parse_logged_packet(message)) {
    ensure(!packet->prefix.contains('\0'), "a prefix goes on after its end");
  }
  if (const auto flow = parse_flow(message)) {
    ensure(flow->tuple.size() < size, "a tuple is longer than its message");
  }
  if (const auto socket = parse_tcp_socket(message)) {
    ensure(!socket->listens || socket->remote == Endpoint{}, "a listener has a peer");
  }
  if (const auto rule = parse_nft_rule(message)) {
    ensure(!rule->comment.contains('\0'), "a comment goes on after its end");
    ensure(rule->target.empty() || rule->verdict == NftVerdict::jump, "no jump, and yet a target");
  }
  if (const auto chain = parse_nft_chain(message)) {
    ensure(!chain->drops || !chain->hook.empty(), "no hook, and yet a policy");
  }
  check_guards(parse_elements(message));
  ForeignChanges heard("t", {1});
  heard.on_message(message);
  ensure(!heard.take(), "one message is both a change and the end of its transaction");
  NftElementChange change{.where = {.table = "t", .set = "s"}, .elements = parse_elements(message)};
  if (!change.elements.empty()) {
    ensure(write_batch(std::span(&change, 1), 1).has_value(), "what was read cannot be written");
  }
  return 0;
}

}  // namespace netfilter_messages_fuzz
