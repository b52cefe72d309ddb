// SPDX-License-Identifier: Apache-2.0
// What `weave setup` does for container runtimes that ask our plugins: names are answered, and the
// CNI network `weave` is in the directory where runtimes look.
#pragma once

#include <string>
#include <vector>

#include "router/cli/api.h"

namespace weft::cli {

// The changes to this host: printed as they are made or, with --print, only named.
class SetupSteps {
 public:
  SetupSteps(const Context& context, bool print) : context_(context), print_(print) {}

  void say(const std::string& what) const;
  // "write /etc/x". With --print it says that this would be done, and returns true.
  bool only_plans(const std::string& what);
  // "wrote /etc/x"
  void did(const std::string& what);
  // Each succeeds without a change if the file already has this text, or is gone.
  Result<void, Failure> put_file(const std::string& path, const std::string& text);
  Result<void, Failure> remove_file(const std::string& path);
  // The command's exit code, and its answer for -o json.
  ExitCode end(const Result<void, Failure>& done) const;

 private:
  const Context& context_;
  bool print_;
  std::vector<std::string> changes_;
};

// Runs a runtime's own command to its end: what it prints, without blanks at the ends.
Result<std::string, Failure> run_program(const std::string& name,
                                         const std::vector<std::string>& arguments);

// Of a file that people write; empty: there is none, or it cannot be read.
std::string text_of_file(const std::string& path);

// Starts weaver's DNS server and returns dns_server_address(). If weaver refuses, the reason goes
// to stderr. Fails only if weaver is unreachable.
Result<std::string, Failure> start_dns_server(const Context& context, const Api& api);
// Where names are answered now; empty: nowhere.
std::string dns_server_address(const Api& api);

// What containers are to ask: weaver, then the host's own servers.
std::vector<std::string> servers_behind(const std::string& weaver);

// The bridge has its address all the same, so this host reaches containers; but what they send
// elsewhere goes nowhere.
void warn_if_not_forwarding(const Context& context);
// Ends a setup: says what keeps containers from working.
void verify_host(const Context& context);

// Where runtimes look for plugins, in nerdctl's order: it takes the first directory that exists.
inline constexpr const char* kCniDirectories[] = {"/opt/cni/bin", "/usr/local/libexec/cni",
                                                  "/usr/local/lib/cni", "/usr/libexec/cni",
                                                  "/usr/lib/cni"};
inline constexpr const char* kCniNetworkFile = "/etc/cni/net.d/10-weave.conflist";
// Writes it, unless a network of that name is there.
Result<void, Failure> put_cni_network(SetupSteps& steps);
// Removes it if it was made so.
Result<void, Failure> remove_cni_network(SetupSteps& steps);

inline constexpr const char* kPodmanFile = "/etc/containers/containers.conf.d/50-weave.conf";
inline constexpr const char* kNerdctlFile = "/etc/nerdctl/nerdctl.toml";

ExitCode set_up_podman(const Context& context, bool print);
ExitCode remove_podman(const Context& context, bool print);
bool podman_is_set_up();
ExitCode set_up_nerdctl(const Context& context, bool print);
ExitCode remove_nerdctl(const Context& context, bool print);
bool nerdctl_is_set_up();

}  // namespace weft::cli
