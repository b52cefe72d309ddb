// SPDX-License-Identifier: Apache-2.0
// The kernel path's BPF programs and maps in the running kernel. The programs are attached to the
// VXLAN device, which keeps them and their maps alive after weaver ends; the next weaver adopts
// them there. Maps are written and read by plain accesses to mapped memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/time_point.h"
#include "router/dataplane/fastdp/bpf.h"
#include "router/dataplane/fastdp/core/kernel.h"
#include "router/dataplane/fastdp/core/maps.h"
#include "router/dataplane/fastdp/programs/layout.h"
#include "router/host/linux/netlink.h"
#include "router/host/linux/traffic_control.h"

namespace weft::fastdp {

enum class Map : std::uint8_t;  // programs.h

// The value of a map of type array, one 64-bit number after the other.
class MappedArray {
 public:
  MappedArray() = default;
  MappedArray(MappedArray&& other) noexcept { swap(other); }
  MappedArray& operator=(MappedArray&& other) noexcept {
    swap(other);
    return *this;
  }
  MappedArray(const MappedArray&) = delete;
  MappedArray& operator=(const MappedArray&) = delete;
  ~MappedArray();
  static Result<MappedArray> map(int fd, std::size_t size);

  std::uint64_t load(std::size_t at) const {
    return __atomic_load_n(&values_[at], __ATOMIC_ACQUIRE);
  }
  void store(std::size_t at, std::uint64_t v) {
    __atomic_store_n(&values_[at], v, __ATOMIC_RELEASE);
  }
  std::vector<std::uint64_t> copy(std::size_t count) const;

 private:
  void swap(MappedArray& other) noexcept;
  std::uint64_t* values_ = nullptr;
  std::size_t size_ = 0;  // bytes
};

class KernelPath final : public Kernel {
 public:
  // Loads the programs and attaches them to the VXLAN device `port`, replacing those of an earlier
  // run without losing a frame. With `adopt` their maps stay in use; without, all links begin in
  // user space. On failure `log` has the verifier's message, if there is one.
  static Result<std::unique_ptr<KernelPath>> open(linux_net::Netlink& nl, linux_net::IfIndex port,
                                                  bool adopt, std::string& log);
  // Sets the TAP devices of user space: `user` behind the port, so that frames written to it enter
  // the bridge by the port; `relay` for frames between others (core/relayed.h).
  Result<> set_user_space(linux_net::Netlink& nl, linux_net::IfIndex user,
                          linux_net::IfIndex relay);

  // Attaches what another program has removed, also to a new device in the port's place. Returns
  // the names of the programs that were missing.
  Result<std::vector<std::string>> attach(linux_net::Netlink& nl, linux_net::IfIndex port);

  // The contents of the maps that an earlier run left.
  const std::optional<Maps::Held>& held() const { return held_; }

  // Kernels such as 5.10 let only the root helper change hash maps. While it stalls, those changes
  // wait for a later call.
  void store(std::span<const Store> changes);
  // See overlay::Forwarding::keep_unicast_private.
  void keep_unicast_private(bool on);
  // Updates the programs' clock.
  void tick(TimePoint now);

  Beats beats(ShortId neighbour) const override;
  Traffic traffic(ShortId peer) const override;
  std::optional<ShortId> find(MacAddr mac) const override;
  bool is_local(MacAddr mac) const override;
  // Sums over all processors; by WEFT_SENT and so on.
  weft_counters counters() const;
  std::vector<SeenMac> macs() const override;
  // Addresses of other peers to which the kernel itself sends.
  std::size_t flows() const;
  // Forgets addresses that were silent for longer than this.
  void sweep(std::chrono::seconds age_max);

 private:
  KernelPath() = default;
  void note_held();
  Result<> map_arrays();
  struct Loaded {
    std::string_view name;
    linux_net::Hook hook;
    UniqueFd program;
    std::uint32_t number = 0;  // the kernel's
  };
  // False: it was attached already.
  static Result<bool> attach(linux_net::Netlink& nl, linux_net::IfIndex link, const Loaded& loaded);
  // Both return false if the root helper did not answer.
  bool forget_macs(std::span<const Store> changes);
  bool update(const Store& change);
  MappedArray* array_of(Table table);
  std::uint32_t now() const { return static_cast<std::uint32_t>(conf_.load(2)); }
  std::vector<std::pair<std::uint64_t, weft_mac>> entries(Map map) const;

  std::vector<UniqueFd> maps_;  // by Map
  MappedArray conf_, link_, route_, tree_, hop_, want_, beat_, traffic_;
  std::vector<Loaded> of_port_;
  std::optional<Loaded> from_user_;
  linux_net::IfIndex user_;
  std::optional<Maps::Held> held_;
  std::vector<Store> pending_;
};

}  // namespace weft::fastdp
