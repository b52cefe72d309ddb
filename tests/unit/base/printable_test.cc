// SPDX-License-Identifier: Apache-2.0
#include "base/printable.h"

#include <doctest/doctest.h>

namespace weft {

TEST_CASE("printable: ordinary text in any script stays as it is") {
  for (const char* text : {"", "host-1 \"a\"", "Zürich", "東京", "שלום", "🐳"})
    CHECK(printable(text) == text);
}

TEST_CASE("printable: control characters and invalid UTF-8 are replaced") {
  CHECK(printable("a\x1b[2J\r\n\x7f") == "a?[2J???");
  CHECK(printable("\xc2\x9b|\x9b|\xc2\x85|\xe2\x80\xa8") == "?|?|?|?");
  CHECK(printable(std::string{'\xe2', '\x80', '\xae'}) == "?");  // right-to-left override
  // Too long a form, a surrogate, beyond Unicode, and cut off.
  CHECK(printable("\xc0\x9b|\xed\xa0\x80|\xf4\x90\x80\x80|\xe2\x80") == "??|???|????|??");
}

TEST_CASE("printable: a file keeps its tabs and line endings") {
  CHECK(printable_lines("a\tb\r\nc\rd # \xc2\x9b\n") == "a\tb\r\nc?d # ?\n");
}

}  // namespace weft
