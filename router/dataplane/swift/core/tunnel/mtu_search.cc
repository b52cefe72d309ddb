// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/tunnel/mtu_search.h"

#include <algorithm>
#include <array>
#include <utility>

namespace weft::swift {
namespace {

// MTUs of common links: jumbo frames in clouds and data centres, Ethernet, PPPoE, tunnels in
// several layers, and the minimum of IPv6.
constexpr std::array kUsual{65535, 9216, 9001, 9000, 8951, 8500, 4352, 1600, 1500, 1492,
                            1480,  1472, 1460, 1450, 1440, 1420, 1400, 1370, 1280};

}  // namespace

MtuSearch::MtuSearch(int ceiling, Duration check_interval)
    : ceiling_(std::clamp(ceiling, kFloor, kCeilingMax)), check_interval_(check_interval) {}

void MtuSearch::search_above(TimePoint now, int good, int bad) {
  phase_ = Searching{.good = good, .bad = bad, .tried = bad};
  deadline_ = now;
}

void MtuSearch::start(TimePoint now) {
  search_above(now, 0, ceiling_ + 1);
}

void MtuSearch::start_at_ceiling(TimePoint now, Duration round_trip) {
  start(now);
  ceiling_awaited_for_ = kRound + 2 * round_trip;
}

void MtuSearch::stop() {
  phase_ = Idle{};
  deadline_.reset();
}

void MtuSearch::on_echo(TimePoint now, int size) {
  if (std::holds_alternative<Idle>(phase_) || size > ceiling_) return;
  if (auto* settled = std::get_if<Settled>(&phase_)) {
    if (settled->checks > 0 && size >= mtu_) {
      settled->checks = 0;
      deadline_ = now + check_interval_;
    }
  }
  mtu_ = std::max(mtu_, size);
  auto* search = std::get_if<Searching>(&phase_);
  if (search == nullptr) return;
  if (size >= search->bad) search->bad = size + 1;  // it was only late
  if (size >= search->tried) search->rounds = 0;
  search->good = std::max(search->good, size);
  if (search->good == ceiling_) settle(now, search->good);
}

bool MtuSearch::on_too_big(TimePoint now, int size) {
  size = std::max(size, kFloor);
  if (std::holds_alternative<Idle>(phase_)) return false;
  if (size >= mtu_) {
    if (auto* search = std::get_if<Searching>(&phase_)) {
      search->bad = std::clamp(size + 1, search->good + 1, search->bad);
    }
    return false;
  }
  // The kernel reports only the hops that it knows; the path may be narrower still.
  mtu_ = size;
  search_above(now, 0, size + 1);
  return true;
}

void MtuSearch::settle(TimePoint now, int found) {
  first_round_ = false;
  mtu_ = found;
  phase_ = Settled{.search_at = now + kSearchInterval};
  deadline_ = now + check_interval_;
}

bool MtuSearch::between_checks() const {
  const auto* settled = std::get_if<Settled>(&phase_);
  return settled != nullptr && settled->checks == 0 && known();
}

void MtuSearch::hasten(TimePoint now, Duration by) {
  const auto* settled = std::get_if<Settled>(&phase_);
  if (settled != nullptr && settled->checks == 0 && *deadline_ <= now + by) deadline_ = now;
}

void MtuSearch::on_deadline(TimePoint now, std::vector<int>& probes) {
  if (!deadline_ || now < *deadline_) return;
  if (const auto patience = std::exchange(ceiling_awaited_for_, std::nullopt)) {
    deadline_ = now + *patience;
    return probes.push_back(ceiling_);
  }
  if (std::holds_alternative<Searching>(phase_)) return next_round(now, probes);
  check(now, probes);
}

void MtuSearch::next_round(TimePoint now, std::vector<int>& probes) {
  auto& search = std::get<Searching>(phase_);
  if (search.good >= kFloor) {
    first_round_ = false;
    if (search.rounds > 1) mtu_ = std::max(search.good, std::min(mtu_, search.tried - 1));
  }
  if (search.rounds == kTries) {
    search.bad = std::max(search.tried, search.good + 1);
    search.rounds = 0;
  }
  if (search.bad <= kFloor || search.good + kPrecision >= search.bad) {
    return settle(now, search.good);
  }
  ++search.rounds;
  const auto before = static_cast<std::ptrdiff_t>(probes.size());
  add_candidates(search, probes);
  search.tried = *std::min_element(probes.begin() + before, probes.end());
  deadline_ = now + kRound;
}

void MtuSearch::add_candidates(const Searching& search, std::vector<int>& probes) const {
  const std::size_t before = probes.size();
  for (const int size : kUsual) {
    if (size > search.good && size < search.bad) probes.push_back(size);
  }
  if (search.good == 0) probes.push_back(kFloor);
  if (search.bad == ceiling_ + 1 && std::ranges::find(kUsual, ceiling_) == kUsual.end()) {
    probes.push_back(ceiling_);
  }
  if (probes.size() == before) probes.push_back(search.good + (search.bad - search.good) / 2);
}

void MtuSearch::check(TimePoint now, std::vector<int>& probes) {
  auto& settled = std::get<Settled>(phase_);
  if (mtu_ == 0 || settled.checks == kCheckTries) {
    start(now);
    return next_round(now, probes);
  }
  if (settled.checks == 0 && now >= settled.search_at && mtu_ < ceiling_) {
    search_above(now, mtu_, ceiling_ + 1);
    return next_round(now, probes);
  }
  ++settled.checks;
  probes.push_back(mtu_);
  deadline_ = now + kCheckRound;
}

}  // namespace weft::swift
