// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/steering/steering.h"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include <linux/bpf.h>

#include "base/os/root_helper.h"
#include "router/dataplane/fastdp/bpf.h"
#include "router/dataplane/steering/flow_class.h"

namespace weft::steering {
namespace {

namespace bpf = fastdp::bpf;

// Named as in steering.bpf.c.
enum class Map : std::uint8_t { workers, buckets, services, datagrams };
struct MapReference {
  std::uint16_t instruction = 0;
  Map map = Map::workers;
};

#include "router/dataplane/steering/bytecode.inc"

template <class Value>
constexpr bpf::MapSpec array_of(std::string_view name, std::uint32_t entries) {
  return {
      .name = name, .type = BPF_MAP_TYPE_ARRAY, .value_size = sizeof(Value), .entries = entries};
}

// In the order of Map.
constexpr std::array kMaps{array_of<std::uint32_t>("weft_workers", 1),
                           array_of<weft_bucket>("weft_buckets", WEFT_FLOW_BUCKETS),
                           array_of<weft_service>("weft_services", WEFT_SERVICES),
                           array_of<weft_datagram>("weft_datagrams", WEFT_DATAGRAMS)};

Result<UniqueFd> load_by_helper(std::uint32_t workers) {
  os::RootMessage reply = os::ask_root(os::RootRequest::load_steering, {.numbers = {workers}});
  if (reply.code != 0) return Error{Errc::system, reply.code, "cannot load a BPF program"};
  return std::move(reply.fds.front());
}

}  // namespace

Result<UniqueFd> load_program(std::uint32_t workers) {
  if (os::has_root_helper()) return load_by_helper(workers);
  std::vector<UniqueFd> maps;
  for (const bpf::MapSpec& spec : kMaps) {
    auto map = bpf::create_map(spec);
    if (!map) return map.error();
    maps.push_back(std::move(*map));
  }
  const auto fd_of = [&](Map map) {
    return maps.at(static_cast<std::size_t>(map)).value();
  };
  const std::uint32_t first = 0;
  if (const auto set = bpf::update(fd_of(Map::workers), &first, &workers); !set) return set.error();
  auto code = k_steer;
  for (const auto& [instruction, map] : k_steer_maps)
    bpf::refer_to_map(code.at(instruction), fd_of(map));
  std::string log;
  return bpf::load_program("weft_steer", BPF_PROG_TYPE_SOCKET_FILTER, code, log);
}

os::RootMessage serve_load_program(const os::RootMessage& request) {
  auto program = load_program(static_cast<std::uint32_t>(request.numbers[0]));
  if (!program) return {.code = program.error().sys_errno};
  os::RootMessage reply;
  reply.fds.push_back(std::move(*program));
  return reply;
}

}  // namespace weft::steering
