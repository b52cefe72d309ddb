// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/guard_entries.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "router/host/linux/masquerade.h"

namespace weft::linux_net {
namespace {

// A key is a name, then perhaps a MAC padded to eight bytes, then perhaps an address.
constexpr std::size_t kNameBytes = 16, kMacBytes = 8;

struct SetShape {
  GuardSet set;
  const char* name;
  std::vector<NftElement> GuardListing::*elements;
  bool has_mac;
  std::size_t address_bytes;

  std::size_t key_bytes() const { return kNameBytes + (has_mac ? kMacBytes : 0) + address_bytes; }
};

// In the order of GuardSet.
constexpr std::array<SetShape, 6> kShapes{
    {{GuardSet::guarded, "guarded", &GuardListing::guarded, false, 0},
     {GuardSet::macs, "macs", &GuardListing::macs, true, 0},
     {GuardSet::addresses, "addresses", &GuardListing::addresses, true, 4},
     {GuardSet::guarded6, "guarded6", &GuardListing::guarded6, false, 0},
     {GuardSet::addresses6, "addresses6", &GuardListing::addresses6, false, 16},
     {GuardSet::targets6, "targets6", &GuardListing::targets6, false, 16}}};

GuardEntry entry_of(const SetShape& shape, ByteView key) {
  const std::string_view name = as_text(key.first(kNameBytes));
  GuardEntry out{.host_name = std::string(name.substr(0, name.find('\0'))), .set = shape.set};
  if (shape.has_mac) out.mac = MacAddr{Reader(key.subspan(kNameBytes)).u48()};
  out.address = IpAddr::from_wire(key.last(shape.address_bytes));
  return out;
}

std::string render(std::string_view verb, const GuardEntry& entry) {
  const SetShape& shape = kShapes.at(static_cast<std::size_t>(entry.set));
  std::string out = std::string(verb) + " element bridge " + std::string(kNftTable) + " " +
                    shape.name + " { \"" + entry.host_name + "\"";
  if (entry.mac) out += " . " + entry.mac->text();
  if (entry.set == GuardSet::targets6) {
    out += " . 0x" + to_hex(entry.address->octets());
  } else if (entry.address) {
    const bool mapped = entry.set == GuardSet::addresses6 && entry.address->is_ipv4();
    out += (mapped ? " . ::ffff:" : " . ") + entry.address->text();
  }
  return out + " }\n";
}

}  // namespace

GuardEntries entries_of(const PodGuard& guard) {
  const std::string& name = guard.host_name;
  GuardEntries out{{.host_name = name},
                   {.host_name = name, .set = GuardSet::macs, .mac = guard.mac}};
  for (const IpAddr& address : guard.addresses) {
    if (address.is_ipv4()) {
      out.insert(
          {.host_name = name, .set = GuardSet::addresses, .mac = guard.mac, .address = address});
      continue;
    }
    out.insert({.host_name = name, .set = GuardSet::guarded6});
    for (const IpAddr& own : {address, link_local_of(guard.mac)}) {
      out.insert({.host_name = name, .set = GuardSet::addresses6, .address = own});
      out.insert({.host_name = name, .set = GuardSet::targets6, .address = own});
    }
  }
  return out;
}

bool needs_ipv6(const GuardEntries& entries) {
  return std::ranges::any_of(entries,
                             [](const GuardEntry& e) { return e.set >= GuardSet::guarded6; });
}

std::string render_guard_entries(const GuardEntries& remove, const GuardEntries& add) {
  std::string out;
  for (const GuardEntry& entry : remove)
    out += render("delete", entry);
  for (const GuardEntry& entry : add)
    out += render("add", entry);
  return out;
}

GuardEntries entries_in(const GuardListing& listing) {
  GuardEntries out;
  for (const SetShape& shape : kShapes) {
    for (const NftElement& element : listing.*shape.elements) {
      if (element.key.size() == shape.key_bytes()) out.insert(entry_of(shape, element.key));
    }
  }
  return out;
}

Result<GuardEntryListing> list_guard_entries(Nft& nft) {
  const auto listing = list_guard_table(nft);
  if (!listing) return listing.error();
  const GuardTable table = read_guard_table(*listing);
  return GuardEntryListing{
      .intact = table.intact, .intact6 = table.intact6, .entries = entries_in(*listing)};
}

}  // namespace weft::linux_net
