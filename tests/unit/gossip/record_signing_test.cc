// SPDX-License-Identifier: Apache-2.0
// Which records of other hosts one host believes a neighbour.
#include "gossip/record_signing.h"

#include <doctest/doctest.h>

#include "gossip/signed_record.h"
#include "tests/unit/gossip/trust/hosts.h"

namespace record_signing_test {

using namespace weft;
using namespace weft::gossip;
using weft::trust::testing::admin;
using weft::trust::testing::digest;
using weft::trust::testing::key_of;
using weft::trust::testing::name_of;
using namespace std::chrono_literals;

namespace {

// Host 1, whose neighbour 2 brings records of others.
class Host {
 public:
  explicit Host(trust::JoinPolicy join_policy = trust::JoinPolicy::secret)
      : key_(key_of(1)),
        topology_({.name = name_of(1), .uid = PeerUid{1}, .signer = Signer{key_.public_key()}}),
        routes_(name_of(1)),
        trust_({.name = name_of(1), .host = &key_, .given = {crypto::Password("first")}}, rng_,
               topology_, routes_),
        signing_({.host = &key_}, trust_, topology_) {
    trust_.on_neighbour(
        now,
        {.link = LinkId{2},
         .who = {.name = name_of(2), .key = key_of(2).public_key(), .secret = digest("first")}});
    auto document = *trust_.members().draft();
    document.join_policy = join_policy;
    trust::sign(document, admin());
    REQUIRE(trust_.take_document(std::move(document)));
  }

  RecordSigning* operator->() { return &signing_; }
  Topology& topology() { return topology_; }

  // What is left of one record.
  std::vector<PeerRecord> hear(PeerRecord record) {
    std::vector<PeerRecord> records{std::move(record)};
    findings = signing_.sift(now, name_of(2), records);
    return records;
  }

  TimePoint now{1h};
  RecordSigning::Findings findings;

 private:
  crypto::HostKeyPair key_;
  SeededRng rng_{1};
  Topology topology_;
  Routes routes_;
  TrustExchange trust_;
  RecordSigning signing_;
};

PeerRecord record_of(unsigned host, std::uint64_t version = 1) {
  return {.name = name_of(host),
          .nickname = "h" + std::to_string(host),
          .uid = PeerUid{host},
          .version = version};
}

PeerRecord signed_by(unsigned signer, PeerRecord record) {
  const auto key = key_of(signer);
  record.signer = {.key = key.public_key(), .abilities = Signer::kPairs};
  sign(record, key);
  return record;
}

}  // namespace

TEST_CASE("record signing: door closed: only what its host has signed is left") {
  Host host;
  CHECK(host.hear(signed_by(3, record_of(3))).size() == 1);
  CHECK(host.hear(record_of(3)).empty());
  auto changed = signed_by(3, record_of(3));
  ++changed.version;
  CHECK(host.hear(changed).empty());
  CHECK(host->forged_count() == 2);
}

TEST_CASE("record signing: door closed: a neighbour speaks for itself without a signature") {
  Host host;
  CHECK(host.hear(record_of(2)).size() == 1);
  // But not with another key than it has shown.
  CHECK(host.hear(signed_by(3, record_of(2))).empty());
}

TEST_CASE("record signing: door closed: that there is a host of some name may be said by anybody") {
  Host host;
  CHECK(host.hear(record_of(3, 0)).size() == 1);
}

TEST_CASE("record signing: door open: what is not vouched for counts as unsigned") {
  Host host(trust::JoinPolicy::weave);
  CHECK(host.hear(record_of(3)).size() == 1);
  const auto left = host.hear(signed_by(3, record_of(2)));
  REQUIRE(left.size() == 1);
  CHECK_FALSE(left[0].signature);
  CHECK_FALSE(left[0].signer);
  CHECK(host->forged_count() == 0);
}

TEST_CASE("record signing: who brings one wrong signature gets no others checked") {
  Host host;
  auto wrong = signed_by(3, record_of(3));
  ++wrong.version;
  std::vector<PeerRecord> records{wrong, signed_by(4, record_of(4)), record_of(5, 0)};
  (void)host->sift(host.now, name_of(2), records);
  REQUIRE(records.size() == 1);
  CHECK(records[0].name == name_of(5));
}

TEST_CASE("record signing: forged: the host hears of the claim, and the log once a minute") {
  Host host;
  host.topology().introduce({.name = name_of(3), .nickname = "h3"});
  CHECK(host.hear(record_of(3, 7)).empty());
  REQUIRE(host.findings.claim);
  CHECK(host.findings.claim->version == 7);
  CHECK(host.findings.complaint.find("(h3)") != std::string::npos);
  host->on_claim_passed(host.now);
  CHECK(host.hear(record_of(3, 8)).empty());
  CHECK_FALSE(host.findings.claim);
  CHECK(host.findings.complaint.empty());
  host.now += 1min;
  CHECK(host.hear(record_of(3, 9)).empty());
  CHECK(host.findings.claim);
  CHECK(host.findings.complaint.find("so far 3") != std::string::npos);
}

TEST_CASE("record signing: ours is signed once for each version") {
  Host host;
  host->sign_own();
  const auto first = host.topology().self().signature;
  CHECK(is_signed(host.topology().self()));
  host->sign_own();
  CHECK(host.topology().self().signature == first);
  host.topology().add_connection({.peer = name_of(2)});
  host->sign_own();
  CHECK(host.topology().self().signature != first);
  CHECK(is_signed(host.topology().self()));
}

}  // namespace record_signing_test
