// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/bpf.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include <linux/bpf.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace weft::fastdp::bpf {
namespace {

constexpr std::size_t kLogSize = std::size_t{1} << 16;
constexpr std::size_t kMapsMax = 32;
// The programs call no helper that is reserved for GPL programs.
constexpr const char* kLicence = "Apache-2.0";

std::uint64_t pointer(const void* p) {
  return reinterpret_cast<std::uintptr_t>(p);
}

Error error_of(int sys_errno, std::string_view what) {
  const Errc code = sys_errno == ENOENT ? Errc::not_found : Errc::system;
  return Error{code, sys_errno, what};
}

long call(bpf_cmd command, bpf_attr& attributes) {
  return ::syscall(SYS_bpf, command, &attributes, sizeof attributes);
}

Result<UniqueFd> open_with(bpf_cmd command, bpf_attr& attributes, std::string_view what) {
  UniqueFd fd(static_cast<int>(call(command, attributes)));
  if (!fd.valid()) return error_of(errno, what);
  return fd;
}

template <std::size_t N>
void copy_name(std::string_view name, char (&to)[N]) {
  std::ranges::copy(name.substr(0, N - 1), to);
}

// Kernels before 5.11 count maps and programs as locked memory, which is scarce by default.
void lift_memory_limit() {
  const rlimit unlimited{.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
  static_cast<void>(::setrlimit(RLIMIT_MEMLOCK, &unlimited));
}

template <class Info>
Result<> describe(int fd, Info& info) {
  bpf_attr attributes{};
  attributes.info.bpf_fd = static_cast<std::uint32_t>(fd);
  attributes.info.info_len = sizeof info;
  attributes.info.info = pointer(&info);
  if (call(BPF_OBJ_GET_INFO_BY_FD, attributes) != 0) {
    return error_of(errno, "cannot inspect a BPF object");
  }
  return {};
}

Result<FoundMap> find_map(std::uint32_t id) {
  bpf_attr attributes{};
  attributes.map_id = id;
  auto fd = open_with(BPF_MAP_GET_FD_BY_ID, attributes, "cannot open a BPF map");
  if (!fd) return fd.error();
  auto found = describe_map(fd->value());
  if (found) found->fd = std::move(*fd);
  return found;
}

Result<> on_element(bpf_cmd command, int map, const void* key, const void* value,
                    std::string_view what) {
  bpf_attr attributes{};
  attributes.map_fd = static_cast<std::uint32_t>(map);
  attributes.key = pointer(key);
  attributes.value = pointer(value);
  if (call(command, attributes) != 0) return error_of(errno, what);
  return {};
}

}  // namespace

Result<UniqueFd> create_map(const MapSpec& spec) {
  lift_memory_limit();
  bpf_attr attributes{};
  attributes.map_type = spec.type;
  attributes.key_size = spec.key_size;
  attributes.value_size = spec.value_size;
  attributes.max_entries = spec.entries;
  attributes.map_flags = spec.flags;
  copy_name(spec.name, attributes.map_name);
  return open_with(BPF_MAP_CREATE, attributes, "cannot create a BPF map");
}

Result<std::vector<FoundMap>> maps_of_program(std::uint32_t program) {
  bpf_attr attributes{};
  attributes.prog_id = program;
  const auto fd = open_with(BPF_PROG_GET_FD_BY_ID, attributes, "cannot open a BPF program");
  if (!fd) return fd.error();
  std::array<std::uint32_t, kMapsMax> ids{};
  bpf_prog_info info{};
  info.nr_map_ids = kMapsMax;
  info.map_ids = pointer(ids.data());
  if (auto done = describe(fd->value(), info); !done) return done.error();
  std::vector<FoundMap> maps;
  for (std::size_t i = 0; i < std::min<std::size_t>(info.nr_map_ids, kMapsMax); ++i) {
    auto map = find_map(ids[i]);
    if (!map) return map.error();
    maps.push_back(std::move(*map));
  }
  return maps;
}

Result<FoundMap> describe_map(int map) {
  bpf_map_info info{};
  if (auto done = describe(map, info); !done) return done.error();
  return FoundMap{.fd = {},
                  .name = info.name,
                  .spec = {.type = info.type,
                           .key_size = info.key_size,
                           .value_size = info.value_size,
                           .entries = info.max_entries,
                           .flags = info.map_flags}};
}

void refer_to_map(std::uint64_t& instruction, int map) {
  // The source register marks the immediate number, the upper half, as a map's descriptor.
  constexpr std::uint64_t kMapDescriptor = 1 << 12;
  instruction =
      (instruction & 0xffff0fffU) | kMapDescriptor | static_cast<std::uint64_t>(map) << 32;
}

Result<UniqueFd> load_program(std::string_view name, std::uint32_t type,
                              std::span<const std::uint64_t> instructions, std::string& log) {
  lift_memory_limit();
  bpf_attr attributes{};
  attributes.prog_type = type;
  attributes.insns = pointer(instructions.data());
  attributes.insn_cnt = static_cast<std::uint32_t>(instructions.size());
  attributes.license = pointer(kLicence);
  copy_name(name, attributes.prog_name);
  auto loaded = open_with(BPF_PROG_LOAD, attributes, "cannot load a BPF program");
  if (loaded || loaded.error().sys_errno == EPERM) return loaded;
  // Load again, with the verifier's log.
  std::vector<char> words(kLogSize);
  attributes.log_level = 1;
  attributes.log_size = kLogSize;
  attributes.log_buf = pointer(words.data());
  auto again = open_with(BPF_PROG_LOAD, attributes, "cannot load a BPF program");
  log = words.data();
  return again;
}

Result<std::uint32_t> number_of(int program) {
  bpf_prog_info info{};
  if (auto done = describe(program, info); !done) return done.error();
  return info.id;
}

Result<> look_up(int map, const void* key, void* value) {
  return on_element(BPF_MAP_LOOKUP_ELEM, map, key, value, "cannot read a BPF map");
}

Result<> update(int map, const void* key, const void* value) {
  return on_element(BPF_MAP_UPDATE_ELEM, map, key, value, "cannot write to a BPF map");
}

Result<> erase(int map, const void* key) {
  return on_element(BPF_MAP_DELETE_ELEM, map, key, nullptr, "cannot delete from a BPF map");
}

Result<std::uint32_t> read_entries(int map, Position& position, void* keys, void* values,
                                   std::uint32_t room) {
  std::uint32_t next = 0;
  bpf_attr attributes{};
  attributes.batch.map_fd = static_cast<std::uint32_t>(map);
  attributes.batch.in_batch = position.at_start ? 0 : pointer(&position.bucket);
  attributes.batch.out_batch = pointer(&next);
  attributes.batch.keys = pointer(keys);
  attributes.batch.values = pointer(values);
  attributes.batch.count = room;
  // At the end of the table there is an error, and entries all the same.
  if (call(BPF_MAP_LOOKUP_BATCH, attributes) != 0) {
    if (errno != ENOENT) return error_of(errno, "cannot list a BPF map");
    position.at_end = true;
  }
  position.bucket = next;
  position.at_start = false;
  return attributes.batch.count;
}

Result<std::uint32_t> run(int program, ByteView frame) {
  Bytes out(frame.size() + 64);
  bpf_attr attributes{};
  attributes.test.prog_fd = static_cast<std::uint32_t>(program);
  attributes.test.data_in = pointer(frame.data());
  attributes.test.data_size_in = static_cast<std::uint32_t>(frame.size());
  attributes.test.data_out = pointer(out.data());
  attributes.test.data_size_out = static_cast<std::uint32_t>(out.size());
  if (call(BPF_PROG_TEST_RUN, attributes) != 0) {
    return error_of(errno, "cannot run a BPF program");
  }
  return attributes.test.retval;
}

}  // namespace weft::fastdp::bpf
