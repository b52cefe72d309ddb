// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/sleeve/path_mtu.h"

#include <algorithm>
#include <utility>

#include "router/dataplane/sleeve/wire.h"

namespace weft::sleeve {

// Rounds of the last test in a row without a result, after which the MTU stays.
constexpr int kInconclusiveMax = 32;

static_assert(PathMtu::kWitnessMin + PathMtu::kWitnessSizes <= PathMtu::kMin);

PathMtu::PathMtu(std::size_t packet_overhead, Family family)
    : ip_udp_size_(ip_udp_size(family)),
      overhead_(
          static_cast<int>(ip_udp_size_ + packet_overhead + kFrameHeaderSize + kEthernetSize)) {}

void PathMtu::on_path_mtu(TimePoint now, int path_mtu) {
  const int limit = std::max(std::clamp(path_mtu, 0, kUnknown) - overhead_, kMin);
  if (!searching() || limit < std::max(mtu_, candidate_)) {
    mtu_ = std::min(mtu_, limit);
    start(now, limit);
  } else if (candidate_ == mtu_) {
    bad_ = limit + 1;  // the search has only begun, and may still go upwards
  }
}

bool PathMtu::on_verified(TimePoint now, int size) {
  if (!searching()) return false;
  if (size == candidate_) {
    good_ = candidate_;
    return search(now);
  }
  if (last_test_) {
    // Each round has witnesses of another size, and counts only if all of them arrive.
    if (size > good_ || size <= good_ - kWitnessSizes) return false;
    answered_count_ = std::exchange(answered_size_, size) == size ? answered_count_ + 1 : 1;
    if (answered_count_ != witness_count()) return false;
  } else if (size != witness()) {
    return false;
  }
  // A round with many witnesses takes longer, and proves more.
  losses_ += std::max(1, witness_count() / 2);
  if (losses_ >= kLossesPerCandidate) {
    bad_ = std::min(bad_, candidate_);
    return search(now);
  }
  doublings_ = 0;
  deadline_ = earliest(deadline_, now + kRetryInterval * witness_count());
  return false;
}

bool PathMtu::on_use(TimePoint now) {
  if (deadline_ || mtu_ == kUnknown) return false;
  deadline_ = std::max(now, settled_at_ + kCheckInterval);
  return true;
}

void PathMtu::on_deadline(TimePoint now) {
  if (!deadline_ || now < *deadline_) return;
  if (!searching()) return start(now, mtu_);
  if (last_test_ && doublings_ == kInconclusiveMax) return settle(now, mtu_);
  if (last_test_) witness_offset_ = (witness_offset_ + 1) % kWitnessSizes;
  test_due_ = true;
  witnesses_due_ = witness_count();
  const int doublings = std::min(doublings_, last_test_ ? 2 : kDoublingsMax);
  deadline_ = now + (kRetryInterval * witness_count() * (1 << doublings));
  doublings_ = std::min(doublings_ + 1, kInconclusiveMax);
}

std::optional<int> PathMtu::take_test() {
  if (std::exchange(test_due_, false)) return candidate_;
  if (witnesses_due_ == 0) return std::nullopt;
  --witnesses_due_;
  return witness();
}

int PathMtu::witness_count() const {
  constexpr int kWitnessesMax = 8;
  return last_test_ ? std::min(candidate_ / good_ + 1, kWitnessesMax) : 1;
}

std::size_t PathMtu::max_payload() const {
  if (mtu_ == kUnknown) return kUdpPayloadMax;
  return static_cast<std::size_t>(mtu_ + overhead_) - ip_udp_size_;
}

void PathMtu::start(TimePoint now, int limit) {
  good_ = kMin;
  bad_ = limit + 1;
  try_candidate(now, mtu_);
}

void PathMtu::try_candidate(TimePoint now, int candidate) {
  candidate_ = candidate;
  witness_offset_ = (witness_offset_ + 1) % kWitnessSizes;
  losses_ = doublings_ = 0;
  test_due_ = true;
  last_test_ = false;
  witnesses_due_ = answered_size_ = 0;
  deadline_ = now + kRetryInterval;
}

// The MTU changes only at the end: containers remember a lower one for ten minutes.
bool PathMtu::search(TimePoint now) {
  if (good_ + 1 < bad_) {
    try_candidate(now, (good_ + bad_) / 2);
    return false;
  }
  // A full queue drops large packets more often than small ones, so the old MTU gets another try.
  if (good_ < mtu_ && !last_test_) {
    try_candidate(now, mtu_);
    last_test_ = true;
    return false;
  }
  settle(now, good_);
  return true;
}

void PathMtu::settle(TimePoint now, int mtu) {
  mtu_ = mtu;
  candidate_ = 0;
  test_due_ = false;
  witnesses_due_ = 0;
  settled_at_ = now;
  deadline_.reset();
}

}  // namespace weft::sleeve
