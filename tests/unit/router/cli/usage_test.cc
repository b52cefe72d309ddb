// SPDX-License-Identifier: Apache-2.0
// What is said of command lines that cannot be parsed, and while a request takes long.
#include <future>

#include "fake_api.h"
#include "router/cli/wait_notice.h"

using namespace weft;
using namespace weft::cli;

TEST_CASE("cli usage: a mistyped line is answered with what was probably meant") {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases{
      {{"stauts"}, "weave: there is no command stauts; did you mean status?"},
      {{"-o", "json", "conect", "host9"},
       "weave: there is no command conect; did you mean connect?"},
      {{"nonsense"}, "weave: there is no command nonsense; see weave help"},
      {{"help", "stauts"}, "weave: there is no command stauts; did you mean status?"},
      {{"status", "conections"}, "weave status: there is no conections; did you mean connections?"},
      {{"status", "zzzz"},
       "weave status: there is no zzzz; give connections, paths, peers, targets, ipam or dns"},
      {{"status", "--chek"}, "weave status: there is no option --chek; did you mean --check?"},
      {{"status", "-q"}, "weave status: there is no option -q; see weave status --help"},
      {{"status", "-o", "xml"}, "weave status: --output is text, json or yaml, not xml"},
      {{"stop", "it", "now"}, "weave stop: words too many: it now"},
      {{"attach"}, "weave attach: name a container (NETNS|PID|CONTAINER [addresses])"},
      {{"rmpeer"}, "weave rmpeer: name a peer (names or nicknames of dead peers)"},
      {{"ipam"}, "weave ipam: reserve or check"},
      {{"ipam", "chek"}, "weave ipam: there is no chek; did you mean check?"},
      {{"secret", "chnage"}, "weave secret: there is no chnage; did you mean change?"},
      {{"secret", "door"}, "weave secret door: weave, secret or invited"},
      {{"secret", "door", "invitd"},
       "weave secret door: there is no invitd; did you mean invited?"},
      {{"policy", "show"}, "weave policy show: name a pod (NAMESPACE/POD)"},
      {{"invite", "--for"}, "weave invite: --for needs a value"},
      {{"invite", "--for", "0s"},
       "weave invite: --for cannot be 0s (how long it is valid: 30s, 10m, 2h (10m))"},
      {{"invite", "--for=5x"},
       "weave invite: --for cannot be 5x (how long it is valid: 30s, 10m, 2h (10m))"},
      {{"status", "--check=maybe"}, "weave status: --check takes no value"},
      {{"expose", "--without-masq"},
       "weave expose: there is no option --without-masq; did you mean --without-masquerade?"},
      {{""}, "weave: there is no command \"\"; see weave help"}};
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
  CHECK(has(api.run({"help"}).out, "net:default"));
  CHECK(has(api.run({"help", "expose"}).out, "net:default"));
  CHECK_FALSE(has(api.run({"help", "secret"}).out, "net:default"));
  CHECK(has(api.run({"help", "launch"}).out, "weave launch --help"));
}

TEST_CASE("cli waiting: what requests for addresses wait for is in the report") {
  const char* report = R"({"Degraded": ["net.ipv4.ip_forward is 0", 7,
    "no address can be given before the peers agree on the ring: awaiting consensus",
    "c1 waits for an address in 10.32.0.0/12: all are taken"]})";
  CHECK(awaited(report) ==
        "no address can be given before the peers agree on the ring: awaiting consensus\n"
        "c1 waits for an address in 10.32.0.0/12: all are taken");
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
