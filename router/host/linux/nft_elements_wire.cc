// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_elements_wire.h"

#include <algorithm>
#include <cerrno>

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "router/host/linux/internal/netfilter.h"

namespace weft::linux_net {
namespace {

constexpr int kErrnoMax = 4095;               // the kernel's MAX_ERRNO
constexpr std::size_t kKeyLinkNameSize = 16;  // IFNAMSIZ
// An attribute's length has 16 bits; all elements of a message are in one.
constexpr std::size_t kElementsBytesMax = 60'000;
// The names of table and set, and their headers.
constexpr std::size_t kAroundElements = 1024;

constexpr std::size_t padded_to_word(std::size_t size) {
  return (size + 3) / 4 * 4;
}

// The size with the headers of its attributes.
std::size_t size_of(const NftElement& element) {
  const std::size_t key = 12 + padded_to_word(element.key.size());
  return element.chain.empty() ? key : key + 20 + padded_to_word(element.chain.size() + 1);
}

void write_element(Request& out, const NftElement& element, bool remove) {
  out.nest(NFTA_LIST_ELEM, [&] {
    out.nest(NFTA_SET_ELEM_KEY, [&] { out.bytes(NFTA_DATA_VALUE, element.key); });
    if (element.chain.empty() || remove) return;
    out.nest(NFTA_SET_ELEM_DATA, [&] {
      out.nest(NFTA_DATA_VERDICT, [&] {
        out.be32(NFTA_VERDICT_CODE, static_cast<std::uint32_t>(NFT_GOTO));
        out.text(NFTA_VERDICT_CHAIN, element.chain);
      });
    });
  });
}

// Appends messages, each with the next number.
class BatchWriter {
 public:
  explicit BatchWriter(std::uint32_t first) : next_(first) {}

  void mark(int type) {
    Request request(type, NLM_F_REQUEST);
    request.fixed(netfilter_header(NFPROTO_UNSPEC, NFNL_SUBSYS_NFTABLES));
    append(request);
  }

  // Writes as many of the elements as fit; returns how many.
  std::size_t change(const NftElementChange& what, std::size_t from) {
    std::size_t size = 0, to = from;
    while (to < what.elements.size() && size + size_of(what.elements[to]) <= kElementsBytesMax)
      size += size_of(what.elements[to++]);
    failed_ = failed_ || to == from;
    const int type = nftables_message(what.remove ? NFT_MSG_DELSETELEM : NFT_MSG_NEWSETELEM);
    Request request(type, NLM_F_REQUEST | (what.remove ? 0 : NLM_F_CREATE), size + kAroundElements);
    request.fixed(netfilter_header(netfilter_family(what.where.family)))
        .text(NFTA_SET_ELEM_LIST_TABLE, what.where.table)
        .text(NFTA_SET_ELEM_LIST_SET, what.where.set)
        .nest(NFTA_SET_ELEM_LIST_ELEMENTS, [&] {
          for (std::size_t at = from; at < to; ++at)
            write_element(request, what.elements[at], what.remove);
        });
    last_change_ = out_.size();
    append(request);
    return to - from;
  }

  // Requests an answer to the last change, even if all succeeds.
  void want_answer() { message_in(ByteView(out_).subspan(last_change_))->nlmsg_flags |= NLM_F_ACK; }

  bool failed() const { return failed_; }
  std::uint32_t next() const { return next_; }
  Bytes take() { return std::move(out_); }

 private:
  void append(Request& request) {
    failed_ = failed_ || request.failed();
    if (failed_) return;
    nlmsghdr* message = nlmsg_hdr(request.message());
    message->nlmsg_seq = next_++;
    message->nlmsg_pid = 0;
    weft::append(out_, view_of(message));
    out_.resize(padded_to_word(out_.size()));
  }

  Bytes out_;
  std::uint32_t next_;
  std::size_t last_change_ = 0;
  bool failed_ = false;
};

}  // namespace

NftKey& NftKey::ip(const IpAddr& address) {
  append(bytes_, address.wire());
  return *this;
}

NftKey& NftKey::protocol(std::uint8_t number) {
  Writer(bytes_).u8(number).zeros(3);
  return *this;
}

NftKey& NftKey::port(std::uint16_t number) {
  Writer(bytes_).u16(number).zeros(2);
  return *this;
}

NftKey& NftKey::link(std::string_view name) {
  const std::string_view fitting = name.substr(0, kKeyLinkNameSize - 1);
  Writer(bytes_).bytes(as_bytes(fitting)).zeros(kKeyLinkNameSize - fitting.size());
  return *this;
}

std::optional<NftBatch> write_batch(std::span<const NftElementChange> changes,
                                    std::uint32_t first) {
  BatchWriter out(first);
  out.mark(NFNL_MSG_BATCH_BEGIN);
  for (const NftElementChange& change : changes) {
    for (std::size_t done = 0; done < change.elements.size() && !out.failed();)
      done += out.change(change, done);
  }
  const std::uint32_t last = out.next() - 1;
  if (out.failed() || last == first) return std::nullopt;
  out.want_answer();
  out.mark(NFNL_MSG_BATCH_END);
  return NftBatch{.messages = out.take(), .first = first, .last = last};
}

std::vector<NftElement> parse_elements(ByteView message) {
  nlmsghdr* header = message_in(message);
  if (header == nullptr || header->nlmsg_type != nftables_message(NFT_MSG_NEWSETELEM)) return {};
  const Attributes<NFTA_SET_ELEM_LIST_MAX> list(header, sizeof(nfgenmsg));
  std::vector<NftElement> out;
  each_nested(list.find(NFTA_SET_ELEM_LIST_ELEMENTS), [&](nlattr* nested) {
    const Attributes<NFTA_SET_ELEM_MAX> element(nested);
    const Attributes<NFTA_DATA_MAX> key(element.find(NFTA_SET_ELEM_KEY));
    const ByteView bytes = attribute_bytes(key.find(NFTA_DATA_VALUE));
    if (bytes.empty()) return;
    const Attributes<NFTA_DATA_MAX> data(element.find(NFTA_SET_ELEM_DATA));
    const Attributes<NFTA_VERDICT_MAX> verdict(data.find(NFTA_DATA_VERDICT));
    out.push_back({.key = to_bytes(bytes),
                   .chain = verdict.text(NFTA_VERDICT_CHAIN),
                   .packets = counted_packets(element.find(NFTA_SET_ELEM_EXPR))});
  });
  return out;
}

std::vector<NftAnswer> parse_answers(ByteView messages) {
  std::vector<NftAnswer> out;
  while (nlmsghdr* message = message_in(messages)) {
    if (message->nlmsg_type == NLMSG_ERROR &&
        message->nlmsg_len >= sizeof(nlmsghdr) + sizeof(nlmsgerr)) {
      const int error = static_cast<const nlmsgerr*>(nlmsg_data(message))->error;
      const bool is_errno = error <= 0 && error >= -kErrnoMax;
      out.push_back({.sequence = message->nlmsg_seq, .sys_errno = is_errno ? -error : EPROTO});
    }
    messages = messages.subspan(std::min(padded_to_word(message->nlmsg_len), messages.size()));
  }
  return out;
}

}  // namespace weft::linux_net
