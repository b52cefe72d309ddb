// SPDX-License-Identifier: Apache-2.0
// weave support-bundle: one archive with what a bug report needs. It reads no configuration, state
// or password file and no process's environment, since those hold the secrets.
#include <cerrno>
#include <cstring>
#include <ctime>
#include <fstream>
#include <memory>

#include <CLI/CLI.hpp>
#include <sys/utsname.h>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/os/file.h"
#include "base/text.h"
#include "base/version.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/config_client.h"
#include "router/cli/tar.h"
#include "router/host/process/child.h"

namespace weft::cli {
namespace {

constexpr Duration kPartPatience = std::chrono::seconds(5);
constexpr std::size_t kPartSizeMax = std::size_t{16} * 1024 * 1024;

// A part that cannot be had is noted and left out: the bundle is for hosts that are in trouble.
class Bundle {
 public:
  explicit Bundle(const Context& context) : context_(context) {}

  void add_pages() {
    for (const std::string view : {"", "connections", "peers", "paths", "ipam", "dns"}) {
      add_page(view.empty() ? "status.txt" : "status-" + view + ".txt",
               {.target = view.empty() ? "/status" : "/status/" + view});
    }
    add_page("report.json", {.target = "/report", .wants_json = true});
    add_page("hosts.json", {.target = "/hosts", .wants_json = true});
    add_page("metrics.txt", {.target = "/metrics"});
    add_if_served("policy.txt", policy_socket(context_), "/status");
    if (context_.variable("KUBERNETES_SERVICE_HOST"))
      add_if_served("policy-metrics.txt", policy_socket(context_), "/metrics");
    if (const auto kube =
            io::HttpAddress::parse(context_.variable("WEFT_KUBE_STATUS_ADDR").value_or("none")))
      add_if_served("weave-kube.txt", *kube, "/status");
    add_document("access-rules.txt", trust::ConfigKind::rules);
    add_document("subnet-routes.txt", trust::ConfigKind::routes);
  }

  void add_host() {
    utsname host{};
    (void)::uname(&host);
    add("versions.txt",
        "weave " + version() + "\nLinux " + host.release + " " + host.machine + "\n");
    add_file("os-release.txt", "/etc/os-release");
    add_logs();
    add_output("nftables.txt", {"nft", "list", "ruleset"});
    if (context_.variable("KUBERNETES_SERVICE_HOST")) {  // the node may use either backend
      add_output("iptables.txt", {"iptables-nft-save"});
      add_output("iptables-legacy.txt", {"iptables-legacy-save"});
    } else {
      add_output("iptables.txt", {"iptables-save"});
    }
    add_output("links.txt", {"ip", "-d", "-s", "address"});
    add_output("routes.txt", {"ip", "route", "show", "table", "all"});
    add_output("routing-rules.txt", {"ip", "rule"});
    // For hosts without ip.
    add_file("proc-route.txt", "/proc/net/route");
    add_file("proc-ipv6-route.txt", "/proc/net/ipv6_route");
  }

  const std::vector<std::string>& missing() const { return missing_; }
  std::string archive() {
    if (!missing_.empty()) add("missing.txt", join(missing_, "\n") + "\n");
    return tar_of(files_, static_cast<std::uint32_t>(std::time(nullptr)));
  }

 private:
  void add(const std::string& name, std::string text) {
    files_["weft-support/" + name] = std::move(text);
  }
  void lack(const std::string& name, const std::string& why) {
    missing_.push_back(name + ": " + why);
  }

  void add_page(const std::string& name, Api::Request request) {
    if (hangs_) return lack(name, "weaver does not answer");
    request.timeout = kPartPatience;
    bool ready = true;
    auto answer = Api(context_).read(request, &ready);
    if (answer) return add(name, std::move(*answer));
    hangs_ = answer.error().cause.sys_errno == ETIMEDOUT;
    lack(name, answer.error().text);
  }

  // A page of a program that only some hosts run.
  void add_if_served(const std::string& name, const io::HttpAddress& server, const char* path) {
    if (const auto page = io::fetch(server, {.target = path, .timeout = kPartPatience}))
      add(name, page->body);
  }

  // A mesh without a password has no documents, so none is reported as missing.
  void add_document(const std::string& name, trust::ConfigKind kind) {
    if (hangs_) return;
    const auto state = ConfigClient(context_, kind).state();
    if (state && !state->document.text.empty()) add(name, state->document.text);
  }

  // weaver logs to the journal under systemd, and otherwise to a file. Either is enough.
  void add_logs() {
    const std::size_t missing_before = missing_.size();
    add_file("weaver.log", weaver_log_file(context_));
    add_output("journal.txt", {"journalctl", "-u", "weaver", "-n", "10000", "--no-pager"});
    const auto journal = files_.find("weft-support/journal.txt");
    const bool has_journal = journal != files_.end() && !journal->second.starts_with("-- No ");
    if (has_journal || files_.contains("weft-support/weaver.log")) missing_.resize(missing_before);
  }

  // Of a long file its end.
  void add_file(const std::string& name, const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    if (!in) return lack(name, path + ": " + std::strerror(errno));
    in.seekg(-static_cast<std::streamoff>(kPartSizeMax), std::ios::end);
    in.clear();  // it is shorter
    std::string text(kPartSizeMax, '\0');
    in.read(text.data(), std::ssize(text));
    add(name, text.substr(0, static_cast<std::size_t>(in.gcount())));
  }

  void add_output(const std::string& name, const std::vector<std::string>& command) {
    const auto program = process::find_program(process::path_folders(), command.front());
    if (!program) return lack(name, command.front() + " is not installed");
    auto end = process::run_child({.program = *program,
                                   .arguments = {command.begin() + 1, command.end()},
                                   .environment = {},
                                   .input = "",
                                   .timeout = kPartPatience,
                                   .output_max = kPartSizeMax});
    if (!end) return lack(name, to_string(end.error()));
    if (end->exit_code != 0) return lack(name, std::string(trim(end->err)));
    add(name, std::move(end->out));
  }

  const Context& context_;
  std::map<std::string, std::string> files_;
  std::vector<std::string> missing_;
  bool hangs_ = false;
};

ExitCode write_bundle(const Context& context, const std::string& path) {
  if (path == "-" && context.json) {
    context.err << "weave support-bundle: -o needs a file for the archive\n";
    return ExitCode::usage;
  }
  Bundle bundle(context);
  bundle.add_pages();
  bundle.add_host();
  if (path == "-") {
    context.out << bundle.archive();
    return ExitCode::done;
  }
  const auto written = os::create_file(path, bundle.archive(), 0600);
  if (!written)
    return context.fail("cannot write " + path + ": " + std::strerror(written.error().sys_errno));
  if (context.json) {
    context.out << dump_json(nlohmann::json{{"file", path}, {"missing", bundle.missing()}}, 4)
                << "\n";
    return ExitCode::done;
  }
  for (const std::string& part : bundle.missing())
    context.err << "weave: left out " << part << "\n";
  context.out
      << "wrote " << path
      << ". It contains no secrets, but does contain addresses, names, logs and firewall rules.\n";
  return ExitCode::done;
}

Action declare_support_bundle(CLI::App& app) {
  auto path = std::make_shared<std::string>("weft-support.tar");
  app.add_option("FILE", *path,
                 "The tar archive to create, or - for stdout (default weft-support.tar)");
  return [path](const Context& context) {
    return write_bundle(context, *path);
  };
}

}  // namespace

std::vector<Command> support_commands() {
  return {{"support-bundle",
           kStatusGroup,
           "Write status, logs, rules and routes to an archive for a bug report",
           declare_support_bundle,
           {"[FILE]",
            "The archive contains no passwords or keys. An existing file is not overwritten.",
            {"support-bundle", "support-bundle - > bundle.tar"}}}};
}

}  // namespace weft::cli
