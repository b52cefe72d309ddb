// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/passwords.h"

#include <doctest/doctest.h>

namespace passwords_test {

using namespace weft;
using namespace weft::daemon;
using namespace std::string_literals;

namespace {

std::vector<std::string> forms(const AcceptedPasswords& accepted) {
  std::vector<std::string> out;
  for (const crypto::Password& password : accepted.passwords)
    out.emplace_back(as_text(password.reveal()));
  return out;
}

AcceptedPasswords of_file(const std::string& content) {
  return accept_passwords({password_in_file("FILE", content)}).value();
}

using Forms = std::vector<std::string>;

}  // namespace

TEST_CASE("passwords: file: the first line counts, and one that is clean counts once") {
  for (const char* content : {"pass word", "pass word\n", "pass word\nanother\n"}) {
    const AcceptedPasswords accepted = of_file(content);
    CHECK(forms(accepted) == Forms{"pass word"});
    CHECK(accepted.warnings.empty());
  }
}

TEST_CASE("passwords: file: what an editor adds is taken off, and its bytes stay accepted") {
  struct Row {
    std::string content, bytes, named;
  };
  const std::vector<Row> rows{
      {"tr\xC3\xA4nk\r\nrest", "tr\xC3\xA4nk\r", "carriage return"},
      {"tr\xC3\xA4nk\r", "tr\xC3\xA4nk\r", "carriage return"},
      {"\xEF\xBB\xBFtr\xC3\xA4nk\n", "\xEF\xBB\xBFtr\xC3\xA4nk", "byte-order mark"},
      {"tr\xC3\xA4nk \t\n", "tr\xC3\xA4nk \t", "ends with whitespace"},
      {" tr\xC3\xA4nk", " tr\xC3\xA4nk", "begins with whitespace"},
      {"\xFF\xFEt\0r\0\xE4\0n\0k\0\r\0\n\0"s, "\xFF\xFEt\0r\0\xE4\0n\0k\0\r\0"s, "UTF-16"},
      {"\xFE\xFF\0t\0r\0\xE4\0n\0k\0\n"s, "\xFE\xFF\0t\0r\0\xE4\0n\0k\0"s, "UTF-16"}};
  for (const Row& row : rows) {
    CAPTURE(row.named);
    const AcceptedPasswords accepted = of_file(row.content);
    CHECK(forms(accepted) == Forms{"tr\xC3\xA4nk", row.bytes});
    REQUIRE(accepted.warnings.size() == 1);
    CHECK(accepted.warnings[0].find(row.named) != std::string::npos);
  }
}

TEST_CASE("passwords: value: a line break at its end, as Secrets have it, counts in both forms") {
  const auto accepted = accept_passwords({password_in_value("WEAVE_PASSWORD", "hush\n")}).value();
  CHECK(accepted.newest_forms == 2);
  CHECK(forms(accepted) == Forms{"hush", "hush\n"});
  CHECK(accepted.warnings.at(0).find("WEAVE_PASSWORD ends with a line break") != std::string::npos);
}

TEST_CASE("passwords: blanks alone stay a password, with a warning") {
  const AcceptedPasswords accepted = of_file("\r\nreal\n");
  CHECK(forms(accepted) == Forms{"\r"});
  CHECK(accepted.warnings.at(0).find("guess") != std::string::npos);
}

TEST_CASE("passwords: several: newest first, none twice, three forms at most") {
  const auto value = [](std::string text) {
    return password_in_value("VALUE", text);
  };
  CHECK(forms(accept_passwords({value("c"), value("b"), value("c"), value("a")}).value()) ==
        Forms{"c", "b", "a"});
  const auto four = accept_passwords({value("d"), value("c"), value("b"), value("a")});
  REQUIRE(four.has_error());
  CHECK(four.error().text.starts_with("4 passwords are given, and a peer accepts 3 at most"));
  CHECK(accept_passwords({value(std::string(4097, 'x'))}).error().text.find("longer") !=
        std::string::npos);
}

TEST_CASE("passwords: several: where second forms make too many, older ones keep exact bytes") {
  // A Secret made of files keeps their line breaks, in the new password and in the old one.
  const auto changed =
      accept_passwords({password_in_value("NEW", "new\n"), password_in_value("OLD", "old\n")})
          .value();
  CHECK(forms(changed) == Forms{"new", "new\n", "old\n"});
  CHECK(changed.newest_forms == 2);
  CHECK(changed.warnings.at(0).find("with and without that") != std::string::npos);
  CHECK(changed.warnings.at(1).find("only with that") != std::string::npos);
  const auto three = accept_passwords({password_in_value("A", "c\r"), password_in_value("B", "b "),
                                       password_in_value("C", "a\n")})
                         .value();
  CHECK(forms(three) == Forms{"c\r", "b ", "a\n"});
  // The cleaned form of one may be another's exact bytes.
  const auto both = accept_passwords({password_in_value("A", "x\n"), password_in_value("B", "x"),
                                      password_in_value("C", "y\n")})
                        .value();
  CHECK(forms(both) == Forms{"x", "x\n", "y\n"});
}

}  // namespace passwords_test
