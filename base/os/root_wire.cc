// SPDX-License-Identifier: Apache-2.0
#include "base/os/root_wire.h"

#include <array>
#include <cerrno>
#include <cstring>

#include <sys/socket.h>

#include "base/ensure.h"

namespace weft::os {
namespace {

constexpr Error kChannelClosed{.code = Errc::truncated, .what = "the channel is closed"};

// The size of a message, which carries its descriptors.
struct SizeFrame {
  SizeFrame() {
    header.msg_iov = &piece;
    header.msg_iovlen = 1;
    header.msg_control = control.data();
    header.msg_controllen = control.size();
  }
  SizeFrame(const SizeFrame&) = delete;
  SizeFrame& operator=(const SizeFrame&) = delete;

  alignas(cmsghdr) std::array<char, CMSG_SPACE(kRootDescriptorsMax * sizeof(int))> control{};
  std::array<Byte, 4> size{};
  iovec piece{.iov_base = size.data(), .iov_len = size.size()};
  msghdr header{};
};

void attach_descriptors(const std::vector<UniqueFd>& fds, msghdr& header) {
  ensure(fds.size() <= kRootDescriptorsMax, "a message has too many descriptors");
  cmsghdr* rights = CMSG_FIRSTHDR(&header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(fds.size() * sizeof(int));
  for (std::size_t i = 0; i < fds.size(); ++i) {
    const int fd = fds[i].value();
    std::memcpy(CMSG_DATA(rights) + i * sizeof fd, &fd, sizeof fd);
  }
  header.msg_controllen = fds.empty() ? 0 : CMSG_SPACE(fds.size() * sizeof(int));
}

std::vector<UniqueFd> attached_descriptors(const msghdr& header) {
  std::vector<UniqueFd> out;
  const cmsghdr* rights = CMSG_FIRSTHDR(&header);
  if (rights == nullptr || rights->cmsg_type != SCM_RIGHTS) return out;
  for (std::size_t at = 0; CMSG_LEN(at) < rights->cmsg_len; at += sizeof(int)) {
    int fd = -1;
    std::memcpy(&fd, CMSG_DATA(rights) + at, sizeof fd);
    out.emplace_back(fd);
  }
  return out;
}

bool receive_all(int socket, ByteSpan into) {
  while (!into.empty()) {
    const ssize_t n = TEMP_FAILURE_RETRY(::recv(socket, into.data(), into.size(), 0));
    if (n <= 0) return false;
    into = into.subspan(static_cast<std::size_t>(n));
  }
  return true;
}

}  // namespace

RootMessage RootMessage::of(UniqueFd fd) {
  if (!fd.valid()) return {.code = errno};
  RootMessage out;
  out.fds.push_back(std::move(fd));
  return out;
}

UniqueFd RootMessage::take_fd() {
  if (!fds.empty()) return std::move(fds.front());
  errno = code;
  return {};
}

Bytes write_root_message(const RootMessage& message) {
  Bytes out;
  Writer writer(out);
  writer.u16(static_cast<std::uint16_t>(message.code));
  writer.u32(static_cast<std::uint32_t>(message.numbers.size()));
  for (const std::uint64_t number : message.numbers)
    writer.u64(number);
  for (const std::string& text : message.texts)
    writer.u32(static_cast<std::uint32_t>(text.size())).bytes(as_bytes(text));
  return out;
}

Result<RootMessage> parse_root_message(ByteView bytes) {
  Reader reader(bytes);
  RootMessage out{.code = reader.u16()};
  for (std::uint32_t left = reader.u32(); left > 0 && !reader.failed(); --left)
    out.numbers.push_back(reader.u64());
  while (!reader.empty() && !reader.failed())
    out.texts.emplace_back(as_text(reader.take(reader.u32())));
  if (const auto whole = reader.finish(); !whole) return whole.error();
  return out;
}

Result<> send_root_message(int socket, const RootMessage& message) {
  const Bytes body = write_root_message(message);
  Bytes whole;
  Writer(whole).u32(static_cast<std::uint32_t>(body.size())).bytes(body);
  SizeFrame frame;
  // In one call, so that the receiver wakes up once.
  frame.piece = {.iov_base = whole.data(), .iov_len = whole.size()};
  attach_descriptors(message.fds, frame.header);
  const ssize_t n = TEMP_FAILURE_RETRY(::sendmsg(socket, &frame.header, MSG_NOSIGNAL));
  if (n > 0 && send_all(socket, ByteView(whole).subspan(static_cast<std::size_t>(n)))) return {};
  return kChannelClosed;
}

Result<RootMessage> receive_root_message(int socket, std::size_t size_max) {
  SizeFrame frame;
  const ssize_t n = TEMP_FAILURE_RETRY(::recvmsg(socket, &frame.header, MSG_CMSG_CLOEXEC));
  if (n <= 0) return kChannelClosed;
  std::vector<UniqueFd> fds = attached_descriptors(frame.header);
  if (!receive_all(socket, ByteSpan(frame.size).subspan(static_cast<std::size_t>(n)))) {
    return kChannelClosed;
  }
  const std::size_t size = load_u32(frame.size);
  if (size > size_max) return Error{.code = Errc::too_large, .what = "the message is too large"};
  Bytes body(size);
  if (!receive_all(socket, body)) return kChannelClosed;
  if ((frame.header.msg_flags & MSG_CTRUNC) != 0) return RootMessage{.code = EMFILE};
  auto message = parse_root_message(body);
  if (message) message->fds = std::move(fds);
  return message;
}

bool send_all(int socket, ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t n = TEMP_FAILURE_RETRY(::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL));
    if (n <= 0) return false;
    bytes = bytes.subspan(static_cast<std::size_t>(n));
  }
  return true;
}

}  // namespace weft::os
