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
// The file to which the key with that fingerprint was moved from `path`; else `path`.
std::string admin_key_path(const std::string& path, const std::string& fingerprint);
// Creates a key and its file, which must not exist.
Result<crypto::HostKeyPair, Failure> make_admin_key(const std::string& path);
// For a mesh that has no admin key yet. Meshes that share a key accept each other's documents, so
// an existing one is used only with a warning. Says on stderr what it has done.
enum class ExistingKey { reuse, keep_aside };
Result<crypto::HostKeyPair, Failure> first_admin_key(const Context& context,
                                                     const std::string& path, ExistingKey existing);

}  // namespace weft::cli
