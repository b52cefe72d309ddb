// SPDX-License-Identifier: Apache-2.0
// The socket that carries nftables' transactions. A batch of messages is one datagram, and the
// kernel has carried it out, or refused all of it, before send() returns.
#pragma once

#include <cstdint>

#include "base/os/unique_fd.h"
#include "base/result.h"
#include "router/host/linux/nft_elements_wire.h"

namespace weft::linux_net {

class NftTransactions {
 public:
  static Result<NftTransactions> open();

  // The number for the first message of the next batch.
  std::uint32_t next_sequence() const { return next_sequence_; }
  Result<> run(const NftBatch& batch);
  // The number of the message that the last batch was refused for. That of the batch's first: it
  // was refused as a whole.
  std::uint32_t refused_message() const { return refused_message_; }
  // The socket's address: notifications of what it has changed name it.
  std::uint32_t port() const;

 private:
  explicit NftTransactions(UniqueFd socket) : socket_(std::move(socket)) {}
  Result<> wait_for_answer(const NftBatch& batch);

  UniqueFd socket_;
  std::uint32_t next_sequence_ = 1;
  std::uint32_t refused_message_ = 0;
};

}  // namespace weft::linux_net
