// SPDX-License-Identifier: Apache-2.0
// Messages of the gossip channel "weft-config": configuration documents, which the admin key signs
// for the whole mesh, and the report that each host signs about itself. docs/wire/config.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/result.h"
#include "crypto/signature.h"

namespace weft::trust {

// Hosts store and forward the kinds up to kConfigKindMax that they do not know.
enum class ConfigKind : std::uint8_t {
  routes = 1,
  rules = 2,
  routes_history = 3,
  rules_history = 4,
  roster = 5,
  roster_history = 6
};
inline constexpr std::uint8_t kConfigKindMax = 8;
inline constexpr std::size_t kConfigTextMax = 256UL * 1024;
inline constexpr std::size_t kReportFieldsSizeMax = 256UL * 1024;
inline constexpr std::size_t kConfigEntriesMax = 32'768;

struct ConfigDocument {
  ConfigKind kind = ConfigKind::routes;
  std::uint64_t number = 0;  // from 1; the greater one counts
  crypto::HostKey admin;
  std::string text;  // empty: the feature is not used
  crypto::Signature signature{};
  friend bool operator==(const ConfigDocument&, const ConfigDocument&) = default;
};

// | kind 1 | number 8 | admin key 32 | length 4 | text | signature 64 |
// The signature is over "weft document 1" and all before it.
Result<ConfigDocument> parse_config_document(ByteView in);
Bytes write(const ConfigDocument& document);
// Signs it, and enters the signer as its admin key.
void sign(ConfigDocument& document, const crypto::HostKeyPair& admin);
bool is_signed(const ConfigDocument& document);

// By tag; report_fields.h has the known ones.
using ReportFields = std::map<std::uint8_t, Bytes>;

struct HostReport {
  PeerName name;
  PeerUid uid;                // of the run of weaver that made it
  std::uint64_t version = 0;  // grows within that run
  crypto::HostKey key;        // zero, like the signature, in a mesh without a password
  ReportFields fields;
  crypto::Signature signature{};
  friend bool operator==(const HostReport&, const HostReport&) = default;
};

// | name 6 | UID 8 | version 8 | host key 32 | length 4 | fields | signature 64 |
// A field is | tag 1 | length 4 | value |, in the order of the tags. The signature is over
// "weft report 1" and all before it.
Result<HostReport> parse_host_report(ByteView in);
Bytes write(const HostReport& report);
// Signs it, and enters the signer as its host key.
void sign(HostReport& report, const crypto::HostKeyPair& host);
bool is_signed(const HostReport& report);
// On the wire; at most kReportFieldsSizeMax.
std::size_t wire_size(const ReportFields& fields);

struct ConfigMessage {
  std::vector<ConfigDocument> documents;
  std::vector<HostReport> reports;
};

// Any number of | type 1 | length 4 | entry |; type 1 is a document, and 2 a report. Entries that
// are invalid or of another type are left out.
Result<ConfigMessage> parse_config_message(ByteView in);
void append_entry(Bytes& message, const ConfigDocument& document);
void append_entry(Bytes& message, const HostReport& report);

}  // namespace weft::trust
