// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/request.h"

#include <cstring>

#include "base/bytes.h"

namespace weft::linux_net {

Request::Request(int type, int flags, std::size_t size) : message_(nlmsg_alloc_size(size)) {
  if (message_ != nullptr) nlmsg_put(message_, NL_AUTO_PORT, NL_AUTO_SEQ, type, 0, flags);
}

Request& Request::be32(int attribute, std::uint32_t v) {
  std::array<std::byte, 4> wire{};
  store_u32(wire, v);
  return bytes(attribute, wire);
}

Request& Request::mac(int attribute, MacAddr v) {
  Bytes wire;
  Writer(wire).u48(v.value);
  return note(nla_put(message_, attribute, static_cast<int>(wire.size()), wire.data()));
}

std::uint8_t address_family(Family family) {
  return family == Family::ipv4 ? AF_INET : AF_INET6;
}

nlmsghdr* message_in(ByteView bytes) {
  // libnl reads through pointers to non-const.
  auto* message = reinterpret_cast<nlmsghdr*>(const_cast<std::byte*>(bytes.data()));
  if (bytes.size() < sizeof(nlmsghdr)) return nullptr;
  const bool whole = message->nlmsg_len >= sizeof(nlmsghdr) && message->nlmsg_len <= bytes.size();
  return whole ? message : nullptr;
}

ByteView view_of(const nlmsghdr* message) {
  return {reinterpret_cast<const std::byte*>(message), message->nlmsg_len};
}

ByteView attribute_bytes(const nlattr* attribute) {
  if (attribute == nullptr) return {};
  return {static_cast<const std::byte*>(nla_data(attribute)),
          static_cast<std::size_t>(nla_len(attribute))};
}

std::string attribute_text(const nlattr* attribute) {
  const std::string_view all = as_text(attribute_bytes(attribute));
  return std::string(all.substr(0, all.find('\0')));
}

MacAddr attribute_mac(const nlattr* attribute) {
  return MacAddr{Reader(attribute_bytes(attribute)).u48()};
}

}  // namespace weft::linux_net
