// SPDX-License-Identifier: Apache-2.0
// The CPU time that direct paths cost a host, up to their limit. One data plane talks to many
// simulated hosts under a virtual clock; system calls and the encryption of probes are left out.
#include <chrono>
#include <cstdio>
#include <ctime>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "router/dataplane/dataplane.h"

namespace weft::test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kDirectPort = 45000;
constexpr std::size_t kHub = 0;
// All keys are renewed once in this time.
constexpr std::chrono::seconds kRekeyInterval{120};

PeerName name_of(std::size_t host) {
  return PeerName::from_u48(0x7a0000000001U + host);
}
std::size_t host_of(PeerName name) {
  return name.value() - name_of(0).value();
}
Endpoint address_of(std::size_t host) {
  return {*IpAddr::parse("2001:db8::" + std::to_string(host + 1)), kDirectPort};
}

struct Meter {
  double seconds = 0;
  std::size_t calls = 0;

  template <class Work>
  void time(Work work) {
    const double before = cpu_seconds();
    work();
    seconds += cpu_seconds() - before;
    ++calls;
  }
  static double cpu_seconds() {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
  }
};

class Star {
 public:
  explicit Star(std::size_t count) : spokes_(count + 1) {
    hub_.enable_swift({.aeads = crypto::usable_aeads(),
                       .stream_ports = {40000},
                       .host_key = &key_,
                       .direct_port = kDirectPort,
                       .families = {.ipv4 = true, .ipv6 = true}},
                      rng_);
    hub_.on_global_address(address_of(kHub).ip);
    dataplane::Routes routes;
    std::map<PeerName, gossip::Signer> hosts;
    for (std::size_t host = 1; host <= count; ++host) {
      routes.unicast[name_of(host)] = name_of(count + 1);
      routes.broadcast_hops[name_of(host)];
      hosts[name_of(host)] = signer(add_spoke(host));
    }
    hub_.on_routes(std::move(routes));
    hub_.on_pairing_hosts(std::move(hosts));
  }

  void send_first_frame(std::size_t host) {
    const Bytes frame(60);
    at_hub([&](auto& out) {
      hub_.on_frame_for_control(
          now_, {.bytes = frame, .hand = swift::Hand::for_keys, .destination = name_of(host)}, {},
          out);
    });
    run_for(10ms);
  }
  // What the packet workers report of a host that gets frames.
  void use(std::size_t host) {
    for (const swift::TunnelSpec& keys : spokes_[host].pairs->spec()) {
      if (keys.send_epoch == spokes_[host].used_epoch) continue;
      spokes_[host].used_epoch = keys.send_epoch;
      to_hub(swift::FirstFrame{.tunnel = keys.peer_index, .epoch = *keys.send_epoch});
      to_spoke(host, swift::FirstFrame{.tunnel = keys.index, .epoch = *keys.send_epoch});
    }
    to_hub(overlay::InUse{.peer = name_of(host), .own = true});
  }

  void run_for(Duration time) {
    const TimePoint end = now_ + time;
    for (;;) {
      for (; !queue_.empty(); queue_.pop_front())
        queue_.front()();
      const auto hub_due = hub_.next_deadline();
      const auto due = due_.empty() ? hub_due : earliest(hub_due, due_.begin()->first);
      if (!due || *due > end) break;
      now_ = std::max(now_, *due);
      if (due == hub_due) {
        at_hub([&](auto& out) { hub_.on_deadline(now_, out); });
      } else {
        at_spoke(due_.begin()->second,
                 [&](auto& pairs, auto& out) { pairs.on_deadline(now_, out); });
      }
    }
    now_ = end;
  }

  std::size_t paths() const {
    const auto all = hub_.relayed();
    return static_cast<std::size_t>(
        std::ranges::count_if(all, [](const auto& host) { return host.direct.has_value(); }));
  }

  struct Costs {
    Meter control, worker;
    std::size_t packets = 0;
  } costs;

 private:
  struct Spoke {
    std::unique_ptr<crypto::HostKeyPair> key;
    std::unique_ptr<swift::Pairs> pairs;
    std::uint64_t version = 0;
    std::uint32_t index = 0, hub_index = 0;
    std::optional<std::uint32_t> used_epoch;
    std::optional<TimePoint> due;
  };

  static gossip::Signer signer(const crypto::HostKeyPair& key) {
    return {.key = key.public_key(),
            .abilities = gossip::Signer::kPairs | gossip::Signer::kDirectPaths};
  }
  const crypto::HostKeyPair& add_spoke(std::size_t host) {
    Spoke& spoke = spokes_[host];
    spoke.key = std::make_unique<crypto::HostKeyPair>(crypto::HostKeyPair::generate(rng_));
    const swift::Pairs::Direct direct{
        .port = kDirectPort, .stream_ports = {40000}, .families = {.ipv4 = true, .ipv6 = true}};
    spoke.pairs =
        std::make_unique<swift::Pairs>(swift::Pairs::Config{.us = name_of(host),
                                                            .host = spoke.key.get(),
                                                            .aeads = crypto::usable_aeads(),
                                                            .direct = direct},
                                       rng_);
    spoke.pairs->set_hosts({{name_of(kHub), signer(key_)}});
    return *spoke.key;
  }

  void to_hub(swift::Event event) {
    queue_.emplace_back(
        [this, event] { at_hub([&](auto& out) { hub_.on_swift_event(now_, event, out); }); });
  }
  void to_spoke(std::size_t host, swift::Event event) {
    later_at_spoke(host,
                   [this, event](auto& pairs, auto& out) { pairs.on_event(now_, event, out); });
  }
  using SpokeInput = std::function<void(swift::Pairs&, swift::Pairs::Effects&)>;
  void later_at_spoke(std::size_t host, const SpokeInput& input) {
    queue_.emplace_back([this, host, input] { at_spoke(host, input); });
  }

  void at_hub(const std::function<void(dataplane::Output&)>& input) {
    costs.control.time([&] {
      out_.clear();
      input(out_);
      hub_.flush(now_, out_);
      static_cast<void>(hub_.next_deadline());
    });
    if (out_.spec) {
      costs.worker.time([&] { worker_.apply(*out_.spec); });
      queue_.emplace_back([this, version = out_.spec->version] {
        at_hub([&](auto& out) { hub_.on_spec_applied(now_, version, out); });
      });
    }
    for (const auto& message : out_.pair_messages) {
      later_at_spoke(host_of(message.to), [this, message](auto& pairs, auto& out) {
        pairs.on_message(now_, name_of(kHub), message.payload, out);
      });
    }
    costs.packets += out_.probes.size();
    for (const auto& probe : out_.probes) {
      const std::size_t host = by_hub_index_.at(probe.tunnel);
      to_spoke(host,
               swift::ProbeReceived{
                   .tunnel = spokes_[host].index, .from = address_of(kHub), .probe = probe.probe});
    }
    for (const auto& [pair, candidates] : out_.namings) {
      const std::size_t host = by_hub_index_.at(pair);
      to_spoke(host, swift::CandidatesReceived{spokes_[host].index, candidates});
    }
  }

  void at_spoke(std::size_t host, const SpokeInput& input) {
    Spoke& spoke = spokes_[host];
    swift::Pairs::Effects out;
    input(*spoke.pairs, out);
    if (out.look) spoke.pairs->on_asked(now_, 0, {address_of(host).ip}, out);
    while (std::exchange(out.spec_changed, false)) {
      for (const swift::TunnelSpec& keys : spoke.pairs->spec()) {
        spoke.index = keys.index;
        spoke.hub_index = keys.peer_index;
        by_hub_index_[keys.peer_index] = host;
      }
      spoke.pairs->on_published(++spoke.version);
      spoke.pairs->on_applied(now_, spoke.version, out);
    }
    for (const auto& message : out.messages) {
      queue_.emplace_back([this, host, message] {
        at_hub([&](auto& to) { hub_.on_pair_message(now_, name_of(host), message.payload, to); });
      });
    }
    for (const auto& naming : out.namings)
      to_hub(swift::CandidatesReceived{spoke.hub_index, naming.candidates});
    for (const auto& probe : out.probes) {
      to_hub(swift::ProbeReceived{
          .tunnel = spoke.hub_index, .from = address_of(host), .probe = probe.probe.probe});
    }
    if (spoke.due) due_.erase({*spoke.due, host});
    spoke.due = spoke.pairs->next_deadline();
    if (spoke.due) due_.emplace(*spoke.due, host);
  }

  SeededRng rng_{1};
  TimePoint now_{1h};
  crypto::HostKeyPair key_ = crypto::HostKeyPair::generate(rng_);
  dataplane::Dataplane hub_{{.name = name_of(kHub)}};
  dataplane::Output out_;
  swift::Forwarder worker_{{.us = name_of(kHub)}};
  std::vector<Spoke> spokes_;  // by host; the hub's is unused
  std::map<std::uint32_t, std::size_t> by_hub_index_;
  std::set<std::pair<TimePoint, std::size_t>> due_;
  std::deque<std::function<void()>> queue_;
};

void print_row(Star& star, const char* state, Duration time) {
  const Star::Costs costs = std::exchange(star.costs, {});
  const double seconds = std::chrono::duration<double>(time).count();
  std::printf("| %zu | %s | %.0f | %.2f | %.1f | %.1f | %.2f |\n", star.paths(), state,
              static_cast<double>(costs.packets) / seconds, 1e3 * costs.control.seconds / seconds,
              1e6 * costs.control.seconds / static_cast<double>(costs.control.calls),
              static_cast<double>(costs.worker.calls) / seconds,
              1e3 * costs.worker.seconds / seconds);
  std::fflush(stdout);
}

void measure(std::size_t count) {
  Star star(count);
  for (std::size_t host = 1; host <= count; ++host) {
    star.send_first_frame(host);
    star.use(host);
  }
  print_row(star, "100 new ones a second", 10ms * static_cast<int>(count));
  for (int round = 0; round < kRekeyInterval / 5s; ++round) {
    for (std::size_t host = 1; host <= count; ++host)
      star.use(host);
    star.run_for(5s);
  }
  print_row(star, "in use", kRekeyInterval);
  star.run_for(35s);
  star.costs = {};
  star.run_for(30s);
  print_row(star, "resting", 30s);
}

}  // namespace
}  // namespace weft::test

int main() {
  std::puts(
      "| paths | state | packets/s | control thread, ms/s | per event, µs | snapshots/s | "
      "worker, ms/s |\n|---|---|---|---|---|---|---|");
  for (const std::size_t count : {std::size_t{128}, weft::swift::Pairs::kPathsMax})
    weft::test::measure(count);
}
