// SPDX-License-Identifier: Apache-2.0
// Every option of weaver.conf, written in each of the ways in which people write it.

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>

#include <doctest/doctest.h>
#include <unistd.h>

#include "base/text.h"
#include "router/daemon/options/options.h"

namespace config_forms_test {

using namespace weft;
using namespace weft::daemon;

namespace {

struct Row {
  std::string name, value;
  std::string meant = {};  // in the summary, if not as written
};

const std::vector<Row> kRows{
    {"host", "127.0.0.1"},
    {"port", "7000"},
    {"name", "7a:00:00:00:00:07"},
    {"nickname", "web server 1"},
    {"password", "correct horse", "***"},
    {"password-file", "PASSWORD"},
    {"join-file", "/etc/weave/token"},
    {"conn-limit", "30"},
    {"extra-port", "443"},
    {"http-proxy", "proxy:3128"},
    {"no-discovery", "yes", "true"},
    {"trusted-subnets", "10.0.0.0/8,192.168.0.0/16"},
    {"resume", "on", "true"},
    {"min-protocol-version", "2"},
    {"peers", "10.0.0.1,host2:7000"},
    {"mtu", "1400"},
    {"weave-bridge", "br-weft"},
    {"bufsz", "16"},
    {"cni-state-dir", "/srv/my cni"},
    {"user", "nobody"},
    {"db-prefix", "/srv/my state/w"},
    {"http-addr", "127.0.0.1:7784"},
    {"api-access", "root"},
    {"status-addr", "/run/my status"},
    {"metrics-addr", "127.0.0.1:7782"},
    {"ipalloc-range", "10.40.0.0/16"},
    {"ipalloc-default-subnet", "10.32.7.0/24"},
    {"ipalloc-init", "consensus=3"},
    {"ipalloc-range6", "fd10:32::/64"},
    {"ipalloc-families", "ipv4"},
    {"no-masq-local", "true"},
    {"route-table", "132"},
    {"accept-routes", "no"},
    {"self-test", "no"},
    {"forward-from", "192.168.2.0/24,fd00:2::/64"},
    {"service-range", "10.96.0.0/16,fd96::/112"},
    {"no-masquerade", "192.168.2.0/24,fd00:2::/64"},
    {"routes", "192.168.2.0/24 via h1"},
    {"confirm-move", "6f1c0d2e-58a4-4b7e-9c31-0a5d7e2f8b46"},
    {"expect-npc", "true"},
    {"no-fastdp", "true"},
    {"no-big-tcp", "true"},
    {"log-level", "warning"},
    {"pkt-debug", "1", "true"},
    {"print-peer-name", "True", "true"},
    {"check-config", "true"},
    {"capture", "pcap"},
    {"workers", "2"},
    {"overlays", "sleeve,swift"},
    {"ciphers", "chacha20-poly1305"},
    {"rekey-interval", "60"},
    {"dns", "true"},
    {"named", "true"},
    {"no-dns", "true"},
    {"dns-via-exit", "true"},
    {"dns-domain", "mesh.example"},
    {"dns-listen-address", "127.0.0.1:5353"},
    {"dns-ttl", "30"},
    {"dns-fallback-timeout", "2s"},
    {"resolv-conf", "/srv/my resolv.conf"},
    {"docker-api", "/run/other.sock"},
};

// NAME, Name and na_me are the option's, VALUE its value.
const std::vector<std::string> kForms{
    "NAME = \"VALUE\"\n",
    "NAME=\"VALUE\"\n",
    "NAME = 'VALUE'\n",
    "NAME = VALUE\n",
    "NAME=VALUE\n",
    "\t NAME\t=\tVALUE \t\n",
    "CAPITALS = \"VALUE\"\n",
    "UNDERSCORES = VALUE\n",
    "--NAME = VALUE\n",
    "--NAME=VALUE\n",
    "\"NAME\" = \"VALUE\"\n",
    "NAME = VALUE # as of old, NAME = 1\n",
    "NAME = \"VALUE\" # it's \"quoted\"\n",
    "NAME = \"VALUE\" ; as of old\n",
    "NAME = 'VALUE'#close\n",
    "NAME = [\"VALUE\"]\n",
    "NAME = [ 'VALUE', ]  # one\n",
    "NAME = [\n  \"VALUE\"  # the first\n]\n",
    "NAME = [\n# none yet\n\n\t'VALUE',\n\t]\n",
    "[weaver]\nNAME = VALUE\n",
    "[default]\n\nNAME = \"VALUE\"\n",
    "# NAME = \"old\"\n;NAME = older\n\nNAME = VALUE\n",
    "NAME\xC2\xA0=\xC2\xA0\"VALUE\"\n",
    "NAME = \"VALUE\"",
    "NAME = VALUE",
    "\n\n   \n\fNAME = VALUE\n\n",
};

std::string replaced(std::string text, const std::string& what, const std::string& with) {
  for (auto at = text.find(what); at != std::string::npos; at = text.find(what, at + with.size()))
    text.replace(at, what.size(), with);
  return text;
}

std::string filled(const std::string& form, const Row& row) {
  std::string capitals = row.name;
  std::transform(capitals.begin(), capitals.end(), capitals.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  std::string text = replaced(replaced(form, "NAME", row.name), "VALUE", row.value);
  text = replaced(text, "UNDERSCORES", replaced(row.name, "-", "_"));
  return replaced(text, "CAPITALS", capitals);
}

std::string utf16(const std::string& ascii, bool big_endian) {
  std::string out = big_endian ? "\xFE\xFF" : "\xFF\xFE";
  for (char c : ascii) {
    out += big_endian ? '\0' : c;
    out += big_endian ? c : '\0';
  }
  return out;
}

// One text as editors of different systems save it.
std::vector<std::string> saved(const std::string& text) {
  const std::string windows = replaced(text, "\n", "\r\n");
  return {text,
          windows,
          replaced(text, "\n", "\r"),
          "\xEF\xBB\xBF" + text,
          "\xEF\xBB\xBF" + windows,
          utf16(windows, false),
          utf16(text, true)};
}

class Directory {
 public:
  Directory() { std::filesystem::create_directory(path_); }
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;
  ~Directory() { std::filesystem::remove_all(path_); }
  std::string write(const std::string& name, const std::string& content) const {
    std::ofstream(path_ + "/" + name, std::ios::binary) << content;
    return path_ + "/" + name;
  }

 private:
  std::string path_ = "/tmp/weft-config-forms-" + std::to_string(::getpid());
};

// What weaver makes of a file: "port=7000", or its refusal.
std::string reading(const std::string& file, const Row& row) {
  std::vector<std::string> line{"--config", file};
  if (row.name == "route-table" || row.name == "routes" ||
      (row.name.starts_with("ipalloc-") && row.name != "ipalloc-range")) {
    line.emplace_back("--ipalloc-range=10.32.0.0/12");
  }
  auto parsed = parse_options(line, {.host_name = "h"});
  if (!parsed) return parsed.error().text;
  const Options& options = *parsed;
  if (row.name.starts_with("password")) {
    if (options.passwords.size() != 1) return "not one password";
    if (as_text(options.passwords[0].reveal()) != "correct horse") return "another password";
  }
  return " " + options.summary + " ";
}

}  // namespace

TEST_CASE("config: forms: each option means the same in every way of writing it") {
  const Directory directory;
  const std::string password = directory.write("password", "correct horse\n");
  for (Row row : kRows) {
    row.value = replaced(row.value, "PASSWORD", password);
    const std::string meant =
        " " + row.name + "=" + (row.meant.empty() ? row.value : row.meant) + " ";
    for (const std::string& form : kForms) {
      const std::string text = filled(form, row);
      CAPTURE(text);
      const std::string read = reading(directory.write("conf", text), row);
      CAPTURE(read);
      CHECK(read.find(meant) != std::string::npos);
    }
    for (const std::string& bytes : saved(filled("# first\nNAME = \"VALUE\"\nbufsz = 16\n", row)))
      CHECK(reading(directory.write("conf", bytes), row).find(meant) != std::string::npos);
  }
}

TEST_CASE("config: forms: no option is without a row") {
  std::set<std::string> rows, flags;
  for (const Row& row : kRows)
    rows.insert(row.name);
  const std::string help = usage();
  const std::string_view ours = std::string_view(help).substr(0, help.find("\nExample:"));
  for (std::string_view line : split(ours, '\n')) {
    line = trim(line);
    const auto at = line.find("--");
    if (at > 3) continue;
    line.remove_prefix(at + 2);
    flags.emplace(line.substr(0, line.find_first_of(" =")));
  }
  for (const char* other : {"help", "config", "version"})
    flags.erase(other);
  flags.insert("peers");
  CHECK(rows == flags);
}

TEST_CASE("config: values with signs of the form in them") {
  const Directory directory;
  const auto summary = [&directory](const std::string& text) {
    return reading(directory.write("conf", text), {"x", ""});
  };
  CHECK(summary("nickname = \"rack #4; left=right, top\"").find("=rack #4; left=right, top ") !=
        std::string::npos);
  CHECK(summary("ipalloc-range = 10.32.0.0/12\nipalloc-init = seed=::1,::2")
            .find("ipalloc-init=seed=::1,::2 ") != std::string::npos);
  CHECK(summary("peers = 10.0.0.1\nport = 7000\npeers = 10.0.0.2 10.0.0.3")
            .find("peers=10.0.0.1,10.0.0.2,10.0.0.3 ") != std::string::npos);
}

TEST_CASE("config: a value that makes no sense is told with file, line and name") {
  const Directory directory;
  const std::string file = directory.write("conf", "\nport = 99999\n");
  CHECK(reading(file, {"port", ""}) ==
        "weaver: --config " + file +
            ", line 2: port must be a number between 1 and 65534, not '99999'\n");
}

TEST_CASE("config: a password on the command line replaces that of the file") {
  const Directory directory;
  const std::string file = directory.write("conf", "password = old\n");
  const std::string fresh = directory.write("password", "new\n");
  auto parsed = parse_options({"--config", file, "--password-file", fresh}, {.host_name = "h"});
  REQUIRE(parsed.has_value());
  CHECK(as_text(parsed->passwords.at(0).reveal()) == "new");
  parsed = parse_options({"--config", file}, {.host_name = "h"});
  for (const std::string& warning : parsed->warnings)
    CHECK(warning.find("shows in ps") == std::string::npos);
}

TEST_CASE("config: an empty password on the command line is none, and that of the file counts") {
  const Directory directory;
  const std::string secret = directory.write("password", "old\n");
  for (const std::string& line :
       {std::string("password = old\n"), "password-file = " + secret + "\n"}) {
    const std::string file = directory.write("conf", line);
    for (const char* empty : {"--password-file=", "--password="}) {
      CAPTURE(line);
      CAPTURE(empty);
      auto parsed = parse_options({"--config", file, empty}, {.host_name = "h"});
      REQUIRE(parsed.has_value());
      const Options& options = *parsed;
      REQUIRE(options.passwords.size() == 1);
      CHECK(as_text(options.passwords[0].reveal()) == "old");
    }
  }
}

TEST_CASE("config: several routes are read in full, or the loss is reported") {
  const Directory directory;
  const auto read = [&](const std::string& line) {
    const std::string file = directory.write("conf", "ipalloc-range = 10.32.0.0/12\n" + line);
    return parse_options({"--config", file}, {.host_name = "h"});
  };
  const auto warns = [&](const std::string& line, const char* text) {
    return std::ranges::any_of(read(line)->warnings,
                               [&](const std::string& one) { return one.contains(text); });
  };
  const auto list = read("routes = ['192.168.2.0/24\tvia a, b', '192.168.3.0/24 via b']");
  REQUIRE(list.has_value());
  CHECK(routes::write_route_list(list->routes) == "192.168.2.0/24 via a,b\n192.168.3.0/24 via b\n");
  CHECK(warns("routes = '192.168.2.0/24 via a'; '192.168.3.0/24 via b'", "line 2"));
  CHECK(warns("routes = 10.33.0.0/16 via a", "containers' range"));
  CHECK_FALSE(read("accept-routes = No")->accept_routes);
  CHECK(read("http://me:hunter2@proxy:3128").error().text.find("hunter2") == std::string::npos);
  CHECK(read("http-proxy = http://proxy:80/x.pac").error().text.find("PAC") != std::string::npos);
  CHECK(read("http-proxy = “http://proxy”").error().text.find("quote") != std::string::npos);
}

}  // namespace config_forms_test
