// SPDX-License-Identifier: Apache-2.0
// launch and stop with a program that stands for weaver, addresses as words, children.
#include "router/cli/launch.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fake_api.h"
#include "router/cli/addresses.h"
#include "router/cli/weaver_options.h"
#include "router/host/process/child.h"

using namespace weft;
using namespace weft::cli;

namespace {

struct PlanBench {
  std::ostringstream out;
  std::ostringstream err;
  std::map<std::string, std::string, std::less<>> variables{{"WEFT_CONFIG", ""}};
  Context context{.out = out,
                  .err = err,
                  .variable = [this](std::string_view name) -> std::optional<std::string> {
                    const auto at = variables.find(name);
                    return at == variables.end() ? std::nullopt : std::optional(at->second);
                  },
                  .http_addr = "127.0.0.1:6784",
                  .status_addr = ""};
};

process::ChildSpec shell(const std::string& script) {
  return {.program = "/bin/sh", .arguments = {"-c", script}, .environment = {}, .input = {}};
}

// A shell that waits for input under the name and arguments of a weaver, started in `folder`.
class NamedWeaver {
 public:
  NamedWeaver(const std::string& folder, const std::string& argument) {
    REQUIRE(::pipe(ends_) == 0);
    pid_ = ::fork();
    if (pid_ != 0) return;
    ::dup2(ends_[0], STDIN_FILENO);
    if (::chdir(folder.c_str()) != 0) ::_exit(1);
    ::execl("/bin/sh", "weaver", "-c", "read x", argument.c_str(), nullptr);
    ::_exit(1);
  }
  NamedWeaver(const NamedWeaver&) = delete;
  NamedWeaver& operator=(const NamedWeaver&) = delete;
  ~NamedWeaver() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
    ::close(ends_[0]);
    ::close(ends_[1]);
  }
  pid_t pid() const { return pid_; }

 private:
  int ends_[2] = {-1, -1};
  pid_t pid_ = 0;
};

}  // namespace

TEST_CASE("cli launch: a running weaver's relative paths count from where it was started") {
  const std::string folder = "/tmp/weft-relative-test-" + std::to_string(::getpid());
  std::filesystem::create_directories(folder);
  std::ofstream(folder + "/w.conf") << "db-prefix = state/w\n";
  PlanBench bench;
  bench.variables["WEFT_RUN_DIR"] = folder;
  for (const auto& [flag, prefix] :
       {std::pair("--db-prefix=w", "/w"), std::pair("--config=w.conf", "/state/w")}) {
    CAPTURE(flag);
    const NamedWeaver weaver(folder, flag);
    std::ofstream(folder + "/weaver.pid") << weaver.pid() << "\n";
    std::optional<RunningWeaver> found;  // as soon as the process has its name
    for (int i = 0; i < 500 && !(found && found->pid == weaver.pid()); ++i) {
      ::usleep(10'000);
      found = find_weaver(bench.context);
    }
    REQUIRE(found);
    CHECK(found->pid == weaver.pid());
    CHECK(flag_value(found->arguments, "--db-prefix") == folder + prefix);
  }
  std::filesystem::remove_all(folder);
}

TEST_CASE("cli launch: plan: Weave's defaults are added where nothing is said") {
  PlanBench bench;
  const LaunchPlan plain = plan_launch(bench.context, {"--password-file", "/p", "host2"});
  CHECK(plain.arguments == std::vector<std::string>{"--http-addr", "127.0.0.1:6784", "--db-prefix",
                                                    "/var/lib/weave/weave", "--ipalloc-range",
                                                    "10.32.0.0/12", "--password-file", "/p",
                                                    "host2"});
  CHECK(plain.bridge == "weave");
  const LaunchPlan full = plan_launch(bench.context, {"--http-addr=/s", "--db-prefix", "/d/w",
                                                      "--ipalloc-range=", "--weave-bridge", "br1"});
  CHECK(full.arguments.size() == 6);
  CHECK(full.http_addr == "/s");
  CHECK(full.db_prefix == "/d/w");
  CHECK(full.bridge == "br1");
}

TEST_CASE("cli launch: plan: what stands in the file of options is not overruled by defaults") {
  const std::string file = "/tmp/weft-launch-test-" + std::to_string(::getpid());
  std::ofstream(file)
      << "# all\r\nHTTP-Addr = \"127.0.0.1:7784\"\r\npeers = [a,\r\n b]\r\n"
         "db_prefix = /srv/w\r\nweave-bridge=br7\r\nipalloc-range = 10.7.0.0/16\r\n";
  PlanBench bench;
  const LaunchPlan plan = plan_launch(bench.context, {"--config", file});
  CHECK(plan.arguments == std::vector<std::string>{"--config", file});
  CHECK(plan.http_addr == "127.0.0.1:7784");
  CHECK(plan.db_prefix == "/srv/w");
  CHECK(plan.bridge == "br7");
  bench.context.http_addr = "127.0.0.1:9784";  // somebody asked for that one
  CHECK(plan_launch(bench.context, {"--config=" + file}).http_addr == "127.0.0.1:9784");
  std::filesystem::remove(file);
}

TEST_CASE("cli launch: plan: the usual file of options counts where no other is named") {
  const std::string file = "/tmp/weft-usual-test-" + std::to_string(::getpid());
  std::ofstream(file) << "db-prefix = /srv/w\nhttp-addr = 127.0.0.1:7784\npassword-file = /p\n";
  PlanBench bench;
  bench.variables["WEFT_CONFIG"] = file;
  const LaunchPlan plan = plan_launch(bench.context, {"host2"});
  CHECK(plan.arguments ==
        std::vector<std::string>{"--config", file, "--ipalloc-range", "10.32.0.0/12", "host2"});
  CHECK(plan.db_prefix == "/srv/w");
  CHECK(plan.config_file == file);
  CHECK(bench.err.str().empty());
  const LaunchPlan other = plan_launch(bench.context, {"--config=/nonexistent"});
  CHECK(other.db_prefix == "/var/lib/weave/weave");
  CHECK(std::ranges::count(other.arguments, "--config") == 0);
  // The variable was the password before the file was read, and stays it.
  bench.variables["WEAVE_PASSWORD"] = "hush";
  CHECK(plan_launch(bench.context, {}).config_file.empty());
  CHECK(has(bench.err.str(), file + " is not read"));
  std::filesystem::remove(file);
  CHECK(plan_launch(bench.context, {}).config_file.empty());
}

TEST_CASE("cli launch: flags: the last of several counts, in either form") {
  CHECK(flag_value({"--a", "1", "--a=2"}, "--a") == "2");
  CHECK_FALSE(flag_value({"--ab=1", "--a"}, "--a"));
}

TEST_CASE("cli addresses: words are told from names") {
  CHECK(std::get<FixedAddress>(*parse_request("10.2.1.1/24")).cidr.text() == "10.2.1.1/24");
  CHECK(std::get<FixedAddress>(*parse_request("ip:10.2.1.1/24")).cidr.text() == "10.2.1.1/24");
  CHECK(std::get<AnyAddress>(*parse_request("net:10.2.1.0/24")).subnet->text() == "10.2.1.0/24");
  CHECK_FALSE(std::get<AnyAddress>(*parse_request("net:default")).subnet);
  for (const char* word :
       {"", "web", "10.2.1.1", "10.2.1.1/33", "ip:", "net:", "net:x", "1234", "/run/netns/x"}) {
    CAPTURE(word);
    CHECK_FALSE(parse_request(word));
  }
  CHECK(parse_bare_address("10.2.1.1")->text() == "10.2.1.1");
  CHECK(parse_bare_address("ip:10.2.1.1")->text() == "10.2.1.1");
  CHECK_FALSE(parse_bare_address("10.2.1.1/24"));
}

TEST_CASE("cli stop: without a daemon there is nothing to do") {
  FakeApi api;
  const Ran ran = api.run({"stop"}, {{"WEAVE_HTTP_ADDR", api.folder() + "/none.sock"}});
  CHECK(ran.code == 0);
  CHECK(has(ran.err, "does not run"));
}

TEST_CASE("cli stop: reset: a daemon that is not on this host is left alone, and so is its state") {
  FakeApi api;
  api.on("GET /readyz", 200, "ready\n");
  api.on("DELETE /peer", 204);
  Ran ran = api.run({"stop"});
  CHECK(ran.code == 1);
  CHECK(has(ran.err, "no weaver process was found on this host"));
  ran = api.run({"reset", "--force", "--db-prefix", api.folder() + "/w"});
  CHECK(ran.code == 1);
  for (const std::string& request : api.requests())
    CHECK_FALSE(has(request, "DELETE"));
}

TEST_CASE("cli launch: a second daemon at the same address is refused before it is started") {
  FakeApi api;
  api.on("GET /readyz", 200, "ready\n");
  const Ran ran = api.run({"launch", "--db-prefix", api.folder() + "/w"});
  CHECK(ran.code == 1);
  CHECK(has(ran.err, "answers at"));
  CHECK_FALSE(std::filesystem::exists(api.folder() + "/run/weaver.pid"));
}

TEST_CASE("process: a child gets its input and is heard to the end") {
  auto spec = shell("cat; echo oops >&2; exit 3");
  spec.input = std::string(300'000, 'x');
  auto end = process::run_child(spec);
  REQUIRE(end);
  CHECK(end->exit_code == 3);
  CHECK(end->out == spec.input);
  CHECK(end->err == "oops\n");
}

TEST_CASE("process: a child that does not read, is killed or cannot start does no harm") {
  auto deaf = shell("exec 0<&-; exit 0");
  deaf.input = std::string(300'000, 'x');
  auto end = process::run_child(deaf);
  REQUIRE(end);
  CHECK(end->exit_code == 0);
  CHECK(process::run_child(shell("kill -9 $$"))->exit_code == 137);
  auto absent = process::run_child(
      {.program = "/nonexistent/x", .arguments = {}, .environment = {}, .input = {}});
  REQUIRE_FALSE(absent);
  CHECK(absent.error().sys_errno == ENOENT);
}

TEST_CASE("process: too slow and too loud children are killed with their own children") {
  auto slow = shell("sleep 100 & sleep 100");
  slow.timeout = std::chrono::milliseconds(100);
  auto end = process::run_child(slow);
  REQUIRE_FALSE(end);
  CHECK(end.error().sys_errno == ETIMEDOUT);
  auto loud = shell("yes");
  loud.output_max = 10'000;
  end = process::run_child(loud);
  REQUIRE_FALSE(end);
  CHECK(end.error().code == Errc::too_large);
}

TEST_CASE("process: programs are found by name alone") {
  CHECK(process::find_program({"/nonexistent", "/bin"}, "sh") == "/bin/sh");
  CHECK_FALSE(process::find_program({"/bin"}, "../bin/sh"));
  CHECK_FALSE(process::find_program({"/bin"}, ""));
  CHECK_FALSE(process::find_program({"/bin"}, "no-such-program"));
  CHECK_FALSE(process::own_folder().empty());
}
