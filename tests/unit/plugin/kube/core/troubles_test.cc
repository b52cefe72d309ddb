// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/troubles.h"

#include <doctest/doctest.h>

#include "tests/unit/plugin/kube/core/api_model.h"

namespace troubles_test {

using namespace weft;
using namespace weft::kube;
using namespace weft::kube::test;
using std::chrono::minutes;
using std::chrono::seconds;
using Sentences = std::vector<std::string>;

TEST_CASE("troubles: what stands for 20 seconds is told once for as long as it stands") {
  Troubles troubles;
  TimePoint now = at_seconds(100);
  const Conditions rings{Condition::problem("ring-conflict"_code, "two rings")};
  CHECK(troubles.on_report(now, rings).empty());
  CHECK(troubles.on_report(now + seconds(19), rings).empty());
  CHECK(troubles.on_report(now + seconds(20), rings) == Sentences{"two rings"});
  CHECK(troubles.on_report(now + minutes(30), rings).empty());
  CHECK(troubles.on_report(now + minutes(31), {}).empty());
  CHECK(troubles.on_report(now + minutes(32), rings).empty());
  CHECK(troubles.on_report(now + minutes(33), rings) == Sentences{"two rings"});
}

TEST_CASE("troubles: what comes and goes at once, and what we said ourselves, is not told") {
  Troubles troubles;
  TimePoint now = at_seconds(100);
  for (std::size_t i = 0; i < 10; ++i, now += minutes(1)) {
    const Conditions sentences{
        Condition::problem("kube-api-server"_code, "away"),
        Condition::advice("api-open"_code, "open"),
        Condition::problem("peer-unreachable"_code, "peer", std::to_string(i))};
    CHECK(troubles.on_report(now, sentences).empty());
  }
}

TEST_CASE("troubles: one that counts is the same whatever it has counted to") {
  Troubles troubles;
  TimePoint now = at_seconds(100);
  CHECK(troubles.on_report(now, {Condition::problem("notice"_code, "lost 3 times")}).empty());
  CHECK(troubles.on_report(now + minutes(1), {Condition::problem("notice"_code, "lost 5 times")}) ==
        Sentences{"lost 5 times"});
  CHECK(troubles.on_report(now + minutes(2), {Condition::problem("notice"_code, "lost 9 times")})
            .empty());
}

TEST_CASE("troubles: a node that is still starting is none, and one that stays away is") {
  Troubles troubles;
  TimePoint now = at_seconds(100);
  const Conditions away{Condition::problem("target-unreachable"_code, "refused", "10.0.0.9")};
  const std::set<IpAddr> starting{*Ipv4Addr::parse("10.0.0.9"), *Ipv4Addr::parse("10.0.0.7")};
  for (int minute = 0; minute < 10; ++minute)
    CHECK(troubles.on_report(now += minutes(1), away, starting).empty());
  const std::set<IpAddr> another{*Ipv4Addr::parse("10.0.0.90")};
  CHECK(troubles.on_report(now += minutes(1), away, another).empty());
  CHECK(troubles.on_report(now += minutes(1), away, another) == Sentences{"refused"});
}

TEST_CASE("troubles: of many at once ten are told in an hour") {
  Troubles troubles;
  TimePoint now = at_seconds(100);
  Conditions many;
  for (int i = 0; i < 25; ++i)
    many.push_back(Condition::problem("peer-unreachable"_code, "peer", std::to_string(i)));
  troubles.on_report(now, many);
  CHECK(troubles.on_report(now + minutes(1), many).size() == kTroublesTold);
  CHECK(troubles.on_report(now + minutes(59), many).empty());
  CHECK(troubles.on_report(now + minutes(62), many).size() == kTroublesTold);
}

}  // namespace troubles_test
