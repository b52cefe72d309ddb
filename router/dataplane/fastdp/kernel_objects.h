// SPDX-License-Identifier: Apache-2.0
// The kernel path's BPF maps and programs as descriptors. Loading them needs root. Before Linux
// 5.19, so does every bpf(2) call if unprivileged BPF is disabled.
#pragma once

#include "base/os/root_wire.h"
#include "router/dataplane/fastdp/programs.h"
#include "router/host/linux/netlink.h"

namespace weft::fastdp {

struct KernelObjects {
  struct Loaded {
    UniqueFd fd;
    std::uint32_t number = 0;  // the kernel's
  };
  std::vector<UniqueFd> maps;    // by Map
  std::vector<Loaded> programs;  // from_mesh, to_mesh, from_user
  bool adopted = false;
};

// Uses the maps of the program on the device `adopt_from`, if there is one and they have our
// layout. On failure `log` has the verifier's message, if there is one.
Result<KernelObjects> load_objects(linux_net::Netlink& nl, linux_net::IfIndex adopt_from,
                                   std::string& log);

enum class MapOperation : std::uint8_t { look_up, update, erase, list };

struct MapAccess {
  MapOperation operation = MapOperation::look_up;
  ByteView key{}, value{};  // empty if the operation has none
};

// Returns the value for look_up, once per processor if the map has one for each, and all pairs of
// key and value for list. `spec` must describe the map.
Result<Bytes> access_map(int map, const bpf::MapSpec& spec, const MapAccess& access);

// The root helper's side of the two. It loads only the programs that are compiled in.
os::RootMessage serve_load_objects(const os::RootMessage& request);
os::RootMessage serve_access_map(const os::RootMessage& request);

}  // namespace weft::fastdp
