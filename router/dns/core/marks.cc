// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/marks.h"

#include "router/dns/core/table.h"

namespace weft::dns {
namespace {

constexpr std::string_view kAliasMark = ":alias", kInternalMark = ":internal";

struct MarkedId {
  std::string_view id;
  Marks marks;
  std::string_view end;  // kOfDocker, or empty
};

MarkedId split_marks(std::string_view container) {
  const auto take = [&container](std::string_view suffix) {
    const bool found = container.ends_with(suffix);
    if (found) container.remove_suffix(suffix.size());
    return found;
  };
  const bool docker = take(kOfDocker);
  const bool alias = take(kAliasMark);
  const bool internal = take(kInternalMark);
  return {.id = container,
          .marks = {.alias = alias, .internal = internal},
          .end = docker ? kOfDocker : std::string_view()};
}

}  // namespace

Marks marks_of(std::string_view container) {
  return split_marks(container).marks;
}

std::string with_marks(std::string_view container, Marks marks) {
  const MarkedId parts = split_marks(container);
  std::string out(parts.id);
  if (marks.internal) out += kInternalMark;
  if (marks.alias) out += kAliasMark;
  out += parts.end;
  return out.size() <= kContainerIdMax ? out : std::string(container);
}

std::string without_marks(std::string_view container) {
  return with_marks(container, {});
}

}  // namespace weft::dns
