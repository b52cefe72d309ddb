// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/exported_services.h"

#include <doctest/doctest.h>

namespace weft::kube::exported_services_test {
namespace {

Json slice(const std::string& service, const char* endpoints) {
  return {
      {"metadata", {{"namespace", "shop"}, {"labels", {{"kubernetes.io/service-name", service}}}}},
      {"endpoints", Json::parse(endpoints)}};
}

Json service(const char* spec) {
  return {{"metadata", {{"namespace", "shop"}, {"name", "web"}}}, {"spec", Json::parse(spec)}};
}

constexpr const char* kWithPods = R"({"selector": {"app": "web"}})";

}  // namespace

TEST_CASE("exported services: a slice counts only while its Service selects pods") {
  ExportedServices services("n1");
  services.on_slice("a", slice("web", R"([{"nodeName": "n1", "addresses": ["10.32.0.2"]}])"));
  for (const char* spec : {"{}", R"({"type": "ExternalName", "selector": {"app": "web"}})"}) {
    services.on_service("web", service(kWithPods));
    CHECK_FALSE(services.endpoints().empty());
    services.on_service("web", service(spec));
    CHECK(services.endpoints().empty());
  }
  services.on_service("web", service(kWithPods));
  services.on_service_deleted("web");
  CHECK(services.endpoints().empty());
}

TEST_CASE("exported services: a node lists its own ready endpoints of all slices") {
  ExportedServices services("n1");
  services.on_service("web", service(kWithPods));
  services.on_slice("four", slice("web", R"([
      {"nodeName": "n1", "addresses": ["10.32.0.2", "10.32.0.9"]},
      {"nodeName": "n1", "addresses": ["10.32.0.3"], "conditions": {"ready": false}},
      {"nodeName": "n2", "addresses": ["10.44.0.1"]},
      {"nodeName": "n1", "addresses": ["example.com"]}, {"nodeName": "n1"}, 7])"));
  services.on_slice("six", slice("web", R"([
      {"nodeName": "n1", "addresses": ["fd10:32::a20:2"], "conditions": {"ready": true}}])"));
  services.on_slice("bad", slice("a b", R"([{"nodeName": "n1", "addresses": ["10.32.0.2"]}])"));
  CHECK(services.endpoints() == "web.shop 10.32.0.2\nweb.shop fd10:32::a20:2\n");
  services.on_slice("four", slice("web", "null"));
  CHECK(services.endpoints() == "web.shop fd10:32::a20:2\n");
  services.on_slice_deleted("six");
  CHECK(services.endpoints().empty());
}

}  // namespace weft::kube::exported_services_test
