// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "base/json/json.h"
#include "router/cli/host_list.h"
#include "tests/unit/router/cli/fake_api.h"

using namespace weft::cli;

namespace {

nlohmann::json host_entry(int number, const char* state, const char* code = nullptr) {
  nlohmann::json out = nlohmann::json::parse(R"({"Address": "192.0.2.1", "Version": "1.0",
      "Path": "swift", "Via": "", "LastSeenSeconds": 0, "ReportAgeSeconds": null, "Containers": 2,
      "Permanent": true, "Removable": false, "Roles": [], "Conditions": [], "OmittedProblems": 0,
      "OmittedAdvice": 0})");
  out["Name"] = "7a:00:00:00:00:" + std::to_string(10 + number);
  out["NickName"] = "h" + std::to_string(number);
  out["State"] = state;
  if (code != nullptr) {
    out["Conditions"].push_back({{"Code", code}, {"Severity", "problem"}, {"Text", "it\x1b[2J"}});
  }
  return out;
}

void serve_hosts(FakeApi& api, const std::vector<nlohmann::json>& hosts) {
  api.on("GET /hosts", 200, nlohmann::json(hosts).dump());
}

}  // namespace

TEST_CASE("cli hosts: one line for each host, and the details of one") {
  FakeApi api;
  nlohmann::json offline = host_entry(10, "offline", "range-full");
  offline.update(
      {{"Path", ""}, {"LastSeenSeconds", 400}, {"ReportAgeSeconds", 400}, {"Removable", true}});
  nlohmann::json relayed = host_entry(2, "degraded", "ip-forward-off");
  relayed.update({{"Path", "relay"}, {"Via", "7a:00:00:00:00:11"}, {"Roles", {"gateway", "exit"}}});
  relayed["MeshAddresses"] = {"10.32.0.1"};
  serve_hosts(api, {offline, relayed, host_entry(1, "ok")});
  CHECK(api.run({"hosts"}).out ==
        "HOST   STATE      ADDRESS     VERSION   PATH     LAST SEEN   CONTAINERS   ROLES          "
        "CONDITIONS                  MESH ADDRESS\n"
        "h1     ok         192.0.2.1   1.0       swift    now         2            -\n"
        "h2     degraded   192.0.2.1   1.0       via h1   now         2            gateway,exit   "
        "ip-forward-off              10.32.0.1\n"
        "h10    offline    192.0.2.1   1.0       -        6m ago      2            -              "
        "report 6m old: range-full\n");
  CHECK(has(api.run({"hosts", "h2"}).out, "Degraded: ip-forward-off: it?[2J\n"));
  CHECK(has(api.run({"hosts", "7a:00:00:00:00:20"}).out, "weave rmpeer 7a:00:00:00:00:20\n"));
  CHECK(nlohmann::json::parse(api.run({"hosts", "h2", "-o", "json"}).out).at(0) == relayed);
  CHECK(api.run({"hosts", "h3"}).code == 1);
}

TEST_CASE("cli hosts: --check fails for a problem or an absent member, and not for an older host") {
  FakeApi api;
  const auto check = [&api](const nlohmann::json& host) {
    serve_hosts(api, {host_entry(1, "ok"), host});
    return api.run({"hosts", "--check", "--ignore", "api-open,range-full"}).code;
  };
  CHECK(check(host_entry(2, "degraded", "ip-forward-off")) == 3);
  CHECK(check(host_entry(2, "degraded", "range-full")) == 0);
  CHECK(check(host_entry(2, "unreachable")) == 3);
  nlohmann::json host = host_entry(2, "offline");
  CHECK(check(host) == 3);
  CHECK(api.run({"hosts", "--check", "--ignore", "peer-unreachable"}).code == 0);
  host.update({{"Permanent", false}, {"Removable", true}});
  CHECK(check(host) == 0);
  host["Roles"].push_back("ephemeral");
  CHECK(check(host) == 3);
  host.update({{"State", "unreachable"}, {"Removable", false}, {"Vanishing", true}});
  CHECK(check(host) == 0);
  host.update({{"State", "unknown"}, {"Version", ""}});
  CHECK(check(host) == 0);
  host.update({{"State", "degraded"}, {"OmittedProblems", 1}});
  CHECK(check(host) == 3);
  CHECK(api.run({"hosts"}).code == 0);
}

TEST_CASE("cli hosts: an address selects a host, and an empty name is an error") {
  FakeApi api;
  nlohmann::json host = host_entry(2, "degraded", "ip-forward-off");
  host["Address"] = "198.51.100.7";
  serve_hosts(api, {host_entry(1, "ok"), host});
  CHECK(api.run({"hosts", "--check", "198.51.100.7"}).code == 3);
  CHECK(api.run({"hosts", "--check", "198.51.100.8"}).code == 1);
  CHECK(api.run({"hosts", "--check", ""}).code == 2);
}

TEST_CASE("cli status: --ignore skips a code, and a weaver that is starting is not healthy yet") {
  FakeApi api;
  api.on("GET /status", 200, "text\n");
  api.on("GET /report", 200, R"({"Degraded": ["x"], "Conditions": [
      {"Code": "range-full", "Severity": "problem", "Text": "x"},
      {"Code": "api-open", "Severity": "advice", "Text": "y"}]})");
  CHECK(api.run({"status", "--check", "--ignore", "route-down"}).err == "degraded: x\n");
  CHECK(api.run({"status", "--check", "--ignore", "range-full", "peers"}).code != 2);
  CHECK(api.run({"status", "--check", "--ignore", "range-full"}).code == 0);
  CHECK(api.run({"status", "--ignore", "range-full"}).code == 2);
  CHECK(api.run({"status", "--check", "--wait", "soon"}).code == 2);
  CHECK(api.run({"status", "--check", "--ignore", "range-full", "--wait=-1s"}).code == 2);
  api.on("GET /report", 200, R"({"Conditions": [{"Code": "starting", "Severity": "advice"}]})");
  CHECK(api.run({"status", "--check", "--wait", "0"}).code == 3);
}

TEST_CASE("cli rmpeer: an offline host without addresses can be removed") {
  FakeApi api;
  api.on("DELETE /peer/h2", 200, "0 IPs taken over from h2\n");
  api.on("GET /report", 200, "{}");
  serve_hosts(api, {host_entry(2, "offline")});
  CHECK(api.run({"rmpeer", "h2"}).code == 0);
  const std::string address = host_entry(2, "offline").at("Address");
  api.on("DELETE /peer/" + address, 200, "0 IPs taken over from " + address + "\n");
  CHECK(api.run({"rmpeer", address}).code == 1);
  serve_hosts(api, {host_entry(2, "ok")});
  CHECK(api.run({"rmpeer", "h2"}).code == 1);
}

TEST_CASE("cli hosts: versions with gaps in revocation are told by their number") {
  const auto is_older = [](const char* version) {
    return !hosts_with_older_membership({{.version = version}}).empty();
  };
  for (const char* version : {"0.2.0+676.g469d935", "0.2.0+99.gabcdef0"})
    CHECK(is_older(version));
  for (const char* version : {"", "0.2.0+1000.gabcdef0", "0.3.0", "0.10.0"})
    CHECK_FALSE(is_older(version));
}
