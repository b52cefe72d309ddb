// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/netlink.h"

#include <linux/rtnetlink.h>
#include <netlink/errno.h>
#include <netlink/netlink.h>
#include <netlink/socket.h>

#include "base/os/root_helper.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {

struct Netlink::State {
  nl_sock* socket = nullptr;
  int kernel_errno = 0;  // of the last refusal
  bool strict = false;

  State() = default;
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() { nl_socket_free(socket); }
};

namespace {

// libnl maps errno to fewer codes of its own; callers get the kernel's.
int on_refusal(sockaddr_nl*, nlmsgerr* refusal, void* kernel_errno) {
  *static_cast<int*>(kernel_errno) = -refusal->error;
  return NL_STOP;
}

int on_ack(nl_msg* /*message*/, void* complete) {
  *static_cast<bool*>(complete) = true;
  return NL_STOP;
}

int on_answer(nl_msg* answer, void* visit) {
  (*static_cast<const Netlink::Visit*>(visit))(nlmsg_hdr(answer));
  return NL_OK;
}

}  // namespace

Netlink::Netlink(std::unique_ptr<State> state) : state_(std::move(state)) {}
Netlink::Netlink(Netlink&&) noexcept = default;
Netlink& Netlink::operator=(Netlink&&) noexcept = default;
Netlink::~Netlink() = default;

Result<Netlink> Netlink::open() {
  return open_protocol(NETLINK_ROUTE);
}

Result<Netlink> Netlink::open_generic() {
  return open_protocol(NETLINK_GENERIC);
}

Result<Netlink> Netlink::open_netfilter() {
  return open_protocol(NETLINK_NETFILTER);
}

Result<Netlink> Netlink::open_sockets() {
  return open_protocol(NETLINK_SOCK_DIAG);
}

Result<Netlink> Netlink::open_protocol(int protocol) {
  auto state = std::make_unique<State>();
  state->socket = nl_socket_alloc();
  if (state->socket == nullptr) return sys_error(ENOMEM, "cannot make a netlink socket");
  // The kernel chooses the port: processes of several pid namespaces may share this network.
  nl_socket_set_local_port(state->socket, 0);
  if (nl_connect(state->socket, protocol) < 0) {
    return sys_error(errno, "cannot open a netlink socket");
  }
  nl_socket_modify_err_cb(state->socket, NL_CB_CUSTOM, &on_refusal, &state->kernel_errno);
  return Netlink(std::move(state));
}

Result<Netlink> Netlink::open(const NetNs& ns) {
  return open_protocol(NETLINK_ROUTE, ns);
}

Result<Netlink> Netlink::open_sockets(const NetNs& ns) {
  return open_protocol(NETLINK_SOCK_DIAG, ns);
}

Result<Netlink> Netlink::open_protocol(int protocol, const NetNs& ns) {
  if (!os::has_root_helper()) return run_in(ns, [protocol] { return open_protocol(protocol); });
  UniqueFd fd = os::ask_root(os::RootRequest::open_netlink,
                             {.numbers = {static_cast<unsigned>(protocol)}}, ns.fd())
                    .take_fd();
  if (!fd.valid()) return sys_error(errno, "cannot enter the network namespace");
  auto state = std::make_unique<State>();
  state->socket = nl_socket_alloc();
  const sockaddr_nl any{.nl_family = AF_NETLINK};
  if (state->socket == nullptr ||
      ::bind(fd.value(), reinterpret_cast<const sockaddr*>(&any), sizeof any) != 0 ||
      nl_socket_set_fd(state->socket, protocol, fd.value()) < 0) {
    return sys_error(errno, "cannot open a netlink socket");
  }
  fd.release();
  nl_socket_modify_err_cb(state->socket, NL_CB_CUSTOM, &on_refusal, &state->kernel_errno);
  return Netlink(std::move(state));
}

Error Netlink::failure(int nl_error, std::string_view what) const {
  if (state_->kernel_errno != 0) return sys_error(state_->kernel_errno, what);
  if (nl_error == -NLE_NOMEM) return sys_error(ENOMEM, what);
  if (nl_error == -NLE_PERM) return sys_error(EPERM, what);
  return sys_error(EIO, what);
}

Result<> Netlink::call(Request& request, std::string_view what) {
  if (request.failed()) return sys_error(EMSGSIZE, what);
  state_->kernel_errno = 0;
  nlmsg_hdr(request.message())->nlmsg_flags |= NLM_F_ACK;
  int rc = nl_send_auto(state_->socket, request.message());
  if (rc >= 0) rc = nl_wait_for_ack(state_->socket);
  if (rc < 0) return failure(rc, what);
  return {};
}

Result<> Netlink::query(Request& request, std::string_view what, const Visit& visit) {
  if (request.failed()) return sys_error(EMSGSIZE, what);
  state_->kernel_errno = 0;
  if (state_->strict != request.is_strict()) {
    const int strict = request.is_strict() ? 1 : 0;
    if (::setsockopt(nl_socket_get_fd(state_->socket), SOL_NETLINK, NETLINK_GET_STRICT_CHK, &strict,
                     sizeof strict) != 0) {
      return sys_error(errno, what);
    }
    state_->strict = request.is_strict();
  }
  nlmsg_hdr(request.message())->nlmsg_seq = NL_AUTO_SEQ;
  nl_socket_modify_cb(state_->socket, NL_CB_VALID, NL_CB_CUSTOM, &on_answer,
                      const_cast<Visit*>(&visit));
  int rc = nl_send_auto(state_->socket, request.message());
  // A single object is followed by an acknowledgement, a list by its own end. Conntrack marks a
  // single object as part of a list, whose end would never come.
  const bool list = (nlmsg_hdr(request.message())->nlmsg_flags & NLM_F_DUMP) == NLM_F_DUMP;
  bool complete = list;
  if (!list) nl_socket_modify_cb(state_->socket, NL_CB_ACK, NL_CB_CUSTOM, &on_ack, &complete);
  if (rc >= 0) rc = nl_recvmsgs_default(state_->socket);
  while (rc >= 0 && !complete)
    rc = nl_recvmsgs_default(state_->socket);
  nl_socket_modify_cb(state_->socket, NL_CB_ACK, NL_CB_DEFAULT, nullptr, nullptr);
  nl_socket_modify_cb(state_->socket, NL_CB_VALID, NL_CB_DEFAULT, nullptr, nullptr);
  if (rc == -NLE_DUMP_INTR) return sys_error(EAGAIN, what);
  if (rc < 0) return failure(rc, what);
  return {};
}

}  // namespace weft::linux_net
