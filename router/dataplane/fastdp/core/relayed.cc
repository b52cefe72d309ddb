// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/core/relayed.h"

#include <cstring>

#include "router/dataplane/fastdp/programs/layout.h"

namespace weft::fastdp {
namespace {

constexpr std::size_t kMacsSize = 12;
constexpr std::uint16_t kServiceVlan = 0x88a8;

}  // namespace

std::optional<RelayedNames> take_names(ByteSpan frame) {
  if (frame.size() < kMacsSize + kNameTagsSize) return std::nullopt;
  const ByteSpan tags = frame.subspan(kMacsSize);
  const auto source = ShortId::make(load_u16(tags.subspan(2)));
  const unsigned second = load_u16(tags.subspan(6));
  const auto destination =
      ShortId::make(second & ~unsigned{WEFT_TAG_FLOOD_COPY | WEFT_TAG_CONTEST});
  if (load_u16(tags) != kServiceVlan || load_u16(tags.subspan(4)) != kServiceVlan || !source ||
      !destination) {
    return std::nullopt;
  }
  std::memmove(frame.data() + kNameTagsSize, frame.data(), kMacsSize);
  return RelayedNames{.source = *source,
                      .destination = *destination,
                      .flood_copy = (second & WEFT_TAG_FLOOD_COPY) != 0,
                      .contest = (second & WEFT_TAG_CONTEST) != 0};
}

}  // namespace weft::fastdp
