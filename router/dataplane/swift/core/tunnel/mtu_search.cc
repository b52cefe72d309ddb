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
constexpr int kEthernetMtu = 1500;
// Smaller than the floor, and than the 512 bytes at which some firewalls cut UDP off.
constexpr int kControlSize = 384;
// Enough for a jumbo frame, and below the rate at which the other end answers.
constexpr int kControlsMax = 24;

}  // namespace

MtuSearch::MtuSearch(int ceiling) : ceiling_(std::clamp(ceiling, kFloor, kCeilingMax)) {}

void MtuSearch::set_ceiling(int ceiling) {
  ceiling_ = std::clamp(ceiling, std::max(kFloor, mtu_), kCeilingMax);
}

void MtuSearch::search_between(TimePoint now, int good, int top) {
  phase_ = Searching{.good = good, .bad = top + 1, .top = top};
  trial_ = {};
  deadline_ = now;
}

void MtuSearch::start(TimePoint now) {
  search_between(now, 0, ceiling_);
}

void MtuSearch::start_at_ceiling(TimePoint now, Duration round_trip) {
  start(now);
  ceiling_awaited_for_ = ProbeTrial::kRound + 2 * round_trip;
}

void MtuSearch::stop() {
  phase_ = Idle{};
  trial_ = {};
  deadline_.reset();
  confirm();
}

void MtuSearch::confirm() {
  unconfirmed_since_.reset();
  starved_ = false;
}

void MtuSearch::on_echo(TimePoint now, int size) {
  if (std::holds_alternative<Idle>(phase_) || size > ceiling_) return;
  mtu_ = std::max(mtu_, size);
  if (size == mtu_) confirm();
  if (auto* settled = std::get_if<Settled>(&phase_)) {
    if (size < mtu_ || !std::exchange(settled->checking, false)) return;
    trial_ = {};
    deadline_ = now + kCheckInterval;
    return;
  }
  auto& search = std::get<Searching>(phase_);
  if (size >= search.bad) search.bad = search.top + 1;  // it was only late
  search.good = std::max(search.good, size);
  if (search.good >= search.top) return settle(now, search.good);
  if (search.tried == 0 || size < search.tried) return;
  trial_ = {};
  deadline_ = now;
}

void MtuSearch::on_control(TimePoint now, TimePoint sent) {
  if (!trial_.on_control(sent)) return;
  deadline_ = trial_.next_round();
  auto* search = std::get_if<Searching>(&phase_);
  if (search == nullptr) {
    if (trial_.losses() == kCheckTries) start(now);
    return;
  }
  if (search->tried <= search->good + kPrecision) first_round_ = false;
  if (trial_.losses() < kTries) return;
  search->bad = std::min(search->bad, search->tried);
  trial_ = {};
  deadline_ = now;
}

bool MtuSearch::on_too_big(TimePoint now, int size) {
  size = std::max(size, kFloor);
  if (std::holds_alternative<Idle>(phase_)) return false;
  if (size >= mtu_) {
    if (auto* search = std::get_if<Searching>(&phase_)) {
      search->top = std::min(search->top, size);
      search->bad = std::min(search->bad, size + 1);
    }
    return false;
  }
  // The kernel reports only the hops that it knows; the path may be narrower still.
  mtu_ = size;
  search_between(now, 0, size);
  return true;
}

void MtuSearch::settle(TimePoint now, int found) {
  first_round_ = false;
  mtu_ = found;
  confirm();
  phase_ = Settled{.search_at = now + kSearchInterval};
  trial_ = {};
  deadline_ = now + kCheckInterval;
}

bool MtuSearch::between_checks() const {
  const auto* settled = std::get_if<Settled>(&phase_);
  return settled != nullptr && !settled->checking && known();
}

void MtuSearch::hasten(TimePoint now, Duration by) {
  if (between_checks() && *deadline_ <= now + by) deadline_ = now;
}

ProbeRound MtuSearch::on_deadline(TimePoint now, Duration round_trip) {
  if (!deadline_ || now < *deadline_) return {};
  starved_ = unconfirmed_since_ && now - *unconfirmed_since_ >= kStarvedAfter;
  if (const auto patience = std::exchange(ceiling_awaited_for_, std::nullopt)) {
    deadline_ = now + *patience;
    return {.sizes = {ceiling_}};
  }
  return std::holds_alternative<Searching>(phase_) ? next_round(now) : check(now, round_trip);
}

ProbeRound MtuSearch::next_round(TimePoint now) {
  auto& search = std::get<Searching>(phase_);
  if (!std::exchange(search.began, true)) {
    ProbeRound round{.sizes = {search.top}};
    for (const int size : kUsual) {
      if (size > search.good && size < search.top) round.sizes.push_back(size);
    }
    if (search.good == 0) round.sizes.push_back(kFloor);
    deadline_ = now + ProbeTrial::kRound;
    return round;
  }
  if (search.bad <= kFloor || search.good + kPrecision >= search.bad) {
    settle(now, search.good);
    return {};
  }
  const int size = next_candidate(search);
  if (std::exchange(search.tried, size) != size) trial_ = {};
  ProbeRound round = try_size(now, size);
  if (!trial_.congested() || (search.good == 0 && !known())) return round;
  // The search cannot finish now. Keep the MTU, or assume the usual one, and let the checks test
  // it.
  const int assumed = known() ? mtu_ : std::max(search.good, kEthernetMtu);
  settle(now, std::min(assumed, search.bad - 1));
  return {};
}

int MtuSearch::next_candidate(const Searching& search) {
  if (search.good == 0) return kFloor;
  // Most paths have exactly a usual size, which one trial then proves.
  if (std::ranges::count(kUsual, search.good) != 0) return search.good + kPrecision;
  const int usual =
      *std::find_if(kUsual.rbegin(), kUsual.rend(), [&](int size) { return size > search.good; });
  const int next = std::min(usual, search.top);
  return next < search.bad ? next : search.good + (search.bad - search.good) / 2;
}

ProbeRound MtuSearch::try_size(TimePoint now, int size) {
  const int controls = std::min((size + kControlSize - 1) / kControlSize, kControlsMax);
  trial_.on_round(now, controls);
  deadline_ = trial_.next_round();
  return {.sizes = {size}, .control_size = kControlSize, .controls = controls};
}

ProbeRound MtuSearch::check(TimePoint now, Duration round_trip) {
  auto& settled = std::get<Settled>(phase_);
  if (settled.checking) return try_size(now, mtu_);
  if (mtu_ == 0 || (now >= settled.search_at && mtu_ < ceiling_)) {
    search_between(now, mtu_, ceiling_);
    return next_round(now);
  }
  settled.checking = true;
  unconfirmed_since_ = now;
  deadline_ = now + kCheckRound + round_trip;
  return {.sizes = {mtu_}};
}

}  // namespace weft::swift
