// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/send_queue.h"

#include <array>
#include <cstring>

#include <linux/errqueue.h>
#include <linux/net_tstamp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace weft::swift {
namespace {

std::int64_t queued_bytes(int fd) {
  int queued = 0;
  return ::ioctl(fd, TIOCOUTQ, &queued) == 0 ? queued : 0;
}

}  // namespace

SendQueue::SendQueue(int fd, SendQueueGroup& group, SendQueueLimit::Flows flows)
    : fd_(fd),
      counted_sockets_(flows == SendQueueLimit::Flows::light ? group.light_sockets : group.sockets),
      limit_(group.burst_budget, flows) {
  if (fd < 0) return;
  group.sockets.push_back(fd);
  if (flows == SendQueueLimit::Flows::light) group.light_sockets.push_back(fd);
  restart_numbering();
}

SendQueueLimit::Verdict SendQueue::admit(TimePoint now, const SendQueueLimit::Batch& batch) {
  if (limit_.awaits_timestamps()) read_timestamps();
  const std::int64_t queued = queued_bytes(fd_);
  if (limit_.needs_other_sockets(now, queued)) {
    SendQueueLimit::Count count{.at = now, .own = queued};
    for (const int other : counted_sockets_)
      if (other != fd_) count.others += queued_bytes(other);
    limit_.set_count(count);
  }
  return limit_.admit(now, queued, batch);
}

void SendQueue::read_timestamps() {
  constexpr std::size_t kSize = CMSG_SPACE(sizeof(sock_extended_err) + sizeof(sockaddr_in6));
  while (true) {
    alignas(cmsghdr) std::array<char, kSize> bytes{};
    msghdr message{};
    message.msg_control = bytes.data();
    message.msg_controllen = bytes.size();
    if (::recvmsg(fd_, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0) return;
    // The times themselves are not enabled, so this is the only control message.
    sock_extended_err report{};
    std::memcpy(&report, bytes.data() + CMSG_LEN(0), sizeof report);
    if (report.ee_origin == SO_EE_ORIGIN_TIMESTAMPING) limit_.on_timestamp(report.ee_data);
  }
}

void SendQueue::restart_numbering() {
  if (fd_ < 0) return;
  // The kernel counts from 0 whenever OPT_ID is turned on. The limit also works if it refuses.
  for (const int numbering : {0, int{SOF_TIMESTAMPING_OPT_ID}}) {
    const int flags = numbering | SOF_TIMESTAMPING_OPT_TSONLY;
    static_cast<void>(::setsockopt(fd_, SOL_SOCKET, SO_TIMESTAMPING, &flags, sizeof flags));
  }
  limit_.restart_numbering();
}

}  // namespace weft::swift
