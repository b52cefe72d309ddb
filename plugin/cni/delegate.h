// SPDX-License-Identifier: Apache-2.0
// Runs another CNI plugin with the configuration that we got, as the specification's "Delegated
// Plugin Execution" says.
#pragma once

#include <string>
#include <string_view>

#include "plugin/cni/core/config.h"
#include "plugin/cni/deadline.h"

namespace weft::cni {

class Delegate {
 public:
  // All outlive this. `plugin` is searched in env.path; `kind` begins its faults.
  Delegate(const Environment& env, std::string plugin, std::string_view config_text,
           std::string_view kind = "IPAM plugin")
      : env_(env), plugin_(std::move(plugin)), config_text_(config_text), kind_(kind) {}

  // Returns the result that ADD printed.
  Result<CniResult, Fault> add(Duration timeout) const;
  // The other verbs print nothing.
  Result<void, Fault> call(Verb verb, Duration timeout) const;

 private:
  Result<std::string, Fault> run(Verb verb, Duration timeout) const;
  std::string title() const { return std::string(kind_) + " " + plugin_; }

  const Environment& env_;
  std::string plugin_;
  std::string_view config_text_;
  std::string_view kind_;
};

}  // namespace weft::cni
