// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/ping_summary.h"

#include <algorithm>
#include <cmath>
#include <iomanip>
#include <sstream>

#include "base/json/dump.h"

namespace weft::cli {
namespace {

using PingObject = nlohmann::ordered_json;

// Empty unless the entry has such a string.
template <class Object>
std::string ping_field(const Object& entry, const char* key) {
  const auto found = entry.find(key);
  return found != entry.end() && found->is_string() ? found->template get<std::string>() : "";
}

bool has_ping_reply(const nlohmann::json& entry) {
  const auto found = entry.find("roundTripMs");
  return found != entry.end() && found->is_number();
}

std::string ping_label(const PingObject& host) {
  const std::string nickname = ping_field(host, "nickname");
  return nickname.empty() ? ping_field(host, "name") : nickname;
}

std::string ping_path_text(const PingObject& host) {
  const std::string path = ping_field(host, "path");
  const bool relayed = path == "relayed";
  std::string out = relayed         ? "relayed by " + ping_field(host, "relay")
                    : path == "tcp" ? "TCP fallback"
                                    : path;
  if (path != "tcp") out += ", " + ping_field(host, "overlay");
  if (host.at("encrypted") != true) return out + ", not encrypted";
  if (!relayed) return out + ", encrypted";
  return out +
         (host.at("endToEnd") == true ? ", encrypted end to end" : ", encrypted up to the relay");
}

std::string ping_result_text(const PingObject& host) {
  std::ostringstream out;
  if (host.at("ok") != true) {
    out << "failed at step '" << ping_field(host, "step") << "': " << ping_field(host, "problem");
    return out.str();
  }
  out << ping_path_text(host) << ", round trip " << std::fixed << std::setprecision(1)
      << host.at("roundTripMs").get<double>() << " ms, " << host.at("lostPercent").get<int>()
      << "% loss, path MTU " << dump_json(host.at("mtu"));
  return out.str();
}

}  // namespace

PingSummary::Host& PingSummary::host_named(const std::string& name) {
  const auto found = std::ranges::find(hosts_, name, &Host::name);
  return found != hosts_.end() ? *found : hosts_.emplace_back(Host{.name = name});
}

void PingSummary::add_round(const nlohmann::json& round) {
  for (const nlohmann::json& entry : round) {
    if (!entry.is_object()) continue;
    Host& host = host_named(ping_field(entry, "name"));
    ++host.sent;
    if (has_ping_reply(entry)) host.round_trips.push_back(entry.at("roundTripMs").get<double>());
    if (has_ping_reply(entry) || host.round_trips.empty()) host.last = entry;
  }
}

void PingSummary::add_full_size_round(const nlohmann::json& round) {
  for (const nlohmann::json& entry : round) {
    const auto host = std::ranges::find(hosts_, ping_field(entry, "name"), &Host::name);
    if (host != hosts_.end() && has_ping_reply(entry)) host->mtu_confirmed = true;
  }
}

bool PingSummary::has_unconfirmed_mtu() const {
  return std::ranges::any_of(
      hosts_, [](const Host& host) { return !host.round_trips.empty() && !host.mtu_confirmed; });
}

bool PingSummary::all_work() const {
  return std::ranges::all_of(
      hosts_, [](const Host& host) { return !host.round_trips.empty() && host.mtu_confirmed; });
}

PingObject PingSummary::json_of(const Host& host) {
  const std::size_t received = host.round_trips.size();
  PingObject out{{"name", host.name},
                 {"nickname", ping_field(host.last, "nickname")},
                 {"ok", received != 0 && host.mtu_confirmed}};
  for (const char* key :
       {"path", "relay", "overlay", "encrypted", "endToEnd", "mtu", "step", "problem"})
    out[key] = host.last.value(key, nlohmann::json());
  out["sent"] = host.sent;
  out["received"] = received;
  out["lostPercent"] = 100 * (host.sent - received) / host.sent;
  out["roundTripMs"] = nullptr;
  if (received == 0) return out;
  // The median, because the first ping to a relayed host waits for keys.
  std::vector<double> sorted = host.round_trips;
  std::ranges::sort(sorted);
  out["roundTripMs"] = std::round(sorted[(received - 1) / 2] * 1000) / 1000;
  if (host.mtu_confirmed) return out;
  out["step"] = "mtu";
  out["problem"] = "small frames arrive, but those of the path MTU, " + dump_json(out["mtu"]) +
                   ", are lost; check the network's MTU, or lower --mtu";
  return out;
}

PingObject PingSummary::json() const {
  PingObject out = PingObject::array();
  for (const Host& host : hosts_)
    out.push_back(json_of(host));
  return out;
}

std::string PingSummary::text() const {
  const PingObject all = json();
  std::size_t width = 0;
  for (const PingObject& host : all)
    width = std::max(width, ping_label(host).size());
  std::string out;
  for (const PingObject& host : all) {
    const std::string label = ping_label(host);
    out.append(label)
        .append(width + 2 - label.size(), ' ')
        .append(ping_result_text(host))
        .append("\n");
  }
  return out;
}

}  // namespace weft::cli
