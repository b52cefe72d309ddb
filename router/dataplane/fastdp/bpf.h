// SPDX-License-Identifier: Apache-2.0
// The calls of bpf(2) that Weft needs: maps, and programs that are compiled in.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/os/unique_fd.h"

namespace weft::fastdp::bpf {

struct MapSpec {
  std::string_view name;   // at most 15 characters
  std::uint32_t type = 0;  // BPF_MAP_TYPE_…
  std::uint32_t key_size = 4;
  std::uint32_t value_size = 8;
  std::uint32_t entries = 0;
  std::uint32_t flags = 0;

  friend bool operator==(const MapSpec&, const MapSpec&) = default;
};

Result<UniqueFd> create_map(const MapSpec& spec);
// The maps that a program uses, with their names, found by the program's number in the kernel.
struct FoundMap {
  UniqueFd fd;
  std::string name;
  MapSpec spec;  // less its name
};
Result<std::vector<FoundMap>> maps_of_program(std::uint32_t program);
// The result has no descriptor.
Result<FoundMap> describe_map(int map);

// Completes an instruction that loads the address of a map.
void refer_to_map(std::uint64_t& instruction, int map);
// `log` gets the verifier's message if it refuses. `bpftool prog` shows the name.
Result<UniqueFd> load_program(std::string_view name, std::uint32_t type,
                              std::span<const std::uint64_t> instructions, std::string& log);

// The program's number in the kernel.
Result<std::uint32_t> number_of(int program);

// Keys and values have the map's sizes. not_found: no such key.
Result<> look_up(int map, const void* key, void* value);
Result<> update(int map, const void* key, const void* value);
Result<> erase(int map, const void* key);
// How far a hash table was read.
struct Position {
  std::uint32_t bucket = 0;
  bool at_start = true;
  bool at_end = false;
};
// Reads the next entries, `room` at most, and returns how many there were.
Result<std::uint32_t> read_entries(int map, Position& position, void* keys, void* values,
                                   std::uint32_t room);

// Runs a program once on `frame`, as if an interface had received it; returns its result.
Result<std::uint32_t> run(int program, ByteView frame);

}  // namespace weft::fastdp::bpf
