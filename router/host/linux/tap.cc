// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/tap.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <linux/if_link.h>
#include <linux/if_tun.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/ioctl.h>

#include "base/os/root_helper.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"
#include "router/host/linux/link.h"

namespace weft::linux_net {
namespace {

// Since Linux 6.2; libc's headers may be older.
constexpr unsigned kUso4 = 0x20;
constexpr unsigned kUso6 = 0x40;

struct Step {
  unsigned flags = 0;
  TapOffloads meaning{};
};
// From all to none. The kernel accepts a whole set or refuses it with EINVAL.
constexpr std::array kSteps{
    Step{TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | kUso4 | kUso6, {true, true, true}},
    Step{TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6, {true, true, false}},
    Step{TUN_F_CSUM, {true, false, false}},
    Step{0, {}},
};

ifreq request_for(std::string_view name) {
  ifreq request{};
  std::memcpy(request.ifr_name, name.data(), name.size());
  return request;
}

Result<UniqueFd> open_queue(std::string_view name, int flags) {
  UniqueFd fd = os::open_file("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (!fd.valid() && errno == EPERM) {
    return sys_error(errno,
                     "this container may not open /dev/net/tun, as under runc 1.2.0 to 1.2.3: use "
                     "runc 1.2.4 or newer");
  }
  if (!fd.valid()) return sys_error(errno, "cannot open /dev/net/tun");
  ifreq request = request_for(name);
  request.ifr_flags = static_cast<short>(IFF_TAP | IFF_NO_PI | flags);
  if (::ioctl(fd.value(), TUNSETIFF, &request) != 0) {
    const bool other_kind = errno == EINVAL || errno == EBUSY;
    if (!other_kind) return sys_error(errno, "cannot open a queue of the TAP device");
    return Error{Errc::conflict, errno,
                 "the TAP device's name is in use by another kind of interface: run 'weave reset'"};
  }
  const int size = static_cast<int>(kVnetHeaderSize);
  if (::ioctl(fd.value(), TUNSETVNETHDRSZ, &size) != 0) {
    return sys_error(errno, "cannot set the size of the TAP device's header");
  }
  return fd;
}

Result<TapOffloads> ask_offloads(int fd) {
  for (const Step& step : kSteps) {
    if (::ioctl(fd, TUNSETOFFLOAD, static_cast<unsigned long>(step.flags)) == 0) {
      return step.meaning;
    }
    if (errno != EINVAL) break;
  }
  return sys_error(errno, "cannot set the TAP device's offloads");
}

bool set_steering(int fd, int program) {
  return ::ioctl(fd, TUNSETSTEERINGEBPF, &program) == 0;
}

// By netlink, because a user namespace may not use the ioctl.
Result<> set_queue_length(const TapSpec& spec) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  Request request(RTM_SETLINK, NLM_F_REQUEST);
  request.fixed(ifinfomsg{});
  request.text(IFLA_IFNAME, spec.name).i32(IFLA_TXQLEN, spec.queue_length);
  return nl->call(request, "cannot set the length of the TAP device's queues");
}

// Returns 0 if the kernel cannot be asked.
std::uint64_t transmit_drops(std::string_view name) {
  auto nl = Netlink::open();
  if (!nl) return 0;
  Request request(RTM_GETLINK, NLM_F_REQUEST);
  request.fixed(ifinfomsg{}).text(IFLA_IFNAME, name);
  rtnl_link_stats64 counters{};
  static_cast<void>(nl->query(request, "cannot read the TAP device", [&](nlmsghdr* answer) {
    const Attributes<IFLA_MAX> attributes(answer, sizeof(ifinfomsg));
    if (attributes.has(IFLA_STATS64))
      nla_memcpy(&counters, attributes.find(IFLA_STATS64), sizeof counters);
  }));
  return counters.tx_dropped;
}

}  // namespace

std::string TapOffloads::text() const {
  if (!checksum) return "none";
  return std::string("checksum") + (tcp_segments ? ", TSO" : "") + (udp_segments ? ", USO" : "");
}

Result<Tap> Tap::open(const TapSpec& spec) {
  if (!valid_link_name(spec.name) || spec.queues < 1 || spec.queues > kTapQueuesMax) {
    return Error{Errc::bad_value, 0, "a TAP device needs a name and 1 to 256 queues"};
  }
  std::vector<UniqueFd> fds;
  for (int i = 0; i < spec.queues; ++i) {
    auto fd = open_queue(spec.name, IFF_VNET_HDR | IFF_MULTI_QUEUE);
    if (!fd) return fd.error();
    fds.push_back(std::move(*fd));
  }
  auto offloads = ask_offloads(fds.front().value());
  if (!offloads) return offloads.error();
  if (auto done = set_queue_length(spec); !done) return done.error();
  if (!set_steering(fds.front().value(), spec.steering) && spec.steering >= 0) {
    return sys_error(errno, "cannot attach a BPF program to the TAP device");
  }
  if (::ioctl(fds.front().value(), TUNSETPERSIST, 1UL) != 0) {
    return sys_error(errno, "cannot make the TAP device persistent");
  }
  return Tap(spec.name, std::move(fds), *offloads);
}

Tap::Tap(std::string name, std::vector<UniqueFd> fds, TapOffloads offloads)
    : name_(std::move(name)),
      fds_(std::move(fds)),
      offloads_(offloads),
      dropped_before_(transmit_drops(name_)) {}

std::uint64_t Tap::dropped() const {
  const std::uint64_t total = transmit_drops(name_);
  if (total > dropped_before_) dropped_ = std::max(dropped_, total - dropped_before_);
  return dropped_;
}

void Tap::stop_steering() const {
  static_cast<void>(set_steering(fd(0), -1));
}

Result<UniqueFd> open_plain_tap(std::string_view name) {
  return open_queue(name, 0);
}

}  // namespace weft::linux_net
