// SPDX-License-Identifier: Apache-2.0
// Flags of Weave's weaver that have no meaning here. They are accepted, so that a unit file or a
// manifest written for Weave starts, each with one warning that says what replaces it.
#pragma once

#include <array>
#include <string_view>

namespace weft::daemon {

struct LegacyFlag {
  std::string_view name;
  bool takes_value;
  std::string_view instead;
};

inline constexpr std::array kLegacyFlags{
    LegacyFlag{"--datapath", true, "no Open vSwitch is used: the bridge is captured directly"},
    LegacyFlag{"--no-bridged-fastdp", false, "a plain Linux bridge is always used"},
    LegacyFlag{"--docker-bridge", true, "Weft adds no rules for Docker's bridge"},
    LegacyFlag{"--profile", true, "use perf(1)"},
    LegacyFlag{"--no-restart", false, "systemd or Kubernetes restarts weaver"},
    LegacyFlag{"--proc-path", true, "run weaver in the host's PID namespace"},
    LegacyFlag{"--host-root", true, "the peer name is stored under --db-prefix, not derived"},
    LegacyFlag{"--awsvpc", false, "VPC routing was dropped: links use swift, or sleeve"},
    LegacyFlag{"--peer-discovery-url", true, "the cloud service is gone: name peers as arguments"},
    LegacyFlag{"--token", true, "the cloud service is gone: name peers as arguments"},
    LegacyFlag{"--advertise-address", true, "the cloud service is gone: name peers as arguments"},
    LegacyFlag{"--plugin", false, "there is no Docker plugin: use 'weave setup docker'"},
    LegacyFlag{"--plugin-v2", false, "there is no Docker plugin: use 'weave setup docker'"},
    LegacyFlag{"--plugin-v2-multicast", false, "there is no Docker plugin"},
    LegacyFlag{"--plugin-socket", true, "there is no Docker plugin"},
    LegacyFlag{"--plugin-mesh-socket", true, "there is no Docker plugin"},
    LegacyFlag{"--proxy", false, "there is no Docker proxy: use 'weave setup docker'"},
    LegacyFlag{"-H", true, "there is no Docker proxy"},
    LegacyFlag{"--hostname-from-label", true, "there is no Docker proxy"},
    LegacyFlag{"--hostname-match", true, "there is no Docker proxy"},
    LegacyFlag{"--hostname-replacement", true, "there is no Docker proxy"},
    LegacyFlag{"--rewrite-inspect", false, "there is no Docker proxy"},
    LegacyFlag{"--no-default-ipalloc", false, "there is no Docker proxy"},
    LegacyFlag{"--no-rewrite-hosts", false, "there is no Docker proxy"},
    LegacyFlag{"--without-dns", false, "there is no Docker proxy"},
    LegacyFlag{"--no-multicast-route", false, "there is no Docker proxy"},
    LegacyFlag{"--tls", false, "there is no Docker proxy"},
    LegacyFlag{"--tlsverify", false, "there is no Docker proxy"},
    LegacyFlag{"--tlscacert", true, "there is no Docker proxy"},
    LegacyFlag{"--tlscert", true, "there is no Docker proxy"},
    LegacyFlag{"--tlskey", true, "there is no Docker proxy"},
};

}  // namespace weft::daemon
