// SPDX-License-Identifier: Apache-2.0
// Privilege separation: the messages between a daemon and its root helper. Both are the same
// program, so the format has no version.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/os/unique_fd.h"

namespace weft::os {

// router/host/privsep/README.md says what each may do.
enum class RootRequest : std::uint8_t {
  open_file,
  stat_file,
  remove_file,
  rename_file,
  reserve_space,
  listen_unix,
  connect_unix,
  list_namespaces,
  open_namespace,
  open_netlink,
  find_port_holder,
  find_dockerd,
  read_docker_settings,
  remove_weave,
  accept_forwarding,
  load_bridge_module,
  keep_resolver,
  release_resolver,
  load_kernel_path,
  access_map,
  load_steering,
  start_agent,
  poll_agent,
  end_agent,
  ping,
};

// In bytes. The longest request has two paths, and the longest reply lists all namespaces.
inline constexpr std::size_t kRootRequestMax = 16UL << 10U;
inline constexpr std::size_t kRootReplyMax = 16UL << 20U;
// The kernel path has 15 maps and programs.
inline constexpr std::size_t kRootDescriptorsMax = 32;

struct RootMessage {
  int code = 0;  // a request's RootRequest; a reply's errno
  std::vector<std::uint64_t> numbers{};
  std::vector<std::string> texts{};
  std::vector<UniqueFd> fds{};  // passed beside the bytes, by SCM_RIGHTS

  // A reply with this descriptor, or with errno if it is not valid.
  static RootMessage of(UniqueFd fd);
  // The reverse: sets errno if there is none.
  UniqueFd take_fd();
};

// | code 2 | count 4 | number 8 ... | ( size 4 | text ) ... |  big endian
Bytes write_root_message(const RootMessage& message);
Result<RootMessage> parse_root_message(ByteView bytes);

// On a blocking stream socket, each message follows its size in 4 bytes.
Result<> send_root_message(int socket, const RootMessage& message);
// A message whose descriptors did not fit becomes an empty one with the code EMFILE.
Result<RootMessage> receive_root_message(int socket, std::size_t size_max);

// Blocks until all is sent. False: the connection is broken.
bool send_all(int socket, ByteView bytes);

}  // namespace weft::os
