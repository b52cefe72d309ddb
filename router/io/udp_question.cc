// SPDX-License-Identifier: Apache-2.0
#include "router/io/udp_question.h"

#include <cerrno>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <sys/socket.h>

#include "router/io/internal/loop_context.h"
#include "router/io/internal/socket.h"

namespace weft::io {

struct UdpQuestion::State : std::enable_shared_from_this<State> {
  State(LoopContext& context, UniqueFd fd, OnAnswer callback)
      : loop(context), socket(context.io, fd.release()), on_answer(std::move(callback)) {}

  void wait() {
    socket.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                      [self = shared_from_this()](boost::system::error_code failed) {
                        if (!failed && !self->gone) self->receive();
                      });
  }

  void receive() {
    const ssize_t size =
        ::recv(socket.native_handle(), loop.scratch.data(), loop.scratch.size(), MSG_DONTWAIT);
    if (size < 0 && errno != EAGAIN && errno != EINTR) {
      return on_answer(socket_error(errno, "no answer"));
    }
    if (size >= 0) on_answer(ByteView(loop.scratch).first(static_cast<std::size_t>(size)));
    if (!gone) wait();
  }

  LoopContext& loop;
  boost::asio::posix::stream_descriptor socket;
  OnAnswer on_answer;
  bool gone = false;
};

UdpQuestion::UdpQuestion(std::shared_ptr<State> state) : state_(std::move(state)) {}

UdpQuestion::~UdpQuestion() {
  state_->gone = true;
  boost::system::error_code ignored;
  state_->socket.close(ignored);
}

Result<std::unique_ptr<UdpQuestion>> UdpQuestion::ask(EventLoop& loop, const StreamAddress& server,
                                                      ByteView question, OnAnswer on_answer) {
  const SocketAddress to = to_socket_address(server);
  auto fd = open_socket(SOCK_DGRAM, to.family());
  if (!fd) return fd.error();
  if (::connect(fd->value(), to.get(), to.size) != 0) {
    return socket_error(errno, "cannot reach the server");
  }
  if (::send(fd->value(), question.data(), question.size(), MSG_DONTWAIT) < 0) {
    return socket_error(errno, "cannot send the query");
  }
  auto state = std::make_shared<State>(loop.context(), std::move(*fd), std::move(on_answer));
  state->wait();
  return std::make_unique<UdpQuestion>(std::move(state));
}

}  // namespace weft::io
