// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/password_history.h"

#include <doctest/doctest.h>

namespace weft::kube::password_history_test {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

// Restarts before every look at the Secret.
struct Restarting {
  Texts after(std::chrono::seconds time, Texts secret) {
    PasswordHistory history = PasswordHistory::parse(file);
    history.update(now += time, std::move(secret));
    file = history.text();
    return history.accepted();
  }
  std::chrono::sys_seconds now{1'800'000'000s};
  std::string file;
};

}  // namespace

TEST_CASE("password history: a replaced password counts for an hour, across restarts") {
  Restarting node;
  CHECK(node.after(0s, {"o n\ne"}) == Texts{"o n\ne"});
  CHECK(node.after(10s, {"two"}) == Texts{"two", "o n\ne"});
  CHECK(node.after(59min, {"two"}) == Texts{"two", "o n\ne"});
  CHECK(node.after(0s, {"three"}) == Texts{"three", "two", "o n\ne"});
  CHECK(node.after(1min, {"three"}) == Texts{"three", "two"});
  CHECK(node.after(0s, {"two"}) == Texts{"two", "three"});
  CHECK(node.after(1h, {"two"}) == Texts{"two"});
}

TEST_CASE("password history: a node that was off for long does not revive a replaced password") {
  Restarting node;
  node.after(0s, {"one"});
  CHECK(node.after(66min, {"two"}) == Texts{"two"});
}

TEST_CASE("password history: without a Secret the last password stays, and replaced ones expire") {
  Restarting node;
  CHECK(node.after(0s, {}).empty());
  node.after(0s, {"one"});
  node.after(0s, {"two"});
  CHECK(node.after(1min, {}) == Texts{"two", "one"});
  CHECK(node.after(100h, {}) == Texts{"two"});
}

TEST_CASE("password history: at most three passwords, those of the Secret first") {
  Restarting node;
  node.after(0s, {"a", "b"});
  CHECK(node.after(0s, {"c", "d"}) == Texts{"c", "d", "a"});
  CHECK(node.after(0s, {"c", "a"}) == Texts{"c", "a", "d"});
}

TEST_CASE("password history: damaged lines are skipped, and a far date is cut to an hour") {
  Restarting node{.file = "junk\ncurrent x YQ==\ncurrent 1 ?\nreplaced 9000000000000000000 Yg==\n"};
  CHECK(node.after(0s, {"c"}) == Texts{"c", "b"});
  CHECK(node.after(1h, {"c"}) == Texts{"c"});
}

}  // namespace weft::kube::password_history_test
