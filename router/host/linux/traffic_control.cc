// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/traffic_control.h"

#include <bit>

#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

constexpr std::uint32_t kHandle = 1;
constexpr std::uint32_t kPriority = 1;
constexpr std::string_view kClassifier = "bpf";

std::uint32_t parent_of(Hook hook) {
  const std::uint32_t minor = hook == Hook::ingress ? TC_H_MIN_INGRESS : TC_H_MIN_EGRESS;
  return TC_H_MAKE(TC_H_CLSACT, minor);
}

// Priority in the high half, protocol in network order in the low one.
std::uint32_t filter_info() {
  return TC_H_MAKE(kPriority << 16, std::uint32_t{std::byteswap(std::uint16_t{ETH_P_ALL})});
}

Result<> ensure_clsact(Netlink& nl, IfIndex link) {
  Request request(RTM_NEWQDISC, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL);
  request
      .fixed(tcmsg{.tcm_ifindex = link.value,
                   .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
                   .tcm_parent = TC_H_CLSACT})
      .text(TCA_KIND, "clsact");
  const auto made = nl.call(request, "cannot add the qdisc clsact");
  if (!made && made.error().code == Errc::conflict) return {};
  return made;
}

}  // namespace

Result<> attach_program(Netlink& nl, IfIndex link, Hook hook, int program, std::string_view name) {
  if (auto done = ensure_clsact(nl, link); !done) return done;
  Request request(RTM_NEWTFILTER, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_REPLACE);
  request
      .fixed(tcmsg{.tcm_ifindex = link.value,
                   .tcm_handle = kHandle,
                   .tcm_parent = parent_of(hook),
                   .tcm_info = filter_info()})
      .text(TCA_KIND, kClassifier)
      .nest(TCA_OPTIONS, [&] {
        request.i32(TCA_BPF_FD, program)
            .text(TCA_BPF_NAME, name)
            .u32(TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
      });
  return nl.call(request, "cannot attach a BPF program");
}

Result<std::optional<std::uint32_t>> attached_program(Netlink& nl, IfIndex link, Hook hook) {
  Request request(RTM_GETTFILTER, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(tcmsg{.tcm_ifindex = link.value, .tcm_parent = parent_of(hook)});
  const auto found = collect<std::uint32_t>(
      nl, request, "cannot list filters", [](nlmsghdr* answer) -> std::optional<std::uint32_t> {
        const auto* fixed = static_cast<const tcmsg*>(nlmsg_data(answer));
        const Attributes<TCA_MAX> attributes(answer, sizeof(tcmsg));
        if (fixed->tcm_handle != kHandle || attributes.text(TCA_KIND) != kClassifier) {
          return std::nullopt;
        }
        return Attributes<TCA_BPF_MAX>(attributes.find(TCA_OPTIONS)).u32(TCA_BPF_ID);
      });
  if (!found) return found.error();
  if (found->empty()) return std::optional<std::uint32_t>();
  return std::optional(found->front());
}

Result<std::string> remove_queue(Netlink& nl, IfIndex link) {
  Request request(RTM_GETQDISC, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(tcmsg{.tcm_ifindex = link.value});
  const auto found = collect<std::string>(
      nl, request, "cannot list qdiscs", [link](nlmsghdr* answer) -> std::optional<std::string> {
        const auto* fixed = static_cast<const tcmsg*>(nlmsg_data(answer));
        const std::string kind = Attributes<TCA_MAX>(answer, sizeof(tcmsg)).text(TCA_KIND);
        const bool queue = fixed->tcm_parent == TC_H_ROOT && kind != "noqueue";
        return queue && fixed->tcm_ifindex == link.value ? std::optional(kind) : std::nullopt;
      });
  if (!found) return found.error();
  if (found->empty()) return std::string();
  Request removal(RTM_DELQDISC, NLM_F_REQUEST);
  removal.fixed(tcmsg{.tcm_ifindex = link.value, .tcm_parent = TC_H_ROOT});
  if (auto done = nl.call(removal, "cannot remove a qdisc"); !done) return done.error();
  return found->front();
}

}  // namespace weft::linux_net
