// SPDX-License-Identifier: Apache-2.0
// The hosts of an unfinished `weave revoke`, in a file beside the admin key. The mesh forgets a
// revoked host before the command has changed the password, so a second run could not find it.
#pragma once

#include <string>
#include <vector>

#include "router/cli/secret_client.h"

namespace weft::cli {

class RevokeJournal {
 public:
  explicit RevokeJournal(const std::string& key_file);

  const std::vector<NamedHost>& hosts() const { return hosts_; }
  // Both ignore a failure, because the key may be on a read-only medium.
  void add(const std::vector<NamedHost>& hosts);
  void remove(const NamedHost& host);

 private:
  void store() const;

  std::string path_;
  std::vector<NamedHost> hosts_;
};

}  // namespace weft::cli
