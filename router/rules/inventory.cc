// SPDX-License-Identifier: Apache-2.0
#include "router/rules/inventory.h"

#include <algorithm>

#include "router/rules/language.h"

namespace weft::rules {

namespace {

void write_addresses(const std::vector<IpAddr>& addresses, Writer& out) {
  out.u16(static_cast<std::uint16_t>(addresses.size()));
  for (const IpAddr& address : addresses)
    out.u8(static_cast<std::uint8_t>(address.wire().size())).bytes(address.wire());
}

void write_container(const Container& container, Writer& out) {
  write_addresses(container.addresses, out);
  out.u8(static_cast<std::uint8_t>(container.names.size()));
  for (const std::string& name : container.names)
    out.u8(static_cast<std::uint8_t>(name.size())).bytes(as_bytes(name));
}

// `room`: how many more the inventory may have.
std::vector<IpAddr> read_addresses(Reader& in, std::size_t& room) {
  std::vector<IpAddr> out;
  const std::size_t count = in.u16();
  if (count > room) in.fail();
  for (std::size_t i = 0; i < count && !in.failed(); ++i, --room) {
    const auto address = IpAddr::from_wire(in.take(in.u8()));
    if (!address) in.fail();
    if (address && is_reportable(*address)) out.push_back(*address);
  }
  return out;
}

}  // namespace

bool is_reportable(const IpAddr& address) {
  const bool broadcast = address == IpAddr(Ipv4Addr{~std::uint32_t{0}});
  return !address.any() && !address.loopback() && !address.multicast() && !broadcast &&
         (address.is_ipv4() || !address.link_local());
}

std::size_t fit_inventory(Inventory& inventory, std::size_t bytes_max) {
  Bytes written;
  write_inventory({.bridge = inventory.bridge, .containers = {}}, written);
  Writer writer(written);
  std::size_t room =
      kInventoryAddressesMax - std::min(inventory.bridge.size(), kInventoryAddressesMax);
  std::size_t dropped = 0;
  // Rules name containers, so unnamed addresses are left out first.
  for (const bool named : {true, false}) {
    for (Container& container : inventory.containers) {
      if (container.names.empty() == named) continue;
      const std::size_t count = container.addresses.size();
      const std::size_t before = written.size();
      container.addresses.resize(std::min(count, room));
      write_container(container, writer);
      if (written.size() > bytes_max || room == 0) {
        container.addresses.clear();
        written.resize(before);
      }
      room -= container.addresses.size();
      dropped += count - container.addresses.size();
    }
  }
  std::erase_if(inventory.containers, [](const Container& one) { return one.addresses.empty(); });
  return dropped;
}

void write_inventory(const Inventory& inventory, Bytes& out) {
  Writer writer(out);
  write_addresses(inventory.bridge, writer);
  writer.u16(static_cast<std::uint16_t>(inventory.containers.size()));
  for (const Container& container : inventory.containers)
    write_container(container, writer);
}

Result<Inventory> parse_inventory(ByteView in) {
  Reader reader(in);
  std::size_t room = kInventoryAddressesMax;
  Inventory out{.bridge = read_addresses(reader, room), .containers = {}};
  for (std::size_t left = reader.u16(); left > 0 && !reader.failed(); --left) {
    Container container{.addresses = read_addresses(reader, room), .names = {}};
    const std::size_t names = reader.u8();
    if (names > kContainerNamesMax) reader.fail();
    for (std::size_t i = 0; i < names && !reader.failed(); ++i) {
      const std::string_view name = as_text(reader.take(reader.u8()));
      if (is_container_name(name)) container.names.emplace_back(name);
    }
    if (!container.addresses.empty()) out.containers.push_back(std::move(container));
  }
  if (const auto whole = reader.finish(); !whole) return whole.error();
  return out;
}

Bytes write_stations(const std::vector<Station>& stations) {
  Bytes out;
  Writer writer(out);
  std::uint16_t count = 0;
  writer.u16(count);
  for (const Station& station : stations) {
    const std::size_t before = out.size();
    write_addresses(station.addresses, writer.u48(station.mac.value));
    if (out.size() > kStationsBytesMax) {
      out.resize(before);
    } else {
      ++count;
    }
  }
  store_u16(out, count);
  return out;
}

Result<std::vector<Station>> parse_stations(ByteView in) {
  Reader reader(in.first(std::min(in.size(), kStationsBytesMax)));
  std::size_t room = kInventoryAddressesMax;
  std::vector<Station> out;
  for (std::size_t left = reader.u16(); left > 0 && !reader.failed(); --left) {
    Station station{.mac = {reader.u48()}, .addresses = read_addresses(reader, room)};
    if (station.mac != MacAddr() && !station.mac.multicast()) out.push_back(std::move(station));
  }
  if (reader.failed()) return Error{.code = Errc::bad_value, .what = "invalid MAC addresses"};
  return out;
}

}  // namespace weft::rules
