// SPDX-License-Identifier: Apache-2.0
#include "router/dns/resolv_conf.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>

namespace resolv_conf_test {

using namespace weft;
using namespace weft::dns;
using namespace std::chrono_literals;

namespace {

std::vector<std::string> texts(const std::vector<io::StreamAddress>& servers) {
  std::vector<std::string> out;
  for (const io::StreamAddress& server : servers)
    out.push_back(server.text());
  return out;
}

}  // namespace

TEST_CASE("resolv.conf: the first three servers count, of both families, and nothing else") {
  CHECK(texts(parse_resolv_conf("# nameserver 1.1.1.1\n"
                                "domain example.test\n"
                                "nameservers 9.9.9.9\n"
                                "nameserver 127.0.0.53\n"
                                "nameserver\tfd00::1  # ours\n"
                                "nameserver resolver.test\n"
                                "nameserver 10.0.0.1\r\n"
                                "nameserver 10.0.0.2\n"
                                "options ndots:2\n")) ==
        std::vector<std::string>{"127.0.0.53:53", "[fd00::1]:53", "10.0.0.1:53"});
  CHECK(parse_resolv_conf("").empty());
}

TEST_CASE("resolv.conf: any line ending, and a byte order mark") {
  for (const std::string end : {"\n", "\r\n", "\r"}) {
    std::string text = "\xef\xbb\xbf";
    for (const char* line : {"nameserver 10.0.0.1", "domain old.test",
                             "search a.test. b.test # c.test", "options rotate ndots:2"})
      text.append(line).append(end);
    CHECK(texts(parse_resolv_conf(text)) == std::vector<std::string>{"10.0.0.1:53"});
    CHECK(search_rules_in(text) ==
          SearchRules{.domains = {"a.test", "b.test"}, .options = {"rotate", "ndots:2"}});
  }
}

TEST_CASE("resolv.conf: a new file counts within seconds, and a missing one changes nothing") {
  std::string directory = std::filesystem::temp_directory_path() / "weft-resolv-XXXXXX";
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  const std::string path = directory + "/resolv.conf";
  ResolvConf conf(path);
  TimePoint now{1h};
  CHECK(conf.servers(now).empty());
  CHECK(conf.trouble() == ENOENT);
  std::ofstream(path) << "nameserver 10.0.0.1\n";
  CHECK(conf.servers(now + 1s).empty());
  now += 5s;
  CHECK(texts(conf.servers(now)) == std::vector<std::string>{"10.0.0.1:53"});
  CHECK(conf.trouble() == 0);
  std::filesystem::remove(path);
  CHECK(conf.servers(now + 5s).size() == 1);
  CHECK(conf.trouble() == ENOENT);
  std::filesystem::remove_all(directory);
}

}  // namespace resolv_conf_test
