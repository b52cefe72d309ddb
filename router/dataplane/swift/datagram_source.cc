// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/datagram_source.h"

#include <algorithm>
#include <cstring>

#include <netinet/udp.h>

namespace weft::swift {
namespace {

// The target size of a batch; a second-level cache holds a good part of it.
constexpr std::size_t kBatchBytes = 256 * 1024;
constexpr std::size_t kMessagesMin = 4;
// A smaller batch is probably a request or a response, which must not wait for another call.
constexpr std::size_t kBulkBytes = 32 * 1024;

// The size of the datagrams that the kernel joined; the whole message if it joined none.
std::size_t datagram_size(const msghdr& header, std::size_t size) {
  const cmsghdr* control = CMSG_FIRSTHDR(&header);
  if (control == nullptr || control->cmsg_level != SOL_UDP || control->cmsg_type != UDP_GRO) {
    return size;
  }
  int each = 0;
  std::memcpy(&each, CMSG_DATA(control), sizeof each);
  return each > 0 ? static_cast<std::size_t>(each) : size;
}

}  // namespace

DatagramSource::DatagramSource(int fd)
    : fd_(fd),
      bytes_(new Byte[kMessagesMax * kMessageSize]),
      headers_(kMessagesMax),
      parts_(kMessagesMax),
      from_(kMessagesMax),
      controls_(kMessagesMax) {
  for (std::size_t i = 0; i < kMessagesMax; ++i) {
    parts_[i] = {.iov_base = bytes_.get() + i * kMessageSize, .iov_len = kMessageSize};
  }
  // The most that can come: every message a full train of the smallest datagrams seen in practice.
  datagrams_.reserve(kMessagesMax * 64);
  prepare(kMessagesMax);
}

void DatagramSource::prepare(std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) {
    msghdr& header = headers_[i].msg_hdr;
    header = {};
    header.msg_name = &from_[i];
    header.msg_namelen = sizeof from_[i];
    header.msg_iov = &parts_[i];
    header.msg_iovlen = 1;
    header.msg_control = controls_[i].bytes;
    header.msg_controllen = sizeof controls_[i].bytes;
  }
}

const std::vector<DatagramSource::Datagram>& DatagramSource::fetch() {
  datagrams_.clear();
  prepare(batch_messages_);  // the kernel has changed only these
  batch_messages_ = batch_bytes_ = 0;
  receive();
  return datagrams_;
}

const std::vector<DatagramSource::Datagram>& DatagramSource::fetch_more() {
  datagrams_.clear();
  if (batch_bytes_ >= kBulkBytes && batch_messages_ < want_) receive();
  return datagrams_;
}

void DatagramSource::receive() {
  ++calls_;
  const int n = ::recvmmsg(fd_, &headers_[batch_messages_],
                           static_cast<unsigned>(want_ - batch_messages_), MSG_DONTWAIT, nullptr);
  // Besides EAGAIN, this may be the error of an earlier datagram, which reading clears.
  if (n <= 0) return;
  for (int i = 0; i < n; ++i, ++batch_messages_) {
    batch_bytes_ += headers_[batch_messages_].msg_len;
    split(batch_messages_);
  }
  const std::size_t mean = std::max<std::size_t>(1, batch_bytes_ / batch_messages_);
  want_ = std::clamp(kBatchBytes / mean, kMessagesMin, kMessagesMax);
}

void DatagramSource::split(std::size_t message) {
  const std::size_t size = headers_[message].msg_len;
  const ByteSpan all(bytes_.get() + message * kMessageSize, size);
  const Endpoint from = from_[message].endpoint();
  const std::size_t each = datagram_size(headers_[message].msg_hdr, size);
  std::size_t at = 0;
  do {
    const std::size_t length = std::min(each, size - at);
    datagrams_.push_back({.from = from, .bytes = all.subspan(at, length)});
    at += length;
  } while (at < size);
}

}  // namespace weft::swift
