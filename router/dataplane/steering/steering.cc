// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/steering/steering.h"

#include <array>
#include <string>
#include <utility>

#include <linux/bpf.h>

#include "base/os/root_helper.h"
#include "router/dataplane/fastdp/bpf.h"
#include "router/dataplane/steering/buckets.h"

namespace weft::steering {
namespace {

namespace bpf = fastdp::bpf;

// Named as in steering.bpf.c.
enum class Map : std::uint8_t { workers, buckets };
struct MapReference {
  std::uint16_t instruction = 0;
  Map map = Map::workers;
};

#include "router/dataplane/steering/bytecode.inc"

Result<UniqueFd> load_by_helper(std::uint32_t workers) {
  os::RootMessage reply = os::ask_root(os::RootRequest::load_steering, {.numbers = {workers}});
  if (reply.code != 0) return Error{Errc::system, reply.code, "cannot load a BPF program"};
  return std::move(reply.fds.front());
}

}  // namespace

Result<UniqueFd> load_program(std::uint32_t workers) {
  if (os::has_root_helper()) return load_by_helper(workers);
  const auto count = bpf::create_map({.name = "weft_workers",
                                      .type = BPF_MAP_TYPE_ARRAY,
                                      .value_size = sizeof workers,
                                      .entries = 1});
  if (!count) return count.error();
  const std::uint32_t first = 0;
  if (const auto set = bpf::update(count->value(), &first, &workers); !set) return set.error();
  const auto buckets = bpf::create_map({.name = "weft_buckets",
                                        .type = BPF_MAP_TYPE_ARRAY,
                                        .value_size = sizeof(weft_bucket),
                                        .entries = WEFT_FLOW_BUCKETS});
  if (!buckets) return buckets.error();
  auto code = k_steer;
  for (const auto& [instruction, map] : k_steer_maps)
    bpf::refer_to_map(code.at(instruction), (map == Map::workers ? count : buckets)->value());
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
