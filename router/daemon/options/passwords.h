// SPDX-License-Identifier: Apache-2.0
// The passwords that a peer accepts. A password that was saved with a byte-order mark, as UTF-16,
// or with blanks or a carriage return at its end counts in two forms: cleaned, as it is meant, and
// with its exact bytes, which hosts that run an older version use. If that makes too many, older
// passwords count by their exact bytes alone.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "crypto/secret.h"

namespace weft::daemon {

inline constexpr std::size_t kPasswordSizeMax = 4096;
inline constexpr std::size_t kPasswordFileMax = 64 * 1024;
inline constexpr std::size_t kPasswordsMax = 3;  // the most that one end of a link may offer

struct GivenPassword {
  std::string source;   // "--password-file /etc/weave/password"
  std::string bytes;    // of the first line, or of the whole value
  std::string cleaned;  // UTF-8 without blanks and line ends at both ends; empty: nothing is left
};

// The first line of the file is the password.
GivenPassword password_in_file(std::string source, std::string_view content);
GivenPassword password_in_value(std::string source, std::string_view value);

struct AcceptedPasswords {
  std::vector<crypto::Password> passwords;  // newest first, none twice
  std::size_t newest_forms = 0;             // how many of them are forms of the newest
  std::vector<std::string> warnings;
};

Result<AcceptedPasswords, Failure> accept_passwords(const std::vector<GivenPassword>& newest_first);

}  // namespace weft::daemon
