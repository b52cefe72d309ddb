// SPDX-License-Identifier: Apache-2.0
#include "router/io/http_address.h"

#include "io_test.h"

namespace http_address_test {

using namespace weft;
using namespace weft::io;

TEST_CASE("http address: parse: TCP and unix forms, and what is neither") {
  CHECK(HttpAddress::parse("127.0.0.1:6784")->text() == "127.0.0.1:6784");
  CHECK(HttpAddress::parse(":6782")->text() == "0.0.0.0:6782");
  CHECK(HttpAddress::parse("localhost:80")->text() == "127.0.0.1:80");
  CHECK(HttpAddress::parse("/run/weave.sock")->is_unix());
  CHECK(HttpAddress::parse("unix:///run/weave.sock")->text() == "/run/weave.sock");
  for (const std::string bad : {"", "6784", "127.0.0.1", "host:x", "run/weave.sock"}) {
    CAPTURE(bad);
    CHECK_FALSE(HttpAddress::parse(bad));
  }
  CHECK(HttpAddress::parse("/" + std::string(200, 'a')).error().code == Errc::too_large);
}

}  // namespace http_address_test
