// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/domain_name.h"

#include <doctest/doctest.h>

namespace domain_name_test {

using namespace weft::dns;

TEST_CASE("domain name: what can be asked for is one, and nothing else") {
  for (const char* good : {"web.", "web.weave.local.", "my_app-1.weave.local.", "b\xc3\xbcro."})
    CHECK(is_domain_name(good));
  const std::string label(63, 'a');
  CHECK(is_domain_name(label + "."));
  CHECK(is_domain_name(label + "." + label + "." + label + "." + std::string(61, 'b') + "."));
  for (const std::string& bad :
       {std::string(), std::string("."), std::string("web"), std::string("a..b."),
        std::string(".web."), std::string("a b."), std::string("a\\b."), std::string("a\nb."),
        "a" + label + ".", label + "." + label + "." + label + "." + std::string(62, 'b') + "."})
    CHECK_FALSE(is_domain_name(bad));
}

TEST_CASE("domain name: below: whole labels count") {
  CHECK(is_below("web.weave.local.", "weave.local."));
  CHECK(is_below("a.b.weave.local.", "weave.local."));
  CHECK_FALSE(is_below("weave.local.", "weave.local."));
  CHECK_FALSE(is_below("notweave.local.", "weave.local."));
  CHECK(without_domain("web.weave.local.", "weave.local.") == "web");
  CHECK(without_domain("web.example.", "weave.local.") == "web.example.");
  CHECK_FALSE(is_below("local.", "weave.local."));
}

TEST_CASE("domain name: forms: a dot ends it, case does not matter, one label is one") {
  CHECK(with_dot("web") == "web.");
  CHECK(with_dot("web.") == "web.");
  CHECK(lower_case("WeB.Weave.LOCAL.") == "web.weave.local.");
  CHECK(has_one_label("web."));
  for (const char* other : {".", "a.b.", ""})
    CHECK_FALSE(has_one_label(other));
}

}  // namespace domain_name_test
