// SPDX-License-Identifier: Apache-2.0
// The control thread's part in source address validation, while access rules are enforced.
#include "router/dataplane/dataplane.h"
#include "router/dataplane/packet/headers.h"

namespace weft::dataplane {

void Dataplane::on_sources(std::shared_ptr<const overlay::SourceCheck> check) {
  false_claims_.on_sources(check.get());
  forwarding_.check_sources(std::move(check));
  spec_changed_ |= swift_.has_value();
}

void Dataplane::announce(PeerName host, ByteView frame, Output& out) {
  const auto& check = forwarding_.sources();
  if (!check || check->is_local(packet::source_mac(frame))) return;
  inject(now_, {.inject = true, .flood = true, .source = host}, frame, out);
}

void Dataplane::on_false_claim(TimePoint now, const overlay::FalseClaim& claim) {
  // A packet worker may have judged by the previous reports.
  const auto& check = forwarding_.sources();
  if (check && check->is_barred(claim.host, claim.address)) false_claims_.on_claim(now, claim);
}

}  // namespace weft::dataplane
