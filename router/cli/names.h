// SPDX-License-Identifier: Apache-2.0
// Names of containers for the commands that give them: whole ones, in the mesh's domain.
#pragma once

#include <string>
#include <vector>

#include "router/cli/api.h"

namespace weft::cli {

// Weave's container for addresses that are no container's.
inline constexpr std::string_view kExternalOwner = "weave:extern";

class Names {
 public:
  // Asks for the domain. A Failure says why there are no names.
  static Result<Names, Failure> open(const Api& api);

  const std::string& domain() const { return domain_; }
  // "web" is "web.weave.local."; a Failure: the name is in another domain.
  Result<std::string, Failure> whole(const std::string& name) const;
  // The same of a container's own name, in which a dot may mean nothing.
  std::string of_container(const std::string& name) const;

  // `name` is whole.
  Result<void, Failure> add(const std::string& container, const std::vector<IpNet>& addresses,
                            const std::string& name) const;

 private:
  Names(const Api& api, std::string domain) : api_(&api), domain_(std::move(domain)) {}

  const Api* api_;
  std::string domain_;
};

// For commands that do something else, too: registers the name that was asked for, else `own`, that
// of the container itself. What goes wrong is told, unless nobody has asked for a name.
void name_container(const Context& context, const Api& api, const std::string& container,
                    const std::vector<IpNet>& addresses, const std::string& wanted,
                    const std::string& own);

}  // namespace weft::cli
