// SPDX-License-Identifier: Apache-2.0
// Names of Docker's containers, from a Docker that is played by a table of answers.
#include "router/daemon/docker/docker_names.h"

#include <array>
#include <cstdlib>
#include <filesystem>
#include <map>

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "router/daemon/docker/docker_watch.h"
#include "tests/unit/router/daemon/fake_names.h"
#include "tests/unit/router/io/io_test.h"

namespace weft::daemon::docker_names_test {
namespace {

const PeerName kSelf = PeerName::from_u48(0x7a0000000001);
const std::string kWeb(64, 'a'), kGone(64, 'b');

std::string container(const std::string& id, const std::string& name) {
  return R"({"Id":")" + id + R"(","Name":"/)" + name +
         R"(","NetworkSettings":{"Networks":{"weave":{"IPAddress":"10.40.1.2"}}}})";
}

struct PlayedDocker {
  PlayedDocker() {
    std::string pattern = std::filesystem::temp_directory_path() / "wf-docker-XXXXXX";
    directory = ::mkdtemp(pattern.data());
    sockaddr_un at{.sun_family = AF_UNIX, .sun_path = {}};
    (directory + "/docker.sock").copy(at.sun_path, sizeof at.sun_path - 1);
    REQUIRE(::bind(listener, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
    REQUIRE(::listen(listener, SOMAXCONN) == 0);
  }
  PlayedDocker(const PlayedDocker&) = delete;
  PlayedDocker& operator=(const PlayedDocker&) = delete;
  ~PlayedDocker() {
    for (const int fd : clients)
      ::close(fd);
    ::close(listener);
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  }

  // By hand, because HttpServer cannot leave the stream of events open.
  void serve() {
    if (const int fd = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK); fd >= 0)
      clients.push_back(fd);
    for (const int fd : clients) {
      std::array<char, 4096> request{};
      if (::read(fd, request.data(), request.size() - 1) <= 0) continue;
      const std::string target = std::string(request.data()).substr(std::string("GET ").size());
      const std::string path = target.substr(0, target.find_first_of("? "));
      ++asked[path];
      const HttpResponse answer =
          answers.contains(path) ? answers[path] : HttpResponse{.status = 404};
      const std::size_t size = answer.body.size() + (path == "/events" ? 1 : 0);
      const std::string text = "HTTP/1.1 " + std::to_string(answer.status) +
                               " X\r\nContent-Length: " + std::to_string(size) + "\r\n\r\n" +
                               answer.body;
      REQUIRE(::write(fd, text.data(), text.size()) == std::ssize(text));
    }
  }
  bool serve_until(const std::function<bool()>& holds) {
    return io::run_until(loop, [&] {
      serve();
      return holds();
    });
  }

  DockerWatch follow() {
    given.emplace(names, kSelf);
    return DockerWatch(
        {.loop = loop,
         .api = directory + "/docker.sock",
         .scope = {.range = Cidr::parse("10.32.0.0/12")->range(), .domain = names.domain()},
         .recall = [this] { return given->containers(); },
         .on_container = [this](const std::string& id,
                                const DockerContainer& one) { given->set(id, one.names); },
         .on_networks =
             [] {
             }});
  }
  // "web.weave.local. 10.40.1.2"
  std::vector<std::string> living() const {
    std::vector<std::string> out;
    for (const dns::Entry& entry : names.entries())
      if (entry.alive()) out.push_back(entry.name + " " + entry.address.text());
    return out;
  }

  io::EventLoop loop;
  std::string directory;
  int listener = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
  std::vector<int> clients;
  std::map<std::string, HttpResponse> answers{{"/networks", {.status = 200, .body = "[]"}}};
  std::map<std::string, int> asked;
  fake::FakeNames names{kSelf};
  std::optional<DockerNames> given;
};

}  // namespace

TEST_CASE("docker: following: all are compared at the connection, and others' names stay") {
  PlayedDocker docker;
  const Ipv4Addr address = *Ipv4Addr::parse("10.40.1.9");
  // An earlier run has given one, and an operator another.
  REQUIRE(docker.names.table.add(kGone + ":docker", address, "gone.weave.local.").has_value());
  REQUIRE(docker.names.table.add(kGone, address, "mine.weave.local.").has_value());
  docker.answers["/events"] = {.status = 200, .body = "\n"};
  docker.answers["/containers/json"] = {.status = 200, .body = "[" + container(kWeb, "web") + "]"};
  docker.answers["/containers/" + kWeb + "/json"] = {.status = 200, .body = container(kWeb, "web")};
  const DockerWatch following = docker.follow();
  const std::vector<std::string> wanted{"mine.weave.local. 10.40.1.9",
                                        "web.weave.local. 10.40.1.2"};
  CHECK(docker.serve_until([&] { return docker.living() == wanted; }));
  docker.given->keep_only({});
  CHECK(docker.living() == std::vector<std::string>{"mine.weave.local. 10.40.1.9"});
}

TEST_CASE("docker: following: an event has its container asked for") {
  PlayedDocker docker;
  docker.answers["/events"] = {.status = 200,
                               .body = R"({"Type":"container","Actor":{"ID":")" + kWeb + "\"}}\n"};
  docker.answers["/containers/json"] = {.status = 200, .body = "[]"};
  docker.answers["/containers/" + kWeb + "/json"] = {.status = 200, .body = container(kWeb, "web")};
  const DockerWatch following = docker.follow();
  const std::vector<std::string> wanted{"web.weave.local. 10.40.1.2"};
  CHECK(docker.serve_until([&] { return docker.living() == wanted; }));
}

TEST_CASE("docker: following: hostile: senseless answers change nothing") {
  PlayedDocker docker;
  REQUIRE(
      docker.names.table.add(kGone + ":docker", *Ipv4Addr::parse("10.40.1.9"), "a.weave.local."));
  docker.answers["/events"] = {.status = 200, .body = "{}\nwords\n"};
  docker.answers["/containers/json"] = {.status = 200, .body = "{"};
  docker.answers["/containers/" + kGone + "/json"] = {.status = 500, .body = "no"};
  const DockerWatch following = docker.follow();
  CHECK(docker.serve_until([&] { return docker.asked["/containers/json"] > 0; }));
  const TimePoint end = docker.loop.now() + std::chrono::milliseconds(50);
  CHECK(docker.serve_until([&] { return docker.loop.now() >= end; }));
  CHECK(docker.living() == std::vector<std::string>{"a.weave.local. 10.40.1.9"});
}

TEST_CASE("docker: names: default hostnames yield to other names on a crowded host") {
  fake::FakeNames names{kSelf};
  DockerNames given(names, kSelf);
  const std::string hostname = kWeb.substr(0, 12) + ".weave.local.";
  const auto has_hostname = [&](DockerNames& by) {
    by.set(kWeb, {{Ipv4Addr{1}, "web.weave.local."}, {Ipv4Addr{1}, hostname, true}});
    return names.table.living().addresses(hostname) != nullptr;
  };
  CHECK(has_hostname(given));
  std::set<NamedAddress> many;
  while (std::ssize(many) < DockerNames::kChosenNamesMax)
    many.insert({Ipv4Addr{2}, std::to_string(many.size()) + ".weave.local."});
  given.set(kGone, many);
  CHECK_FALSE(has_hostname(given));
  DockerNames restarted(names, kSelf);
  CHECK_FALSE(has_hostname(restarted));
  many.erase(many.begin());
  restarted.set(kGone, many);
  CHECK(has_hostname(restarted));
}

}  // namespace weft::daemon::docker_names_test
