// SPDX-License-Identifier: Apache-2.0
#include "router/health/report_pacer.h"

#include <algorithm>

#include "base/mix.h"

namespace weft::health {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kBucket = seconds(80);
constexpr int kReportsForDetails = 5;
constexpr std::uint64_t kSpreadSteps = 1000;

Duration scaled(std::size_t host_count, Duration per_host, Duration least, Duration most) {
  return std::clamp<Duration>(per_host * static_cast<Duration::rep>(host_count), least, most);
}

// A difference that ends sooner is never sent.
Duration hold_time(std::size_t host_count) {
  return scaled(host_count, milliseconds(50), seconds(2), seconds(30));
}

// While all hosts flap, each receives fewer than seven reports a second, at any size.
Duration report_cost(std::size_t host_count) {
  return scaled(host_count, milliseconds(150), seconds(10), std::chrono::hours(1));
}

// The longest further delay of a new text or container count.
Duration detail_spread(std::size_t host_count) {
  return scaled(host_count * host_count, milliseconds(2), {}, std::chrono::minutes(10));
}

bool has_more(const HostHealth& one, const HostHealth& other) {
  return one.omitted_problems > other.omitted_problems ||
         std::any_of(one.conditions.begin(), one.conditions.end(), [&](const Condition& ours) {
           return std::none_of(
               other.conditions.begin(), other.conditions.end(), [&](const Condition& theirs) {
                 return ours.code == theirs.code && ours.severity == theirs.severity &&
                        ours.subject == theirs.subject;
               });
         });
}

// How many reports the bucket must hold. Good news leaves one for the next problem, so a host that
// flaps is shown as degraded. A new text or container count leaves room for both. Addresses
// are not such a detail, because the host's DNS name waits for them.
int reports_needed(const HostHealth& health, const HostHealth& sent) {
  if (has_more(health, sent)) return health.has_problem() ? 1 : 2;
  return has_more(sent, health) || health.addresses != sent.addresses ? 2 : kReportsForDetails;
}

}  // namespace

Duration check_interval(std::size_t host_count) {
  return scaled(host_count, milliseconds(20), seconds(1), seconds(30));
}

bool ReportPacer::on_check(TimePoint now, const HostHealth& health, std::size_t host_count) {
  const Duration cost = report_cost(host_count);
  if (sent_) {
    if (health == *sent_) {
      differs_since_.reset();
      return false;
    }
    if (!differs_since_) differs_since_ = now;
    const Duration bucket = std::max(kBucket, 2 * cost);
    const Duration held = bucket - std::max(full_at_ - now, Duration::zero());
    const int needed = reports_needed(health, *sent_);
    TimePoint due = *differs_since_ + hold_time(host_count);
    if (needed == kReportsForDetails) {
      due += detail_spread(host_count) / Duration::rep{kSpreadSteps} *
             static_cast<Duration::rep>(mix(seed_) % kSpreadSteps);
    }
    if (now < due || held < std::min(needed * cost, bucket)) return false;
  }
  full_at_ = std::max(full_at_, now) + cost;
  sent_ = health;
  differs_since_.reset();
  return true;
}

}  // namespace weft::health
