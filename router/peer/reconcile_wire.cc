// SPDX-License-Identifier: Apache-2.0
#include "router/peer/reconcile_wire.h"

#include "base/overloaded.h"

namespace weft::peer {
namespace {

enum class ReconcileKind : std::uint8_t { sums = 1, digests, wanted, page, offer };

BucketSums read_bucket_sums(Reader& reader) {
  BucketSums out{.bits = reader.u8(), .sums = {}};
  if (out.bits > kSumBitsMax) reader.fail();
  while (!reader.failed() && out.sums.size() < std::size_t{1} << out.bits)
    out.sums.push_back(reader.u32());
  return out;
}

PartDigests read_part_digests(Reader& reader) {
  PartDigests out{.state_hash = reader.u64(), .digests = {}};
  while (!reader.empty() && !reader.failed()) {
    const PartDigest digest{.key = reader.u64(), .version = reader.u64(), .hash = reader.u64()};
    const bool ascends = out.digests.empty() || out.digests.back().key < digest.key;
    if (!ascends || out.digests.size() == kDigestsMax) reader.fail();
    out.digests.push_back(digest);
  }
  return out;
}

WantedParts read_wanted_parts(Reader& reader) {
  WantedParts out;
  while (!reader.empty() && !reader.failed()) {
    const std::uint64_t key = reader.u64();
    const bool ascends = out.keys.empty() || out.keys.back() < key;
    if (!ascends || out.keys.size() == kWantedPartsMax) reader.fail();
    out.keys.push_back(key);
  }
  return out;
}

PartsPage read_parts_page(Reader& reader) {
  const std::uint16_t key_count = reader.u16();
  // A page that answered no key would be requested again without end.
  if (key_count == 0 || key_count > kWantedPartsMax) reader.fail();
  return {.key_count = key_count, .message = to_bytes(reader.take(reader.rest().size()))};
}

}  // namespace

Result<ReconcileMessage> parse_reconcile_message(ByteView in) {
  Reader reader(in);
  const auto kind = static_cast<ReconcileKind>(reader.u8());
  ReconcileMessage out{.request = reader.u32(), .body = {}};
  if (kind == ReconcileKind::sums) {
    out.body = read_bucket_sums(reader);
  } else if (kind == ReconcileKind::digests) {
    out.body = read_part_digests(reader);
  } else if (kind == ReconcileKind::wanted) {
    out.body = read_wanted_parts(reader);
  } else if (kind == ReconcileKind::page) {
    out.body = read_parts_page(reader);
  } else if (kind == ReconcileKind::offer) {
    out.body = StateOffer{reader.u64()};
  } else {
    reader.fail();
  }
  if (auto ok = reader.finish(); !ok) return ok.error();
  return out;
}

Bytes write(const ReconcileMessage& message) {
  Bytes out;
  Writer writer(out);
  writer.u8(static_cast<std::uint8_t>(message.body.index() + 1)).u32(message.request);
  std::visit(Overloaded{
                 [&](const BucketSums& body) {
                   writer.u8(static_cast<std::uint8_t>(body.bits));
                   for (const std::uint32_t sum : body.sums)
                     writer.u32(sum);
                 },
                 [&](const PartDigests& body) {
                   writer.u64(body.state_hash);
                   for (const PartDigest& digest : body.digests)
                     writer.u64(digest.key).u64(digest.version).u64(digest.hash);
                 },
                 [&](const WantedParts& body) {
                   for (const std::uint64_t key : body.keys)
                     writer.u64(key);
                 },
                 [&](const PartsPage& body) { writer.u16(body.key_count).bytes(body.message); },
                 [&](const StateOffer& body) { writer.u64(body.state_hash); },
             },
             message.body);
  return out;
}

}  // namespace weft::peer
