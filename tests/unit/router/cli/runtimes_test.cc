// SPDX-License-Identifier: Apache-2.0
// What `weave setup` writes for runtimes that ask our plugins, as far as it is text.
#include <doctest/doctest.h>

#include "base/json/json.h"
#include "router/cli/setup/cni_network.h"
#include "router/cli/setup/nerdctl_config.h"

using namespace weft::cli;

namespace {

const NerdctlBlock kBlock{.link = "/opt/cni/bin/weave-net", .servers = {"10.32.0.1", "192.0.2.1"}};

}  // namespace

TEST_CASE("cli setup: the CNI network is the one that packages ship, and says who wrote it") {
  const auto json = nlohmann::json::parse(marked_cni_network());
  CHECK(json["madeBy"] == "weave setup");
  CHECK(json["name"] == "weave");
  CHECK(json["plugins"][0]["type"] == "weave-net");
  CHECK(json["plugins"][1]["type"] == "portmap");
}

TEST_CASE("nerdctl config: DNS servers are read from 2.1.3 on") {
  for (const char* version :
       {"nerdctl version 2.1.3", "nerdctl version 2.2.0-beta.1", "nerdctl version v3.0.0+x"})
    CHECK(reads_dns_servers(version));
  for (const char* version : {"nerdctl version 2.1.2", "nerdctl version 1.7.7", "", "nonsense"})
    CHECK_FALSE(reads_dns_servers(version));
}

TEST_CASE("nerdctl config: our block stands first, once, and goes without a trace") {
  for (const std::string before : {"", "debug = true\n", "# mine\nnamespace = \"x\""}) {
    const std::string with = with_block(before, kBlock);
    CHECK(has_block(with));
    CHECK_FALSE(has_block(before));
    CHECK(with.find("\ndns = [\"10.32.0.1\", \"192.0.2.1\"]\n") != std::string::npos);
    CHECK(with.ends_with(before));
    CHECK(with_block(with, kBlock) == with);
    CHECK(link_in_block(with) == kBlock.link);
    CHECK(without_block(with) == before);
  }
  const std::string bare = with_block("debug = true\n", {});
  CHECK(bare.find("dns") == std::string::npos);
  CHECK(link_in_block(bare).empty());
  // What people have written behind our first line stays.
  const std::string cut = bare.substr(0, bare.find('\n') + 1) + "debug = true\n";
  CHECK(without_block(cut) == "debug = true\n");
}

TEST_CASE("nerdctl config: people's own settings are found, ours are not") {
  const std::string toml =
      with_block("# dns = []\ncni_path = \"/x/bin\" # here\n dns=[\"8.8.8.8\"]\n", kBlock);
  CHECK(toml_text(toml, "cni_path") == "/x/bin");
  CHECK(toml_text(toml, "namespace").empty());
  CHECK(toml_line(toml, "dns") == 3);
  CHECK(toml_line(toml, "dns_search") == 0);
}
