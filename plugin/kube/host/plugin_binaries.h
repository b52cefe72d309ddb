// SPDX-License-Identifier: Apache-2.0
// Installs the plugin's program on the host, where the kubelet's runtime starts it.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace weft::kube {

struct PluginBinaries {
  std::string source;        // our weave-net
  std::string folder;        // of the host: /opt/cni/bin
  std::string version;       // weave-plugin-VERSION
  std::string standard_dir;  // has loopback and portmap, for hosts without them
};

struct InstallReport {
  std::vector<std::string> changed;  // files and links that were missing or wrong
};
// Replaces each file by rename, since the runtime may be running the old one, and leaves correct
// files alone. Older weave-plugin-VERSION files stay: a call that began with one may still read it.
Result<InstallReport> install_plugin(const PluginBinaries& binaries);

// Runs the installed plugin once, as a runtime does that asks for its versions. Empty: it runs;
// else why it does not.
std::string why_plugin_fails(const std::string& folder);

// The programs that our configuration needs with this chain, and `folder` lacks.
std::vector<std::string> missing_plugins(const std::string& folder, const std::string& chain);

// Whether portmap and all plugins of `chain`, a JSON list or empty, say that they support this
// version of CNI.
bool chain_supports(const std::string& version, const std::string& folder,
                    const std::string& chain);

}  // namespace weft::kube
