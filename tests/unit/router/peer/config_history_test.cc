// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/config_history.h"

#include <doctest/doctest.h>

#include "base/rng.h"

namespace weft::trust::config_history_test {
namespace {

// The documents of one side of a partition.
struct Branch {
  const ConfigDocument& change(std::string text) {
    SeededRng rng(1);
    ConfigDocument next{.number = document.number + 1, .text = std::move(text)};
    sign(next, crypto::HostKeyPair::generate(rng));
    history.text = extend_history(history, document, next);
    return document = next;
  }
  bool has_undone(OwnChanges& own) const {
    own.on_held(document, &history);
    own = OwnChanges(own.write());
    return own.is_lost(ConfigKind::routes);
  }

  ConfigDocument document, history;
};

TEST_CASE("config history: a change that the winner does not build on is lost until the next one") {
  for (const std::size_t count : {1UL, 2UL, kHistoryMax}) {
    Branch here;
    here.change("common");
    Branch there = here;
    OwnChanges own;
    own.on_signed(here.change("ours"));
    CHECK_FALSE(here.has_undone(own));
    for (std::size_t i = 0; i < count; ++i) {
      here.change("a successor");
      there.change("theirs");
    }
    CHECK_FALSE(here.has_undone(own));
    CHECK(there.has_undone(own));
    CHECK(there.has_undone(own));
    there.change("next");
    CHECK_FALSE(there.has_undone(own));
  }
}

TEST_CASE("config history: neither the same text nor an unknown history is a loss") {
  Branch here, there;
  OwnChanges own;
  own.on_signed(here.change("ours"));
  there.change("theirs");
  own.on_held(there.change("by an older version"), &here.history);
  CHECK_FALSE(own.is_lost(ConfigKind::routes));
  there.change("ours");
  CHECK_FALSE(there.has_undone(own));
  there.change("later");
  CHECK_FALSE(there.has_undone(own));
}

}  // namespace
}  // namespace weft::trust::config_history_test
