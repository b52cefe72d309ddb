// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/options.h"

#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>
#include <unistd.h>

namespace options_test {

using namespace weft;
using namespace weft::daemon;

namespace {

const Environment kBare{.host_name = "host1"};

Options accepted(const std::vector<std::string>& arguments, const Environment& env = kBare) {
  auto parsed = parse_options(arguments, env);
  if (!parsed) FAIL(parsed.error().text);
  return *parsed;
}

std::string refused(const std::vector<std::string>& arguments) {
  auto parsed = parse_options(arguments, kBare);
  if (parsed.has_value()) return "accepted";
  CHECK(parsed.error().code == 2);
  return parsed.error().text;
}

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("options: defaults: an empty line gives Weave's defaults") {
  Options o = accepted({});
  CHECK(o.port == 6783);
  CHECK(o.conn_limit == 200);
  CHECK(o.nickname == "host1");
  CHECK(o.db_prefix == "/weavedb/weave");
  CHECK(o.bridge == "weave");
  CHECK(o.http_addr == "127.0.0.1:6784");
  CHECK_FALSE(o.http_addr_given);
  CHECK_FALSE(o.ipam);
  CHECK(o.passwords.empty());
}

TEST_CASE("options: forms: a value may follow its flag or an equals sign, peers stand anywhere") {
  Options o = accepted({"10.0.0.1", "--port", "7000", "--ipalloc-range=10.32.0.0/12",
                        "--ipalloc-init", "seed=::1,::2", "--name", "::2", "10.0.0.2:1234"});
  CHECK(o.port == 7000);
  CHECK(o.peers == std::vector<std::string>{"10.0.0.1", "10.0.0.2:1234"});
  CHECK(o.name->value() == 2);
  CHECK(o.ipam->range.text() == "10.32.0.0/12");
  CHECK(std::get<ipam::InitSeed>(o.ipam->init).peers.size() == 2);
  CHECK(contains(o.summary, "ipalloc-range=10.32.0.0/12"));
}

TEST_CASE("options: numbers: are decimal, also behind a zero, unless they begin with 0x") {
  CHECK(accepted({"--mtu=01400"}).mtu == 1400);
  CHECK(accepted({"--port=0x1a7f"}).port == 6783);
  CHECK(accepted({"--mtu=0"}).mtu == 0);
  for (const char* wrong : {"--port=1a7f", "--port=0x", "--port=1x2", "--port=", "--port=70 0"}) {
    CAPTURE(wrong);
    CHECK(contains(refused({wrong}), "must be a number"));
  }
}

TEST_CASE("options: mistakes: an unknown flag is refused with what was meant") {
  CHECK(contains(refused({"--ipaloc-range=10.32.0.0/12"}), "did you mean --ipalloc-range?"));
  CHECK(contains(refused({"--conn-limt", "5"}), "did you mean --conn-limit?"));
  CHECK(contains(refused({"--zzzzzzzzzzzz"}), "unknown flag --zzzzzzzzzzzz"));
  for (const char* far : {"-x", "--nonick", "--foo"}) {
    CAPTURE(far);
    CHECK_FALSE(contains(refused({far}), "did you mean"));
  }
}

TEST_CASE("options: route table: one that the kernel has, and only with addresses to lead to") {
  CHECK(accepted({}).route_table == 0);
  CHECK(accepted({"--ipalloc-range=10.32.0.0/12", "--route-table=132"}).route_table == 132);
  for (const char* wrong : {"--route-table=300", "--route-table=0", "--route-table=main"}) {
    CAPTURE(wrong);
    CHECK(contains(refused({"--ipalloc-range=10.32.0.0/12", wrong}),
                   "--route-table must be a number between 1 and 254, not '"));
  }
  CHECK(contains(refused({"--route-table=132"}), "--route-table needs --ipalloc-range"));
}

TEST_CASE("options: repetition: of a flag given twice the last counts") {
  CHECK(accepted({"--port=1000", "--port", "1001"}).port == 1001);
  const Options o = accepted({"--nickname=a", "--nickname=b", "host2", "host3:7000"});
  CHECK(o.nickname == "b");
  CHECK(contains(o.summary, "nickname=b "));
  CHECK(o.peers == std::vector<std::string>{"host2", "host3:7000"});
}

TEST_CASE("options: empty values: nothing is said, and the next word stays what it is") {
  const Options o = accepted({"--password=", "10.0.0.7", "--nickname=", "10.0.0.8",
                              "--trusted-subnets=", "--ipalloc-range=", "--password-file="});
  CHECK(o.peers == std::vector<std::string>{"10.0.0.7", "10.0.0.8"});
  CHECK(o.passwords.empty());
  CHECK(o.nickname == "host1");
  CHECK_FALSE(o.ipam);
  CHECK(accepted({"--http-addr=", "x"}).http_addr.empty());
  CHECK(contains(refused({"--mtu="}), "--mtu must be 0 (from the underlay) or a number"));
  CHECK(contains(refused({"--resume="}), "--resume must be true or false, not empty"));
}

TEST_CASE("options: subnets: which would be right is said") {
  CHECK(contains(refused({"--ipalloc-range=10.118.0.0/12"}), "its subnet is 10.112.0.0/12"));
  CHECK(contains(refused({"--ipalloc-range=10.118.0.0"}), "as in 10.118.0.0/16"));
  CHECK(contains(refused({"--trusted-subnets=10.0.0.0"}), "'10.0.0.0' is not a CIDR, such as"));
}

TEST_CASE("options: peers: one that cannot be an address is refused by name") {
  CHECK(contains(refused({"10.0.0.1:99999"}), "peer '10.0.0.1:99999'"));
  CHECK(contains(refused({"host2", "fe80::1"}), "peer 'fe80::1'"));
  CHECK(contains(refused({"http://10.0.0.1/"}), "peer 'http://10.0.0.1/': that is a URL"));
}

TEST_CASE("options: mistakes: senseless values are refused and say why") {
  CHECK(contains(refused({"--port=0"}), "--port"));
  CHECK(contains(refused({"--port=x"}), "port"));
  CHECK(contains(refused({"--mtu=100"}), "--mtu"));
  CHECK(contains(refused({"--name=01:00:00:00:00:01"}), "group bit"));
  CHECK(contains(refused({"--name=host"}), "not a peer name"));
  CHECK(contains(refused({"--ipalloc-range=10.32.0.1/12"}), "bits after network prefix"));
  CHECK(contains(refused({"--ipalloc-init=observer"}), "--ipalloc-range"));
  CHECK(contains(refused({"--ipalloc-range=10.32.0.0/12", "--ipalloc-default-subnet=10.64.0.0/16"}),
                 "does not overlap"));
  for (const char* end : {"0.0.0.0/0", "255.255.255.0/24"}) {
    CHECK(contains(refused({"--ipalloc-range=10.32.0.0/12", "--ipalloc-default-subnet", end}),
                   "reaches the end"));
    CHECK(contains(refused({"--ipalloc-range", end}), "reaches the end"));
  }
  CHECK(contains(refused({"--ipalloc-range=10.32.0.0/12", "--ipalloc-init=seeed"}), "seeed"));
  CHECK(contains(refused({"--forward-from=none,10.0.0.0/8"}), "or only 'none'"));
  CHECK(contains(refused({"--trusted-subnets=10.0.0.0/8,x"}), "'x' is not a CIDR"));
  CHECK(contains(refused({"--resume", "10.0.0.1"}), "--resume"));
  CHECK(contains(refused({"--log-level=loud"}), "loud"));
  CHECK(contains(refused({"--http-addr=nonsense"}), "--http-addr"));
  CHECK(contains(refused({"--conn-limit=-1"}), "--conn-limit"));
}

TEST_CASE("options: legacy: a meaningless flag of Weave's is accepted with one warning") {
  Options o = accepted(
      {"--datapath=datapath", "--docker-bridge", "", "--awsvpc", "--http-addr=/s", "10.0.0.1"});
  CHECK(o.peers == std::vector<std::string>{"10.0.0.1"});
  REQUIRE(o.warnings.size() == 3);
  CHECK(contains(o.warnings[0], "--datapath"));
  CHECK(contains(o.warnings[2], "--awsvpc"));
}

TEST_CASE("options: docker-api: a socket's path; Weave's other values never fail a start") {
  const std::string usual = Options().docker_api;
  CHECK(accepted({}).docker_api == usual);
  CHECK(accepted({"--docker-api="}).docker_api == usual);
  CHECK(accepted({"--docker-api="}).warnings.empty());
  CHECK(accepted({"--docker-api=unix:///run/other.sock"}).docker_api == "/run/other.sock");
  CHECK(accepted({"--docker-api=/run/other.sock"}).docker_api == "/run/other.sock");
  const Options remote = accepted({"--docker-api=tcp://192.0.2.1:2375"});
  CHECK(remote.docker_api == usual);
  REQUIRE(remote.warnings.size() == 1);
  CHECK(contains(remote.warnings[0], "--docker-api tcp://192.0.2.1:2375 is not used"));
}

TEST_CASE("options: overlays: all unless named, and --no-fastdp leaves the kernel path out") {
  using Names = std::vector<std::string>;
  CHECK(accepted({}).overlays == Names{"fastdp", "swift", "sleeve", "tcp"});
  CHECK_FALSE(accepted({}).overlays_given);
  const Options named = accepted({"--overlays=sleeve,fastdp"});
  CHECK(named.overlays == Names{"sleeve", "fastdp"});
  CHECK(named.overlays_given);
  CHECK(accepted({"--no-fastdp"}).overlays == Names{"swift", "sleeve", "tcp"});
  CHECK(accepted({"--no-fastdp"}).warnings.empty());
  CHECK(accepted({"--overlays=fastdp,sleeve", "--no-fastdp"}).overlays == Names{"sleeve"});
  CHECK(contains(refused({"--overlays=fastdp"}), "sleeve"));
}

namespace {

std::vector<std::string> texts(const std::vector<crypto::Password>& passwords) {
  std::vector<std::string> out;
  for (const crypto::Password& password : passwords)
    out.emplace_back(as_text(password.reveal()));
  return out;
}

using Texts = std::vector<std::string>;

}  // namespace

TEST_CASE("options: password: file, environment and flag, and never in the summary") {
  const std::string path = "/tmp/wf-options-test-password", older = path + "-old";
  std::ofstream(path) << "from file\nrest\n";
  std::ofstream(older) << "before\n";
  CHECK(texts(accepted({"--password-file", path}).passwords) == Texts{"from file"});
  const Options both = accepted({"--password-file", older, "--password-file", path, "host2"});
  CHECK(texts(both.passwords) == Texts{"from file", "before"});
  CHECK(both.peers == Texts{"host2"});
  std::filesystem::remove(path);
  std::filesystem::remove(older);
  CHECK(contains(refused({"--password-file", path}),
                 path + " cannot be read: No such file or directory"));
  CHECK(contains(refused({"--password-file", "/dev/null"}), "its first line is empty"));
  CHECK(contains(refused({"--password-file", "/dev/zero"}), "/dev/zero is too large"));
  const Options flag = accepted({"--password", "s3cr3t"});
  CHECK_FALSE(contains(flag.summary, "s3cr3t"));
  CHECK(contains(flag.summary, "password=***"));
}

TEST_CASE("options: password: WEAVE_PASSWORD_OLD is accepted beside the one that replaces it") {
  const Options env =
      accepted({}, {.host_name = "h", .weave_password = "new", .weave_password_old = "old"});
  CHECK(texts(env.passwords) == Texts{"new", "old"});
  const Options empty =
      accepted({}, {.host_name = "h", .weave_password = "new", .weave_password_old = ""});
  CHECK(texts(empty.passwords) == Texts{"new"});
  const Environment alone{.host_name = "h", .weave_password_old = "old"};
  CHECK(parse_options({}, alone).has_error());
}

namespace {

// A file of options with this content, for the time of the test.
class ConfigFile {
 public:
  explicit ConfigFile(const std::string& content)
      : path_("/tmp/weft-options-test-" + std::to_string(::getpid())) {
    std::ofstream(path_) << content;
  }
  ConfigFile(const ConfigFile&) = delete;
  ConfigFile& operator=(const ConfigFile&) = delete;
  ~ConfigFile() { ::unlink(path_.c_str()); }
  std::string argument() const { return "--config=" + path_; }

 private:
  std::string path_;
};

}  // namespace

TEST_CASE("options: config: a file gives options and peers, and the command line overrides it") {
  ConfigFile file(
      "# where it runs\nport = 7000\nno-discovery = true\nipalloc-range = 10.40.0.0/16\n"
      "peers = [\"10.0.0.1\", \"10.0.0.2\"]\n");
  Options from_file = accepted({file.argument()});
  CHECK(from_file.port == 7000);
  CHECK_FALSE(from_file.discovery);
  CHECK(from_file.ipam->range.text() == "10.40.0.0/16");
  CHECK(from_file.peers == std::vector<std::string>{"10.0.0.1", "10.0.0.2"});
  CHECK(contains(from_file.summary, "port=7000"));
  CHECK(accepted({file.argument(), "--port=7001"}).port == 7001);
}

TEST_CASE(
    "options: config: a missing file and a line that means nothing are errors that name them") {
  CHECK(contains(refused({"--config=/nowhere/weaver.conf"}), "/nowhere/weaver.conf"));
  ConfigFile file("ipaloc-range = 10.40.0.0/16\n");
  CHECK(contains(refused({file.argument()}), "ipaloc-range"));
}

TEST_CASE("options: packets: capture, workers, overlays, ciphers and key life are what was said") {
  const Options bare = accepted({});
  CHECK(bare.capture == CaptureKind::automatic);
  CHECK(bare.workers == 0);
  CHECK(bare.rekey_interval == std::chrono::seconds(120));
  CHECK(bare.ciphers.empty());
  const Options given = accepted({"--capture=pcap", "--workers=3", "--overlays=sleeve, swift",
                                  "--rekey-interval=5", "--ciphers=chacha20-poly1305"});
  CHECK(given.capture == CaptureKind::pcap);
  CHECK(given.workers == 3);
  CHECK(given.overlays == std::vector<std::string>{"sleeve", "swift"});
  CHECK(given.rekey_interval == std::chrono::seconds(5));
  CHECK(given.ciphers == std::vector{crypto::Cipher::chacha20_poly1305});
  CHECK(accepted({"--overlays=sleeve"}).overlays == std::vector<std::string>{"sleeve"});
}

TEST_CASE("options: packets: what cannot be meant is refused with the flag's name") {
  CHECK(contains(refused({"--capture=raw"}), "--capture"));
  CHECK(contains(refused({"--workers=-1"}), "--workers"));
  CHECK(contains(refused({"--workers=65"}), "--workers"));
  CHECK(contains(refused({"--overlays=swift"}), "sleeve"));
  CHECK(contains(refused({"--overlays=sleeve,sleeve"}), "twice"));
  CHECK(contains(refused({"--overlays=fastest"}), "fastest"));
  CHECK(contains(refused({"--rekey-interval=0"}), "--rekey-interval"));
  CHECK(contains(refused({"--rekey-interval=3601"}), "--rekey-interval"));
  CHECK(contains(refused({"--ciphers=rot13"}), "rot13"));
}

TEST_CASE("options: passwords: a file that every user can read is warned of, not refused") {
  namespace fs = std::filesystem;
  const fs::path folder = "/tmp/wf-secret-" + std::to_string(::getpid());
  fs::create_directory(folder);
  const std::string file = folder / "password";
  const std::string conf = folder / "weaver.conf";
  std::ofstream(file) << "secret\n";
  std::ofstream(conf) << "password = \"secret\"\n";
  fs::permissions(folder, fs::perms(0755));
  for (const std::string& path : {file, conf})
    fs::permissions(path, fs::perms(0644));
  const Options named = accepted({"--password-file", file});
  const Options written = accepted({"--config", conf});
  CHECK(named.passwords.size() == 1);
  REQUIRE(named.warnings.size() == 1);
  CHECK(contains(named.warnings[0], "can read the password in " + file + ": chmod 600 " + file));
  CHECK(contains(written.warnings.at(0), conf));
  // It is looked at anew each time.
  fs::permissions(file, fs::perms(0640));
  CHECK(open_secrets(named).empty());
  CHECK(open_secrets(written).size() == 1);
  fs::remove_all(folder);
}

}  // namespace options_test
