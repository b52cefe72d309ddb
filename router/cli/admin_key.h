// SPDX-License-Identifier: Apache-2.0
// The file with the key that signs the mesh's membership documents: 32 bytes in hexadecimal. Only
// this program reads it, so it may be kept off the hosts, and copied to work from elsewhere.
#pragma once

#include <optional>
#include <string>

#include "crypto/host_key.h"
#include "router/cli/context.h"

namespace weft::cli {

inline constexpr std::string_view kAdminKeyFile = "/etc/weave/admin.key";

// nullopt: there is no such file.
Result<std::optional<crypto::HostKeyPair>, Failure> read_admin_key(const std::string& path);
// Creates a key and its file, which must not exist.
Result<crypto::HostKeyPair, Failure> make_admin_key(const std::string& path);
// Reads the key; if the file is missing, creates it and says so on stderr.
Result<crypto::HostKeyPair, Failure> ensure_admin_key(const Context& context,
                                                      const std::string& path);

}  // namespace weft::cli
