// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/table_wire.h"

#include <algorithm>
#include <tuple>

#include "gossip/gob/decoder.h"
#include "gossip/gob/encoder.h"
#include "router/dns/core/domain_name.h"

namespace weft::dns {
namespace {

// Weave's type names and field order, so that our bytes are those of a Go process.
constexpr gob::Field kEntryFields[] = {{"ContainerID", &gob::kString}, {"Origin", &gob::kUint},
                                       {"Addr", &gob::kUint},          {"Hostname", &gob::kString},
                                       {"Version", &gob::kInt},        {"Tombstone", &gob::kInt}};
constexpr gob::Type kEntry = gob::struct_of("Entry", kEntryFields);
constexpr gob::Type kEntries = gob::slice_of("Entries", kEntry);
constexpr gob::Field kDataFields[] = {{"Timestamp", &gob::kInt}, {"Entries", &kEntries}};
constexpr gob::Type kData = gob::struct_of("GossipData", kDataFields);

// IPv6 has a list of its own, which Go's decoder skips. Its type is sent only with such entries.
constexpr gob::Field kEntry6Fields[] = {{"ContainerID", &gob::kString}, {"Origin", &gob::kUint},
                                        {"Addr", &gob::kBytes},         {"Hostname", &gob::kString},
                                        {"Version", &gob::kInt},        {"Tombstone", &gob::kInt}};
constexpr gob::Type kEntry6 = gob::struct_of("Entry6", kEntry6Fields);
constexpr gob::Type kEntries6 = gob::slice_of("Entries6", kEntry6);
constexpr gob::Field kData6Fields[] = {
    {"Timestamp", &gob::kInt}, {"Entries", &kEntries}, {"Entries6", &kEntries6}};
constexpr gob::Type kData6 = gob::struct_of("GossipData", kData6Fields);

// An address of the wrong size leaves the entry without one, and so unusable.
Entry read_entry(gob::Decoder& d, Family family) {
  Entry entry;
  entry.address = IpAddr::unspecified(family);
  for (d.enter(); auto field = d.next_field();) {
    switch (*field) {
      case 0:
        entry.container = d.string();
        break;
      case 1: {
        const auto origin = PeerName::make(d.u64());
        if (!origin) d.fail({Errc::bad_value, 0, "names: an origin is no peer name"});
        entry.origin = origin.value_or(PeerName());
        break;
      }
      case 2:
        entry.address = family == Family::ipv4 ? IpAddr(Ipv4Addr{d.u32()})
                                               : IpAddr::from_wire(d.bytes()).value_or(IpAddr());
        break;
      case 3:
        entry.name = d.string();
        break;
      case 4:
        entry.version = d.sint();
        break;
      case 5:
        entry.tombstone = d.sint();
        break;
      default:  // the decoder yields only the fields of the type
        break;
    }
  }
  return entry;
}

bool is_usable(const Entry& entry, Family family) {
  if (entry.address.family() != family || entry.address == IpAddr()) return false;
  return entry.container.size() <= kContainerIdMax && is_domain_name(entry.name) &&
         entry.version >= 0 && entry.version <= kVersionMax && entry.tombstone >= 0 &&
         entry.tombstone <= kVersionMax;
}

auto place(const Entry& e) {
  return std::tie(e.name, e.origin, e.container, e.address);
}

void write_entries(const std::vector<Entry>& entries, Family family, gob::Encoder& e) {
  const auto is_meant = [family](const Entry& entry) {
    return entry.address.family() == family;
  };
  e.open(static_cast<std::size_t>(std::ranges::count_if(entries, is_meant)));
  for (const Entry& entry : entries) {
    if (!is_meant(entry)) continue;
    e.open().field(0).string(entry.container).field(1).uint(entry.origin.value());
    if (family == Family::ipv4) {
      e.field(2).uint(entry.address.last_32_bits().value);
    } else {
      e.field(2).bytes(entry.address.wire());
    }
    e.field(3).string(entry.name);
    e.field(4).sint(entry.version).field(5).sint(entry.tombstone).close();
  }
  e.close();
}

// Of entries that differ in case alone the newest stays.
void drop_doubles(std::vector<Entry>& entries) {
  const auto has_capitals = [](const Entry& e) {
    return lower_case(e.name) != e.name;
  };
  if (std::none_of(entries.begin(), entries.end(), has_capitals)) return;
  const auto order = [](const Entry& e) {
    return std::tuple(lower_case(e.name), e.origin, e.container, e.address);
  };
  std::sort(entries.begin(), entries.end(), [&](const Entry& a, const Entry& b) {
    return std::tuple(order(a), b.version, b.tombstone, b.name) <
           std::tuple(order(b), a.version, a.tombstone, a.name);
  });
  const auto rest =
      std::unique(entries.begin(), entries.end(),
                  [&](const Entry& a, const Entry& b) { return order(a) == order(b); });
  entries.erase(rest, entries.end());
}

}  // namespace

Result<TableMessage> parse_table(ByteView in) {
  gob::Decoder d(in);
  TableMessage out;
  for (d.expect(kData6); auto field = d.next_field();) {
    if (*field == 0) {
      out.sent = d.sint();
      continue;
    }
    const Family family = *field == 1 ? Family::ipv4 : Family::ipv6;
    if (d.enter() > kMessageEntriesMax - out.entries.size()) {
      d.fail({Errc::too_large, 0, "names: too many entries"});
    }
    while (d.next_element()) {
      Entry entry = read_entry(d, family);
      if (is_usable(entry, family)) out.entries.push_back(std::move(entry));
    }
  }
  if (auto ok = d.finish(); !ok) return ok.error();
  return out;
}

Bytes write_table(TableMessage message) {
  std::vector<Entry>& entries = message.entries;
  drop_doubles(entries);
  std::sort(entries.begin(), entries.end(),
            [](const Entry& a, const Entry& b) { return place(a) < place(b); });
  Bytes out;
  gob::Encoder e(out);
  const bool ipv6 =
      std::ranges::any_of(entries, [](const Entry& x) { return !x.address.is_ipv4(); });
  e.begin(ipv6 ? kData6 : kData).field(0).sint(message.sent);
  write_entries(entries, Family::ipv4, e.field(1));
  if (ipv6) write_entries(entries, Family::ipv6, e.field(2));
  e.close();
  return out;
}

}  // namespace weft::dns
