// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/kernel_objects.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <fstream>

#include <linux/bpf.h>

#include "base/os/root_helper.h"
#include "router/host/linux/traffic_control.h"

namespace weft::fastdp {
namespace {

using linux_net::Hook;

// If the file is missing, too much room is better than too little.
constexpr std::size_t kProcessorsMin = 1024;
constexpr std::uint32_t kEntriesPerRead = 4096;

// A hash table of an earlier version may have had another limit.
bool same_layout(const bpf::MapSpec& a, const bpf::MapSpec& b) {
  return a.type == b.type && a.key_size == b.key_size && a.value_size == b.value_size &&
         (a.entries == b.entries || a.type == BPF_MAP_TYPE_HASH);
}

// The number of values that the kernel returns for each entry of a per-CPU map, which includes
// processors that may be plugged in later. The file reads "0-3".
std::size_t possible_processors() {
  std::ifstream file("/sys/devices/system/cpu/possible");
  std::string text;
  std::getline(file, text);
  const std::size_t last = text.find_last_not_of("0123456789");
  std::size_t highest = 0;
  const char* end = text.data() + text.size();
  std::from_chars(end - (text.size() - (last == std::string::npos ? 0 : last + 1)), end, highest);
  return std::max(highest + 1, kProcessorsMin);
}

// The maps of the program that is attached to the port, if all exist and have our layout; else
// none.
std::vector<UniqueFd> find_maps(linux_net::Netlink& nl, linux_net::IfIndex port) {
  const auto program = linux_net::attached_program(nl, port, Hook::ingress);
  if (!program || !*program) return {};
  auto found = bpf::maps_of_program(**program);
  if (!found) return {};
  std::vector<UniqueFd> maps;
  for (const bpf::MapSpec& wanted : map_specs()) {
    const auto at = std::ranges::find_if(*found, [&](const bpf::FoundMap& map) {
      return map.name == wanted.name && same_layout(map.spec, wanted);
    });
    if (at == found->end()) return {};
    if (at->spec.entries < wanted.entries) {  // what it holds is learnt again
      auto larger = bpf::create_map(wanted);
      if (!larger) return {};
      maps.push_back(std::move(*larger));
      continue;
    }
    maps.push_back(std::move(at->fd));
  }
  return maps;
}

Result<KernelObjects::Loaded> load(const Program& program, const std::vector<UniqueFd>& maps,
                                   std::string& log) {
  std::vector<std::uint64_t> code(program.instructions.begin(), program.instructions.end());
  for (const MapReference& reference : program.maps) {
    bpf::refer_to_map(code[reference.instruction],
                      maps[static_cast<std::size_t>(reference.map)].value());
  }
  auto loaded = bpf::load_program(program.name, BPF_PROG_TYPE_SCHED_CLS, code, log);
  if (!loaded) return loaded.error();
  const auto number = bpf::number_of(loaded->value());
  if (!number) return number.error();
  return KernelObjects::Loaded{.fd = std::move(*loaded), .number = *number};
}

Result<KernelObjects> load_by_helper(linux_net::IfIndex adopt_from, std::string& log) {
  os::RootMessage reply = os::ask_root(os::RootRequest::load_kernel_path,
                                       {.numbers = {static_cast<unsigned>(adopt_from.value)}});
  if (!reply.texts.empty()) log = reply.texts.front();
  if (reply.code != 0) {
    // An Error's text must be a literal.
    constexpr std::string_view kNoMap = "cannot create a BPF map";
    const bool no_map = std::ranges::count(reply.texts, kNoMap) != 0;
    return Error{Errc::system, reply.code, no_map ? kNoMap : "cannot load a BPF program"};
  }
  KernelObjects out;
  out.adopted = reply.numbers.back() != 0;
  for (UniqueFd& fd : reply.fds) {
    if (out.maps.size() < map_specs().size()) {
      out.maps.push_back(std::move(fd));
      continue;
    }
    const auto number = static_cast<std::uint32_t>(reply.numbers[out.programs.size()]);
    out.programs.push_back({.fd = std::move(fd), .number = number});
  }
  return out;
}

Result<> list_entries(int map, const bpf::MapSpec& spec, Bytes& out) {
  Bytes keys(kEntriesPerRead * spec.key_size);
  Bytes values(kEntriesPerRead * spec.value_size);
  bpf::Position position;
  // The table may change meanwhile, so the loop has a limit.
  for (std::size_t read = 0; !position.at_end && read < spec.entries;) {
    const auto count =
        bpf::read_entries(map, position, keys.data(), values.data(), kEntriesPerRead);
    if (!count) return count.error();
    for (std::size_t i = 0; i < *count; ++i, ++read) {
      append(out, ByteView(keys).subspan(i * spec.key_size, spec.key_size));
      append(out, ByteView(values).subspan(i * spec.value_size, spec.value_size));
    }
  }
  return {};
}

// The kernel takes all sizes from the map, so these checks keep it within the buffers.
Result<> access_directly(int map, const bpf::MapSpec& spec, const MapAccess& access, Bytes& out) {
  const bool has_key = access.key.size() == spec.key_size;
  const bool is_hash = spec.type == BPF_MAP_TYPE_HASH;
  switch (access.operation) {
    case MapOperation::look_up:
      if (!has_key) break;
      out.resize(spec.value_size * (is_hash ? 1 : possible_processors()));
      return bpf::look_up(map, access.key.data(), out.data());
    case MapOperation::update:
      if (!has_key || !is_hash || access.value.size() != spec.value_size) break;
      return bpf::update(map, access.key.data(), access.value.data());
    case MapOperation::erase:
      if (!has_key) break;
      return bpf::erase(map, access.key.data());
    case MapOperation::list:
      if (!is_hash) break;
      return list_entries(map, spec, out);
  }
  return Error{Errc::bad_value, EINVAL, "the operation does not fit the BPF map"};
}

}  // namespace

Result<KernelObjects> load_objects(linux_net::Netlink& nl, linux_net::IfIndex adopt_from,
                                   std::string& log) {
  if (os::has_root_helper()) return load_by_helper(adopt_from, log);
  KernelObjects out;
  if (adopt_from) out.maps = find_maps(nl, adopt_from);
  out.adopted = !out.maps.empty();
  for (const bpf::MapSpec& spec : map_specs().subspan(out.maps.size())) {
    auto made = bpf::create_map(spec);
    if (!made) return made.error();
    out.maps.push_back(std::move(*made));
  }
  for (const Program* program : {&from_mesh(), &to_mesh(), &from_user()}) {
    auto loaded = load(*program, out.maps, log);
    if (!loaded) return loaded.error();
    out.programs.push_back(std::move(*loaded));
  }
  return out;
}

Result<Bytes> access_map(int map, const bpf::MapSpec& spec, const MapAccess& access) {
  Bytes out;
  const Result<> done = access_directly(map, spec, access, out);
  if (done) return out;
  if (done.error().sys_errno != EPERM || !os::has_root_helper()) return done.error();
  const os::RootMessage reply = os::ask_root(
      os::RootRequest::access_map,
      {.numbers = {static_cast<std::uint64_t>(access.operation)},
       .texts = {std::string(as_text(access.key)), std::string(as_text(access.value))}},
      map);
  if (reply.code != 0) return Error{Errc::system, reply.code, done.error().what};
  return to_bytes(as_bytes(reply.texts.front()));
}

os::RootMessage serve_load_objects(const os::RootMessage& request) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return {.code = EIO};
  std::string log;
  auto objects = load_objects(*nl, {static_cast<int>(request.numbers[0])}, log);
  if (!objects) {
    return {.code = objects.error().sys_errno, .texts = {log, std::string(objects.error().what)}};
  }
  os::RootMessage reply{.fds = std::move(objects->maps)};
  for (KernelObjects::Loaded& program : objects->programs) {
    reply.fds.push_back(std::move(program.fd));
    reply.numbers.push_back(program.number);
  }
  reply.numbers.push_back(objects->adopted ? 1 : 0);
  return reply;
}

os::RootMessage serve_access_map(const os::RootMessage& request) {
  const int map = request.fds[0].value();
  const auto found = bpf::describe_map(map);
  if (!found) return {.code = found.error().sys_errno};
  const auto specs = map_specs();
  const auto spec = std::ranges::find(specs, found->name, &bpf::MapSpec::name);
  if (spec == specs.end() || !same_layout(found->spec, *spec)) return {.code = EACCES};
  const auto bytes = access_map(map, *spec,
                                {.operation = static_cast<MapOperation>(request.numbers[0]),
                                 .key = as_bytes(request.texts[0]),
                                 .value = as_bytes(request.texts[1])});
  if (!bytes) return {.code = bytes.error().sys_errno};
  return {.texts = {std::string(as_text(*bytes))}};
}

}  // namespace weft::fastdp
