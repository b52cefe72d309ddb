// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/passwords.h"

#include <algorithm>

#include "base/text.h"
#include "router/config/text_file.h"

namespace weft::daemon {
namespace {

// Describes bytes that an editor does not show, for the log.
std::string oddities(const GivenPassword& given) {
  std::vector<std::string> found;
  const config::ByteOrderMark mark = config::byte_order_mark(given.bytes);
  if (mark == config::ByteOrderMark::utf8) found.emplace_back("begins with a byte-order mark");
  if (mark == config::ByteOrderMark::utf16_le || mark == config::ByteOrderMark::utf16_be) {
    found.emplace_back("is UTF-16 with a byte-order mark");
  }
  const std::string& bytes = given.bytes;
  if (bytes.ends_with('\n')) {
    found.emplace_back("ends with a line break");
  } else if (bytes.ends_with('\r')) {
    found.emplace_back("ends with a carriage return (CR LF, as on Windows)");
  } else if (bytes.ends_with(' ') || bytes.ends_with('\t')) {
    found.emplace_back("ends with whitespace");
  }
  if (bytes.starts_with(' ') || bytes.starts_with('\t'))
    found.emplace_back("begins with whitespace");
  if (found.empty()) found.emplace_back("has invisible characters at its ends");
  return join(found, " and ");
}

// Leaves out cleaned forms, of the oldest password first, until a peer can offer the rest. Hosts
// that are given a password in the same way know it by its exact bytes, whatever version they run.
// One that reads it from a file may know the cleaned form alone.
void leave_out_second_forms(std::vector<std::string_view>& newest_first,
                            const std::vector<GivenPassword>& given) {
  for (std::size_t i = newest_first.size(); i-- > 0 && newest_first.size() > kPasswordsMax;) {
    const bool exact = std::ranges::any_of(
        given, [&](const GivenPassword& one) { return one.bytes == newest_first[i]; });
    if (!exact) newest_first.erase(newest_first.begin() + static_cast<std::ptrdiff_t>(i));
  }
}

}  // namespace

GivenPassword password_in_file(std::string source, std::string_view content) {
  GivenPassword out{.source = std::move(source),
                    .bytes = std::string(content.substr(0, content.find('\n'))),
                    .cleaned = {}};
  if (auto text = config::decode_text(content)) {
    out.cleaned =
        config::trim_invisible(std::string_view(*text).substr(0, text->find_first_of("\r\n")));
  }
  return out;
}

GivenPassword password_in_value(std::string source, std::string_view value) {
  GivenPassword out{.source = std::move(source), .bytes = std::string(value), .cleaned = {}};
  if (auto text = config::decode_text(value)) out.cleaned = config::trim_invisible(*text);
  return out;
}

Result<AcceptedPasswords, Failure> accept_passwords(
    const std::vector<GivenPassword>& newest_first) {
  AcceptedPasswords out;
  std::vector<std::string_view> forms;
  const auto accept = [&forms](std::string_view form) {
    if (std::find(forms.begin(), forms.end(), form) == forms.end()) forms.push_back(form);
  };
  for (const GivenPassword& given : newest_first) {
    if (std::max(given.bytes.size(), given.cleaned.size()) > kPasswordSizeMax) {
      return Failure{given.source + ": the password is longer than " +
                     std::to_string(kPasswordSizeMax) + " bytes"};
    }
    if (given.cleaned.empty()) {
      out.warnings.push_back("the password of " + given.source +
                             " is only whitespace: anybody can guess it");
    } else {
      accept(given.cleaned);
    }
    if (given.cleaned == given.bytes) continue;
    accept(given.bytes);
  }
  leave_out_second_forms(forms, newest_first);
  if (forms.size() > kPasswordsMax) {
    return Failure{std::to_string(forms.size()) + " passwords are given, and a peer accepts " +
                   std::to_string(kPasswordsMax) + " at most: remove the oldest"};
  }
  for (const GivenPassword& given : newest_first) {
    if (given.cleaned.empty() || given.cleaned == given.bytes) continue;
    const bool both = std::ranges::find(forms, given.cleaned) != forms.end();
    out.warnings.push_back("the password of " + given.source + " " + oddities(given) +
                           (both ? ": it is accepted with and without that; save it as plain text"
                                 : ": because there are too many passwords, it is accepted only "
                                   "with that; save it as plain text"));
  }
  for (std::string_view form : forms) {
    out.passwords.emplace_back(form);
    const GivenPassword& newest = newest_first.front();
    if (form == newest.cleaned || form == newest.bytes) ++out.newest_forms;
  }
  return out;
}

}  // namespace weft::daemon
