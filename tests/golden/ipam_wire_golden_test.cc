// SPDX-License-Identifier: Apache-2.0
// IPAM gossip, unicasts and stored values in Weave's gob, and Paxos step by step.
#include "ipam-crdt/gossip_state_wire.h"
#include "ipam-crdt/paxos.h"
#include "ipam-crdt/range_wire.h"
#include "ipam-crdt/ring_wire.h"
#include "ipam-crdt/weave_db.h"
#include "tests/golden/ipam_json.h"

namespace ipam_wire_golden_test {

using namespace weft;
using namespace weft::ipam;

namespace {

NodeId node_of(const nlohmann::json& j) {
  golden::require_known(j, {"Name", "UID"});
  return {.name = PeerName::from_u48(j["Name"].get<std::uint64_t>()), .uid = {j["UID"]}};
}

ProposalId proposal_of(const nlohmann::json& j) {
  golden::require_known(j, {"Round", "Proposer"});
  return {.round = j["Round"], .proposer = node_of(j["Proposer"])};
}

void check_claims(const NodeClaims& claims, const nlohmann::json& j) {
  golden::require_known(j, {"Promise", "Accepted", "AcceptedVal"});
  golden::require_known(j["AcceptedVal"], {"Value", "Origin"});
  CHECK(claims.promise == proposal_of(j["Promise"]));
  CHECK(claims.accepted == proposal_of(j["Accepted"]));
  CHECK(claims.accepted_value.origin == proposal_of(j["AcceptedVal"]["Origin"]));
  nlohmann::json value;
  if (claims.accepted_value.value) {
    for (PeerName p : *claims.accepted_value.value)
      value.push_back(p.value());
  }
  CHECK(value == j["AcceptedVal"]["Value"]);
}

void check_state(const GossipState& state, const nlohmann::json& c) {
  CHECK(state.now == c["now"].get<std::int64_t>());
  REQUIRE(state.nicknames.size() == c["nicknames"].size());
  for (const auto& item : c["nicknames"].items()) {
    const PeerName peer = PeerName::from_u48(std::stoull(item.key()));
    CHECK(state.nicknames.at(peer) == item.value().get<std::string>());
  }
  REQUIRE(state.paxos.has_value() == c.contains("paxos"));
  if (state.paxos) {
    REQUIRE(state.paxos->size() == c["paxos"].size());
    for (const auto& p : c["paxos"]) {
      golden::require_known(p, {"claims", "node"});
      check_claims(state.paxos->at(node_of(p["node"])), p["claims"]);
    }
  }
  REQUIRE(state.ring.has_value() == c.contains("ring"));
  if (state.ring) CHECK(*state.ring == golden::ring_data(c["ring"]));
}

Bytes written(const GossipState& s) {
  return write_state({.now = s.now,
                      .nicknames = s.nicknames,
                      .paxos = s.paxos ? &*s.paxos : nullptr,
                      .ring = s.ring ? &*s.ring : nullptr});
}

std::string text(const ProposalId& p) {
  return std::to_string(p.round) + "@" + p.proposer.name.text() + "/" +
         std::to_string(p.proposer.uid.value);
}

nlohmann::json texts(const PeerList& peers) {
  nlohmann::json out = nlohmann::json::array();
  if (peers) {
    for (PeerName p : *peers)
      out.push_back(p.text());
  }
  return out;
}

nlohmann::json paxos_json(const PaxosState& state) {
  nlohmann::json out = nlohmann::json::array();
  for (const auto& [node, claims] : state) {
    out.push_back({{"accepted", text(claims.accepted)},
                   {"node", node.name.text() + "/" + std::to_string(node.uid.value)},
                   {"origin", text(claims.accepted_value.origin)},
                   {"promise", text(claims.promise)},
                   {"value", texts(claims.accepted_value.value)}});
  }
  return out;
}

void run_paxos(const nlohmann::json& c) {
  std::vector<Paxos> nodes;
  for (std::uint64_t i = 1; i <= c["nodes"].get<std::uint64_t>(); ++i) {
    nodes.emplace_back(NodeId{.name = golden::peer_number(i), .uid = {1000 + i}});
    nodes.back().set_quorum(c["quorum"].get<std::size_t>());
  }
  for (const auto& s : c["steps"]) {
    golden::require_known(s, {"consensus", "consensus_value", "from", "node", "op", "state",
                              "think_changed", "update_changed"});
    CAPTURE(s.dump());
    Paxos& node = nodes.at(s["node"].get<std::size_t>() - 1);
    if (s["op"] == "propose") {
      node.propose();
    } else {
      REQUIRE(s["op"] == "update_then_think");
      bool changed = node.update(nodes.at(s["from"].get<std::size_t>() - 1).state());
      CHECK(changed == s["update_changed"].get<bool>());
      if (changed) CHECK(node.think() == s["think_changed"].get<bool>());
    }
    CHECK(paxos_json(node.state()) == s["state"]);
    PeerList agreed = node.consensus();
    REQUIRE((agreed != nullptr) == s["consensus"].get<bool>());
    if (agreed) CHECK(texts(agreed) == s["consensus_value"]);
  }
}

}  // namespace

TEST_CASE("golden: ipam gossip: states are read, and written as Go writes them") {
  auto vectors = golden::load("ipam_gossip.json");
  if (!vectors) return;
  golden::require_known(
      *vectors, {"cases", "note", "space_request", "space_request_denied", "unicast_kinds"});
  for (const auto& c : (*vectors)["cases"]) {
    golden::require_known(
        c, {"gob", "nicknames", "now", "paxos", "ring", "unicast_ring_update_payload", "what"});
    CAPTURE(c["what"].dump());
    Bytes in = golden::hex(c["gob"]);
    auto state = parse_state(in);
    REQUIRE(state.has_value());
    check_state(*state, c);
    // Go's map order is random: byte for byte only where there is none to choose.
    bool fixed_order = state->nicknames.size() < 2 && (!state->paxos || state->paxos->size() < 2);
    const bool same_type_id = to_hex(written(*state)).substr(0, 8) == to_hex(in).substr(0, 8);
    if (same_type_id) CHECK(written(*state).size() == in.size());
    if (same_type_id && fixed_order) CHECK(to_hex(written(*state)) == to_hex(in));
    Bytes again = written(*state);
    auto back = parse_state(again);
    REQUIRE(back.has_value());
    check_state(*back, c);

    Bytes update = golden::hex(c["unicast_ring_update_payload"]);
    auto unicast = parse_unicast(update);
    REQUIRE(unicast.has_value());
    CHECK(unicast->kind == UnicastKind::ring_update);
    CHECK(to_hex(unicast->body) == to_hex(in));
    CHECK(to_hex(write_ring_update(in)) == to_hex(update));
  }
}

TEST_CASE("golden: ipam gossip: space requests and denials are read and written") {
  auto vectors = golden::load("ipam_gossip.json");
  if (!vectors) return;
  const auto& kinds = (*vectors)["unicast_kinds"];
  CHECK(kinds ==
        nlohmann::json({{"ring_update", 1}, {"space_request", 0}, {"space_request_denied", 2}}));
  for (bool denied : {false, true}) {
    for (const auto& c : (*vectors)[denied ? "space_request_denied" : "space_request"]) {
      golden::require_known(c, {"start", "end", "payload"});
      CAPTURE(c.dump());
      IpRange range{golden::addr(c["start"]), golden::addr(c["end"])};
      Bytes in = golden::hex(c["payload"]);
      auto unicast = parse_unicast(in);
      REQUIRE(unicast.has_value());
      CHECK(unicast->kind == (denied ? UnicastKind::space_denied : UnicastKind::space_request));
      auto parsed = parse_range(unicast->body);
      REQUIRE(parsed.has_value());
      CHECK(*parsed == range);
      Bytes ours = denied ? write_space_denied(range) : write_space_request(range);
      // A type's id is that of the process: one byte of text for the usual ones.
      CHECK(std::llabs(std::ssize(ours) - std::ssize(in)) <= 4);
      CHECK(*parse_range(parse_unicast(ours)->body) == range);
    }
  }
}

TEST_CASE("golden: paxos: every step of the recorded histories comes out the same") {
  auto vectors = golden::load("paxos.json");
  if (!vectors) return;
  golden::require_known(*vectors, {"cases", "note"});
  for (const auto& c : (*vectors)["cases"]) {
    golden::require_known(c, {"nodes", "quorum", "steps"});
    run_paxos(c);
  }
}

TEST_CASE("golden: weave's database: every value is read") {
  auto vectors = golden::load("db_values.json");
  if (!vectors) return;
  golden::require_known(
      *vectors, {"bucket", "directPeers", "note", "ownedAddresses", "owned_empty", "peername",
                 "ring", "ring_json", "version_key", "version_value"});
  CHECK((*vectors)["bucket"] == "top");
  CHECK((*vectors)["version_key"] == "version");
  CHECK((*vectors)["version_value"] == "0100");
  Bytes ring_bytes = golden::hex((*vectors)["ring"]);
  auto ring = parse_ring(ring_bytes);
  REQUIRE(ring.has_value());
  CHECK(*ring == golden::ring_data((*vectors)["ring_json"]));
  CHECK(to_hex(write_ring(*ring)) == to_hex(ring_bytes));

  auto name = parse_weave_peername(golden::hex((*vectors)["peername"]));
  REQUIRE(name.has_value());
  CHECK(*name == ring->holder);

  auto owned = parse_weave_owned(golden::hex((*vectors)["ownedAddresses"]));
  REQUIRE(owned.has_value());
  auto empty = parse_weave_owned(golden::hex((*vectors)["owned_empty"]));
  REQUIRE(empty.has_value());
  CHECK(empty->empty());

  auto targets = parse_weave_direct_peers(golden::hex((*vectors)["directPeers"]));
  REQUIRE(targets.has_value());

  // The file states no values for these two; of its first edition they are known.
  if ((*vectors)["ownedAddresses"].get<std::string>().ends_with(
          "0001026331020101fc0a20000101180000")) {
    CHECK(*owned == OwnedMap{{"c1", {*Cidr::parse("10.32.0.1/12")}}});
    CHECK(*targets == std::vector<std::string>{"192.168.77.11", "192.168.77.12:6783"});
  }
}

}  // namespace ipam_wire_golden_test
