// SPDX-License-Identifier: Apache-2.0
// What the agent writes to the host, in folders of the test's own.
#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>
#include <unistd.h>

#include "base/json/json.h"
#include "base/os/file.h"
#include "plugin/kube/agent/state_file.h"
#include "plugin/kube/files/files.h"
#include "plugin/kube/host/bridge_filter.h"
#include "plugin/kube/host/cni_config.h"
#include "plugin/kube/host/ip_forward.h"
#include "plugin/kube/host/kernel_options.h"
#include "plugin/kube/host/leftovers.h"
#include "plugin/kube/host/plugin_binaries.h"
#include "router/host/linux/netns.h"
#include "tests/unit/ipam-crdt/bolt_file.h"
#include "tests/unit/result_text.h"

namespace host_test {

using namespace weft;
using namespace weft::kube;
namespace fs = std::filesystem;

namespace {

struct Folder {
  std::string path;
  Folder() {
    std::string name = "/tmp/wf-kube-XXXXXX";
    path = ::mkdtemp(name.data());
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder() { fs::remove_all(path); }
  std::string write(const std::string& name, const std::string& text, mode_t mode = 0644) const {
    CHECK(os::replace_file(path + "/" + name, text, {.mode = mode}));
    return path + "/" + name;
  }
  std::string read(const std::string& name) const {
    return os::read_file(path + "/" + name, 1 << 20).value();
  }
};

}  // namespace

TEST_CASE("files: replaced whole, with nothing left beside, or not at all") {
  const Folder folder;
  folder.write("a", "one", 0600);
  folder.write("a", "two", 0600);
  CHECK(folder.read("a") == "two");
  CHECK(os::names_in(folder.path) == std::vector<std::string>{"a"});
  CHECK(os::read_file(folder.path + "/none", 10).error().code == Errc::not_found);
  CHECK(os::read_file(folder.path + "/a", 2).error().code == Errc::too_large);
  CHECK_FALSE(os::replace_file(folder.path + "/no/such", "x", {.mode = 0600}));
  fs::create_directory(folder.path + "/taken");
  CHECK_FALSE(os::replace_file(folder.path + "/taken", "x", {.mode = 0600}));
  CHECK(os::names_in(folder.path) == std::vector<std::string>{"a", "taken"});
}

TEST_CASE("cni configuration: what runtimes read") {
  const auto json = nlohmann::json::parse(
      cni_config_text({.hairpin = false, .daemon_address = "/run/weave.sock"}));
  CHECK(json["cniVersion"] == "0.4.0");
  CHECK(json["name"] == "weave");
  CHECK(json["plugins"][0]["type"] == "weave-net");
  CHECK(json["plugins"][0]["hairpinMode"] == false);
  CHECK(json["plugins"][0]["weaveHttpAddr"] == "/run/weave.sock");
  CHECK(json["plugins"][1]["type"] == "portmap");
  CHECK(json["plugins"][1]["snat"] == true);
  CHECK(json["plugins"][1]["capabilities"]["portMappings"] == true);
}

TEST_CASE("cni configuration: spoofing and further plugins as asked for") {
  const auto plugins = [](const CniConfigOptions& options) {
    return nlohmann::json::parse(cni_config_text(options))["plugins"];
  };
  CHECK_FALSE(plugins({})[0].contains("antiSpoofing"));
  const auto declared = nlohmann::json::parse(R"({"mac": true, "ips": true, "dns": true})");
  CHECK(plugins({})[0]["capabilities"] == declared);
  CHECK(plugins({.anti_spoofing = false})[0]["antiSpoofing"] == false);
  CHECK_FALSE(plugins({})[0].contains("policySocket"));
  CHECK(plugins({.policy_socket = "/x/npc.sock"})[0]["policySocket"] == "/x/npc.sock");
  CHECK(plugins({.opt_out_by_annotation =
                     true})[0]["capabilities"]["io.kubernetes.cri.pod-annotations"] == true);
  const auto chained = plugins({.chain = R"([{"type":"bandwidth"},{"type":"tuning"}])"});
  REQUIRE(chained.size() == 4);
  CHECK(chained[1]["type"] == "portmap");
  CHECK(chained[3]["type"] == "tuning");
}

TEST_CASE("cni configuration: written once, mended when changed or gone, Weave's old one goes") {
  const Folder folder;
  CniConfig config(folder.path + "/net.d", {});
  using Outcome = CniConfig::Report::Outcome;
  CHECK(config.ensure()->outcome == Outcome::written);
  CHECK(config.ensure()->outcome == Outcome::unchanged);
  folder.write("net.d/10-weave.conflist", "{}");
  folder.write("net.d/10-weave.conf", "{}");
  CHECK(config.ensure()->outcome == Outcome::mended);
  fs::remove(config.path());
  CHECK(config.ensure()->outcome == Outcome::mended);
  CHECK(os::names_in(folder.path + "/net.d") == std::vector<std::string>{"10-weave.conflist"});
}

TEST_CASE("cni configuration: CNI 1.1 is offered only if all plugins of the chain support it") {
  const Folder folder;
  const auto install = [&folder](const std::string& name, const std::string& version) {
    folder.write(name, "#!/bin/sh\necho '{\"supportedVersions\":[\"" + version + "\"]}'\n", 0755);
  };
  const std::string chain = R"([{"type": "tuning"}])";
  CHECK_FALSE(chain_supports("1.1.0", folder.path, ""));
  install("portmap", "1.0.0");
  CHECK_FALSE(chain_supports("1.1.0", folder.path, ""));
  install("portmap", "1.1.0");
  CHECK(chain_supports("1.1.0", folder.path, ""));
  CHECK_FALSE(chain_supports("1.1.0", folder.path, chain));
  install("tuning", "1.1.0");
  CHECK(chain_supports("1.1.0", folder.path, chain));

  CniConfig config(folder.path + "/net.d", {});
  for (const bool offered : {false, true, false}) {
    CHECK(config.ensure(offered)->outcome == CniConfig::Report::Outcome::written);
    const auto file = nlohmann::json::parse(folder.read("net.d/10-weave.conflist"));
    CHECK(file["cniVersion"] == "0.4.0");
    CHECK(file.contains("cniVersions") == offered);
  }
}

TEST_CASE("kernel options: this kernel has them all, and the first that is missing is named") {
  if (!linux_net::NetNs::create()) return;  // not root
  auto options = needed_kernel_options(true, true);
  CHECK(missing_kernel_option(options).value().empty());
  int why = EOPNOTSUPP;
  options.push_back({"CONFIG_OTHER", [&why]() -> Result<> {
                       return Error{Errc::unsupported, why, "no"};
                     }});
  CHECK(missing_kernel_option(options).value().starts_with("CONFIG_OTHER is missing"));
  why = EPERM;
  CHECK_FALSE(missing_kernel_option(options).has_value());
}

TEST_CASE("cni configuration: files that sort before ours are told of, others are not") {
  const std::vector<std::string> names{"05-other.conf",          "05-notes.txt",
                                       ".10-weave.conflist.new", "10-calico.conflist",
                                       "10-weave.conflist",      "99-z.conf"};
  CHECK(sorted_before_ours(names) ==
        std::vector<std::string>{"05-other.conf", "10-calico.conflist"});
}

TEST_CASE("bridge filter: loaded and set where that is possible, else told of with the cure") {
  struct Case {
    const char* name;
    std::string value;
    bool loads, sets;
    const char* told;  // a part of it; empty: nothing
  };
  for (const Case& c : {Case{"on", "1", false, false, ""}, Case{"off", "0", false, true, ""},
                        Case{"module missing", "", true, true, ""},
                        Case{"no such module", "", false, true, "modprobe br_netfilter"},
                        Case{"read-only", "0", false, false, "/etc/sysctl.d"}}) {
    CAPTURE(c.name);
    std::string value = c.value;
    const std::string told = ensure_bridge_filter({.value = [&] { return value; },
                                                   .load =
                                                       [&] {
                                                         CHECK(value.empty());
                                                         if (c.loads) value = "0";
                                                       },
                                                   .switch_on =
                                                       [&] {
                                                         if (c.sets) value = "1";
                                                       }});
    CHECK(told.empty() == std::string_view(c.told).empty());
    CHECK(told.find(c.told) != std::string::npos);
  }
}

TEST_CASE("ip_forward: told of where it is off, never set") {
  const Folder folder;
  CHECK(check_ip_forward(folder.path).empty());  // a kernel that is not like others
  fs::create_directories(folder.path + "/net/ipv4");
  folder.write("net/ipv4/ip_forward", "0\n");
  CHECK(check_ip_forward(folder.path).find("net.ipv4.ip_forward") != std::string::npos);
  CHECK(folder.read("net/ipv4/ip_forward") == "0\n");
  folder.write("net/ipv4/ip_forward", "1\n");
  CHECK(check_ip_forward(folder.path).empty());
}

TEST_CASE("plugin: installed by rename, again only if it differs") {
  const Folder folder;
  const std::string source = folder.write("weave-net", "program", 0755);
  folder.write("portmap", "portmap", 0755);
  const PluginBinaries binaries{.source = source,
                                .folder = folder.path + "/bin",
                                .version = "1.2",
                                .standard_dir = folder.path};
  CHECK(install_plugin(binaries)->changed ==
        std::vector<std::string>{"weave-plugin-1.2", "weave-net", "weave-ipam", "portmap"});
  CHECK(install_plugin(binaries)->changed.empty());
  CHECK(link_target(folder.path + "/bin/weave-ipam") == "weave-plugin-1.2");
  CHECK(folder.read("bin/weave-net") == "program");
  folder.write("bin/weave-plugin-1.2", "damaged", 0755);
  fs::remove(folder.path + "/bin/weave-ipam");
  CHECK(install_plugin(binaries)->changed ==
        std::vector<std::string>{"weave-plugin-1.2", "weave-ipam"});
}

TEST_CASE("plugin: a standard plugin is installed only where the node has no file or link") {
  const Folder folder;
  folder.write("loopback", "ours", 0755);
  folder.write("portmap", "ours", 0755);
  const PluginBinaries binaries{.source = folder.write("weave-net", "program", 0755),
                                .folder = folder.path + "/bin",
                                .version = "1",
                                .standard_dir = folder.path};
  REQUIRE(install_plugin(binaries).has_value());
  CHECK(folder.read("bin/loopback") == "ours");
  CHECK(missing_plugins(binaries.folder, "").empty());
  folder.write("bin/loopback", "the node's", 0755);
  fs::remove(binaries.folder + "/portmap");
  fs::create_symlink("/not/mounted", binaries.folder + "/portmap");
  CHECK(install_plugin(binaries)->changed.empty());
}

TEST_CASE("plugin: a running program keeps its file; a missing source or portmap is told") {
  const Folder folder;
  const std::string source = folder.write("weave-net", "new", 0755);
  const PluginBinaries binaries{
      .source = source, .folder = folder.path + "/bin", .version = "1", .standard_dir = ""};
  fs::create_directory(folder.path + "/bin");
  folder.write("bin/weave-plugin-1", "old", 0755);
  std::ifstream running(folder.path + "/bin/weave-plugin-1");
  CHECK(missing_plugins(binaries.folder, "") ==
        std::vector<std::string>{"portmap", "loopback", "weave-net", "weave-ipam"});
  REQUIRE(install_plugin(binaries).has_value());
  fs::create_symlink("/not/mounted", binaries.folder + "/tuning");
  CHECK(missing_plugins(binaries.folder, R"([{"type": "bandwith"}, {"type": "tuning"}])") ==
        std::vector<std::string>{"portmap", "bandwith", "loopback"});
  std::string text;
  running >> text;
  CHECK(text == "old");
  fs::remove(source);
  CHECK_FALSE(install_plugin(binaries));
  CHECK(folder.read("bin/weave-plugin-1") == "new");
}

TEST_CASE("plugin: one that does not run is told of, with what it says") {
  const Folder folder;
  CHECK(why_plugin_fails(folder.path).find("No such file") != std::string::npos);
  folder.write("weave-net", "#!/bin/sh\nread nothing\ntest \"$CNI_COMMAND\" = VERSION\n", 0755);
  CHECK(why_plugin_fails(folder.path).empty());
  folder.write("weave-net", "#!/bin/sh\necho libfoo.so.1: cannot open >&2\nexit 127\n", 0755);
  CHECK(why_plugin_fails(folder.path).ends_with("exit code 127, libfoo.so.1: cannot open"));
  folder.write("weave-net", "of another machine", 0755);
  CHECK(why_plugin_fails(folder.path).find("Exec format error") != std::string::npos);
}

TEST_CASE("agent state: kept, and not believed without weaver's") {
  const Folder folder;
  const StateFile file(folder.path + "/weave-net");
  CHECK(file.load() == AgentState{});
  folder.write("weave-netweft.db", "ring");
  const AgentState state{.served = true,
                         .ring = true,
                         .listed_in = "uid",
                         .remote_nodes = {"a"},
                         .listed_at = 1'800'000'000'000};
  CHECK(file.store(state));
  CHECK(file.load() == state);
  fs::remove(folder.path + "/weave-netweft.db");
  CHECK_FALSE(file.load().ring);
  CHECK(file.load().served);
  folder.write("weave-netweft-kube.json", "{");
  CHECK(file.load() == AgentState{});
}

TEST_CASE("agent state: a node that Weave has served since is not ours already") {
  const Folder folder;
  const StateFile file(folder.path + "/weave-net");
  folder.write("weave-netweft.db", "ring");
  folder.write("weave-netdata.db", "Weave's");
  CHECK(file.store({.served = true, .ring = true}));
  const auto taken_over = fs::last_write_time(file.path());
  const auto path = folder.path + "/weave-netdata.db";
  fs::last_write_time(path, taken_over - std::chrono::hours(1));
  CHECK(file.load().served);
  fs::last_write_time(path, taken_over + std::chrono::seconds(1));
  CHECK_FALSE(file.load().served);
  CHECK(file.load().ring);
  fs::remove(path);
  CHECK(file.load().served);
}

TEST_CASE("agent state: what Weave noted counts until weaver has state of its own") {
  const Folder folder;
  const StateFile file(folder.path + "/weave-net");
  const auto database = [&](const std::string& key) {
    const Bytes value = to_bytes(as_bytes("\x05\x0c\x00\x02ok"));
    folder.write("weave-netdata.db",
                 std::string(as_text(ipam::test::small_bolt_file({{key, value}}))));
  };
  database("ring");
  CHECK_FALSE(file.load().listed_by_weave);
  database("flag:peer-reclaim");
  CHECK(file.load().listed_by_weave);
  CHECK(file.store({.from_weave = true}));
  CHECK(file.load().listed_by_weave);
  folder.write("weave-netweft.db", "ours");
  CHECK_FALSE(file.load().listed_by_weave);
  fs::remove(folder.path + "/weave-netweft.db");
  folder.write("weave-netdata.db", "not a database");
  CHECK_FALSE(file.load().listed_by_weave);
}

TEST_CASE("agent state: set aside, weaver starts as a new peer, and nothing is lost") {
  const Folder folder;
  const StateFile file(folder.path + "/weave-net");
  folder.write("weave-netweft.db", "ours");
  folder.write("weave-netdata.db", "Weave's");
  CHECK(file.store({.served = true, .ring = true, .listed_in = "uid"}));
  file.set_aside();
  CHECK(os::names_in(folder.path) ==
        std::vector<std::string>{"weave-netreclaimed-data.db", "weave-netreclaimed-weft.db"});
}

TEST_CASE(
    "leftovers: what is ours goes from the node, what is not stays, twice is as good as once") {
  const Folder folder;
  for (const char* name : {"conf", "bin", "state", "state/cni"})
    fs::create_directory(folder.path + "/" + name);
  for (const char* name :
       {"state/weave-netweft.db.bak", "conf/10-weave.conflist", "conf/05-other.conf", "bin/portmap",
        "bin/weave-plugin-0.0.9", "bin/weave-plugin-0.1.0", "state/weave-netweft-kube.json",
        "state/weave-netweft.moved", "state/npc.lock", "state/npc.state", "state/trust.sock",
        "state/weave-netreclaimed-weft.db-wal", "state/weave-netweft.db.damaged"}) {
    folder.write(name, "x");
  }
  CHECK(replace_link(folder.path + "/bin/weave-net", "weave-plugin-0.1.0"));
  CHECK(replace_link(folder.path + "/bin/weave-ipam", "weave-plugin-0.1.0"));
  const HostPaths places{.cni_conf_dir = folder.path + "/conf",
                         .cni_bin_dir = folder.path + "/bin",
                         .db_prefix = folder.path + "/state/weave-net"};
  SUBCASE("nothing of Weave's") {
    CHECK(remove_leftovers(places).value().size() == 13);
    CHECK(os::names_in(folder.path + "/state") == std::vector<std::string>{"weave-netweft.db.bak"});
  }
  SUBCASE("a database of Weave's keeps the note beside it") {
    folder.write("state/weave-netdata.db", "bolt");
    CHECK(remove_leftovers(places).value().size() == 12);
    CHECK(os::names_in(folder.path + "/state") == std::vector<std::string>{"weave-netdata.db",
                                                                           "weave-netweft.db.bak",
                                                                           "weave-netweft.moved"});
  }
  CHECK(os::names_in(places.cni_conf_dir) == std::vector<std::string>{"05-other.conf"});
  CHECK(os::names_in(places.cni_bin_dir) == std::vector<std::string>{"portmap"});
  CHECK(remove_leftovers(places).value().empty());
}

TEST_CASE("leftovers: what cannot be removed is told") {
  const Folder folder;
  fs::create_directories(folder.path + "/conf/10-weave.conflist/not-empty");
  CHECK_FALSE(remove_leftovers({.cni_conf_dir = folder.path + "/conf",
                                .cni_bin_dir = folder.path + "/bin",
                                .db_prefix = folder.path + "/w"}));
}

}  // namespace host_test
