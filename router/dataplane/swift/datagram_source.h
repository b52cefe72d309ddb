// SPDX-License-Identifier: Apache-2.0
// Receives datagrams in batches; trains that the kernel joined (UDP_GRO) come in one piece and are
// returned as single datagrams. The memory of a batch stays unchanged until the next.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <sys/socket.h>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/socket/ip_socket_address.h"

namespace weft::swift {

class DatagramSource {
 public:
  struct Datagram {
    Endpoint from;
    ByteSpan bytes;
  };

  // The caller still owns `fd`.
  explicit DatagramSource(int fd);

  // Returns waiting datagrams, from at most kMessagesMax trains or single ones; empty if none wait.
  // Valid until the next call, which reuses the memory.
  const std::vector<Datagram>& fetch();
  // Continues a batch of bulk data with what has arrived meanwhile, so that more can be joined.
  // The bytes of its earlier datagrams stay valid. Empty if the batch is full, or small.
  const std::vector<Datagram>& fetch_more();
  std::uint64_t calls() const { return calls_; }

  static constexpr std::size_t kMessagesMax = 64;

 private:
  struct Message;
  void prepare(std::size_t count);
  void receive();
  void split(std::size_t message);

  static constexpr std::size_t kMessageSize = 64 * 1024;
  static constexpr std::size_t kControlSize = CMSG_SPACE(sizeof(int));

  int fd_;
  std::unique_ptr<Byte[]> bytes_;  // kMessagesMax times kMessageSize; touched as far as filled
  std::vector<mmsghdr> headers_;
  std::vector<iovec> parts_;
  std::vector<IpSocketAddress> from_;
  struct alignas(cmsghdr) Control {
    char bytes[kControlSize];
  };
  std::vector<Control> controls_;
  std::vector<Datagram> datagrams_;
  // Messages to ask for: few while trains come, so that the batch stays in the cache.
  std::size_t want_ = kMessagesMax;
  std::size_t batch_messages_ = 0;
  std::size_t batch_bytes_ = 0;
  std::uint64_t calls_ = 0;
};

}  // namespace weft::swift
