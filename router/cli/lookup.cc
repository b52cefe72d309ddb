// SPDX-License-Identifier: Apache-2.0
#include "router/cli/lookup.h"

#include <algorithm>

#include "base/http/http_text.h"
#include "base/json/parse.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/link.h"
#include "router/host/process/child.h"

namespace weft::cli {
namespace {

constexpr std::chrono::seconds kNameLookupTimeout{2};

std::string first_few(std::vector<std::string> texts, std::string_view separator) {
  constexpr std::size_t kShownMax = 4;
  if (texts.size() <= kShownMax) return join(texts, separator);
  const std::size_t rest = texts.size() - kShownMax;
  texts.resize(kShownMax);
  return join(texts, separator) + " (and " + std::to_string(rest) + " more)";
}

std::vector<std::string> strings_at(const nlohmann::json& object, const char* key) {
  std::vector<std::string> out;
  for (const nlohmann::json& one : object.value(key, nlohmann::json::array())) {
    if (one.is_string()) out.push_back(printable(one.get<std::string>()));
  }
  return out;
}

Match parse_match(const nlohmann::json& object) {
  Match out{.kind = object.value("kind", ""),
            .host = printable(object.value("host", "")),
            .container = printable(object.value("container", "")),
            .text = printable(object.value("text", "")),
            .is_here = object.value("here", false),
            .is_offline = object.value("offline", false)};
  for (const std::string& text : strings_at(object, "addresses")) {
    if (const auto address = IpAddr::parse(text)) out.addresses.push_back(*address);
  }
  return out;
}

// Only a runtime leads to the container's own files, so it is asked first.
std::optional<PodTarget> local_container(const Match& match, Duration engine_timeout) {
  if (!match.is_here || match.kind != "container" || match.addresses.empty()) return std::nullopt;
  if (auto known = find_target(match.container, engine_timeout)) return std::move(*known);
  const auto path = namespace_with(match.addresses.front());
  if (auto found = find_target(path.value_or(""))) return std::move(*found);
  return std::nullopt;
}

}  // namespace

std::string Lookup::text() const {
  std::vector<std::string> texts;
  for (const Match& match : matches) {
    if (std::ranges::count(texts, match.text) == 0) texts.push_back(match.text);
  }
  return first_few(std::move(texts), "; ");
}

std::string Lookup::offline_note() const {
  if (offline_hosts.empty()) return "";
  return "; names on offline hosts do not resolve, and " + first_few(offline_hosts, ", ") +
         (offline_hosts.size() == 1 ? " is offline" : " are offline");
}

const Match* Lookup::only_offline() const {
  const bool is_offline = !matches.empty() && std::ranges::all_of(matches, &Match::is_offline);
  return is_offline ? &matches.front() : nullptr;
}

Lookup look_up_name(const Context& context, const std::string& name) {
  const auto body = Api(context).ask(
      {.target = "/lookup?name=" + percent_encode(name), .timeout = kNameLookupTimeout});
  const nlohmann::json answer = parse_json(body ? *body : "");
  if (!answer.is_object()) return {.has_answer = body || body.error().status != 0};
  Lookup out{.has_answer = true, .offline_hosts = strings_at(answer, "offlineHosts")};
  for (const nlohmann::json& one : answer.value("matches", nlohmann::json::array())) {
    if (!one.is_object()) continue;
    out.matches.push_back(parse_match(one));
    if (out.former_address.empty()) out.former_address = printable(one.value("former", ""));
  }
  return out;
}

// The archive brings its own C library, which cannot load the host's modules of nsswitch.conf.
std::optional<std::vector<IpAddr>> resolve_on_host(const std::string& name) {
  constexpr int kUnknownName = 2;  // getent's exit status
  const auto getent = process::find_program(process::path_folders(), "getent");
  if (!getent) return std::nullopt;
  const auto end = process::run_child({.program = *getent,
                                       .arguments = {"--", "ahosts", name},
                                       .environment = {},
                                       .input = "",
                                       .timeout = kNameLookupTimeout});
  if (!end || (end->exit_code != 0 && end->exit_code != kUnknownName)) return std::nullopt;
  std::vector<IpAddr> out;
  for (const std::string_view line : split(end->out, '\n'))
    if (const auto ip = IpAddr::parse(line.substr(0, line.find(' ')))) out.push_back(*ip);
  return out;
}

std::optional<std::string> namespace_with(const IpAddr& address) {
  const auto has_it = [&address](const std::string& path) {
    const auto ns = linux_net::NetNs::open(path);
    if (!ns) return false;
    auto nl = linux_net::Netlink::open(*ns);
    if (!nl) return false;
    const auto all = linux_net::list_addrs(*nl);
    return all && std::ranges::any_of(*all, [&address](const linux_net::IfAddr& one) {
             return one.address.addr() == address;
           });
  };
  if (has_it(kOwnNamespace)) return kOwnNamespace;
  auto host = linux_net::Netlink::open();
  std::optional<std::string> found;
  linux_net::visit_namespaces([&](const std::string& path) {
    if (found || !host || !has_it(path)) return;
    // Only a namespace that an interface of this one leads to has a number here.
    const auto ns = linux_net::NetNs::open(path);
    const auto number = ns ? linux_net::namespace_number(*host, *ns) : ns.error();
    if (number && *number) found = path;
  });
  return found;
}

Result<std::vector<PodTarget>, Failure> find_by_alias(const Context& context,
                                                      const std::string& name,
                                                      const Failure& unknown,
                                                      Duration engine_timeout) {
  if (name.empty() || name.contains('/')) return unknown;
  const Lookup known = look_up_name(context, name);
  std::vector<PodTarget> out;
  for (const Match& match : known.matches) {
    if (auto found = local_container(match, engine_timeout)) out.push_back(std::move(*found));
  }
  if (out.empty()) out = compose_containers(name, engine_timeout);
  if (!out.empty()) return out;
  if (known.matches.empty()) return Failure{unknown.text + known.offline_note()};
  const bool is_elsewhere = std::ranges::any_of(known.matches, [](const Match& match) {
    return match.kind == "container" && !match.is_here && !match.is_offline;
  });
  if (known.matches.front().kind == "ended") return Failure{known.text()};
  return Failure{known.text() + (is_elsewhere ? "; run this command there"
                                              : "; this command needs a container of this host")};
}

Result<PodTarget, Failure> find_container(const Context& context, const std::string& name) {
  auto own = find_target(name);
  if (own) return own;
  const auto all = find_by_alias(context, name, own.error(), kEngineTimeout);
  if (!all) return all.error();
  std::vector<std::string> names;
  for (const PodTarget& one : *all)
    names.push_back(printable(one.name.empty() ? one.netns : one.name));
  return Failure{"no running container is called " + printable(name) +
                 ", which is an alias or a Compose service of " +
                 first_few(std::move(names), ", ") + "; give a container's own name or ID"};
}

}  // namespace weft::cli
