// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/core/environment.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"

namespace weft::cni {

namespace {

struct VerbRow {
  Verb verb;
  std::string_view name;
  bool needs_container;  // CNI_CONTAINERID and CNI_IFNAME
  bool needs_netns;
};

constexpr VerbRow kVerbs[] = {
    {Verb::add, "ADD", true, true},         {Verb::del, "DEL", true, false},
    {Verb::check, "CHECK", true, true},     {Verb::gc, "GC", false, false},
    {Verb::status, "STATUS", false, false}, {Verb::version, "VERSION", false, false},
};

bool alphanumeric(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

Fault bad(std::string msg, std::string details) {
  return {FaultCode::bad_environment, std::move(msg), std::move(details)};
}

// "IgnoreUnknown=1;IP=10.32.0.9;MAC=…;K8S_POD_NAMESPACE=default;K8S_POD_NAME=web-0;…"
Result<void, Fault> read_args(std::string_view args, Environment& into) {
  if (args.empty()) return {};
  const std::array<std::pair<std::string_view, std::string*>, 6> known{
      std::pair{std::string_view("IP"), &into.arg_ip},
      {"MAC", &into.arg_mac},
      {"K8S_POD_NAMESPACE", &into.pod_namespace},
      {"K8S_POD_NAME", &into.pod_name},
      {"K8S_POD_UID", &into.pod_uid},
      {"NERDCTL_CNI_DHCP_HOSTNAME", &into.host_name}};
  for (std::string_view pair : split(args, ';')) {
    std::size_t at = pair.find('=');
    if (pair.empty()) continue;
    if (at == std::string_view::npos) {
      return bad("CNI_ARGS contains \"" + std::string(pair) + "\", which is not KEY=VALUE", "");
    }
    for (const auto& [name, value] : known) {
      if (pair.substr(0, at) == name) *value = pair.substr(at + 1);
    }
  }
  return {};
}

Result<void, Fault> check(const VerbRow& row, const Environment& env) {
  std::vector<std::string> missing;
  if (row.needs_container && env.container_id.empty()) missing.emplace_back("CNI_CONTAINERID");
  if (row.needs_netns && env.netns.empty()) missing.emplace_back("CNI_NETNS");
  if (row.needs_container && env.ifname.empty()) missing.emplace_back("CNI_IFNAME");
  if (!missing.empty()) {
    return bad("required env variables missing: " + join(missing, ", "),
               "the container runtime sets them for " + std::string(row.name));
  }
  if (!row.needs_container) return {};
  if (!valid_name(env.container_id) || env.container_id.size() > kContainerIdMax) {
    return bad("CNI_CONTAINERID is not a valid container id",
               "letters, digits, '_', '.' and '-', at most " + std::to_string(kContainerIdMax) +
                   ", beginning with a letter or digit");
  }
  if (!valid_interface_name(env.ifname)) {
    return bad("CNI_IFNAME is not a valid interface name",
               "1 to 15 characters without '/', ':' or spaces");
  }
  return {};
}

}  // namespace

bool valid_name(std::string_view name) {
  return !name.empty() && alphanumeric(name[0]) &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return alphanumeric(c) || c == '_' || c == '.' || c == '-'; });
}

bool valid_interface_name(std::string_view name) {
  constexpr std::size_t kNameMax = 15;  // IFNAMSIZ less its zero
  return !name.empty() && name.size() <= kNameMax && name != "." && name != ".." &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return c > ' ' && c != '/' && c != ':' && c != 0x7f; });
}

std::string_view text(Verb verb) {
  return std::find_if(std::begin(kVerbs), std::end(kVerbs),
                      [&](const VerbRow& row) { return row.verb == verb; })
      ->name;
}

std::string_view plugin_name(Role role) {
  if (role == Role::netavark) return "weave";
  return role == Role::ipam ? "weave-ipam" : "weave-net";
}

Role role_of(std::string_view program) {
  if (program.substr(program.rfind('/') + 1) == "weave") return Role::netavark;
  return program.ends_with("weave-ipam") ? Role::ipam : Role::network;
}

Result<Environment, Fault> read_environment(const Lookup& variable) {
  auto value = [&](std::string_view name) {
    return variable(name).value_or("");
  };
  const std::string command = value("CNI_COMMAND");
  if (command.empty()) return bad("required env variables missing: CNI_COMMAND", "");
  const auto* row = std::find_if(std::begin(kVerbs), std::end(kVerbs),
                                 [&](const VerbRow& r) { return r.name == command; });
  if (row == std::end(kVerbs)) {
    return bad("unknown CNI_COMMAND: " + command, "known: ADD, DEL, CHECK, GC, STATUS, VERSION");
  }
  Environment env{.verb = row->verb,
                  .container_id = value("CNI_CONTAINERID"),
                  .netns = value("CNI_NETNS"),
                  .ifname = value("CNI_IFNAME")};
  const std::string path = value("CNI_PATH");
  for (std::string_view folder : split(path, ':')) {
    if (!folder.empty()) env.path.emplace_back(folder);
  }
  if (auto ok = check(*row, env); !ok) return ok.error();
  if (row->needs_container) {
    if (auto ok = read_args(value("CNI_ARGS"), env); !ok) return ok.error();
  }
  return env;
}

}  // namespace weft::cni
