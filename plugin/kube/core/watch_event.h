// SPDX-License-Identifier: Apache-2.0
// Parser of a watch's body: one JSON object a line, {"type": …, "object": …}, in pieces cut
// anywhere. Source: Kubernetes API concepts, "Efficient detection of changes".
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "plugin/kube/core/objects.h"

namespace weft::kube {

enum class WatchEventType : std::uint8_t { added, modified, deleted, bookmark, error };

struct WatchEvent {
  WatchEventType type = WatchEventType::bookmark;
  Json object;                      // a Status for error
  ObjectMeta meta;                  // for a bookmark only resource_version; for error nothing
  std::optional<ApiStatus> status;  // for error only
};
Result<WatchEvent> parse_watch_event(std::string_view line,
                                     std::span<const std::string_view> leave_out = {});

// Joins the pieces into lines. A line longer than any object is an error, and ends the input.
class WatchLines {
 public:
  Result<> feed(ByteView bytes);
  // Returns the next whole line, without its end; skips empty lines.
  std::optional<std::string> next();
  // Whether the last line is incomplete.
  bool partial() const { return begin_ < buffer_.size(); }

 private:
  std::string buffer_;
  std::size_t begin_ = 0;       // start of the data that next() has not returned
  std::size_t scanned_ = 0;     // there is no line end before this
  std::size_t unfinished_ = 0;  // bytes after the last line end
};

}  // namespace weft::kube
