// SPDX-License-Identifier: Apache-2.0
// Writes the CNI configuration file that makes container runtimes use our plugin, and keeps it in
// place.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace weft::kube {

inline constexpr std::string_view kCniFile = "10-weave.conflist";
// Weave before 2.5 wrote this one, which would sort before ours.
inline constexpr std::string_view kCniFileOfOld = "10-weave.conf";
inline constexpr std::size_t kCniFileMax = 1024 * 1024;

struct CniConfigOptions {
  bool hairpin = true;
  bool anti_spoofing = true;
  bool opt_out_by_annotation = false;  // pods may opt out with weave.works/anti-spoofing: "false"
  std::string chain;                   // a JSON list of the plugins that come last; empty: none
  std::string daemon_address;          // of the HTTP API, if it is not the plugin's default
  std::string policy_socket;  // weave-npc's, as the host sees it; empty: the plugin asks nobody
};
// The text of the file. `offer_1_1`: a runtime that supports CNI 1.1.0 is to use it, and so to call
// STATUS and GC. It does so whether or not the other plugins support that version.
std::string cni_config_text(const CniConfigOptions& options, bool offer_1_1 = false);

// Runtimes use the file that sorts first. Returns those of `names` that come before ours.
std::vector<std::string> sorted_before_ours(const std::vector<std::string>& names);

class CniConfig {
 public:
  CniConfig(std::string folder, const CniConfigOptions& options)
      : folder_(std::move(folder)),
        text_(cni_config_text(options)),
        text_1_1_(cni_config_text(options, true)) {}

  struct Report {
    enum class Outcome { unchanged, written, mended };
    Outcome outcome = Outcome::unchanged;
    std::vector<std::string> before_ours;  // files of other plugins: pods get no network from us
  };
  // Writes the file if it is absent or has another content. `mended`: it had been there before.
  Result<Report> ensure(bool offer_1_1 = false);
  std::string path() const { return folder_ + "/" + std::string(kCniFile); }

 private:
  std::string folder_;
  std::string text_, text_1_1_;
  bool seen_ = false;
};

}  // namespace weft::kube
