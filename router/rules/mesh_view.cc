// SPDX-License-Identifier: Apache-2.0
#include "router/rules/mesh_view.h"

#include <utility>

namespace weft::rules {

namespace {

constexpr std::uint8_t kViewFormat = 2;

Writer& write_counted(Writer& out, ByteView bytes) {
  return out.u32(static_cast<std::uint32_t>(bytes.size())).bytes(bytes);
}

std::string read_counted(Reader& in) {
  return std::string(as_text(in.take(in.u32())));
}

void write_prefix(Writer& out, const IpNet& prefix) {
  write_counted(out, prefix.addr().wire()).u8(prefix.prefix_len());
}

IpNet read_prefix(Reader& in) {
  const auto address = IpAddr::from_wire(in.take(in.u32()));
  const unsigned length = in.u8();
  const auto prefix = address ? IpNet::make(*address, length) : std::nullopt;
  if (!prefix) in.fail();
  return prefix.value_or(IpNet());
}

template <class List, class Write>
void write_list(Writer& out, const List& list, Write write) {
  out.u32(static_cast<std::uint32_t>(list.size()));
  for (const auto& one : list)
    write(out, one);
}

// Each entry takes bytes, so the input bounds the list.
template <class Read>
auto read_list(Reader& in, Read read) {
  std::vector<decltype(read(in))> out;
  for (std::uint32_t left = in.u32(); left > 0 && !in.failed(); --left)
    out.push_back(read(in));
  return out;
}

PeerName read_peer(Reader& in) {
  return PeerName::from_u48(in.u48());
}

Host read_host(Reader& in) {
  Host out{.name = read_peer(in), .nickname = read_counted(in), .inventory = {}};
  auto inventory = parse_inventory(in.take(in.u32()));
  if (inventory) out.inventory = std::move(*inventory);
  if (!inventory) in.fail();
  for (std::string& tag : read_list(in, read_counted))
    out.tags.insert(std::move(tag));
  return out;
}

}  // namespace

Bytes write_view(const MeshView& view) {
  Bytes bytes;
  Writer writer(bytes);
  writer.u8(kViewFormat).u48(view.self.value());
  write_counted(writer, as_bytes(view.bridge));
  write_counted(writer, as_bytes(view.document)).u8(view.settling ? 1 : 0);
  write_list(writer, view.range, write_prefix);
  write_list(writer, view.routes, [](Writer& out, const RoutedPrefix& route) {
    write_prefix(out, route.prefix);
    write_list(out, route.gateways, [](Writer& to, PeerName name) { to.u48(name.value()); });
  });
  write_list(writer, view.hosts, [](Writer& out, const Host& host) {
    Bytes inventory;
    write_inventory(host.inventory, inventory);
    write_counted(out.u48(host.name.value()), as_bytes(host.nickname));
    write_counted(out, inventory);
    write_list(out, host.tags,
               [](Writer& to, const std::string& tag) { write_counted(to, as_bytes(tag)); });
  });
  return bytes;
}

Result<MeshView> parse_view(ByteView in) {
  if (in.size() > kViewBytesMax) return Error{Errc::too_large, 0, "the mesh is too large"};
  Reader reader(in);
  if (reader.u8() != kViewFormat) {
    return Error{Errc::unsupported, 0, "weaver and weave-npc are of different versions"};
  }
  const auto read_route = [](Reader& from) {
    return RoutedPrefix{.prefix = read_prefix(from), .gateways = read_list(from, read_peer)};
  };
  MeshView out{.self = read_peer(reader),
               .bridge = read_counted(reader),
               .document = read_counted(reader),
               .settling = reader.u8() != 0,
               .range = read_list(reader, read_prefix),
               .routes = read_list(reader, read_route),
               .hosts = read_list(reader, read_host)};
  if (const auto whole = reader.finish(); !whole) return whole.error();
  return out;
}

}  // namespace weft::rules
