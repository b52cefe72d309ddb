// SPDX-License-Identifier: Apache-2.0
#include "gossip/pods_wire.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/ensure.h"

namespace weft::gossip {
namespace {

constexpr std::uint8_t kPodsFormat = 1;
constexpr std::size_t kIpv4Size = 4;

bool is_pod_text(std::string_view text, std::size_t max) {
  return !text.empty() && text.size() <= max && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_';
  });
}

std::string read_pod_text(Reader& r) {
  const std::size_t size = r.u8();
  return std::string(as_text(r.take(size)));
}

void write_pod_text(Writer& w, std::string_view text) {
  w.u8(static_cast<std::uint8_t>(text.size())).bytes(as_bytes(text));
}

// Bytes after the last field are ignored: a later version may add fields.
Result<std::optional<PodAddress>> parse_pod_address(ByteView entry) {
  Reader r(entry);
  PodAddress said;
  said.origin = PeerName::from_u48(r.u48());
  said.version = r.u64();
  said.age = r.u16();
  const std::size_t address_size = r.u8();
  const ByteView address = r.take(address_size);
  said.uid = read_pod_text(r);
  said.name_space = read_pod_text(r);
  said.name = read_pod_text(r);
  if (r.failed()) return Error{Errc::truncated, 0, "a pod announcement is truncated"};
  if (address_size != kIpv4Size) return std::optional<PodAddress>();
  said.address = {load_u32(address)};
  if (!names_a_pod(said)) return Error{Errc::bad_value, 0, "an announcement names no pod"};
  return std::optional(std::move(said));
}

}  // namespace

bool names_a_pod(const PodAddress& said) {
  return is_pod_text(said.uid, kPodUidMax) && is_pod_text(said.name_space, kPodNamespaceMax) &&
         is_pod_text(said.name, kPodNameMax);
}

Result<std::vector<PodAddress>> parse_pod_addresses(ByteView message) {
  Reader r(message);
  if (r.u8() != kPodsFormat) {
    return Error{Errc::unsupported, 0, "announcements of pods in another version's format"};
  }
  const std::size_t count = r.u16();
  if (count > kPodAddressesPerMessageMax) {
    return Error{Errc::too_large, 0, "too many announcements of pods"};
  }
  std::vector<PodAddress> out;
  for (std::size_t i = 0; i < count && !r.failed(); ++i) {
    const std::size_t size = r.u16();
    const ByteView entry = r.take(size);
    if (r.failed()) break;
    auto said = parse_pod_address(entry);
    if (!said) return said.error();
    if (*said) out.push_back(std::move(**said));
  }
  if (auto done = r.finish(); !done) return done.error();
  return out;
}

Bytes write_pod_addresses(const std::vector<PodAddress>& all) {
  ensure(all.size() <= kPodAddressesPerMessageMax, "too many announcements for one message");
  Bytes out;
  Writer w(out);
  w.u8(kPodsFormat).u16(static_cast<std::uint16_t>(all.size()));
  Bytes entry;
  for (const PodAddress& said : all) {
    ensure(names_a_pod(said), "an announcement names a pod");
    entry.clear();
    Writer e(entry);
    e.u48(said.origin.value()).u64(said.version).u16(said.age);
    e.u8(kIpv4Size).u32(said.address.value);
    write_pod_text(e, said.uid);
    write_pod_text(e, said.name_space);
    write_pod_text(e, said.name);
    w.u16(static_cast<std::uint16_t>(entry.size())).bytes(entry);
  }
  return out;
}

}  // namespace weft::gossip
