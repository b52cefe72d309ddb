// SPDX-License-Identifier: Apache-2.0
#include "router/client/host_servers.h"

#include <doctest/doctest.h>

using namespace weft;

TEST_CASE("host servers: those that a container reaches, two at most") {
  const auto texts = [](std::string_view resolv_conf) {
    std::string out;
    for (const Ipv4Addr server : host_servers::parse(resolv_conf))
      out += server.text() + " ";
    return out;
  };
  CHECK(texts("search example.test\nnameserver 192.0.2.1\nnameserver\t192.0.2.2 # second\r\n"
              "nameserver 192.0.2.3\n") == "192.0.2.1 192.0.2.2 ");
  CHECK(texts("nameserver 127.0.0.53\nnameserver 192.0.2.1") == "192.0.2.1 ");
  CHECK(texts("#nameserver 192.0.2.1\nnameservers 192.0.2.1\nnameserver fe80::1\nnameserver") ==
        "");
}
