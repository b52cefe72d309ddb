// SPDX-License-Identifier: Apache-2.0
#include "router/cli/host_list.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <utility>

#include "base/json/conditions.h"
#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/version.h"
#include "gossip/trust/directory.h"
#include "router/cli/text_table.h"

namespace weft::cli {
namespace {

constexpr std::size_t kDetailLabelWidth = 15;

ListedHost listed_host_in(const nlohmann::json& in) {
  const auto text = [&in](const char* key) {
    return printable(in.at(key).get<std::string>());
  };
  const auto count = [&in](const char* key) -> std::optional<std::uint64_t> {
    if (in.at(key).is_null()) return std::nullopt;
    return in.at(key).get<std::uint64_t>();
  };
  ListedHost out{.name = text("Name"),
                 .nickname = text("NickName"),
                 .address = text("Address"),
                 .version = text("Version"),
                 .state = text("State"),
                 .path = text("Path"),
                 .via = text("Via"),
                 .last_seen_seconds = count("LastSeenSeconds"),
                 .report_age_seconds = count("ReportAgeSeconds"),
                 .containers = count("Containers"),
                 .permanent = in.at("Permanent"),
                 .removable = in.at("Removable"),
                 .replaceable = in.value("Replaceable", false),
                 .vanishing = in.value("Vanishing", false),
                 .roles = {},
                 .conditions = conditions_in(in),
                 .omitted_problems = in.at("OmittedProblems"),
                 .omitted_advice = in.at("OmittedAdvice"),
                 .json = dump_json(in)};
  for (const std::string& address : in.value("MeshAddresses", std::vector<std::string>()))
    out.mesh_addresses.push_back(printable(address));
  for (const nlohmann::json& role : in.at("Roles"))
    out.roles.push_back(printable(role.get<std::string>()));
  return out;
}

// "45s", "12m", "3h", "9d"
std::string age_text(std::uint64_t seconds) {
  constexpr std::array<std::pair<std::uint64_t, const char*>, 3> kUnits{
      {{86400, "d"}, {3600, "h"}, {60, "m"}}};
  for (const auto& [size, unit] : kUnits) {
    if (seconds >= 2 * size) return std::to_string(seconds / size) + unit;
  }
  return std::to_string(seconds) + "s";
}

std::string last_seen_text(const ListedHost& host) {
  if (!host.is_absent()) return "now";
  return host.last_seen_seconds ? age_text(*host.last_seen_seconds) + " ago" : "never";
}

std::string host_path_text(const ListedHost& host) {
  return host.via.empty() ? host.path : "via " + host.via;
}

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

std::string containers_text(const ListedHost& host) {
  return host.containers ? std::to_string(*host.containers) : "-";
}

// "ip-forward-off, 2 more; advice: api-open"
std::string codes_text(const ListedHost& host) {
  std::vector<std::string> parts;
  for (const auto& [severity, omitted] : {std::pair(Severity::problem, host.omitted_problems),
                                          std::pair(Severity::advice, host.omitted_advice)}) {
    Conditions some = host.conditions;
    std::erase_if(some,
                  [wanted = severity](const Condition& one) { return one.severity != wanted; });
    std::vector<std::string> codes = codes_of(some);
    if (omitted != 0) codes.push_back(std::to_string(omitted) + " more");
    if (codes.empty()) continue;
    parts.push_back((severity == Severity::advice ? "advice: " : "") + join(codes, ", "));
  }
  std::string text = join(parts, "; ");
  if (!host.report_age_seconds) return text;
  return "report " + age_text(*host.report_age_seconds) + " old" + (text.empty() ? "" : ": ") +
         text;
}

// Why the host's state is what it is, if its own conditions do not say so.
std::string state_reason(const ListedHost& host) {
  if (host.state == "unreachable") {
    return "it is in the mesh, but no traffic reaches it; run weave status there";
  }
  if (host.state == "offline") {
    const std::string replace =
        host.replaceable ? "replace it with weave invite --replace " + host.name + ", or " : "";
    return "it is offline" +
           (host.last_seen_seconds ? ", and was last seen " + last_seen_text(host) : "") +
           (host.removable
                ? "; if it is gone for good, " + replace + "run: weave rmpeer " + host.name
                : "");
  }
  if (host.state != "unknown") return "";
  return host.version.empty() ? "it runs Weave or an older Weft, or has not reported yet"
                              : "it has not reported since it reconnected";
}

}  // namespace

std::optional<std::vector<ListedHost>> parse_host_list(std::string_view text) {
  const nlohmann::json list = parse_json(text);
  if (!list.is_array()) return std::nullopt;
  std::vector<ListedHost> out;
  try {
    for (const nlohmann::json& one : list)
      out.push_back(listed_host_in(one));
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
  std::map<std::string, std::string> labels;
  for (const ListedHost& host : out)
    labels[host.name] = host.label();
  for (ListedHost& host : out) {
    if (labels.contains(host.via)) host.via = labels[host.via];
  }
  std::ranges::stable_sort(out, [](const ListedHost& one, const ListedHost& other) {
    return ::strverscmp(one.label().c_str(), other.label().c_str()) < 0;
  });
  return out;
}

std::vector<ListedHost> hosts_called(const std::vector<ListedHost>& hosts,
                                     const std::string& text) {
  return trust::hosts_called(hosts, text, [](const ListedHost& host) {
    return trust::HostEntry{.name = PeerName::parse(host.name).value_or(PeerName()),
                            .seen = {host.nickname}};
  });
}

std::vector<std::string> hosts_with_older_membership(const std::vector<ListedHost>& hosts) {
  constexpr const char* kFirstFixed = "0.2.0+677";
  std::vector<std::string> out;
  for (const ListedHost& host : hosts) {
    // A build without the whole Git history has too low a number.
    if (host.version.empty() || host.version == version()) continue;
    if (::strverscmp(host.version.c_str(), kFirstFixed) < 0)
      out.push_back(host.label() + " (" + host.version + ")");
  }
  return out;
}

std::string hosts_table(const std::vector<ListedHost>& hosts) {
  constexpr std::size_t kLabelBytesMax = 64;
  std::map<std::string, std::size_t> namesakes;
  for (const ListedHost& host : hosts)
    ++namesakes[host.label()];
  std::vector<Row> rows{{"HOST", "STATE", "ADDRESS", "VERSION", "PATH", "LAST SEEN", "CONTAINERS",
                         "ROLES", "CONDITIONS", "MESH ADDRESS"}};
  for (const ListedHost& host : hosts) {
    const std::string name = namesakes[host.label()] > 1 ? "(" + host.name + ")" : "";
    rows.push_back({shortened(host.label(), kLabelBytesMax) + name, host.state,
                    or_dash(host.address), or_dash(host.version),
                    or_dash(shortened(host_path_text(host), kLabelBytesMax)), last_seen_text(host),
                    containers_text(host), or_dash(join(host.roles, ",")), codes_text(host),
                    join(host.mesh_addresses, ",")});
  }
  return text_table(rows, "");
}

std::string host_details(const ListedHost& host) {
  std::string out;
  const auto add = [&out](std::string_view label, const std::string& value) {
    out.append(kDetailLabelWidth - label.size(), ' ').append(label).append(": ");
    out.append(or_dash(value)).append("\n");
  };
  const std::string reason = state_reason(host);
  add("Name", host.name + "(" + host.nickname + ")");
  add("State", host.state + (reason.empty() ? "" : ": " + reason));
  add("Address", host.address);
  add("Version", host.version);
  add("Path", host_path_text(host));
  add("LastSeen", last_seen_text(host));
  add("Containers", containers_text(host));
  add("Roles", join(host.roles, ", "));
  add("MeshAddress", join(host.mesh_addresses, ", "));
  if (host.report_age_seconds) add("ReportAge", age_text(*host.report_age_seconds));
  for (const Condition& one : host.conditions)
    add(one.severity == Severity::problem ? "Degraded" : "Advice", one.code + ": " + one.text);
  if (const std::uint64_t more = host.omitted_problems + host.omitted_advice; more != 0) {
    add("Omitted", std::to_string(more) + " more; run weave status on that host");
  }
  return out;
}

Verdict judge_hosts(const std::vector<ListedHost>& hosts, const CheckOptions& options) {
  Verdict out;
  for (const ListedHost& host : hosts) {
    const std::string prefix = host.label() + ": ";
    if (host.is_absent()) {
      if (host.vanishing || options.ignores({.code = "peer-unreachable"})) continue;
      const bool stuck = host.removable && std::ranges::count(host.roles, "ephemeral") != 0;
      if (host.permanent || stuck || host.state != "offline")
        out.problems.push_back(prefix + state_reason(host));
    } else if (host.state == "unknown") {
      out.starting = out.starting || !host.version.empty();
    } else {
      out.add(options, host.conditions, prefix);
      if (host.omitted_problems == 0) continue;
      out.problems.push_back(prefix + std::to_string(host.omitted_problems) +
                             " more problems; run weave status there");
    }
  }
  return out;
}

}  // namespace weft::cli
