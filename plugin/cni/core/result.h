// SPDX-License-Identifier: Apache-2.0
// The result of ADD, as one value for all versions of the specification, and its two JSON shapes.
// Addresses stay texts: we pass on unchanged what another plugin in the chain has written.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "plugin/cni/core/json_text.h"
#include "plugin/cni/core/version.h"

namespace weft::cni {

struct ResultInterface {
  std::string name;
  std::string mac;
  std::string sandbox;  // path of the namespace; empty: on the host
  // Since 1.1.0.
  std::optional<int> mtu;
  std::string socket_path;
  std::string pci_id;
  friend bool operator==(const ResultInterface&, const ResultInterface&) = default;
};

struct ResultIp {
  std::string address;  // with prefix length
  std::string gateway;
  std::optional<int> interface;  // index into CniResult::interfaces
  friend bool operator==(const ResultIp&, const ResultIp&) = default;
};

struct ResultRoute {
  std::string dst;
  std::string gw;
  // Since 1.1.0.
  std::optional<int> mtu, advmss, priority, table, scope;
  friend bool operator==(const ResultRoute&, const ResultRoute&) = default;
};

struct Dns {
  std::vector<std::string> nameservers;
  std::string domain;
  std::vector<std::string> search;
  std::vector<std::string> options;
  bool empty() const {
    return nameservers.empty() && domain.empty() && search.empty() && options.empty();
  }
  friend bool operator==(const Dns&, const Dns&) = default;
};

struct CniResult {
  std::vector<ResultInterface> interfaces;
  std::vector<ResultIp> ips;
  std::vector<ResultRoute> routes;
  Dns dns;
  friend bool operator==(const CniResult&, const CniResult&) = default;
};

// Writes the shape of `version`, and leaves out fields that it does not have.
Json to_json(const CniResult& result, SpecVersion version);
Json to_json(const Fault& fault, SpecVersion version);

// Accepts either shape, whatever version the object names. `where` prefixes messages.
Result<CniResult, Fault> parse_result(const Json& object, const std::string& where);
// Reads the {nameservers, domain, search, options} of configurations and results.
Dns read_dns(const Json& object, const std::string& where, std::optional<Fault>& fault);

// Formats for stdout with indentation, and replaces bytes that are not UTF-8.
std::string print(const Json& value);

// Index of the interface of that name in the container (sandbox set), or nullopt.
std::optional<int> find_in_sandbox(const CniResult& result, const std::string& ifname);
bool has_default_route(const CniResult& result, Family family);

}  // namespace weft::cni
