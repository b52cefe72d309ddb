// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_transactions.h"

#include <cerrno>
#include <vector>

#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

// A batch is one datagram, and 100,000 elements take some 3 MB. The kernel needs the memory only
// while it reads the batch.
constexpr int kSendBytesMax = 64 * 1024 * 1024;
// The kernel answers before send() returns; the timeout is for a kernel that does not.
constexpr timeval kAnswerTimeout{.tv_sec = 10, .tv_usec = 0};
constexpr std::size_t kAnswersMax = 64 * 1024;
constexpr std::string_view kRefused = "nftables refused the change";

Result<UniqueFd> open_for_batches() {
  UniqueFd fd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
  const sockaddr_nl any{.nl_family = AF_NETLINK};
  if (!fd.valid() || ::bind(fd.value(), reinterpret_cast<const sockaddr*>(&any), sizeof any) != 0) {
    return sys_error(errno, "cannot open a netlink socket");
  }
  const int size = kSendBytesMax;
  const int on = 1;
  // Denied in a user namespace: there net.core.wmem_max is the limit.
  if (::setsockopt(fd.value(), SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof size) != 0) {
    static_cast<void>(::setsockopt(fd.value(), SOL_SOCKET, SO_SNDBUF, &size, sizeof size));
  }
  // Without this an error would return the refused message with it.
  if (::setsockopt(fd.value(), SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof on) != 0 ||
      ::setsockopt(fd.value(), SOL_SOCKET, SO_RCVTIMEO, &kAnswerTimeout, sizeof kAnswerTimeout) !=
          0) {
    return sys_error(errno, "cannot set up a netlink socket");
  }
  return fd;
}

// True if these are the last answers to a batch. The first refusal counts: later ones may be its
// consequence. A transaction that fails as a whole is answered under the number of the message that
// opens it.
bool is_settled(const NftBatch& batch, const std::vector<NftAnswer>& answers, int& refusal,
                std::uint32_t& refused_message) {
  for (const NftAnswer& answer : answers) {
    if (answer.sequence < batch.first || answer.sequence > batch.last) continue;  // an old one
    if (refusal == 0 && answer.sys_errno != 0) {
      refusal = answer.sys_errno;
      refused_message = answer.sequence;
    }
    if (answer.sequence == batch.last) return true;
    if (answer.sequence == batch.first && answer.sys_errno != 0) return true;
  }
  return false;
}

}  // namespace

Result<NftTransactions> NftTransactions::open() {
  auto socket = open_for_batches();
  if (!socket) return socket.error();
  return NftTransactions(std::move(*socket));
}

std::uint32_t NftTransactions::port() const {
  sockaddr_nl own{};
  socklen_t size = sizeof own;
  const bool known = ::getsockname(socket_.value(), reinterpret_cast<sockaddr*>(&own), &size) == 0;
  return known ? own.nl_pid : 0;
}

Result<> NftTransactions::run(const NftBatch& batch) {
  next_sequence_ = batch.last + 2;  // after the message that ends it
  refused_message_ = batch.first;
  const sockaddr_nl kernel{.nl_family = AF_NETLINK};
  if (::sendto(socket_.value(), batch.messages.data(), batch.messages.size(), 0,
               reinterpret_cast<const sockaddr*>(&kernel), sizeof kernel) < 0) {
    return sys_error(errno, "cannot send a transaction to nftables");
  }
  return wait_for_answer(batch);
}

Result<> NftTransactions::wait_for_answer(const NftBatch& batch) {
  int refusal = 0;
  Bytes bytes(kAnswersMax);
  while (true) {
    const ssize_t size = ::recv(socket_.value(), bytes.data(), bytes.size(), 0);
    if (size < 0 && errno == EINTR) continue;
    // ENOBUFS: there were more refusals than the socket holds.
    if (size < 0) return sys_error(refusal != 0 ? refusal : errno, kRefused);
    const auto answers = parse_answers(ByteView(bytes).first(static_cast<std::size_t>(size)));
    if (!is_settled(batch, answers, refusal, refused_message_)) continue;
    if (refusal != 0) return sys_error(refusal, kRefused);
    return {};
  }
}

}  // namespace weft::linux_net
