// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/config_wire.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/ensure.h"

namespace weft::trust {
namespace {

constexpr std::string_view kConfigLabel = "weft document 1";
constexpr std::string_view kReportLabel = "weft report 1";
constexpr std::uint8_t kDocumentEntry = 1;
constexpr std::uint8_t kReportEntry = 2;
constexpr std::size_t kFieldHeaderSize = 1 + 4;

template <class Array>
void read_array(Reader& reader, Array& out) {
  std::ranges::copy(reader.take(out.size()), out.begin());
}

void write_sized(Writer& writer, ByteView bytes) {
  writer.u32(static_cast<std::uint32_t>(bytes.size())).bytes(bytes);
}

// All but the signature, after `label`.
Bytes signed_part(std::string_view label, const ConfigDocument& document) {
  ensure(document.text.size() <= kConfigTextMax, "a document's text is bounded");
  Bytes out = to_bytes(as_bytes(label));
  Writer writer(out);
  writer.u8(static_cast<std::uint8_t>(document.kind))
      .u64(document.number)
      .bytes(document.admin.bytes);
  write_sized(writer, as_bytes(document.text));
  return out;
}

Bytes signed_part(std::string_view label, const HostReport& report) {
  const std::size_t size = wire_size(report.fields);
  ensure(size <= kReportFieldsSizeMax, "a report's fields are bounded");
  Bytes out = to_bytes(as_bytes(label));
  Writer writer(out);
  writer.u48(report.name.value()).u64(report.uid.value).u64(report.version);
  writer.bytes(report.key.bytes).u32(static_cast<std::uint32_t>(size));
  for (const auto& [tag, value] : report.fields)
    write_sized(writer.u8(tag), value);
  return out;
}

Result<ReportFields> parse_report_fields(ByteView in) {
  if (in.size() > kReportFieldsSizeMax) {
    return Error{.code = Errc::too_large, .what = "the report is too large"};
  }
  ReportFields fields;
  Reader reader(in);
  while (!reader.empty() && !reader.failed()) {
    const std::uint8_t tag = reader.u8();
    // With one order there is one encoding, which the signature is checked against.
    if (!fields.empty() && fields.rbegin()->first >= tag) reader.fail();
    fields.emplace(tag, to_bytes(reader.take(reader.u32())));
  }
  if (auto ok = reader.finish(); !ok) return ok.error();
  return fields;
}

}  // namespace

Result<ConfigDocument> parse_config_document(ByteView in) {
  Reader reader(in);
  const std::uint8_t kind = reader.u8();
  ConfigDocument document{.kind = static_cast<ConfigKind>(kind), .number = reader.u64()};
  read_array(reader, document.admin.bytes);
  const ByteView text = reader.take(reader.u32());
  read_array(reader, document.signature);
  if (auto ok = reader.finish(); !ok) return ok.error();
  if (kind == 0 || kind > kConfigKindMax || document.number == 0) {
    return Error{.code = Errc::bad_value, .what = "the document has an invalid kind or number"};
  }
  if (text.size() > kConfigTextMax) {
    return Error{.code = Errc::too_large, .what = "the document is larger than 256 KiB"};
  }
  document.text = as_text(text);
  return document;
}

Bytes write(const ConfigDocument& document) {
  Bytes out = signed_part("", document);
  append(out, document.signature);
  return out;
}

void sign(ConfigDocument& document, const crypto::HostKeyPair& admin) {
  document.admin = admin.public_key();
  document.signature = crypto::sign(admin, signed_part(kConfigLabel, document));
}

bool is_signed(const ConfigDocument& document) {
  return crypto::has_signed(document.admin, signed_part(kConfigLabel, document),
                            document.signature);
}

Result<HostReport> parse_host_report(ByteView in) {
  Reader reader(in);
  HostReport report{
      .name = PeerName::from_u48(reader.u48()), .uid = {reader.u64()}, .version = reader.u64()};
  read_array(reader, report.key.bytes);
  auto fields = parse_report_fields(reader.take(reader.u32()));
  read_array(reader, report.signature);
  if (auto ok = reader.finish(); !ok) return ok.error();
  if (!fields) return fields.error();
  if (!report.name.known() || report.uid == PeerUid{}) {
    return Error{.code = Errc::bad_value, .what = "the report names no host"};
  }
  report.fields = std::move(*fields);
  return report;
}

Bytes write(const HostReport& report) {
  Bytes out = signed_part("", report);
  append(out, report.signature);
  return out;
}

void sign(HostReport& report, const crypto::HostKeyPair& host) {
  report.key = host.public_key();
  report.signature = crypto::sign(host, signed_part(kReportLabel, report));
}

bool is_signed(const HostReport& report) {
  return crypto::has_signed(report.key, signed_part(kReportLabel, report), report.signature);
}

std::size_t wire_size(const ReportFields& fields) {
  std::size_t size = 0;
  for (const auto& [tag, value] : fields)
    size += kFieldHeaderSize + value.size();
  return size;
}

Result<ConfigMessage> parse_config_message(ByteView in) {
  ConfigMessage message;
  Reader reader(in);
  for (std::size_t count = 0; !reader.empty() && !reader.failed(); ++count) {
    if (count == kConfigEntriesMax) {
      return Error{.code = Errc::too_large, .what = "too many documents and reports"};
    }
    const std::uint8_t type = reader.u8();
    const ByteView entry = reader.take(reader.u32());
    if (type == kDocumentEntry) {
      if (auto one = parse_config_document(entry)) message.documents.push_back(std::move(*one));
    } else if (type == kReportEntry) {
      if (auto one = parse_host_report(entry)) message.reports.push_back(std::move(*one));
    }
  }
  if (auto ok = reader.finish(); !ok) return ok.error();
  return message;
}

void append_entry(Bytes& message, const ConfigDocument& document) {
  Writer writer(message);
  write_sized(writer.u8(kDocumentEntry), write(document));
}

void append_entry(Bytes& message, const HostReport& report) {
  Writer writer(message);
  write_sized(writer.u8(kReportEntry), write(report));
}

}  // namespace weft::trust
