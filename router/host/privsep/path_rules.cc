// SPDX-License-Identifier: Apache-2.0
#include "router/host/privsep/path_rules.h"

#include <algorithm>
#include <filesystem>

namespace weft::privsep {

void PathRules::allow(PathUse use, const std::string& path) {
  if (!path.empty()) rules_.push_back({.use = use, .path = path});
}

void PathRules::allow_prefix(PathUse use, const std::string& prefix) {
  rules_.push_back({.use = use, .path = prefix, .is_prefix = true});
}

void PathRules::allow_state(const std::string& prefix) {
  const std::filesystem::path path(prefix);
  allow_prefix(PathUse::state, prefix);
  allow_prefix(PathUse::state, path.parent_path() / ("." + path.filename().string()));
  allow(PathUse::read, path.has_parent_path() ? path.parent_path().string() : ".");
}

bool PathRules::allows(PathUse use, const std::string& path) const {
  if (path.contains('\0')) return false;
  return std::ranges::any_of(rules_, [&](const Rule& rule) {
    if (rule.use != use) return false;
    if (!rule.is_prefix) return path == rule.path;
    return path.starts_with(rule.path) && path.find('/', rule.path.size()) == std::string::npos &&
           !path.ends_with("/..");
  });
}

}  // namespace weft::privsep
