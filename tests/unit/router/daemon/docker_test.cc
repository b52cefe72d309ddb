// SPDX-License-Identifier: Apache-2.0
// Docker beside weaver: the block of addresses, what its API tells, and what is answered to it.
#include <doctest/doctest.h>

#include "base/json/json.h"
#include "router/daemon/api/api.h"
#include "router/daemon/api/docker_plugin.h"
#include "router/daemon/docker/docker_objects.h"
#include "router/daemon/docker/free_block.h"
#include "tests/unit/router/daemon/fake_control.h"

namespace weft::daemon::docker_test {
namespace {

Ipv4Addr ip(std::string_view text) {
  return *Ipv4Addr::parse(text);
}

std::string block(const std::vector<IpRange>& ours, const std::set<Ipv4Addr>& held, unsigned size,
                  std::string_view subnet = "10.32.0.0/12") {
  const auto found = free_block(ours, held, *Cidr::parse(subnet), size);
  return found ? found->text() : "none";
}

const std::string kId(64, 'a');
const NameScope kScope{.range = Cidr::parse("10.32.0.0/12")->range(), .domain = "weave.local."};

// As Docker 20.10 and 28 tell it, without what nobody reads.
std::string container(const std::string& names, const std::string& hostname = "web") {
  return R"({"Id":")" + kId + R"(","Name":"/Web","Config":{"Hostname":")" + hostname +
         R"(","Labels":{"x":"y"}},"NetworkSettings":{"Ports":{},"Networks":{"Env":{"IPAddress":)"
         R"("10.40.1.2",)" +
         names +
         R"(},"bridge":{"IPAddress":"172.17.0.2","Aliases":["no"]},"off":{"IPAddress":""}}}})";
}

std::vector<std::string> names_in(const std::string& json) {
  std::vector<std::string> out;
  const auto found = parse_container(json, kScope);
  REQUIRE(found);
  for (const NamedAddress& one : found->names)
    out.push_back(one.address.text() + " " + one.name);
  return out;
}

}  // namespace

TEST_CASE("docker: block: the highest one that is free, inside our share and the subnet") {
  const IpRange ours{ip("10.40.0.0"), ip("10.44.0.0")};
  CHECK(block({ours}, {}, 24) == "10.43.255.0/24");
  CHECK(block({ours}, {ip("10.43.255.7"), ip("10.43.254.255")}, 24) == "10.43.253.0/24");
  CHECK(block({ours}, {ip("10.43.252.0")}, 22) == "10.43.248.0/22");
  // Neither the network's own address nor the broadcast.
  const Cidr all = *Cidr::parse("10.32.0.0/12");
  CHECK(block({all.range()}, {}, 24) == "10.47.254.0/24");
  CHECK(block({ours}, {}, 28, "10.40.1.0/26") == "10.40.1.32/28");
  CHECK(block({ours}, {}, 24, "10.32.1.0/24") == "none");
}

TEST_CASE("docker: block: ranges that touch are one, and what is too small has none") {
  CHECK(block({{ip("10.40.0.128"), ip("10.40.1.10")}, {ip("10.40.0.0"), ip("10.40.0.128")}}, {},
              24) == "10.40.0.0/24");
  CHECK(block({{ip("10.40.0.1"), ip("10.40.1.0")}}, {}, 24) == "none");
  CHECK(block({{ip("10.40.0.1"), ip("10.40.1.0")}}, {}, 25) == "10.40.0.128/25");
  CHECK(block({}, {}, 24) == "none");
}

TEST_CASE("docker: events: containers of lines in any pieces") {
  const std::string text =
      R"({"Type":"network","Action":"connect","Actor":{"ID":"77","Attributes":{"container":"c1"}}})"
      "\n\r\n"
      R"({"Type":"container","Action":"rename","Actor":{"ID":"c2","Attributes":{"x":"\n"}}})"
      "\n";
  DockerEvents events;
  std::vector<std::string> found;
  for (const char c : text) {
    const auto news = events.feed(std::string_view(&c, 1));
    found.insert(found.end(), news.containers.begin(), news.containers.end());
    CHECK_FALSE(news.missed);
  }
  CHECK(found == std::vector<std::string>{"c1", "c2"});
  CHECK(events.feed(text + text).containers.size() == 4);
}

TEST_CASE("docker: events: hostile: what cannot be read is missed, and the next one is not") {
  const std::string good = R"({"Type":"container","Actor":{"ID":"ab"}})"
                           "\n";
  DockerEvents events;
  for (const std::string& line : std::vector<std::string>{
           "words", "[]", R"({"Type":"container","Actor":{"ID":"../../x"}})",
           R"({"Type":7,"Actor":{"ID":{}}})", std::string(kEventSizeMax + 1, 'x')}) {
    const auto news = events.feed(line + "\n" + good);
    CHECK(news.missed);
    CHECK(news.containers == std::vector<std::string>{"ab"});
  }
}

TEST_CASE("docker: names: name and aliases, in lower case, for addresses of the mesh alone") {
  using Names = std::vector<std::string>;
  const Names both{"10.40.1.2 web.weave.local.", "10.40.1.2 www.weave.local."};
  CHECK(names_in(container(R"("Aliases":["www",")" + kId.substr(0, 12) + R"("])")) == both);
  CHECK(names_in(container(R"("Aliases":null,"DNSNames":["Web","www",")" + kId.substr(0, 12) +
                           R"("])")) == both);
  CHECK(names_in(container(R"("Aliases":["db.weave.local","db.example","a b","",7])")) ==
        Names{"10.40.1.2 db.example.alias.weave.local.", "10.40.1.2 db.weave.local.",
              "10.40.1.2 web.weave.local."});
}

TEST_CASE("docker: names: the short ID is an alias if it is the hostname") {
  const std::string id = kId.substr(0, 12);
  CHECK(parse_container(container(R"("Aliases":null)", id), kScope)->names ==
        std::set<NamedAddress>{{ip("10.40.1.2"), id + ".weave.local.", true},
                               {ip("10.40.1.2"), "web.weave.local.", false}});
}

TEST_CASE("docker: lists: those with an address of the mesh") {
  const std::string list =
      "[" + container(R"("Aliases":null)") +
      R"(,{"Id":"bb","NetworkSettings":{"Networks":{"x":{"IPAddress":"1.2.3.4"}}}}])";
  CHECK(parse_containers(list, kScope.range)->others == std::vector<std::string>{"bb"});
  CHECK(parse_containers(list, kScope.range)->on_mesh == std::vector<std::string>{kId});
  CHECK(parse_containers("[]", kScope.range)->on_mesh.empty());
  CHECK_FALSE(parse_containers("{}", kScope.range));
  CHECK_FALSE(parse_containers("[", kScope.range));
  CHECK_FALSE(parse_container("[]", kScope));
  CHECK_FALSE(parse_container(R"({"Id":"../x"})", kScope));
}

TEST_CASE("docker: plugin: Weave's is told what to do instead; what it made can be removed") {
  const auto ask = [](const std::string& path) {
    const auto answer = answer_docker_plugin(fake::request("POST", path));
    REQUIRE(answer);
    CHECK(answer->status == 200);
    return nlohmann::json::parse(answer->body);
  };
  CHECK(ask("/Plugin.Activate")["Implements"].size() == 2);
  CHECK(ask("/NetworkDriver.GetCapabilities")["Scope"] == "local");
  for (const char* path : {"/NetworkDriver.CreateNetwork", "/IpamDriver.RequestPool"})
    CHECK(ask(path)["Err"].get<std::string>().find("weave setup docker") != std::string::npos);
  CHECK(ask("/NetworkDriver.DeleteNetwork") == nlohmann::json::object());
  CHECK_FALSE(answer_docker_plugin(fake::request("GET", "/Plugin.Activate")));
  CHECK_FALSE(answer_docker_plugin(fake::request("POST", "/pods")));
}

TEST_CASE("docker: api: a block is asked for and given back; sizes have bounds") {
  fake::FakeControl control;
  const Api api(control);
  const auto ask = [&](const std::string& method, const std::string& form) {
    auto exchange = std::make_shared<fake::FakeExchange>(fake::request(method, "/docker", form));
    api.control_handler()(exchange);
    REQUIRE(exchange->response());
    return *exchange->response();
  };
  CHECK(ask("GET", "").body ==
        R"({"api":"/run/docker.sock","plugin":"/var/lib/weave/weaver.sock","bridge":"weave",)"
        R"("mtu":1410,"subnet":"10.32.0.0/12","gateway":"10.40.0.1","block":"","servers":""})"
        "\n");
  CHECK(ask("PUT", "size=22&servers=10.40.0.1").body.find("10.40.1.0/24") != std::string::npos);
  CHECK(control.served_docker.requested.prefix_len == 22);
  for (const char* wrong : {"size=21", "size=29", "size=x", "block=10.40.0.0/21",
                            "block=1.2.3.0/24", "block=10.40.1.7/24", "block="}) {
    CAPTURE(wrong);
    CHECK(ask("PUT", wrong).status == 400);
  }
  CHECK(ask("PUT", "servers=" + std::string(2000, 'x')).status == 400);
  control.served_docker.why_not = "no room";
  CHECK(ask("PUT", "").status == 409);
  CHECK(ask("DELETE", "").status == 204);
  CHECK_FALSE(control.served_docker.at.block);
  control.ipam_on = false;
  CHECK(ask("GET", "").status == 404);
}

}  // namespace weft::daemon::docker_test
