// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/kernel_path.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <set>
#include <utility>

#include <sys/mman.h>
#include <unistd.h>

#include "router/dataplane/fastdp/kernel_objects.h"
#include "router/dataplane/fastdp/programs.h"
#include "router/host/linux/traffic_control.h"

namespace weft::fastdp {
namespace {

using linux_net::Hook;

static_assert(std::endian::native == std::endian::little, "the programs are for such machines");

// 64-bit words of weft_conf, named after their two halves.
constexpr std::size_t kOwnAndPort = 0;
constexpr std::size_t kUserAndRelay = 1;
constexpr std::size_t kNowAndPrivate = 2;

constexpr std::uint64_t halves(std::uint64_t low, std::uint64_t high) {
  return (low & 0xffffffffU) | high << 32;
}

std::size_t index(Map map) {
  return static_cast<std::size_t>(map);
}

template <class Value>
ByteView bytes_of(const Value& value) {
  return std::as_bytes(std::span(&value, 1));
}

struct MacEntry {
  std::uint64_t key;
  weft_mac value;
};

Result<Bytes> ask_map(const std::vector<UniqueFd>& maps, Map map, const MapAccess& access) {
  return access_map(maps[index(map)].value(), map_specs()[index(map)], access);
}

bool is_answered(const Result<Bytes>& result) {
  return result || result.error().sys_errno != ETIMEDOUT;
}

// A failure gives none.
template <class Value>
std::vector<Value> values_in(const Result<Bytes>& bytes) {
  std::vector<Value> out(bytes ? bytes->size() / sizeof(Value) : 0);
  if (!out.empty()) std::memcpy(out.data(), bytes->data(), out.size() * sizeof(Value));
  return out;
}

template <class Value = Byte>
std::vector<Value> on_map(const std::vector<UniqueFd>& maps, Map map, const MapAccess& access) {
  return values_in<Value>(ask_map(maps, map, access));
}

bool outdates(const Store& change, const Store& old) {
  if (change.table == Table::macs_of && old.table == Table::macs) return old.value == change.key;
  return change.table == old.table && change.key == old.key;
}

}  // namespace

MappedArray::~MappedArray() {
  if (values_ != nullptr) ::munmap(values_, size_);
}

void MappedArray::swap(MappedArray& other) noexcept {
  std::swap(values_, other.values_);
  std::swap(size_, other.size_);
}

Result<MappedArray> MappedArray::map(int fd, std::size_t size) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  MappedArray made;
  made.size_ = (size + page - 1) / page * page;
  void* at = ::mmap(nullptr, made.size_, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (at == MAP_FAILED) return Error{Errc::system, errno, "cannot map the memory of a BPF map"};
  made.values_ = static_cast<std::uint64_t*>(at);
  return made;
}

std::vector<std::uint64_t> MappedArray::copy(std::size_t count) const {
  std::vector<std::uint64_t> values(count);
  for (std::size_t i = 0; i < count; ++i)
    values[i] = load(i);
  return values;
}

Result<std::unique_ptr<KernelPath>> KernelPath::open(linux_net::Netlink& nl,
                                                     linux_net::IfIndex port, bool adopt,
                                                     std::string& log) {
  std::unique_ptr<KernelPath> path(new KernelPath());
  auto objects = load_objects(nl, adopt ? port : linux_net::IfIndex(), log);
  if (!objects) return objects.error();
  path->maps_ = std::move(objects->maps);
  if (auto done = path->map_arrays(); !done) return done.error();
  if (objects->adopted) path->note_held();
  const auto take = [&](std::size_t at, const Program& program, Hook hook) {
    KernelObjects::Loaded& loaded = objects->programs[at];
    return Loaded{.name = program.name,
                  .hook = hook,
                  .program = std::move(loaded.fd),
                  .number = loaded.number};
  };
  // Ingress first: we must understand answers before we send.
  path->of_port_.push_back(take(0, from_mesh(), Hook::ingress));
  path->of_port_.push_back(take(1, to_mesh(), Hook::egress));
  path->from_user_ = take(2, from_user(), Hook::ingress);
  if (auto done = path->attach(nl, port); !done) return done.error();
  return path;
}

Result<std::vector<std::string>> KernelPath::attach(linux_net::Netlink& nl,
                                                    linux_net::IfIndex port) {
  const auto own = conf_.load(kOwnAndPort);
  conf_.store(kOwnAndPort, halves(own, static_cast<std::uint64_t>(port.value)));
  std::vector<std::string> missing;
  const auto on = [&](linux_net::IfIndex link, const Loaded& loaded) -> Result<> {
    const auto attached = attach(nl, link, loaded);
    if (!attached) return attached.error();
    if (*attached) missing.emplace_back(loaded.name);
    return {};
  };
  for (const Loaded& loaded : of_port_) {
    if (auto done = on(port, loaded); !done) return done.error();
  }
  if (user_) {
    if (auto done = on(user_, *from_user_); !done) return done.error();
  }
  return missing;
}

Result<bool> KernelPath::attach(linux_net::Netlink& nl, linux_net::IfIndex link,
                                const Loaded& loaded) {
  const auto there = linux_net::attached_program(nl, link, loaded.hook);
  if (there && *there == loaded.number) return false;
  const auto done =
      linux_net::attach_program(nl, link, loaded.hook, loaded.program.value(), loaded.name);
  if (!done) return done.error();
  return true;
}

void KernelPath::note_held() {
  const auto own = ShortId::make(conf_.load(kOwnAndPort) & 0xffffffffU);
  if (own) {
    held_ = Maps::Held{.own = *own,
                       .link = link_.copy(WEFT_SHORT_IDS),
                       .route = route_.copy(WEFT_SHORT_IDS),
                       .tree = tree_.copy(WEFT_SHORT_IDS),
                       .hop = hop_.copy(WEFT_HOPS)};
  }
}

Result<> KernelPath::map_arrays() {
  for (const auto& [map, array] :
       {std::pair{Map::conf, &conf_}, std::pair{Map::link, &link_}, std::pair{Map::route, &route_},
        std::pair{Map::tree, &tree_}, std::pair{Map::hop, &hop_}, std::pair{Map::want, &want_},
        std::pair{Map::beat, &beat_}, std::pair{Map::traffic, &traffic_}}) {
    const bpf::MapSpec& spec = map_specs()[index(map)];
    auto mapped =
        MappedArray::map(maps_[index(map)].value(), std::size_t{spec.value_size} * spec.entries);
    if (!mapped) return mapped.error();
    *array = std::move(*mapped);
  }
  return {};
}

Result<> KernelPath::set_user_space(linux_net::Netlink& nl, linux_net::IfIndex user,
                                    linux_net::IfIndex relay) {
  conf_.store(kUserAndRelay, halves(static_cast<std::uint64_t>(user.value),
                                    static_cast<std::uint64_t>(relay.value)));
  user_ = user;
  const auto done = attach(nl, user, *from_user_);
  return done ? Result<>() : done.error();
}

MappedArray* KernelPath::array_of(Table table) {
  switch (table) {
    case Table::link:
      return &link_;
    case Table::route:
      return &route_;
    case Table::tree:
      return &tree_;
    case Table::hop:
      return &hop_;
    case Table::want:
      return &want_;
    case Table::own_id:
    case Table::near:
    case Table::macs:
    case Table::macs_of:
    case Table::mac_here:
      return nullptr;
  }
  return nullptr;
}

void KernelPath::store(std::span<const Store> changes) {
  const bool delayed = !pending_.empty();
  for (const Store& change : changes) {
    if (MappedArray* array = array_of(change.table)) {
      array->store(change.key, change.value);
    } else if (change.table == Table::own_id) {
      conf_.store(kOwnAndPort, halves(change.value, conf_.load(kOwnAndPort) >> 32));
    } else {
      if (delayed) std::erase_if(pending_, [&](const Store& old) { return outdates(change, old); });
      pending_.push_back(change);
    }
  }
  const auto apply = [this](const Store& change) {
    return update(change);
  };
  if (forget_macs(pending_) && std::ranges::all_of(pending_, apply)) pending_.clear();
}

// Reads the table once for all peers, since many may go at the same time.
bool KernelPath::forget_macs(std::span<const Store> changes) {
  std::set<std::uint64_t> peers;
  for (const Store& change : changes) {
    if (change.table == Table::macs_of) peers.insert(change.key);
  }
  if (peers.empty()) return true;
  const auto listed = ask_map(maps_, Map::macs, {MapOperation::list});
  return is_answered(listed) &&
         std::ranges::all_of(values_in<MacEntry>(listed), [&](const MacEntry& entry) {
           return !peers.contains(entry.value.peer) ||
                  is_answered(
                      ask_map(maps_, Map::macs, {MapOperation::erase, bytes_of(entry.key)}));
         });
}

// A full table refuses the entry, and frames to that address are flooded; erasing an absent entry
// is no error.
bool KernelPath::update(const Store& change) {
  const auto& [table, key, value] = change;
  if (table == Table::macs_of) return true;
  if (table == Table::macs || table == Table::mac_here) {
    const bool here = table == Table::mac_here;
    const weft_mac entry{.peer = static_cast<std::uint32_t>(value), .stamp = now()};
    return is_answered(ask_map(maps_, here ? Map::own : Map::macs,
                               {MapOperation::update, bytes_of(key), bytes_of(entry)})) &&
           is_answered(
               ask_map(maps_, here ? Map::macs : Map::own, {MapOperation::erase, bytes_of(key)}));
  }
  const auto address = static_cast<std::uint32_t>(key);
  const auto one = static_cast<std::uint32_t>(value);
  return is_answered(ask_map(
      maps_, Map::near,
      {value == 0 ? MapOperation::erase : MapOperation::update, bytes_of(address), bytes_of(one)}));
}

void KernelPath::tick(TimePoint now) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(now.time_since_epoch());
  const auto stamp = static_cast<std::uint64_t>(seconds.count()) & 0xffffffffU;
  const std::uint64_t word = halves(stamp, conf_.load(kNowAndPrivate) >> 32);
  if (conf_.load(kNowAndPrivate) != word) conf_.store(kNowAndPrivate, word);
}

void KernelPath::keep_unicast_private(bool on) {
  conf_.store(kNowAndPrivate, halves(now(), on ? 1 : 0));
}

Beats KernelPath::beats(ShortId neighbour) const {
  const auto beat = std::bit_cast<weft_beat>(beat_.load(neighbour.value()));
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  const auto nanoseconds = static_cast<std::uint64_t>(now.tv_sec) * 1'000'000'000 +
                           static_cast<std::uint64_t>(now.tv_nsec);
  // Units of 2^20 ns.
  const auto age = static_cast<std::uint16_t>(weft_instant(nanoseconds) - beat.at);
  return {.count = beat.count,
          .length = beat.length,
          .stated = beat.stated,
          .age = std::chrono::nanoseconds(std::int64_t{age} << 20)};
}

Traffic KernelPath::traffic(ShortId peer) const {
  return std::bit_cast<Traffic>(traffic_.load(peer.value()));
}

std::optional<ShortId> KernelPath::find(MacAddr mac) const {
  const std::uint64_t key = mac_key(mac);
  const auto found = on_map<weft_mac>(maps_, Map::macs, {MapOperation::look_up, bytes_of(key)});
  return found.empty() ? std::nullopt : ShortId::make(found.front().peer);
}

bool KernelPath::is_local(MacAddr mac) const {
  const std::uint64_t key = mac_key(mac);
  return !on_map<weft_mac>(maps_, Map::own, {MapOperation::look_up, bytes_of(key)}).empty();
}

weft_counters KernelPath::counters() const {
  const std::uint32_t zero = 0;
  const auto each =
      on_map<weft_counters>(maps_, Map::counters, {MapOperation::look_up, bytes_of(zero)});
  weft_counters sum{};
  for (const weft_counters& one : each) {
    for (std::size_t i = 0; i < WEFT_COUNTERS; ++i)
      sum.of[i] += one.of[i];
  }
  return sum;
}

std::vector<std::pair<std::uint64_t, weft_mac>> KernelPath::entries(Map map) const {
  std::vector<std::pair<std::uint64_t, weft_mac>> all;
  for (const MacEntry& entry : on_map<MacEntry>(maps_, map, {MapOperation::list}))
    all.emplace_back(entry.key, entry.value);
  return all;
}

std::vector<SeenMac> KernelPath::macs() const {
  std::vector<SeenMac> seen;
  const auto own = static_cast<std::uint32_t>(conf_.load(kOwnAndPort));
  for (const Map map : {Map::own, Map::macs}) {
    for (const auto& [key, entry] : entries(map)) {
      const auto peer = ShortId::make(map == Map::own ? own : entry.peer);
      const std::chrono::seconds age(now() - entry.stamp);
      if (peer) seen.push_back({.mac = mac_of(key), .peer = *peer, .age = age});
    }
  }
  return seen;
}

std::size_t KernelPath::flows() const {
  return static_cast<std::size_t>(std::ranges::count_if(entries(Map::macs), [&](const auto& entry) {
    const std::uint64_t route = route_.load(entry.second.peer % WEFT_SHORT_IDS);
    return route != 0 && link_.load(route % WEFT_SHORT_IDS) != 0;
  }));
}

void KernelPath::sweep(std::chrono::seconds age_max) {
  for (const Map map : {Map::macs, Map::own}) {
    for (const auto& [key, entry] : entries(map)) {
      if (now() - entry.stamp > static_cast<std::uint64_t>(age_max.count())) {
        on_map(maps_, map, {MapOperation::erase, bytes_of(key)});
      }
    }
  }
}

}  // namespace weft::fastdp
