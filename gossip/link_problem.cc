// SPDX-License-Identifier: Apache-2.0
#include "gossip/link_problem.h"

#include <algorithm>

#include "base/private_address.h"

namespace weft::gossip {
namespace {

// Whether an inbound link has failed in a way that this host's operator should see. A peer that has
// merely gone away dials again if it is alive.
bool is_inbound_failure(LinkEnd end, const EndedLink& link) {
  if (link.unwelcome || (link.stage == LinkStage::established && link.silent)) return false;
  switch (end) {
    case LinkEnd::failed:
    case LinkEnd::at_limit:
      return true;
    case LinkEnd::closed_by_peer:
    case LinkEnd::peer_at_limit:
      return link.stage < LinkStage::admitted;
    case LinkEnd::no_overlay:
      return link.stage < LinkStage::standby;
    case LinkEnd::own_address:
    case LinkEnd::duplicate:
    case LinkEnd::evicted:
    case LinkEnd::abandoned:
    case LinkEnd::spare:
    case LinkEnd::checked:
      break;
  }
  return false;
}

// Another condition says it all.
bool is_told(const LinkStatus& link, const MeshStatus& mesh) {
  if (mesh.revoked && link.cause == LinkCause::revoked) return true;
  return mesh.name_collision && link.cause == LinkCause::name_collision;
}

bool has_failed(const LinkStatus& link, const MeshStatus& mesh) {
  return (link.state == LinkState::failed || link.state == LinkState::retrying) && !link.at_limit &&
         !is_told(link, mesh);
}

bool is_failed_target(const LinkStatus& link, const MeshStatus& mesh) {
  if (link.target.empty() || link.retry_never || !has_failed(link, mesh)) return false;
  return !link.answered || std::ranges::none_of(mesh.links, [&](const LinkStatus& other) {
    return other.link && other.peer == link.peer;
  });
}

bool is_refusal(const LinkStatus& link, const MeshStatus& mesh) {
  if (link.outbound || !has_failed(link, mesh)) return false;
  // Nobody was refused. The dialer may have been switched off, and otherwise reports it itself.
  if (link.hung_up && link.cause == LinkCause::other) return false;
  // A connection to ourselves is refused at both ends. But while another host has our name too, a
  // refused link of that name may be that host's.
  if (link.peer == mesh.name && mesh.colliding_name != mesh.name) return false;
  // A host of another mesh tries a private address once, if one of its peers has it at another
  // site. A host that wants to join this mesh tries again. An encrypted mesh reports a dialer
  // without a password at once, because it may be Weave, for which the message has the remedy.
  const bool of_other_mesh = !mesh.encrypted || link.refused_secret == RefusedSecret::unsure ||
                             link.refused_secret == RefusedSecret::foreign;
  if (link.first_attempt && !link.answered && of_other_mesh && is_private_address(link.address.ip))
    return false;
  // The host that we dial may also dial us, and one condition is enough.
  return std::ranges::none_of(mesh.links, [&](const LinkStatus& other) {
    return other.address.ip == link.address.ip && other.cause == link.cause &&
           is_failed_target(other, mesh);
  });
}

}  // namespace

bool is_listed(const LinkStatus& link, const Whereabouts& peer) {
  if (link.link) return true;
  if (link.outbound && link.target.empty()) return !peer.beside && (link.greeted || !peer.guessed);
  // A host that tells no name there is not that peer, so the target is out of date.
  if (link.outbound) return !peer.peer_connected || (link.greeted && !link.answered);
  if (!is_inbound_failure(link.end, link.ended)) return false;
  // A refusal is forgotten when that host connects. In a partial mesh it may join elsewhere
  // instead, and a member's dial that timed out while we were stalled need not be repeated.
  return link.at_limit || !peer.within_reach || !(peer.partial_mesh || link.hung_up);
}

LinkProblem problem_of(const LinkStatus& link, const MeshStatus& mesh,
                       const Circumstances& around) {
  if (link.state == LinkState::pending) {
    if (!around.overlay_waits || around.spare || around.relayed || around.vanishing)
      return LinkProblem::none;
    return around.just_started ? LinkProblem::not_yet : LinkProblem::pending;
  }
  if (is_failed_target(link, mesh))
    return around.awaited ? LinkProblem::not_yet : LinkProblem::target_unreachable;
  return is_refusal(link, mesh) ? LinkProblem::refused : LinkProblem::none;
}

}  // namespace weft::gossip
