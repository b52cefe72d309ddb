// SPDX-License-Identifier: Apache-2.0
// `weave` runs as root and weaver does not, so its answers must not become commands or options.
#include "fake_api.h"
#include "router/cli/adopt_options.h"
#include "router/cli/setup/docker_info.h"
#include "router/cli/setup/runtime_setup.h"

namespace weft::cli::hostile_daemon_test {

TEST_CASE("hostile daemon: join adopts only the mesh's options") {
  const FakeApi api;
  std::ostringstream said;
  const Context context{said, said, [&](std::string_view) { return api.folder(); }, api.socket(),
                        ""};
  using Options = std::map<std::string, std::string>;
  for (const Options& options : {Options{{"user", "root"}}, Options{{"api-access", "all"}},
                                 Options{{"dns-domain", "a.\"\nuser = \"root"}}}) {
    CHECK(has(failure_of(adopt_options(context, options)), "cannot pass on"));
    said.str("");
    record_options(context, options);
    CHECK(has(said.str(), "cannot pass on"));
  }
}

TEST_CASE("hostile daemon: dns-args prints no further option for docker run") {
  for (const std::string path : {"GET /domain", "GET /dns-address"}) {
    FakeApi api;
    api.on("GET /domain", 200, "weave.local.");
    api.on("GET /dns-address", 200, "10.32.0.1");
    api.on(path, 200, "10.32.0.1 --privileged");
    const Ran ran = api.run({"dns-args"});
    CHECK(ran.code == 1);
    CHECK(ran.out.empty());
  }
}

TEST_CASE("hostile daemon: setup puts only names and addresses into the runtimes' files") {
  const nlohmann::json good{{"subnet", "10.32.0.0/12"}, {"bridge", "weave"}};
  CHECK(failure_of(parse_docker_info(good.dump())).empty());
  for (const char* key : {"bridge", "plugin", "gateway", "block"}) {
    nlohmann::json bad = good;
    bad[key] = "x\nExecStart=";
    CHECK_FALSE(parse_docker_info(bad.dump()).has_value());
  }
  FakeApi api;
  api.on("GET /dns-address", 200, "10.32.0.1\"]\ncni_path = \"/tmp");
  std::ostringstream said;
  const Context context{said, said, [&](std::string_view) { return api.folder(); }, api.socket(),
                        ""};
  CHECK(dns_server_address(Api(context)).empty());
  CHECK(api.requests().size() == 1);
}

}  // namespace weft::cli::hostile_daemon_test
