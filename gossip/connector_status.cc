// SPDX-License-Identifier: Apache-2.0
// How the status shows the targets that are not connected.
#include <utility>

#include "gossip/connector.h"

namespace weft::gossip {
namespace {

LinkState state_of(bool under_way, const std::string& error) {
  if (under_way) return error.empty() ? LinkState::connecting : LinkState::retrying;
  return error.empty() ? LinkState::waiting : LinkState::failed;
}

}  // namespace

std::string Connector::target_text(Endpoint to) const {
  for (const auto& direct : directs_) {
    for (auto address : direct.addresses) {
      if (address == to) return direct.target.text;
    }
  }
  return {};
}

const std::vector<Endpoint>* Connector::addresses_of(const std::string& target) const {
  for (const auto& direct : directs_) {
    if (direct.target.text == target) return &direct.addresses;
  }
  return nullptr;
}

void Connector::report(std::vector<LinkStatus>& out) const {
  for (const auto& [to, candidate] : candidates_) {
    if (candidate.state == State::connected || candidate.state == State::suspended) continue;
    LinkStatus status{.outbound = true, .address = to, .peer = candidate.peer};
    status.error = candidate.error;
    status.cause = candidate.cause;
    status.target = target_text(to);
    status.proxied = !proxy_target(to).empty();
    status.attempts = candidate.attempts;
    status.retry_never = candidate.never_retry;
    status.answered = candidate.answered;
    status.at_limit = candidate.at_limit;
    status.greeted = candidate.greeted;
    status.refused_secret = candidate.refused_secret;
    status.state = state_of(candidate.state == State::attempting, candidate.error);
    const bool waits = candidate.state != State::attempting && !candidate.never_retry;
    if (waits) status.retry = candidate.retry.due;
    out.push_back(std::move(status));
  }
  for (const auto& direct : directs_) {
    if (!direct.addresses.empty()) continue;
    LinkStatus status{.outbound = true, .address = {.port = port_of(direct.target)}};
    status.error = direct.error;
    if (!direct.error.empty()) status.cause = LinkCause::unresolved;
    status.target = direct.target.text;
    status.attempts = direct.attempts;
    status.state = state_of(direct.resolving, direct.error);
    if (!direct.resolving) status.retry = direct.retry.due;
    out.push_back(std::move(status));
  }
}

}  // namespace weft::gossip
