// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/announced_pods.h"

#include "base/text.h"
#include "plugin/kube/core/json_text.h"
#include "plugin/npc/core/objects.h"

namespace weft::npc {
namespace {

// Without a UID an announcement would fit any pod of that name.
Result<Announcement> parse_announced_pod(const kube::Json& object) {
  Announcement out{.pod = {.name_space = kube::text_of(object, "namespace"),
                           .name = kube::text_of(object, "name"),
                           .uid = kube::text_of(object, "uid")},
                   .addresses = {}};
  const kube::Json* addresses = kube::member(object, "addresses");
  const bool listed = addresses != nullptr && addresses->is_array() && !addresses->empty() &&
                      addresses->size() <= kPodAddressesMax;
  if (out.pod.name_space.empty() || out.pod.name.empty() || out.pod.uid.empty() || !listed) {
    return Error{Errc::bad_value, 0, "an announcement names no pod or no address"};
  }
  for (const kube::Json& text : *addresses) {
    const auto address = text.is_string() ? IpAddr::parse(text.get<std::string>()) : std::nullopt;
    if (!address) return Error{Errc::bad_value, 0, "an announced address is not an IP address"};
    out.addresses.push_back(*address);
  }
  return out;
}

}  // namespace

Result<AnnouncedPods> parse_announced_pods(std::string_view text) {
  const auto object = parse_json_object(text, kube::json_limits(kAnnouncedPodsTextMax));
  if (!object) return object.error();
  AnnouncedPods out{.next = kube::text_of(*object, "next"), .pods = {}};
  const kube::Json* pods = kube::member(*object, "pods");
  if (!parse_u64(out.next) || pods == nullptr || !pods->is_array()) {
    return Error{Errc::bad_value, 0, "this is not a list of pod announcements"};
  }
  if (pods->size() > kAnnouncedPodsMax) {
    return Error{Errc::too_large, 0, "too many pods are announced"};
  }
  for (const kube::Json& each : *pods) {
    auto pod = parse_announced_pod(each);
    if (!pod) return pod.error();
    out.pods.push_back(std::move(*pod));
  }
  return out;
}

}  // namespace weft::npc
