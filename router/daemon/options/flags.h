// SPDX-License-Identifier: Apache-2.0
// The table of weaver's flags for CLI11: names, texts of --help, and where each value goes. Checks
// that involve several flags are in options.cc.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "router/daemon/options/options.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace weft::daemon {

// Texts that become an option only together with others.
struct GivenTexts {
  std::string config, nickname, password;
  std::vector<std::string> password_files;
  GivenDns dns;
  std::string docker_api;
  std::string ipalloc_range, ipalloc_default_subnet, ipalloc_init;
  std::string ipalloc_range6, ipalloc_families;
  int min_protocol_version = 2;
  int rekey_interval = 120;  // seconds
  bool no_discovery = false, version = false;
};

// The type that --help shows for options that take several words, between commas.
inline constexpr std::string_view kListType = "LIST";

// Both outlive the App. An invalid value throws CLI::ValidationError when it is parsed.
void declare_flags(CLI::App& app, Options& options, GivenTexts& given);

}  // namespace weft::daemon
