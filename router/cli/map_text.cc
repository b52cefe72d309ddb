// SPDX-License-Identifier: Apache-2.0
#include "router/cli/map_text.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <vector>

#include "base/json/parse.h"
#include "router/cli/text_table.h"

namespace weft::cli {
namespace {

using MapJson = nlohmann::json;

std::string number(double value, int decimals) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.*f", decimals, value);
  return text.data();
}

std::string speed(const MapJson& bits) {
  constexpr std::array<std::pair<double, const char*>, 3> kUnits{
      {{1e9, " Gbit/s"}, {1e6, " Mbit/s"}, {1e3, " kbit/s"}}};
  const double value = bits.is_number() ? bits.get<double>() : 0;
  for (const auto& [size, unit] : kUnits)
    if (value >= size) return number(value / size, 1) + unit;
  return "";
}

std::string table(const std::vector<Row>& rows) {
  return text_table(rows, "  ");
}

std::string with_reason(std::string text, const std::string& why) {
  if (!why.empty()) text.append(": ").append(why);
  return text;
}

class MapText {
 public:
  explicit MapText(const MapJson& map) : map_(map) {}

  std::string text() const {
    std::string out;
    for (const MapJson& sentence : map_.at("degraded"))
      out += "problem: " + sentence.get<std::string>() + "\n";
    const MapJson& self = host(map_.at("self"));
    for (const MapJson& other : map_.at("hosts"))
      if (&other != &self) out += problems_of(other);
    out += label(self) + " " + self.at("address").get<std::string>() + std::string(kColumnGap);
    if (const MapJson& held = self.at("containers"); held.is_array()) {
      out += std::to_string(held.size()) + (held.size() == 1 ? " container, " : " containers, ");
    }
    out += number(self.at("share"), 1) + " % of addresses\n";
    std::vector<Row> rows;
    for (const MapJson& other : map_.at("hosts"))
      if (&other != &self) rows.push_back(path_row(other));
    std::ranges::sort(rows);  // by name
    out += table(rows);
    rows.clear();
    for (const MapJson& route : map_.value("routes", MapJson::array()))  // not of an older weaver
      rows.push_back({route.at("to"), route.at("why")});
    if (!rows.empty()) out += "\n" + table(rows);
    const MapJson& flows = map_.at("flows");
    return flows.empty() ? out : out + "\n" + table(flow_rows(flows));
  }

 private:
  const MapJson& host(const std::string& name) const {
    for (const MapJson& one : map_.at("hosts"))
      if (one.at("name") == name) return one;
    static const MapJson kUnknown = MapJson::object();
    return kUnknown;
  }

  static std::string label(const MapJson& host) {
    const std::string nickname = host.at("nickname");
    return nickname.empty() ? host.at("name").get<std::string>() : nickname;
  }

  // An older weaver sends no conditions.
  static std::string problems_of(const MapJson& other) {
    std::string out;
    if (other.value("health", "") != "degraded") return out;
    for (const MapJson& condition : other.at("conditions")) {
      if (condition.at("severity") != "problem") continue;
      out += "problem on " + label(other) + ": " + condition.at("text").get<std::string>() + "\n";
    }
    return out;
  }

  Row path_row(const MapJson& other) const {
    Row row{label(other), other.at("address")};
    const std::string name = other.at("name");
    for (const MapJson& relay : map_.at("relayed")) {
      if (relay.at("to") != name) continue;
      const auto direct = relay.find("direct");  // an older weaver does not know it
      if (direct != relay.end() && direct->is_object()) {
        row.emplace_back("direct path, encrypted");
        return row;
      }
      const bool readable = relay.at("readable");
      row.push_back("relayed by " + label(host(relay.at("by"))) + (readable ? "" : ", encrypted") +
                    ": " + relay.at("why").get<std::string>());
      return row;
    }
    for (const MapJson& link : map_.at("links")) {
      if (link.at("to") == name && link.at("from") == map_.at("self")) return add_link(row, link);
    }
    row.emplace_back(other.at("reachable") ? "no connection" : "unreachable");
    return row;
  }

  static Row add_link(Row row, const MapJson& link) {
    const std::string state = link.at("state"), why = link.at("why");
    if (state != "established") {
      row.push_back(with_reason(state, why));
      return row;
    }
    row.push_back(link.at("overlay").get<std::string>() +
                  (link.at("encrypted") ? ", encrypted" : ", not encrypted"));
    const MapJson &trip = link.at("roundTripMs"), &lost = link.at("lostPercent");
    row.push_back(trip.is_number() ? number(trip, 1) + " ms" : "-");
    row.push_back(lost.is_number() ? number(lost, 0) + " % lost" : "-");
    row.push_back(speed(link.at("bitsPerSecond")));
    return row;
  }

  std::vector<Row> flow_rows(const MapJson& flows) const {
    std::vector<Row> rows;
    for (const MapJson& flow : flows) {
      const std::string state = flow.at("state");
      const std::string bits = speed(flow.at("bitsPerSecond")), why = flow.at("why");
      const std::string port = ":" + std::to_string(flow.at("port").get<int>());
      rows.push_back({end(flow, "from") + host_suffix(flow, "fromHost") + " -> " + end(flow, "to") +
                          port + host_suffix(flow, "toHost"),
                      state != "open" ? with_reason(state, why)
                      : bits.empty()  ? "idle"
                                      : bits});
    }
    return rows;
  }

  static std::string end(const MapJson& flow, const std::string& which) {
    const std::string text = flow.at(which), where = flow.at(which + "Address");
    return text == where ? text : text + " " + where;
  }

  // Nothing for this host, and outside the mesh.
  std::string host_suffix(const MapJson& flow, const char* which) const {
    const std::string name = flow.at(which);
    return name.empty() || map_.at("self") == name ? "" : " on " + label(host(name));
  }

  const MapJson& map_;
};

}  // namespace

std::optional<std::string> map_text(const std::string& json) {
  try {
    return MapText(parse_json(json)).text();
  } catch (const MapJson::exception&) {
    return std::nullopt;
  }
}

}  // namespace weft::cli
