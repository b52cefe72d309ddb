// SPDX-License-Identifier: Apache-2.0
// What the kernel says of TCP sockets: its answers parsed, and those of real sockets on loopback.
#include "router/host/linux/tcp_sockets.h"

#include <algorithm>
#include <array>
#include <cstring>

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

using namespace weft;
using namespace weft::linux_net;

namespace {

constexpr std::size_t kInfoSize = 216;

// One answer, in the host's order: as x86 and arm64 have it.
struct Answer {
  std::uint8_t family = AF_INET, state = 1, repeated = 0;
  std::string source = "0a200005 00000000 00000000 00000000";
  std::string target = "0a280003 00000000 00000000 00000000";
  std::size_t info_size = kInfoSize;

  Bytes message() const {
    Bytes info(info_size);
    const auto put = [&](std::size_t at, std::uint64_t value, std::size_t size) {
      if (at + size <= info.size()) std::memcpy(info.data() + at, &value, size);
    };
    put(68, 250, 4);
    put(120, 1000, 8);
    put(128, 20, 8);
    put(200, 1100, 8);
    put(208, 100, 8);
    std::string hex = "00000000 1200 0200 00000000 00000000";  // length, type 18, multipart
    hex += " " + to_hex(std::array{Byte{family}, Byte{state}, Byte{0}, Byte{repeated}});
    hex += " 9c40 1538 " + source + target;  // ports 40000 and 5432
    hex += " 00000000 07000000 01000000";    // interface, cookie
    hex += std::string(40, '0');             // expires … inode
    std::erase(hex, ' ');
    Bytes out = from_hex(hex).value();
    const auto size = static_cast<std::uint16_t>(4 + info.size());
    const std::array<std::uint16_t, 2> head{size, 2};  // INET_DIAG_INFO
    append(out, std::as_bytes(std::span(head)));
    append(out, info);
    out.resize((out.size() + 3) / 4 * 4);
    const auto length = static_cast<std::uint32_t>(out.size());
    std::memcpy(out.data(), &length, sizeof length);
    return out;
  }
};

}  // namespace

TEST_CASE("tcp sockets: an answer of the kernel is a socket with what it carried") {
  const auto socket = parse_tcp_socket(Answer{}.message());
  REQUIRE(socket);
  CHECK(socket->local.text() == "10.32.0.5:40000");
  CHECK(socket->remote.text() == "10.40.0.3:5432");
  CHECK(socket->id == 0x100000007);
  CHECK(socket->carried == 1020);
  CHECK(socket->sent == 1100);
  CHECK(socket->sent_again == 100);
  CHECK(socket->round_trip.count() == 250);
  CHECK(!socket->listens);
  CHECK(socket->unanswered == 0);
}

TEST_CASE("tcp sockets: one of IPv6 that speaks IPv4 has that family's addresses") {
  Answer answer{.family = AF_INET6,
                .source = "00000000 00000000 0000ffff 0a200005",
                .target = "00000000 00000000 0000ffff 0a280003"};
  CHECK(parse_tcp_socket(answer.message())->remote.text() == "10.40.0.3:5432");
  answer.target = "fe800000 00000000 00000000 00000001";
  CHECK(parse_tcp_socket(answer.message())->remote.text() == "[fe80::1]:5432");
  answer.state = 10;  // it listens
  CHECK(parse_tcp_socket(answer.message())->listens);
}

TEST_CASE("tcp sockets: a client whose first packet is repeated waits for an answer") {
  CHECK(parse_tcp_socket(Answer{.state = 2, .repeated = 3}.message())->unanswered == 3);
  CHECK(parse_tcp_socket(Answer{.state = 1, .repeated = 3}.message())->unanswered == 0);
}

TEST_CASE("tcp sockets: an older kernel's shorter struct leaves numbers out, no length harms") {
  CHECK(parse_tcp_socket(Answer{.info_size = 192}.message())->sent == 0);
  CHECK(parse_tcp_socket(Answer{.info_size = 0}.message())->carried == 0);
  const Bytes whole = Answer{}.message();
  for (std::size_t size = 0; size < whole.size(); size += 4)
    CHECK(!parse_tcp_socket(ByteView(whole).first(size)));
}

TEST_CASE("tcp sockets: both ends of a connection on loopback are listed, with their bytes") {
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in at{.sin_family = AF_INET, .sin_port = 0, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof at;
  REQUIRE(::bind(listener, reinterpret_cast<sockaddr*>(&at), size) == 0);
  REQUIRE(::listen(listener, 1) == 0);
  REQUIRE(::getsockname(listener, reinterpret_cast<sockaddr*>(&at), &size) == 0);
  const int client = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  REQUIRE(::connect(client, reinterpret_cast<sockaddr*>(&at), size) == 0);
  const int server = ::accept(listener, nullptr, nullptr);
  const std::array<char, 1000> bytes{};
  REQUIRE(::send(client, bytes.data(), bytes.size(), 0) == 1000);
  std::array<char, 1000> read{};
  REQUIRE(::recv(server, read.data(), read.size(), MSG_WAITALL) == 1000);

  const auto sockets = list_tcp_sockets(NetNs::current().value());
  if (!sockets) {
    MESSAGE("skipped: no sock_diag here: " << to_string(sockets.error()));
  } else {
    const std::uint16_t port = ntohs(at.sin_port);
    const auto count = [&](auto condition) {
      return std::ranges::count_if(*sockets, condition);
    };
    CHECK(count([&](const TcpSocket& s) { return s.listens && s.local.port == port; }) == 1);
    CHECK(count([&](const TcpSocket& s) { return s.local.port == port && s.carried == 1000; }) ==
          1);
    CHECK(count([&](const TcpSocket& s) { return s.remote.port == port && s.sent == 1000; }) == 1);
  }
  for (const int fd : {listener, client, server})
    ::close(fd);
}
