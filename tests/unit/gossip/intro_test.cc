// SPDX-License-Identifier: Apache-2.0
#include "gossip/intro.h"

#include <doctest/doctest.h>

namespace intro_test {

using namespace weft;
using namespace weft::gossip;

namespace {

Introduction host(std::uint64_t number) {
  return {.name = PeerName::from_u48(std::uint64_t{0x7a} << 40 | number),
          .nickname = "host" + std::to_string(number),
          .uid = {100 + number},
          .conn_id = number,
          .short_id = ShortId::make(17),
          .overlays = {"sleeve"}};
}

std::string refusal_of(const FeatureMap& features) {
  auto read = read_introduction(features);
  const auto* refusal = std::get_if<Refusal>(&read);
  return refusal == nullptr ? "" : refusal->reason;
}

std::optional<Refusal> meet(const Introduction& ours, const Introduction& theirs) {
  return check_encounter({.ours = ours,
                          .theirs = theirs,
                          .local = *Endpoint::parse("10.0.0.1:6783"),
                          .remote = *Endpoint::parse("10.0.0.2:40000")});
}

}  // namespace

TEST_CASE("intro: features: the typed form survives the way through the map") {
  auto ours = host(1);
  ours.trusted = true;
  ours.overlays = {"swift", "fastdp", "sleeve"};
  ours.delta = ours.signatures = ours.sums = ours.rings = true;
  auto features = to_features(ours);
  CHECK(features.at("Overlays") == "swift fastdp sleeve");
  CHECK(features.at("WeftExtensions") == "delta1 sign1 sums1 ring1");
  features["Something"] = "new";  // unknown keys are other versions' business
  auto read = std::get<Introduction>(read_introduction(features));
  CHECK(to_features(read) == to_features(ours));
}

TEST_CASE("intro: features: what is optional may be missing") {
  auto features = to_features(host(1));
  for (const char* key : {"ShortID", "Trusted", "Overlays"})
    features.erase(key);
  auto read = std::get<Introduction>(read_introduction(features));
  CHECK_FALSE(read.short_id.has_value());
  CHECK_FALSE(read.trusted);
  CHECK(read.overlays.empty());
  features["NickName"] = "";
  CHECK(refusal_of(features).empty());
}

TEST_CASE("intro: features: every required key is missed by name") {
  for (const char* key : {"PeerNameFlavour", "Name", "NickName", "UID", "ConnID"}) {
    auto features = to_features(host(1));
    features.erase(key);
    CHECK(refusal_of(features).find(key) != std::string::npos);
  }
}

TEST_CASE("intro: features: every bad value is named") {
  const std::pair<const char*, std::string> bad[] = {
      {"PeerNameFlavour", "hash"},
      {"Name", "nobody"},
      {"Name", "00:00:00:00:00:00"},
      {"Name", "01:00:00:00:00:01"},  // the group bit
      {"NickName", std::string(2000, 'x')},
      {"UID", "-1"},
      {"UID", "18446744073709551616"},
      {"UID", "0"},
      {"ConnID", ""},
      {"ShortID", "4096"},
      {"ShortID", "x"},
      {"Trusted", "maybe"},
      {"Overlays", "a b c d e f g h i j k l m n o p q"},
  };
  for (const auto& entry : bad) {
    const auto& key = entry.first;
    auto features = to_features(host(1));
    features[key] = entry.second;
    CAPTURE(key);
    CHECK(refusal_of(features).find(key) != std::string::npos);
  }
}

TEST_CASE("intro: encounter: ourselves, our double and a peer without common overlay are refused") {
  CHECK_FALSE(meet(host(1), host(2)).has_value());
  auto self = meet(host(1), host(1));
  REQUIRE(self.has_value());
  CHECK(self->ourselves);
  CHECK(self->reason == "cannot connect to ourself");

  auto twin = host(1);
  twin.uid = {7};
  twin.nickname = "other";
  auto collision = meet(host(1), twin);
  REQUIRE(collision.has_value());
  CHECK(collision->collision);
  CHECK_FALSE(collision->ourselves);
  for (const char* part : {"7a:00:00:00:00:01", "'host1' at 10.0.0.1:6783",
                           "'other' at 10.0.0.2:40000", "peer names collision"}) {
    CHECK(collision->reason.find(part) != std::string::npos);
  }

  auto foreign = host(2);
  foreign.overlays = {"awsvpc"};
  REQUIRE(meet(host(1), foreign).has_value());
  CHECK_FALSE(meet(host(1), foreign)->ourselves);
  foreign.overlays = {};
  CHECK_FALSE(meet(host(1), foreign).has_value());
}

TEST_CASE("intro: only a peer that advertises flood1 reads flood marks") {
  auto ours = host(1);
  CHECK_FALSE(std::get<Introduction>(read_introduction(to_features(ours))).flood_marks);
  ours.flood_marks = true;
  CHECK(to_features(ours).at("WeftExtensions") == "flood1");
  CHECK(std::get<Introduction>(read_introduction(to_features(ours))).flood_marks);
}

TEST_CASE("intro: only a peer that advertises lookup1 looks up unknown MAC addresses") {
  auto ours = host(1);
  CHECK_FALSE(std::get<Introduction>(read_introduction(to_features(ours))).looks_up);
  ours.looks_up = true;
  CHECK(to_features(ours).at("WeftExtensions") == "lookup1");
  CHECK(std::get<Introduction>(read_introduction(to_features(ours))).looks_up);
}

TEST_CASE("intro: a dialer names the link that it replaces, or says that it only checks") {
  auto ours = host(1);
  CHECK_FALSE(std::get<Introduction>(read_introduction(to_features(ours))).replaces);
  ours.replaces = 0;
  ours.is_check = true;
  CHECK(to_features(ours).at("WeftExtensions") == "replaces=0 check1");
  CHECK(std::get<Introduction>(read_introduction(to_features(ours))).is_check);
  ours.replaces = UINT64_MAX;
  ours.is_check = false;
  auto features = to_features(ours);
  CHECK(features.at("WeftExtensions") == "replaces=18446744073709551615");
  CHECK(std::get<Introduction>(read_introduction(features)).replaces == UINT64_MAX);
  for (const char* bad : {"", "x", "-1", "18446744073709551616"}) {
    features["WeftExtensions"] = "replaces=" + std::string(bad);
    CHECK_FALSE(std::get<Introduction>(read_introduction(features)).replaces);
  }
}

TEST_CASE("intro: the prefix of pods is told only if there is one, and ignored if malformed") {
  auto ours = host(1);
  ours.delta = true;
  CHECK(to_features(ours).at("WeftExtensions") == "delta1");
  ours.pods6 = IpNet::parse("fd10:32::/64");
  auto features = to_features(ours);
  CHECK(features.at("WeftExtensions") == "delta1 pods6=fd10:32::/64");
  CHECK(std::get<Introduction>(read_introduction(features)).pods6 == ours.pods6);
  for (const char* bad : {"", "fd10::", "fd10::1/64", "10.0.0.0/8", "fd10::/129", "x"}) {
    features["WeftExtensions"] = "pods6=" + std::string(bad) + " delta1";
    const auto read = std::get<Introduction>(read_introduction(features));
    CHECK_FALSE(read.pods6);
    CHECK(read.delta);
  }
}

TEST_CASE("intro: encounter: over IPv6 a peer must say that it carries frames there") {
  const auto ours = host(1);
  auto theirs = host(2);
  const Encounter encounter{.ours = ours,
                            .theirs = theirs,
                            .local = *Endpoint::parse("[fd99::1]:6783"),
                            .remote = *Endpoint::parse("[fd99::2]:40000")};
  REQUIRE(check_encounter(encounter));
  CHECK(check_encounter(encounter)->reason.find("over IPv4 only") != std::string::npos);
  theirs.udp6 = true;
  theirs = std::get<Introduction>(read_introduction(to_features(theirs)));
  CHECK_FALSE(check_encounter(encounter));
}

TEST_CASE("intro: options: come back as sent; those that would need quoting are left out") {
  FeatureMap features{{"PeerNameFlavour", "mac"},
                      {"Name", "02:00:00:00:00:01"},
                      {"NickName", "a"},
                      {"UID", "1"},
                      {"ConnID", "1"}};
  Introduction ours = std::get<Introduction>(read_introduction(features));
  ours.options = {{"ipalloc-range6", "fd10:32::/96"}, {"dns-domain", "mesh.test."}};
  features = to_features(ours);
  features["WeftExtensions"] += " option:a=\"b option:c=d\npassword=x option:=e option:f= option:g";
  CHECK(std::get<Introduction>(read_introduction(features)).options == ours.options);
  for (int i = 0; i < 100; ++i)
    features["WeftExtensions"] += " option:o" + std::to_string(i) + "=1";
  CHECK(std::get<Introduction>(read_introduction(features)).options.size() == kMeshOptionsMax);
}

}  // namespace intro_test
