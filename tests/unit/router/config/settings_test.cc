// SPDX-License-Identifier: Apache-2.0
#include "router/config/settings.h"

#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>
#include <unistd.h>

#include "router/config/suggestion.h"

using namespace weft::config;
using namespace std::string_literals;

namespace {

using Values = std::vector<std::string>;

const Vocabulary kWords{.kinds = {{"on", Kind::flag},
                                  {"size", Kind::number},
                                  {"rack-name", Kind::text},
                                  {"key", Kind::secret},
                                  {"hosts", Kind::words},
                                  {"key-file", Kind::texts}}};

Settings taken(const std::string& text, const Vocabulary& vocabulary = kWords) {
  auto read = parse_settings(text, vocabulary);
  if (!read) FAIL(text << " is refused: " << read.error().text);
  return *read;
}

Values values(const std::string& text) {
  const Settings read = taken(text);
  REQUIRE(read.settings.size() == 1);
  return read.settings[0].values;
}

std::string refusal(const std::string& text) {
  auto read = parse_settings(text, kWords);
  return read ? "taken" : read.error().text;
}

bool has(const std::string& text, const std::string& part) {
  return text.contains(part);
}

}  // namespace

TEST_CASE("settings: text: what stands in quotes is the value, to the character") {
  const std::vector<std::pair<std::string, std::string>> rows{
      {R"("a#b")", "a#b"},
      {R"("a # b" # comment)", "a # b"},
      {R"("a;b" ; comment)", "a;b"},
      {R"("a=b,c")", "a=b,c"},
      {R"('say "hi"')", "say \"hi\""},
      {R"("say \"hi\"")", "say \"hi\""},
      {R"("it's")", "it's"},
      {R"("  a  ")", "  a  "},
      {R"("C:\temp\new")", R"(C:\temp\new)"},
      {R"("C:\temp\")", R"(C:\temp\)"},
      {R"("two\\")", R"(two\\)"},
      {R"("")", ""},
      {R"("[a, b]")", "[a, b]"},
      {R"("caf)"s + "\xC3\xA9\"", "caf\xC3\xA9"}};
  for (const auto& row : rows) {
    const auto& written = row.first;
    const auto& meant = row.second;
    INFO(written);
    CHECK(values("rack-name = " + written) == Values{meant});
    CHECK(values("key=" + written) == Values{meant});
  }
}

TEST_CASE("settings: text: without quotes it goes on to the end of the line, or to a comment") {
  const std::vector<std::pair<std::string, std::string>> rows{{"rack 4, left", "rack 4, left"},
                                                              {"a#b", "a#b"},
                                                              {"a #b", "a"},
                                                              {"a;b", "a;b"},
                                                              {";a", ";a"},
                                                              {"a=b = c", "a=b = c"},
                                                              {"it's", "it's"},
                                                              {"5\" disk", "5\" disk"},
                                                              {"# nothing", ""},
                                                              {"", ""}};
  for (const auto& row : rows) {
    const auto& written = row.first;
    const auto& meant = row.second;
    INFO(written);
    CHECK(values("rack-name = " + written) == Values{meant});
  }
  CHECK(has(refusal("rack-name = left ; or right"), "comment or part of the value"));
}

TEST_CASE("settings: lists: commas, blanks, brackets, lines and repetition all separate") {
  for (const char* written : {"a, b", "a b", "a,b", "[a, b]", "[\"a\", \"b\"]", "['a' 'b',]",
                              "\"a\", \"b\"", "\"a,b\"", "[\n  \"a\",  # first\n\n  \"b\"\n]",
                              "[ # both\na\n,b] ; done", "a\nsize = 1\nHosts = b"}) {
    INFO(written);
    CHECK(taken("hosts = " + std::string(written)).settings[0].values == Values{"a", "b"});
  }
  CHECK(values("key-file = /a b,c") == Values{"/a b,c"});
  CHECK(values("key-file = /a\nkey-file = \"/b\"") == Values{"/a", "/b"});
  CHECK(values("key-file = [/a#1, '/b' ]") == Values{"/a#1", "/b"});
}

TEST_CASE("settings: lists: a semicolon right behind an item is no comma, and there is a warning") {
  // It may be a comment, so it is no reason not to start.
  for (const char* written : {"hosts = a;b", "hosts = a; b", "hosts = \"a\";b"}) {
    INFO(written);
    const Settings read = taken(written);
    CHECK(read.settings[0].values == Values{"a"});
    CHECK(has(read.warnings.at(0), "line 1: hosts ends before the ;"));
  }
  CHECK(values("hosts = a, b;c") == Values{"a", "b"});
  // In brackets it would hide the end of the list, and with it the next settings.
  for (const char* hidden : {"hosts = [\"a\";\"b\"]", "hosts = [a;b]\nkey-file = [c]"})
    CHECK(has(refusal(hidden), "separated by commas"));
  for (const char* written : {"a;", "a ; b", "a ;b", "a;# b", "[a]; b", "\"a\" ; b"}) {
    INFO(written);
    const Settings plain = taken("hosts = " + std::string(written));
    CHECK(plain.settings[0].values == Values{"a"});
    CHECK(plain.warnings.empty());
  }
  const Vocabulary some{.kinds = {{"size", Kind::number}}, .others_allowed = true};
  CHECK(taken("list = \"a\"; b\nsize = 3", some).warnings.empty());
}

TEST_CASE("settings: flags and numbers: words for yes and no, comments right behind") {
  for (const char* yes : {"on", "on = true", "on=YES", "on = \"1\"", "on = On;", "on # now"})
    CHECK(values(yes) == Values{"true"});
  for (const char* no : {"on = false", "on=no", "on = 'off'", "on = 0 # never", "on = F"})
    CHECK(values(no) == Values{"false"});
  for (const char* size : {"size = 7", "size=7#x", "size = 7 ; x", "size = '7'", "size = [7]"})
    CHECK(values(size) == Values{"7"});
  CHECK(has(refusal("on = perhaps"), "line 1: on must be true or false, not 'perhaps'"));
  CHECK(has(refusal("on ="), "true or false"));
  CHECK(has(refusal("size ="), "size has no value: write size = 1"));
  CHECK(has(refusal("\n\nsize"), "line 3: size has no value"));
}

TEST_CASE("settings: names: capitals, underscores, dashes before and quotes do not matter") {
  for (const char* name : {"rack-name", "Rack_Name", "--rack-name", "\"rack-name\"", " RACK-NAME\t",
                           "rack-name\xC2\xA0"}) {
    const Settings read = taken(std::string(name) + "= x");
    CHECK(read.settings[0].name == "rack-name");
  }
}

TEST_CASE("settings: mistakes are told with the line and the right form") {
  CHECK(refusal("size = 1\n\nracc-name = x") ==
        "line 3: there is no option 'racc-name'; did you mean rack-name?");
  CHECK(refusal("colour = red") == "line 1: there is no option 'colour'");
  CHECK(has(refusal("size: 7"), "missing = after size: write size = 1"));
  CHECK(has(refusal("size 7"), "missing = after size"));
  CHECK(has(refusal("[left]\nsize = 7"), "'[left]' is a heading"));
  CHECK(has(refusal("rack-name = \"left"), "the quote \" is not closed"));
  CHECK(has(refusal("rack-name = \"a\" b"), "'b' follows the end of the value"));
  CHECK(has(refusal("size = [1, 2]"), "size takes one value, not 2"));
  CHECK(has(refusal("size = 1\nhosts = [a,\nb"), "line 2: hosts: the list is not closed"));
  CHECK(has(refusal("s\0i\0z\0e\0"s), "UTF-16 without its byte-order mark"));
  CHECK(has(refusal("\x1b[2J = 1"), "'?[2J'"));
}

TEST_CASE("settings: secrets are in no message") {
  for (const char* line : {"key = \"a\" hush", "key = \"hush", "key = left ; hush", "key: hush",
                           "key = [hush, hush]", "key hush"}) {
    CAPTURE(line);
    CHECK(refusal(line) != "taken");
    CHECK_FALSE(has(refusal(line), "hush"));
  }
  const Settings cut = taken("key = correct #hush");
  CHECK(cut.settings[0].values == Values{"correct"});
  CHECK(has(cut.warnings.at(0), "line 1: key ends before the #"));
}

TEST_CASE("settings: of one that is given twice the last counts, and the first is named") {
  const Settings read = taken("size = 1\non = yes\nsize = 2");
  CHECK(read.settings[0].values == Values{"2"});
  CHECK(read.warnings == Values{"line 3: size is set again: the value on line 1 is ignored"});
  CHECK(taken("size = 1\nsize = 1").warnings.empty());
}

TEST_CASE("settings: what nobody sees is warned of: typographic quotes, other encodings") {
  CHECK(has(taken("rack-name = \xE2\x80\x9Cleft\xE2\x80\x9D").warnings.at(0), "typographic quote"));
  CHECK(has(taken("rack-name = caf\xE9").warnings.at(0), "not UTF-8"));
}

TEST_CASE("settings: another program's options are passed over, with their mistakes") {
  const Vocabulary some{.kinds = {{"size", Kind::number}}, .others_allowed = true};
  const Settings read = taken("[x]\nlist = [1,\n 2]\nbad = \"\nalone\nsize = 3", some);
  REQUIRE(read.settings.size() == 1);
  CHECK(read.settings[0].values == Values{"3"});
}

TEST_CASE("settings: file: the path is named, the encoding found, the size limited") {
  const std::string path = "/tmp/weft-settings-" + std::to_string(::getpid());
  std::ofstream(path) << "\xFF\xFEs\0i\0z\0e\0=\0"s
                      << "7\0\r\0\n\0"s;
  CHECK(read_settings(path, kWords).value().settings.at(0).values == Values{"7"});
  std::ofstream(path) << "sice = 7\n";
  CHECK(read_settings(path, kWords).error().text.starts_with(path + ", line 1: "));
  std::filesystem::resize_file(path, kSettingsFileMax + 1);
  CHECK(read_settings(path, kWords).error().text == path + " is too large");
  std::filesystem::remove(path);
  CHECK(read_settings(path, kWords).error().text ==
        path + " cannot be read: No such file or directory");
}

TEST_CASE("suggestion: the nearest name, if it is near") {
  const Values known{"port", "ipalloc-range", "password-file"};
  CHECK(nearest_name("ipaloc-range", known) == "ipalloc-range");
  CHECK(nearest_name("pasword-file", known) == "password-file");
  CHECK(nearest_name("stauts", {"stop", "status"}) == "status");
  CHECK(nearest_name("colour", known).empty());
  CHECK(nearest_name("without-masq", {"without-dns", "without-masquerade"}) ==
        "without-masquerade");
  CHECK(nearest_name("without", {"without-dns", "without-masquerade"}).empty());
  CHECK(nearest_name(std::string(100'000, 'x'), known).empty());
}

TEST_CASE("settings: with_setting: replaces the line that counts, or appends one") {
  using weft::config::with_setting;
  CHECK(with_setting("", "port", "1") == "port = \"1\"\n");
  CHECK(with_setting("#port = 2\r\nx = 3", "port", "1") ==
        "#port = 2\r\nx = 3\r\nport = \"1\"\r\n");
  CHECK(with_setting("port=2\rPort = '3' # c\rx = [1,\r2]\r", "port", "1") ==
        "port=2\rport = \"1\"\rx = [1,\r2]\r");
}
