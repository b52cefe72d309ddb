// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/ping_source.h"

#include <algorithm>
#include <filesystem>

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/http/http_text.h"
#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/lookup.h"
#include "router/io/http_client.h"

namespace weft::cli {
namespace {

constexpr std::chrono::seconds kLookupTimeout{2};
constexpr std::chrono::seconds kSourceEngineTimeout{4};
// Lists of blocked domains make /etc/hosts large.
constexpr std::size_t kEtcFileMax = std::size_t{64} << 20U;
constexpr std::size_t kFallbackServers = 2;  // the C libraries ignore any others

bool is_pod_name(const std::string& text) {
  std::error_code error;
  return std::ranges::count(text, '/') == 1 && text.front() != '/' &&
         !std::filesystem::exists(text, error);
}

Result<std::string, Failure> namespace_of_pod(const Context& context, const std::string& name) {
  const auto pod = find_pod(context, name);
  if (!pod) return pod.error();
  if (auto path = namespace_with(pod->addresses.front())) return std::move(*path);
  if (pod->node == context.variable_or("HOSTNAME", ""))
    return Failure{"the network namespace of " + name + " is not in /run/netns of this node"};
  return Failure{name + " runs on node " + pod->node +
                 "; run this command in that node's weave-net pod, which this lists: kubectl get "
                 "pod -A -l name=weave-net --field-selector spec.nodeName=" +
                 pod->node};
}

Result<std::string, Failure> source_namespace(const Context& context, const std::string& text) {
  if (is_pod_name(text)) return namespace_of_pod(context, text);
  if (const auto address = IpAddr::parse(text)) {
    if (auto path = namespace_with(*address)) return std::move(*path);
    const Lookup known = look_up_name(context, text);
    return Failure{"no container on this host has " + text +
                   (known.matches.empty() ? "" : "; " + known.text())};
  }
  const auto own = find_target(text, kSourceEngineTimeout);
  if (own) return own->netns;
  const auto all = find_by_alias(context, text, own.error(), kSourceEngineTimeout);
  if (all) {
    const PodTarget& first = all->front();
    context.err << "weave: " << printable(text) << " stands for " << all->size()
                << (all->size() == 1 ? " container" : " containers")
                << " of this host; testing from "
                << printable(first.name.empty() ? first.netns : first.name) << "\n";
    return first.netns;
  }
  for (const Match& match : look_up_name(context, text).matches) {
    if (match.is_here && match.is_host()) return std::string(kOwnNamespace);
    if (match.is_host() && !match.is_offline)
      return Failure{match.text + "; run this command there"};
    const auto path = match.addresses.empty() ? std::nullopt : namespace_with(match.addresses[0]);
    if (match.is_here && path) return *path;
  }
  return all.error();
}

// Whether only its owner can read the file, and the container runs as another user.
bool is_closed_to_source(const PingSource& source, const std::string& path) {
  if (!source.path.starts_with("/proc/")) return false;
  const std::string process = std::filesystem::path(source.path).parent_path().parent_path();
  struct stat user {};
  struct stat file {};
  return ::stat(process.c_str(), &user) == 0 && user.st_uid != 0 &&
         ::lstat((process + "/root" + path).c_str(), &file) == 0 && file.st_uid != user.st_uid &&
         (file.st_mode & (S_IRGRP | S_IROTH)) == 0;
}

// A container's symbolic links must not lead out of it, and its devices must not be opened.
std::optional<std::string> file_in_root(const std::string& root, const std::string& path) {
  const UniqueFd directory(::open(root.c_str(), O_PATH | O_CLOEXEC));
  open_how how{.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
  const UniqueFd file(
      static_cast<int>(::syscall(SYS_openat2, directory.value(), path.c_str(), &how, sizeof how)));
  struct stat info {};
  if (::fstat(file.value(), &info) != 0 || !S_ISREG(info.st_mode)) return std::nullopt;
  return os::text_or_empty("/proc/self/fd/" + std::to_string(file.value()), kEtcFileMax);
}

std::optional<std::string> etc_file_of(const PingSource& source, const std::string& name) {
  const std::filesystem::path path(source.path);
  if (source.path.starts_with("/proc/"))
    return file_in_root(path.parent_path().parent_path() / "root", "/etc/" + name);
  const std::filesystem::path file = "/etc/netns" / path.filename() / name;
  if (::access(file.c_str(), R_OK) != 0) return std::nullopt;
  return os::text_or_empty(file, kEtcFileMax);
}

Resolver parse_resolver(const std::string& text) {
  Resolver out{.search = search_rules_in(text)};
  for (const std::string_view word : name_servers_in(text)) {
    const auto address = IpAddr::parse(word);
    if (!out.server) {
      out.server = address;
    } else if (address && out.fallbacks.size() < kFallbackServers) {
      out.fallbacks.push_back(*address);
    }
  }
  // The effect of these depends on the container's C library, which is not known.
  if (text.contains('\r'))
    out.notes += "; warning: its resolv.conf has carriage returns, and glibc misreads such lines";
  if (std::ranges::count(out.search.options, "use-vc") != 0)
    out.notes += "; warning: this test used UDP, but use-vc in its resolv.conf makes glibc use TCP";
  return out;
}

// Weft's own pod has the same settings, but for another namespace.
Result<Resolver, Failure> cluster_resolver(const std::string& pod) {
  Resolver out = parse_resolver(os::text_or_empty("/etc/resolv.conf"));
  auto& domains = out.search.domains;
  if (!out.server || domains.size() < 2 || !domains[1].starts_with("svc."))
    return Failure{"the cluster's DNS server is not known here; give the target's address"};
  if (pod.empty()) {
    domains.erase(domains.begin());
  } else {
    domains[0] = pod.substr(0, pod.find('/')) + "." + domains[1];
  }
  return out;
}

}  // namespace

Result<PingSource, Failure> find_ping_source(const Context& context, const std::string& text) {
  const auto path = source_namespace(context, text);
  if (!path) return path.error();
  auto ns = linux_net::NetNs::open(*path);
  if (!ns) return Failure::of(ns.error(), *path);
  const auto own = linux_net::NetNs::current();
  const bool is_host = own && own->same_as(*ns);
  return PingSource{std::move(*ns), *path, is_pod_name(text) ? text : "", is_host};
}

std::optional<Resolver> mesh_resolver(const Context& context) {
  const Api api(context);
  const auto text = api.ask({.target = "/dns-address", .timeout = kLookupTimeout});
  const auto server = text ? IpAddr::parse(trim(*text)) : std::nullopt;
  if (!server) return std::nullopt;
  const auto domain = api.ask({.target = "/domain", .timeout = kLookupTimeout});
  if (!domain) return std::nullopt;
  return Resolver{.server = server, .search = search_rules_in("search " + *domain)};
}

Result<Resolver, Failure> resolver_of(const Context& context, const PingSource& source) {
  const auto text = etc_file_of(source, "resolv.conf");
  const bool is_closed = is_closed_to_source(source, "/etc/resolv.conf");
  Resolver own = parse_resolver(is_closed ? "" : text.value_or(""));
  own.hosts = etc_file_of(source, "hosts").value_or("");
  if (text && !own.server) {
    own.server = IpAddr::parse("127.0.0.1");  // as in the C libraries
    own.notes += is_closed ? "; its user may not read its resolv.conf, so check that file's mode"
                           : "; its resolv.conf names no server";
  }
  if (own.server) return own;
  if (!source.pod.empty() || context.variable("KUBERNETES_SERVICE_HOST"))
    return cluster_resolver(source.pod);
  auto mesh = mesh_resolver(context);
  if (!mesh) {
    return Failure{
        "the container's DNS server is not known, and weaver serves no DNS here; give the target's "
        "address"};
  }
  mesh->hosts = std::move(own.hosts);
  return std::move(*mesh);
}

std::string environment_of(const PingSource& source) {
  if (!source.path.starts_with("/proc/")) return "";
  const std::filesystem::path path(source.path);
  return os::text_or_empty(path.parent_path().parent_path() / "environ");
}

Result<FoundPod, Failure> find_pod(const Context& context, const std::string& pod) {
  const auto reply = io::fetch(
      policy_socket(context),
      {.target = "/pod?format=json&pod=" + percent_encode(pod), .timeout = kLookupTimeout});
  if (!reply) {
    return Failure{"cannot look up the pod " + pod +
                   ", because weave-npc does not answer here; give the pod's address instead"};
  }
  const nlohmann::json found = parse_json(reply->body);
  if (!found.is_object()) return Failure{printable(trim(reply->body))};
  FoundPod out{printable(found.value("node", "")), {}};
  for (const std::string& text : found.value("addresses", std::vector<std::string>())) {
    if (const auto address = IpAddr::parse(text)) out.addresses.push_back(*address);
  }
  if (found.value("hostNetwork", false))
    return Failure{pod + " uses its node's network; give the address of node " + out.node};
  if (out.addresses.empty()) return Failure{pod + " has no address yet"};
  return out;
}

}  // namespace weft::cli
