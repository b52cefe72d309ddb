// SPDX-License-Identifier: Apache-2.0
#include "router/dns/server.h"

#include "world.h"

namespace server_test {

using namespace weft;
using namespace weft::dns;
using namespace std::chrono_literals;

namespace {

constexpr Ipv4Addr kWebAddress{0x0a200001}, kElsewhere{0xc0a80001};

struct World {
  explicit World(std::optional<Cidr> clients = std::nullopt) {
    names.add("web.weave.local.", kWebAddress);
    at = free_for_udp_and_tcp(loop);
    const auto opened = server.open(at, clients);
    REQUIRE(opened.has_value());
  }

  Bytes ask(const Bytes& message) {
    Bytes got;
    const auto socket = io::UdpSocket::open(loop, io::kAnyPort).value();
    socket->start(
        [&](std::span<const io::ReceivedDatagram> batch) { got = to_bytes(batch.front().bytes); });
    const io::OutgoingDatagram datagram{.to = at, .from = {}, .bytes = message};
    socket->send({&datagram, 1}, nullptr);
    REQUIRE(io::run_until(loop, [&] { return !got.empty(); }));
    return got;
  }

  std::unique_ptr<io::TcpStream> connect(io::TcpStream::Handlers handlers) {
    std::unique_ptr<io::TcpStream> stream;
    connector.connect({.to = at, .from = {}}, [&](auto done) { stream = std::move(done).value(); });
    REQUIRE(io::run_until(loop, [&] { return stream != nullptr; }));
    stream->start(std::move(handlers));
    return stream;
  }

  io::EventLoop loop;
  SeededRng rng{1};
  dns::Directory names;
  dns::Zone zone{{}, names, rng};
  MockServer other{loop, addresses({kElsewhere})};
  Upstream upstream{{.loop = loop,
                     .rng = rng,
                     .servers = [this] { return Upstream::Servers{other.at()}; },
                     .patience = 5s}};
  Server server{{.loop = loop, .zone = zone, .upstream = upstream}};
  io::TcpConnector connector{loop};
  Endpoint at;
};

}  // namespace

TEST_CASE("name server: UDP: own names are answered, others by another server, and counted") {
  World world;
  CHECK(to_hex(world.ask(question(kWeb))).ends_with("00040a200001"));
  CHECK(to_hex(world.ask(question(kExample))).ends_with("0004c0a80001"));
  CHECK(world.server.counters().local == 1);
  CHECK(world.server.counters().forwarded == 1);
  CHECK(world.server.endpoints() == std::vector{world.at});
}

TEST_CASE("name server: strangers learn our full names, and are refused others") {
  World world(Cidr::parse("10.32.0.0/12"));
  const std::string full = "03776562057765617665056c6f63616c00";  // web.weave.local
  CHECK(to_hex(world.ask(question(full))).ends_with("00040a200001"));
  CHECK(dns::rcode_of(world.ask(question(kWeb))) == dns::Rcode::refused);
  CHECK(dns::rcode_of(world.ask(question(kExample))) == dns::Rcode::refused);
  CHECK(world.other.asked == 0);
}

TEST_CASE("name server: TCP: questions in a row are answered, of both kinds") {
  World world;
  MessageReader reader;
  std::vector<std::string> got;  // in hex: an optimizing g++ 12 warns wrongly when it sorts Bytes
  const auto stream = world.connect({.on_data =
                                         [&](ByteView bytes) {
                                           reader.feed(bytes);
                                           while (const auto message = reader.next())
                                             got.push_back(to_hex(*message));
                                         },
                                     .on_closed = nullptr,
                                     .on_drained = nullptr});
  Bytes all = framed(question(kExample, 1));
  append(all, framed(question(kWeb, 2)));
  append(all, framed(question(kWeb, 3)));
  for (const Byte one : all)
    REQUIRE(stream->write({&one, 1}).has_value());
  REQUIRE(io::run_until(world.loop, [&] { return got.size() == 3; }));
  std::sort(got.begin(), got.end());
  CHECK(got[0].ends_with("0004c0a80001"));
  CHECK(got[2].ends_with("00040a200001"));
}

TEST_CASE("name server: TCP: a client that sends no question, or too many at once, is cut off") {
  World world;
  Bytes flood;
  for (int i = 0; i < 300; ++i)
    append(flood, framed(question(kWeb)));
  for (const Bytes& sent : {framed(as_bytes("nonsense")), flood}) {
    bool closed = false;
    const auto stream = world.connect({.on_data = [](ByteView) {},
                                       .on_closed = [&](const Error&) { closed = true; },
                                       .on_drained = nullptr});
    REQUIRE(stream->write(sent).has_value());
    CHECK(io::run_until(world.loop, [&] { return closed; }));
  }
  CHECK_FALSE(world.ask(question(kWeb)).empty());
}

TEST_CASE("name server: TCP: one client holds few connections, and loses idle ones") {
  World world;
  std::size_t closed = 0;
  std::vector<std::unique_ptr<io::TcpStream>> held;
  for (std::size_t i = 0; i <= kConnectionsOfOneClientMax; ++i) {
    held.push_back(world.connect({.on_data = [](ByteView) {},
                                  .on_closed = [&](const Error&) { ++closed; },
                                  .on_drained = nullptr}));
  }
  CHECK(io::run_until(world.loop, [&] { return closed == 1; }));
  const TimePoint start = world.loop.now();
  CHECK(io::run_until(world.loop, [&] { return closed == held.size(); }));
  CHECK(world.loop.now() - start < kIdleMax + 3s);
}

TEST_CASE("name server: an address that is taken is not opened, and one that was closed is free") {
  World world;
  Server second({.loop = world.loop, .zone = world.zone, .upstream = world.upstream});
  const auto taken = second.open(world.at, std::nullopt);
  REQUIRE_FALSE(taken.has_value());
  CHECK(taken.error().code == Errc::conflict);
  world.server.close(world.at);
  const auto opened = second.open(world.at, std::nullopt);
  CHECK_MESSAGE(opened.has_value(), to_string(opened.error()));
}

}  // namespace server_test
