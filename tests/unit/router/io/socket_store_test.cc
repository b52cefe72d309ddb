// SPDX-License-Identifier: Apache-2.0
#include "router/io/socket_store.h"

#include <doctest/doctest.h>

#include "router/io/udp.h"
#include "tests/unit/router/io/io_test.h"

namespace weft::io::socket_store_test {

TEST_CASE("socket store: a kept port stays bound between two users, until it is dropped") {
  EventLoop loop;
  SocketStore store("");
  const Endpoint any{.ip = *Ipv4Addr::parse("127.0.0.1"), .port = 0};
  const Endpoint at = UdpSocket::open(loop, any).value()->endpoint();
  REQUIRE(UdpSocket::open(loop, at, &store).has_value());
  CHECK_FALSE(UdpSocket::open(loop, at).has_value());
  CHECK(UdpSocket::open(loop, at, &store).has_value());
  store.drop_all_but({at});
  CHECK_FALSE(UdpSocket::open(loop, at).has_value());
  store.drop_all_but({});
  CHECK(UdpSocket::open(loop, at).has_value());
}

}  // namespace weft::io::socket_store_test
