// SPDX-License-Identifier: Apache-2.0
// ADD, DEL and STATUS with a scripted weave-npc: no packet before a pod's policies are in force.
#include <mutex>

#include "world.h"

using namespace weft;
using namespace weft::cni;

namespace {

// Listens where the configuration says; what it was asked, and an answer that may change.
class FakeNpc {
 public:
  using Look = std::function<void(const HttpRequest&)>;

  explicit FakeNpc(const std::string& socket, Look look = {}) : look_(std::move(look)) {
    auto server = io::HttpServer::listen(loop_, *io::HttpAddress::parse(socket),
                                         [this](auto exchange) { serve(exchange); });
    REQUIRE(server);
    server_ = std::move(*server);
    thread_ = std::thread([this] { loop_.run(); });
  }
  FakeNpc(const FakeNpc&) = delete;
  FakeNpc& operator=(const FakeNpc&) = delete;
  ~FakeNpc() {
    loop_.post([this] {
      silent_.clear();
      server_.reset();
      loop_.stop();
    });
    thread_.join();
  }

  // `times`: how many requests to refuse. `why`: the text of the refusal.
  void refuse(int times, const std::string& why) {
    const std::lock_guard lock(mutex_);
    refusals_ = times;
    why_ = why;
  }
  void fall_silent() {
    const std::lock_guard lock(mutex_);
    answers_ = false;
  }
  std::vector<std::string> asked() {
    const std::lock_guard lock(mutex_);
    return asked_;
  }

 private:
  void serve(const std::shared_ptr<io::HttpExchange>& exchange) {
    const std::lock_guard lock(mutex_);
    const HttpRequest& request = exchange->request();
    std::string text = request.method + " " + request.path;
    for (const auto& [name, value] : request.parameters)
      text += " " + name + "=" + value;
    asked_.push_back(text);
    if (look_) look_(request);
    if (!answers_) return silent_.push_back(exchange);
    const bool refused = request.method != "DELETE" && refusals_ > 0;
    if (refused) --refusals_;
    exchange->reply({.status = refused ? 503U : 200U, .body = refused ? why_ + "\n" : ""});
  }

  Look look_;
  io::EventLoop loop_;
  std::unique_ptr<io::HttpServer> server_;
  std::thread thread_;
  std::mutex mutex_;
  std::vector<std::string> asked_;
  std::vector<std::shared_ptr<io::HttpExchange>> silent_;
  int refusals_ = 0;
  std::string why_;
  bool answers_ = true;
};

struct PolicyWorld : World {
  FakeDaemon daemon{socket()};
  std::string npc = dir.path() + "/npc.sock";
  std::string conf = config("1.1.0", R"("policySocket": ")" + npc + "\"");

  PolicyWorld() {
    give_bridge("10.32.0.200/12");
    timeouts.policy = std::chrono::milliseconds(500);
    variables["CNI_ARGS"] = "K8S_POD_NAMESPACE=x;K8S_POD_NAME=web-0;K8S_POD_UID=u-1";
  }
};

}  // namespace

TEST_CASE("cni policy: ADD: weave-npc hears of the pod before its link is up, DEL tells it too") {
  if (!can_make_namespaces()) return;
  PolicyWorld world;
  std::vector<bool> up;
  FakeNpc npc(world.npc, [&](const HttpRequest& request) {
    if (request.method != "POST") return;
    const auto scope = net::NetNsScope::enter(world.host).value();
    auto nl = net::Netlink::open().value();
    up.push_back(net::find_link(nl, request.parameter("link").value())->up);
  });
  const Reply added = world.call("ADD", world.conf);
  REQUIRE_MESSAGE(added.exit_code == 0, added.out);
  CHECK(up == std::vector{false});
  CHECK(world.call("STATUS", world.conf).exit_code == 0);
  CHECK(world.call("DEL", world.conf).exit_code == 0);
  CHECK(npc.asked() ==
        std::vector<std::string>{
            "POST /pod namespace=x name=web-0 uid=u-1 link=vethwepl0123456 address=10.32.0.1",
            "DELETE /pod link=vethwepl0123456"});
}

TEST_CASE("cni policy: ADD: waits for one that is not ready yet, and not for ever") {
  if (!can_make_namespaces()) return;
  PolicyWorld world;
  FakeNpc npc(world.npc);
  npc.refuse(2, "policies are not listed yet");
  CHECK(world.call("ADD", world.conf).exit_code == 0);
  CHECK(world.call("DEL", world.conf).exit_code == 0);
  npc.refuse(1000, "policies are not listed yet");
  const auto refused = parse_reply(world.call("ADD", world.conf));
  CHECK(refused["code"] == 11);
  CHECK(std::string(refused["msg"])
            .find("NetworkPolicy for x/web-0 is not ready: policies are not "
                  "listed yet") != std::string::npos);
  CHECK(world.traces().empty());
  CHECK(world.daemon.held().empty());
  CHECK(npc.asked().back() == "DELETE /pod link=vethwepl0123456");
  CHECK(world.call("STATUS", world.conf).exit_code == 0);
}

TEST_CASE("cni policy: without weave-npc no pod gets a link, and every pod is removed") {
  if (!can_make_namespaces()) return;
  PolicyWorld world;
  for (const bool hangs : {false, true}) {
    std::optional<FakeNpc> npc(std::in_place, world.npc);
    REQUIRE(world.call("ADD", world.conf).exit_code == 0);
    npc->fall_silent();
    if (!hangs) npc.reset();
    CHECK(world.call("DEL", world.conf).exit_code == 0);
    const auto start = std::chrono::steady_clock::now();
    CHECK(parse_reply(world.call("ADD", world.conf))["code"] == 11);
    CHECK(std::chrono::steady_clock::now() - start >= world.timeouts.policy);
    // A failure would have the node's running pods evicted.
    CHECK(world.call("STATUS", world.conf).exit_code == 0);
    CHECK(world.traces().empty());
  }
}

TEST_CASE(
    "cni policy: nobody is asked for a container that is no pod, or unless it is configured") {
  if (!can_make_namespaces()) return;
  PolicyWorld world;
  CHECK(world.call("ADD", config("1.0.0")).exit_code == 0);
  CHECK(world.call("DEL", config("1.0.0")).exit_code == 0);
  world.variables.erase("CNI_ARGS");
  CHECK(world.call("ADD", world.conf).exit_code == 0);
  CHECK(world.call("DEL", world.conf).exit_code == 0);
  world.variables["CNI_ARGS"] = "IgnoreUnknown=1;K8S_POD_NAME=web";  // podman's
  CHECK(world.call("ADD", world.conf).exit_code == 0);
}

TEST_CASE("cni policy: ADD: weave-npc hears that a pod may have addresses behind it") {
  if (!can_make_namespaces()) return;
  PolicyWorld world;
  FakeNpc npc(world.npc);
  const std::string conf =
      config("1.1.0", R"("antiSpoofing": false, "policySocket": ")" + world.npc + "\"");
  REQUIRE(world.call("ADD", conf).exit_code == 0);
  CHECK(npc.asked().at(0).ends_with(" router=true"));
}
