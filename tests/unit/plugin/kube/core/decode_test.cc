// SPDX-License-Identifier: Apache-2.0
// What is read from the API server and the daemon: objects, watch lines, reports; and their limits.
#include <array>

#include <doctest/doctest.h>

#include "plugin/kube/core/http.h"
#include "plugin/kube/core/lean_json.h"
#include "plugin/kube/core/mesh_report.h"
#include "plugin/kube/core/objects.h"
#include "plugin/kube/core/watch_event.h"

namespace decode_test {

using namespace weft;
using namespace weft::kube;

namespace {

Json json(const std::string& text) {
  auto parsed = parse_json_object(text, json_limits(kObjectTextMax));
  REQUIRE(parsed.has_value());
  return *parsed;
}

std::vector<std::string> lines_of(WatchLines& lines) {
  std::vector<std::string> out;
  while (auto line = lines.next())
    out.push_back(*line);
  return out;
}

}  // namespace

TEST_CASE("kube: json: size and depth are refused before anything is built") {
  CHECK(parse_json_object("{\"a\":1}", json_limits(7)).has_value());
  CHECK(parse_json_object("{\"a\":1}", json_limits(6)).error().code == Errc::too_large);
  const std::string deep(200'000, '[');
  CHECK(parse_json_object("{\"a\":" + deep, json_limits(kObjectTextMax)).error().code ==
        Errc::too_large);
  std::string fits = "{\"a\":";
  for (std::size_t i = 1; i < kJsonDepthMax; ++i)
    fits += "[";
  fits += std::string(kJsonDepthMax - 1, ']') + "}";
  CHECK(parse_json_object(fits, json_limits(kObjectTextMax)).has_value());
  CHECK(parse_json_object("[]", json_limits(100)).error().code == Errc::bad_value);
  CHECK(parse_json_object("{\"a\":", json_limits(100)).error().code == Errc::bad_value);
}

TEST_CASE("kube: json: fields that nobody uses are left out, and only where they are meant") {
  const std::array<std::string_view, 2> fields{"metadata.managedFields", "status.images"};
  const std::string object =
      R"({"metadata":{"managedFields":[{"a":{"b":[1,"x"]}},[]],"name":"n","labels":)"
      R"({"managedFields":"yes"}},"spec":{"managedFields":[1]},"status":{"images":7,"ok":true}})";
  const std::string kept =
      R"({"metadata":{"labels":{"managedFields":"yes"},"managedFields":null,"name":"n"},)"
      R"("spec":{"managedFields":[1]},"status":{"images":null,"ok":true}})";
  CHECK(print(*parse_lean(object, kObjectTextMax, {.fields = fields})) == kept);
  const std::string list = "{\"items\":[" + object + "," + object + "]}";
  CHECK(print(*parse_lean(list, kObjectTextMax, {.fields = fields, .around = 2})) ==
        "{\"items\":[" + kept + "," + kept + "]}");
  CHECK(print(*parse_lean(object, kObjectTextMax, {})) == print(json(object)));
  CHECK(parse_lean(R"({"metadata":{"managedFields":[}})", 99, {.fields = fields}).error().code ==
        Errc::bad_value);
}

TEST_CASE("kube: json: a deeply nested value costs only itself") {
  const std::array<std::string_view, 1> fields{"metadata.managedFields"};
  const std::string deep = std::string(10'000, '[') + std::string(10'000, ']');
  const std::string list = R"({"items":[{"metadata":{"managedFields":)" + deep + R"(},"spec":)" +
                           deep + R"(,"a":1},{"b":2}]})";
  const std::string kept =
      print(parse_lean(list, kObjectTextMax, {.fields = fields, .around = 2}).value());
  CHECK(kept.starts_with(R"({"items":[{"a":1,"metadata":{"managedFields":null},"spec":[[)"));
  CHECK(kept.find(R"(["nested too deeply"])") != std::string::npos);
  CHECK(kept.ends_with(R"(]]},{"b":2}]})"));
  CHECK_FALSE(parse_lean(std::string(10'000, '['), kObjectTextMax, {}).has_value());
}

TEST_CASE("kube: json: what strings hold does not end a field that is left out, or begin one") {
  const std::array<std::string_view, 1> fields{"metadata.managedFields"};
  const auto lean = [&](std::string_view text) {
    const auto parsed = parse_lean(text, kObjectTextMax, {.fields = fields});
    return parsed ? print(*parsed) : "refused";
  };
  CHECK(lean(R"({"metadata" : { "managedFields" : ["]},\"", "\\"] , "name":"n"}})") ==
        R"({"metadata":{"managedFields":null,"name":"n"}})");
  const std::string quoted = R"({"metadata":{"a":"managedFields","b":"\"managedFields\":1"}})";
  CHECK(lean(quoted) == quoted);
  CHECK(lean(R"({"metadata":{"managedFields":"\)") == "refused");
  CHECK(lean(R"({"metadata":{"managedFields":[]},})") == "refused");
  CHECK(lean(R"({"metadata":{"managedFields":[]}}})") == "refused");
}

TEST_CASE("kube: json: fields of another type are as if absent") {
  const Json object = json(R"({"t": 1, "n": "x", "f": "true", "z": null})");
  CHECK(text_of(object, "t").empty());
  CHECK(!number_of(object, "n"));
  CHECK(!flag_of(object, "f"));
  CHECK(member(object, "z") == nullptr);
  CHECK(text_of(Json::array(), "t").empty());
}

TEST_CASE("kube: http: Retry-After is heeded if it is a number, and up to five minutes") {
  const auto heeded = [](const char* text) {
    return retry_after_of({.status = 429, .headers = {{"retry-after", text}}});
  };
  CHECK(heeded(" 12 ") == std::chrono::seconds(12));
  CHECK(heeded("86400") == kRetryAfterMax);
  CHECK(heeded("99999999999999999999") == std::nullopt);
  CHECK(heeded("Fri, 31 Dec 1999 23:59:59 GMT") == std::nullopt);
  CHECK(retry_after_of({.status = 503}) == std::nullopt);
}

TEST_CASE("kube: http: a request has the API server's limits, and its body is JSON unless named") {
  const HttpCall plain = api_request({.target = "/api"});
  CHECK(plain.headers == std::map<std::string, std::string>{{"Accept", "application/json"}});
  CHECK(plain.timeout == kRequestTimeout);
  CHECK(plain.body_max == kResponseBodyMax);
  CHECK(api_request({.body = "{}"}).headers.at("Content-Type") == "application/json");
  const HttpCall patch = api_request({.headers = {{"Content-Type", "a/b"}}, .body = "{}"});
  CHECK(patch.headers.at("Content-Type") == "a/b");
}

TEST_CASE("kube: json: times are written as the server reads them") {
  const std::chrono::system_clock::time_point time(std::chrono::microseconds(951'782'399'000'042));
  CHECK(time_text(time) == "2000-02-28T23:59:59Z");
  CHECK(micro_time_text(time) == "2000-02-28T23:59:59.000042Z");
}

TEST_CASE("kube: node: addresses are told apart and what is no IPv4 address is left out") {
  const auto node = parse_node(json(R"({"metadata": {"name": "n1", "uid": "u",
    "deletionTimestamp": "2026-01-01T00:00:00Z"}, "status": {
    "addresses": [{"type": "Hostname", "address": "n1"},
      {"type": "InternalIP", "address": "fd00::1"},
      {"type": "ExternalIP", "address": "203.0.113.9"},
      {"type": "InternalIP", "address": "10.0.0.1"},
      {"type": "InternalDNS", "address": "10.0.0.99"}, 7, {"type": "InternalIP"}],
    "conditions": [{"type": "NetworkUnavailable", "status": "False", "reason": "WeaveIsUp",
      "message": "Weave pod has set this"}]}})"));
  REQUIRE(node.has_value());
  CHECK(node->meta.name == "n1");
  CHECK(!node->meta.deletion_timestamp.empty());
  CHECK(node->internal_ips == std::vector{*Ipv4Addr::parse("10.0.0.1")});
  CHECK(node->external_ips == std::vector{*Ipv4Addr::parse("203.0.113.9")});
  REQUIRE(node->condition("NetworkUnavailable") != nullptr);
  CHECK(node->condition("NetworkUnavailable")->reason == "WeaveIsUp");
  CHECK(node->condition("Ready") == nullptr);
  CHECK(parse_node(json("{}")).error().code == Errc::bad_value);
  const std::string long_name(kNameMax + 1, 'n');
  CHECK(parse_node({{"metadata", {{"name", long_name}}}}).error().code == Errc::too_large);
}

TEST_CASE("kube: lease: fields are read, wrong ones are not") {
  const auto lease = parse_lease(json(R"({"metadata": {"name": "l"}, "spec": {"holderIdentity": "x",
    "leaseDurationSeconds": 20, "leaseTransitions": 3, "renewTime": "t"}})"));
  REQUIRE(lease.has_value());
  CHECK(lease->holder == "x");
  CHECK(lease->duration == std::chrono::seconds(20));
  CHECK(lease->transitions == 3);
  const auto odd =
      parse_lease(json(R"({"metadata": {"name": "l"}, "spec": {"leaseDurationSeconds": -1}})"));
  REQUIRE(odd.has_value());
  CHECK(odd->holder.empty());
  CHECK(!odd->duration);
}

TEST_CASE("kube: status: code, reason, message and when to come back are read") {
  const auto status =
      parse_status(json(R"({"kind": "Status", "code": 429, "reason": "TooManyRequests",
    "message": "later", "details": {"retryAfterSeconds": 7}})"));
  REQUIRE(status);
  CHECK(status->code == 429);
  CHECK(status->retry_after == std::chrono::seconds(7));
  CHECK(!parse_status(json(R"({"kind": "Node"})")));
  CHECK(refusal_text(403, R"({"kind": "Status", "reason": "Forbidden", "message": "no"})") ==
        "403 Forbidden: no");
  CHECK(refusal_text(502, "<html>") == "502");
}

TEST_CASE("kube: watch lines: pieces of any size make the same lines") {
  const std::string text = "one\n\ntwo\r\n three \nrest";
  for (std::size_t size = 1; size <= text.size(); ++size) {
    WatchLines lines;
    std::vector<std::string> got;
    for (std::size_t at = 0; at < text.size(); at += size) {
      REQUIRE(lines.feed(as_bytes(std::string_view(text).substr(at, size))).has_value());
      for (auto& line : lines_of(lines))
        got.push_back(line);
    }
    CHECK(got == std::vector<std::string>{"one", "two", "three"});
    CHECK(lines.partial());
  }
}

TEST_CASE("kube: watch lines: a line without end is refused and not kept") {
  WatchLines lines;
  const std::string piece(1 << 20, 'x');
  std::size_t taken = 0;
  while (lines.feed(as_bytes(piece)))
    REQUIRE(++taken < 100);
  CHECK(taken == kObjectTextMax / piece.size());
}

TEST_CASE("kube: watch event: types are known and an event without version is none") {
  const auto added = parse_watch_event(
      R"({"type": "ADDED", "object": {"metadata": {"name": "a", "resourceVersion": "5"}}})");
  REQUIRE(added.has_value());
  CHECK(added->type == WatchEventType::added);
  CHECK(added->meta.resource_version == "5");
  const auto bookmark = parse_watch_event(
      R"({"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "9"}}})");
  REQUIRE(bookmark.has_value());
  CHECK(bookmark->meta.resource_version == "9");
  const auto error = parse_watch_event(
      R"({"type": "ERROR", "object": {"kind": "Status", "code": 410, "reason": "Expired"}})");
  REQUIRE(error.has_value());
  CHECK(error->status->code == 410);
  for (const char* bad :
       {R"({"type": "ADDED", "object": {"metadata": {"name": "a"}}})", R"({"type": "ADDED"})",
        R"({"type": "ERROR", "object": {}})", R"({"type": "NEW", "object": {}})", "null", ""}) {
    CHECK(!parse_watch_event(bad));
  }
}

TEST_CASE("kube: report: owners and living peers are read from the daemon's report") {
  const auto report = parse_report(R"({"Router": {"Name": "7a:00:00:00:00:01", "NickName": "n1",
    "Peers": [{"Name": "7a:00:00:00:00:01", "NickName": "n1"},
              {"Name": "7a:00:00:00:00:02", "NickName": "n2"}]},
    "IPAM": {"Entries": [{"Peer": "7a:00:00:00:00:03", "Nickname": ""},
                         {"Peer": "7a:00:00:00:00:03", "Nickname": "n3"}]},
    "Conditions": [{"Code": "ring-conflict", "Text": "two rings"}, 7]})");
  REQUIRE(report.has_value());
  CHECK(report->own.text() == "7a:00:00:00:00:01");
  CHECK(report->alive.size() == 2);
  REQUIRE(report->owners.size() == 1);
  CHECK(report->owners.begin()->second == "n3");
  CHECK(report->ring_known());
  CHECK(report->conditions == Conditions{Condition::problem("ring-conflict"_code, "two rings")});
  const auto without = parse_report(R"({"Router": {"Name": "7a:00:00:00:00:01", "Peers": null}})");
  REQUIRE(without.has_value());
  CHECK(without->alive.size() == 1);
  CHECK(!without->ring_known());
  CHECK(!parse_report(R"({"Router": {"Name": "x"}})"));
  CHECK(!parse_report(R"({"Router": {"Name": "7a:00:00:00:00:01", "Peers": [{"Name": "?"}]}})"));
}

}  // namespace decode_test
