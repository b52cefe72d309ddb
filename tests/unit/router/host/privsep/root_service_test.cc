// SPDX-License-Identifier: Apache-2.0
#include <array>
#include <filesystem>

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/socket.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"
#include "router/daemon/docker/docker_objects.h"
#include "router/daemon/privsep/weaver_service.h"
#include "router/io/unix_socket.h"

namespace weft::daemon {
namespace {

namespace fs = std::filesystem;
using os::RootMessage;
using os::RootRequest;

// weaver's service, with all its paths in a temporary directory.
struct Helper {
  Helper() {
    REQUIRE(::mkdtemp(directory.data()) != nullptr);
    options.db_prefix = directory + "/weave";
    options.cni_state_dir = directory + "/cni";
    options.config_file = directory + "/weaver.conf";
    options.docker_api = directory + "/docker.sock";
    fs::create_directories(directory + "/cni/attached");
    for (const char* name : {"/admin.key", "/weaver.conf", "/cni/attached/c1"})
      REQUIRE(os::create_file(directory + name, "text", 0600).has_value());
  }
  ~Helper() { fs::remove_all(directory); }

  RootMessage ask(RootRequest request, RootMessage message) const {
    message.code = static_cast<int>(request);
    return weaver_service(options, options.db_prefix + "weft.db").answer(message);
  }
  RootMessage on(RootRequest request, const std::string& name) const {
    return ask(request, {.texts = {directory + name}});
  }
  int open(const std::string& name, unsigned flags) const {
    return ask(RootRequest::open_file, {.numbers = {flags, 06777}, .texts = {directory + name}})
        .code;
  }

  std::string directory = "/tmp/weft-privsep-XXXXXX";
  Options options;
};

std::string read_to_end(const UniqueFd& socket) {
  ::fcntl(socket.value(), F_SETFL, 0);
  std::array<char, 4096> text{};
  const ssize_t size = ::recv(socket.value(), text.data(), text.size(), MSG_WAITALL);
  return {text.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

// What a fake Docker and the daemon each receive.
std::pair<std::string, std::string> through_proxy(const std::string& request,
                                                  const std::string& body) {
  const Helper helper;
  const UniqueFd listener = io::bind_unix(helper.options.docker_api);
  const UniqueFd daemon = helper.on(RootRequest::connect_unix, "/docker.sock").take_fd();
  const UniqueFd docker(::accept(listener.value(), nullptr, nullptr));
  REQUIRE(os::send_all(docker.value(), as_bytes("HTTP/1.1 200 OK\r\n\r\n" + body)));
  ::shutdown(docker.value(), SHUT_WR);
  REQUIRE(os::send_all(daemon.value(), as_bytes(request + " HTTP/1.1\r\nUpgrade: tcp\r\n\r\n")));
  return {read_to_end(docker), read_to_end(daemon)};
}

}  // namespace

TEST_CASE("root helper: a message has its documented layout, and a limit") {
  const RootMessage message{.code = 3, .numbers = {7}, .texts = {"ab"}};
  CHECK(to_hex(os::write_root_message(message)) == "0003000000010000000000000007000000026162");
  std::array<int, 2> pair{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair.data()) == 0);
  const UniqueFd from(pair[0]);
  const UniqueFd to(pair[1]);
  for (const std::size_t limit : {20U, 19U}) {
    REQUIRE(os::send_root_message(from.value(), message).has_value());
    CHECK(os::receive_root_message(to.value(), limit).has_value() == (limit == 20));
  }
}

TEST_CASE("root helper: only the listed files open, each in its own way") {
  const Helper helper;
  for (const char* name : {"/weaver.conf", "/cni/attached/c1"}) {
    CHECK(helper.open(name, O_RDONLY | O_TRUNC) == 0);
    CHECK(helper.open(name, O_RDWR) == EACCES);
    CHECK(helper.on(RootRequest::remove_file, name).code == EACCES);
    CHECK(os::text_or_empty(helper.directory + name) == "text");
  }
  for (const char* name : {"/admin.key", "/cni/attached/../../admin.key", "/cni/attached/.."})
    CHECK(helper.open(name, O_RDONLY) == EACCES);
  CHECK(helper.on(RootRequest::open_namespace, "/admin.key").code == ENOENT);
  CHECK(helper.open("/weaveweft-kube.json", O_RDWR | O_CREAT) == EACCES);
  REQUIRE(helper.open("/weaveweft.db", O_RDWR | O_CREAT) == 0);
  const std::string state = helper.directory + "/weaveweft.db";
  const std::string key = helper.directory + "/admin.key";
  CHECK(os::stat_file(state)->st_mode == (S_IFREG | 0600));
  CHECK(helper.ask(RootRequest::rename_file, {.texts = {key, state}}).code == EACCES);
  CHECK(helper.ask(RootRequest::rename_file, {.texts = {state, key}}).code == EACCES);
  CHECK(helper.ask(RootRequest::rename_file, {.texts = {state, state + ".damaged"}}).code == 0);
}

TEST_CASE("root helper: symbolic links in the state directory are not followed") {
  const Helper helper;
  const UniqueFd docker = io::bind_unix(helper.options.docker_api);
  fs::create_symlink("admin.key", helper.directory + "/weaveweft.guard");
  fs::create_symlink("docker.sock", helper.directory + "/npc.sock");
  CHECK(helper.open("/weaveweft.guard", O_RDONLY) == ELOOP);
  CHECK(helper.on(RootRequest::connect_unix, "/npc.sock").code == EACCES);
  CHECK(helper.on(RootRequest::connect_unix, "/./docker.sock").code == EACCES);
  CHECK(helper.on(RootRequest::listen_unix, "/docker.sock").code == EACCES);
}

TEST_CASE("root helper: unknown and malformed requests are refused") {
  const Helper helper;
  CHECK(helper.ask(static_cast<RootRequest>(200), {}).code == EPERM);
  CHECK(helper.ask(RootRequest::open_file, {}).code == EINVAL);
  CHECK(helper.ask(RootRequest::open_netlink, {.numbers = {0}}).code == EINVAL);
  CHECK(helper.ask(RootRequest::find_port_holder, {.texts = {"nowhere"}}).code == EINVAL);
}

TEST_CASE("root helper: Docker receives only the fixed queries") {
  for (const char* request : {"POST /containers/create", "DELETE /networks", "GET /secrets",
                              "GET /containers/ab/archive", "GET /containers/../json"}) {
    const auto [docker, daemon] = through_proxy(request, "{}");
    CHECK(docker.empty());
    CHECK(daemon.starts_with("HTTP/1.1 403"));
  }
}

TEST_CASE("root helper: Docker's answers and events lose the containers' secrets") {
  const auto [docker, daemon] = through_proxy(
      "GET /containers/ab/json",
      R"({"Id":"ab","New":"x","Config":{"Env":["A=x"],"Labels":{"b":"x","Name":"x"}}})");
  CHECK(docker.starts_with("GET /containers/ab/json HTTP/1.1\r\n"));
  CHECK(docker.find("Upgrade") == std::string::npos);
  CHECK(daemon.ends_with(R"({"Config":{"Labels":{}},"Id":"ab"})"));
  const std::string event = R"({"Actor":{"ID":"ab","Attributes":{"b":"x"}}})";
  CHECK(through_proxy("GET " + docker_events_target(), event + "\n")
            .second.ends_with("\r\n{\"Actor\":{\"ID\":\"ab\"}}\n"));
}

}  // namespace weft::daemon
