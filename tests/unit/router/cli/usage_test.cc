// SPDX-License-Identifier: Apache-2.0
// What is said of command lines that cannot be parsed, and while a request takes long.
#include <future>
#include <regex>
#include <set>

#include "base/text.h"
#include "fake_api.h"
#include "router/cli/wait_notice.h"

using namespace weft;
using namespace weft::cli;

TEST_CASE("cli usage: a mistyped line is answered with what was probably meant") {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases{
      {{"stauts"}, "weave: unknown command stauts; did you mean status?"},
      {{"-o", "json", "conect", "host9"}, "weave: unknown command conect; did you mean connect?"},
      {{"nonsense"}, "weave: unknown command nonsense; see weave help"},
      {{"help", "stauts"}, "weave: unknown command stauts; did you mean status?"},
      {{"status", "conections"},
       "weave status: unknown argument conections; did you mean connections?"},
      {{"status", "zzzz"},
       "weave status: unknown argument zzzz; expected connections, paths, peers, targets, ipam or "
       "dns"},
      {{"status", "--chek"}, "weave status: unknown option --chek; did you mean --check?"},
      {{"status", "-q"}, "weave status: unknown option -q; see weave status --help"},
      {{"status", "-o", "xml"}, "weave status: --output must be text, json or yaml, not xml"},
      {{"stop", "it", "now"}, "weave stop: unexpected arguments: it now"},
      {{"attach"},
       "weave attach: missing CONTAINER: Container name or ID, process ID, or network namespace "
       "(name or path)"},
      {{"rmpeer"}, "weave rmpeer: missing PEER: Nickname or peer name"},
      {{"ipam"}, "weave ipam: missing COMMAND: reserve or check"},
      {{"ipam", "chek"}, "weave ipam: unknown argument chek; did you mean check?"},
      {{"secret", "chnage"}, "weave secret: unknown argument chnage; did you mean change?"},
      {{"secret", "join-policy"},
       "weave secret join-policy: missing POLICY: weave, secret or invited"},
      {{"secret", "join-policy", "invitd"},
       "weave secret join-policy: unknown argument invitd; did you mean invited?"},
      {{"policy", "apply"}, "weave policy apply: missing FILE: The rules, or - for standard input"},
      {{"invite", "--for"}, "weave invite: --for needs a value"},
      {{"invite", "--for", "0s"},
       "weave invite: --for cannot be 0s. How long it is valid, such as 2h or 30d (default 10m; "
       "--reusable: 1d; --replace: 1h)"},
      {{"invite", "--for=5x"},
       "weave invite: --for cannot be 5x. How long it is valid, such as 2h or 30d (default 10m; "
       "--reusable: 1d; --replace: 1h)"},
      {{"status", "--check=maybe"}, "weave status: --check takes no value"},
      {{"status", "--ignore", "starting"}, "weave status: --ignore requires --check"},
      {{"hosts", "--wait", "3s"}, "weave hosts: --wait requires --check"},
      {{"expose", "--without-masq"},
       "weave expose: unknown option --without-masq; did you mean --without-masquerade?"},
      {{""}, "weave: unknown command \"\"; see weave help"}};
  FakeApi api;
  for (const auto& [words, said] : cases) {
    const Ran ran = api.run(words);
    CHECK(ran.err == said + "\n");
    CHECK(ran.out.empty());
    CHECK(ran.code == 2);
  }
  CHECK(api.requests().empty());
}

TEST_CASE("cli help: addresses are explained where there are any, and launch's words") {
  FakeApi api;
  CHECK(has(api.run({"help", "attach"}).out, "net:default"));
  CHECK(has(api.run({"help", "expose"}).out, "net:default"));
  CHECK_FALSE(has(api.run({"help", "secret"}).out, "net:default"));
  CHECK(has(api.run({"help", "launch"}).out, "weave launch --help"));
}

namespace {

// The commands that a help text lists.
std::vector<std::string> listed_commands(std::string help) {
  if (const std::size_t at = help.find("\nArguments:"); at != std::string::npos) {
    help.erase(at, help.find("\n\n", at) - at);
  }
  static const std::regex kRow(R"(\n  ([a-z][a-z-]*)  +\S)");
  std::vector<std::string> out;
  for (std::sregex_iterator at(help.cbegin(), help.cend(), kRow), end; at != end; ++at)
    out.push_back((*at)[1]);
  return out;
}

}  // namespace

TEST_CASE("cli help: every listed command has a usage line and an example, and no placeholder") {
  const FakeApi api;
  const std::string top = api.run({"help"}).out;
  std::vector<std::string> paths = listed_commands(top);
  for (std::size_t i = 0; i < paths.size(); ++i) {
    const std::string path = paths[i];
    CAPTURE(path);
    std::vector<std::string> words{"help"};
    for (const std::string_view word : split(path, ' '))
      words.emplace_back(word);
    const Ran ran = api.run(words);
    CHECK(ran.code == 0);
    CHECK(has(ran.out, "\nUsage: weave " + path));
    CHECK(has(ran.out, "\nExamples:\n  weave " + path));
    for (const char* placeholder : {"TEXT", "UINT", "REQUIRED"})
      CHECK_FALSE(has(top + ran.out, placeholder));
    for (const std::string_view line : split(ran.out, '\n'))
      CHECK(line.size() <= 100);
    for (const std::string& sub : listed_commands(ran.out))
      paths.push_back(std::string(path).append(" ").append(sub));
    if (path == "launch" || path == "help") continue;  // `launch --help` is weaver's
    words.erase(words.begin());
    words.emplace_back("--help");
    CHECK(api.run(words).out == ran.out);
  }
  CHECK(paths.size() > 35);
  CHECK(api.run({"--help"}).out == top);
}

TEST_CASE("cli help: the commands that set up a mesh come first, and Weave's last") {
  const std::string help = FakeApi().run({"help"}).out;
  const auto commands = listed_commands(help);
  REQUIRE(commands.size() > 3);
  CHECK(std::vector(commands.begin(), commands.begin() + 3) ==
        std::vector<std::string>{"init", "invite", "join"});
  CHECK(help.find("\n  prime ") > help.find("\n  help "));
}

TEST_CASE("cli help: each heading appears once") {
  const std::string help = FakeApi().run({"help"}).out;
  std::set<std::string_view> headings;
  for (const std::string_view line : split(help, '\n'))
    if (line.ends_with(':')) CHECK(headings.insert(line).second);
  CHECK(headings.contains("Inspect:"));
}

TEST_CASE("cli waiting: what requests for addresses wait for is in the report") {
  const char* report = R"({"Conditions": [{"Code": "ip-forward-off", "Text": "is 0"}, 7,
    {"Code": "ipam-no-consensus", "Text": "a"}, {"Code": "state-not-stored", "Text": "b"},
    {"Code": "address-request-waiting", "Text": "c"}]})";
  CHECK(awaited(report) == "a\nb\nc");
  for (const char* other :
       {"", "[]", "{}", R"({"Degraded": null})", R"({"Degraded": ["disk full"]})"})
    CHECK(awaited(other).empty());
}

TEST_CASE("cli waiting: who waits is told once, and who is served at once is not") {
  std::promise<void> told;
  {
    const WaitNotice notice(std::chrono::milliseconds(1), [&] { told.set_value(); });
    told.get_future().wait();
  }
  {
    const WaitNotice notice(std::chrono::hours(1), [] { CHECK(false); });
  }
}
