// SPDX-License-Identifier: Apache-2.0
// JSON as text. Names come from other hosts and from users in any encoding, and the library's own
// dump() throws on bytes that are not UTF-8.
#pragma once

#include <string>

namespace weft {

// Such bytes become U+FFFD. `indent` -1: all on one line.
template <class Value>
std::string dump_json(const Value& value, int indent = -1) {
  return value.dump(indent, ' ', false, Value::error_handler_t::replace);
}

}  // namespace weft
