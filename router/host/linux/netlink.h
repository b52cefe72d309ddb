// SPDX-License-Identifier: Apache-2.0
// One netlink socket, rtnetlink by default. It stays in the namespace it was opened in, so a caller
// with sockets of two namespaces works on both without entering either. Not thread-safe.
#pragma once

#include <compare>
#include <functional>
#include <memory>
#include <string_view>

#include "base/result.h"
#include "router/host/linux/netns.h"

struct nlmsghdr;  // NOLINT(readability-identifier-naming): the kernel's name

namespace weft::linux_net {

class Request;  // internal/request.h

// An interface's number; 0 is none. Numbers of different namespaces may be equal.
struct IfIndex {
  int value = 0;
  explicit operator bool() const { return value != 0; }
  friend auto operator<=>(IfIndex, IfIndex) = default;
};

class Netlink {
 public:
  static Result<Netlink> open();  // in the calling thread's namespace
  static Result<Netlink> open(const NetNs& ns);
  // Generic netlink, which kernel modules use.
  static Result<Netlink> open_generic();
  // For netfilter: nftables, connection tracking.
  static Result<Netlink> open_netfilter();
  // For sock_diag: what sockets there are.
  static Result<Netlink> open_sockets();
  static Result<Netlink> open_sockets(const NetNs& ns);
  Netlink(Netlink&&) noexcept;
  Netlink& operator=(Netlink&&) noexcept;
  ~Netlink();

  // Only for files of this directory. `what` must be a literal: it becomes the Error's text.
  // Sends a request and waits for the kernel's yes or no.
  Result<> call(Request& request, std::string_view what);
  // Sends a request for one object or, with NLM_F_DUMP, for all of a kind, and visits the answers.
  // EAGAIN: the objects changed meanwhile (collect() in internal/request.h asks again).
  using Visit = std::function<void(nlmsghdr*)>;
  Result<> query(Request& request, std::string_view what, const Visit& visit);

 private:
  struct State;
  explicit Netlink(std::unique_ptr<State> state);
  static Result<Netlink> open_protocol(int protocol);
  static Result<Netlink> open_protocol(int protocol, const NetNs& ns);
  Error failure(int nl_error, std::string_view what) const;
  std::unique_ptr<State> state_;
};

}  // namespace weft::linux_net
