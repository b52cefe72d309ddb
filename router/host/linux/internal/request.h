// SPDX-License-Identifier: Apache-2.0
// Builds one rtnetlink message, and reads the attributes of answers. A message that did not fit
// fails when it is sent, so there is no check per attribute.
#pragma once

#include <array>
#include <cerrno>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <netlink/attr.h>
#include <netlink/msg.h>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "base/mac.h"
#include "router/host/linux/dump_retry.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

class Request {
 public:
  Request(int type, int flags) : message_(nlmsg_alloc_simple(type, flags)) {}
  // For messages of more than a page.
  Request(int type, int flags, std::size_t size);
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;
  ~Request() { nlmsg_free(message_); }

  // The fixed part that opens the message or a nested one.
  template <class Fixed>
  Request& fixed(Fixed header) {
    note(message_ == nullptr ? -1 : nlmsg_append(message_, &header, sizeof header, NLMSG_ALIGNTO));
    return *this;
  }
  Request& u8(int attribute, std::uint8_t v) { return note(nla_put_u8(message_, attribute, v)); }
  Request& u16(int attribute, std::uint16_t v) { return note(nla_put_u16(message_, attribute, v)); }
  Request& u32(int attribute, std::uint32_t v) { return note(nla_put_u32(message_, attribute, v)); }
  Request& bytes(int attribute, ByteView v) {
    return note(nla_put(message_, attribute, static_cast<int>(v.size()), v.data()));
  }
  // Adds a number in network order, which netfilter requires.
  Request& be32(int attribute, std::uint32_t v);
  Request& i32(int attribute, int v) { return u32(attribute, static_cast<std::uint32_t>(v)); }
  Request& text(int attribute, std::string_view v) {
    return note(nla_put_string(message_, attribute, std::string(v).c_str()));
  }
  Request& ip(int attribute, const IpAddr& v) { return bytes(attribute, v.wire()); }
  Request& mac(int attribute, MacAddr v);

  // Attributes added during `fill` become the content of `attribute`.
  template <class Fill>
  Request& nest(int attribute, Fill fill) {
    nlattr* start = nla_nest_start(message_, attribute);
    note(start == nullptr ? -1 : 0);
    fill();
    if (start != nullptr) nla_nest_end(message_, start);
    return *this;
  }

  // The kernel heeds the filters of some dumps only if it checks the request strictly.
  Request& strict() {
    strict_ = true;
    return *this;
  }

  bool is_strict() const { return strict_; }
  bool failed() const { return failed_ || message_ == nullptr; }
  nl_msg* message() { return message_; }

 private:
  Request& note(int result) {
    failed_ = failed_ || result < 0;
    return *this;
  }

  nl_msg* message_;
  bool failed_ = false;
  bool strict_ = false;
};

// The attributes of one message or nest, by number up to `Max`.
template <int Max>
class Attributes {
 public:
  Attributes(nlmsghdr* message, std::size_t fixed_size) {
    nlmsg_parse(message, static_cast<int>(fixed_size), table_.data(), Max, nullptr);
  }
  explicit Attributes(nlattr* nest) {
    if (nest != nullptr) nla_parse_nested(table_.data(), Max, nest, nullptr);
  }

  nlattr* find(int attribute) const { return table_[static_cast<std::size_t>(attribute)]; }
  bool has(int attribute) const { return find(attribute) != nullptr; }
  std::optional<std::uint32_t> u32(int attribute) const {
    nlattr* a = sized(attribute, 4);
    return a == nullptr ? std::nullopt : std::optional(nla_get_u32(a));
  }
  std::optional<std::uint8_t> u8(int attribute) const {
    nlattr* a = sized(attribute, 1);
    return a == nullptr ? std::nullopt : std::optional(nla_get_u8(a));
  }
  // Reads a number in network order; 0 if it is absent.
  std::uint64_t be(int attribute, std::size_t size) const;
  int i32(int attribute, int otherwise = 0) const {
    const auto v = u32(attribute);
    return v ? static_cast<int>(*v) : otherwise;
  }
  std::string text(int attribute) const;
  std::optional<IpAddr> ip(int attribute) const;
  MacAddr mac(int attribute) const;

 private:
  nlattr* sized(int attribute, int size) const {
    nlattr* a = find(attribute);
    return a != nullptr && nla_len(a) >= size ? a : nullptr;
  }
  std::array<nlattr*, Max + 1> table_{};
};

// AF_INET or AF_INET6.
std::uint8_t address_family(Family family);

// The message at the start of `bytes`, or null if it is incomplete. Must be aligned to 4.
nlmsghdr* message_in(ByteView bytes);
ByteView view_of(const nlmsghdr* message);

ByteView attribute_bytes(const nlattr* attribute);  // empty if it is null
std::string attribute_text(const nlattr* attribute);
MacAddr attribute_mac(const nlattr* attribute);

// Lists all objects of the request's kind; `parse` gives an optional<T> for each answer.
template <class T, class Parse>
Result<std::vector<T>> collect(Netlink& nl, Request& request, std::string_view what, Parse parse) {
  std::vector<T> all;
  const Result<> done = retry_dump([&] {
    all.clear();
    return nl.query(request, what, [&](nlmsghdr* answer) {
      if (auto one = parse(answer)) all.push_back(std::move(*one));
    });
  });
  if (!done) return done.error();
  return all;
}

template <int Max>
std::uint64_t Attributes<Max>::be(int attribute, std::size_t size) const {
  const ByteView content = attribute_bytes(find(attribute));
  std::uint64_t out = 0;
  for (std::size_t i = 0; i < size && content.size() >= size; ++i)
    out = out << 8 | std::to_integer<std::uint8_t>(content[i]);
  return out;
}
template <int Max>
std::string Attributes<Max>::text(int attribute) const {
  return attribute_text(find(attribute));
}
template <int Max>
std::optional<IpAddr> Attributes<Max>::ip(int attribute) const {
  return IpAddr::from_wire(attribute_bytes(find(attribute)));
}
template <int Max>
MacAddr Attributes<Max>::mac(int attribute) const {
  return attribute_mac(sized(attribute, 6));
}

}  // namespace weft::linux_net
