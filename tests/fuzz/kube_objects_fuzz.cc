// SPDX-License-Identifier: Apache-2.0
// An API object, and the records that agents keep in the ConfigMap: what is read stays within its
// limits, and a record that was read is the same after it was written.

#include <algorithm>
#include <array>

#include "base/ensure.h"
#include "plugin/kube/core/exported_services.h"
#include "plugin/kube/core/lean_json.h"
#include "plugin/kube/core/objects.h"
#include "plugin/kube/core/peer_list.h"
#include "plugin/kube/core/replacement.h"
#include "plugin/kube/core/seed.h"
#include "tests/fuzz/input.h"

namespace kube_objects_fuzz {

using namespace weft;
using namespace weft::kube;

namespace {

const Cidr kRange = *Cidr::parse("10.32.0.0/12");

void check_records(Json object) {
  auto list = read_peer_list(object);
  if (list) {
    const std::string_view shortest = R"({"PeerName":"x"})";
    ensure(list->peers.size() * shortest.size() <= kAnnotationsMax, "a list longer than its text");
    Json copy = object;
    write_peer_list(copy, *list);
    auto again = read_peer_list(copy);
    ensure(again && again->peers.size() == list->peers.size(), "a list that changes when written");
    static_cast<void>(take_lock(copy, *list, "x", "me"));
    static_cast<void>(forget_listed(copy, *list, "x"));
    ensure(!lock_holder(copy, "x"), "a lock that outlives what it locks");
  }
  auto seed = read_seed(object, kRange);
  if (!seed || !*seed) return;
  ensure((*seed)->peers.size() <= kSeedPeersMax, "a seed over its limit");
  write_seed(object, kRange, **seed);
  ensure(*read_seed(object, kRange) == *seed, "a seed that changes when written");
}

// Leaving a field out changes nothing else.
void check_lean(std::string_view text, Json whole) {
  constexpr std::array<std::string_view, 1> kFields{"metadata.name"};
  auto lean = parse_lean(text, kObjectTextMax, {.fields = kFields});
  ensure(lean.has_value(), "JSON that is refused");
  for (Json* object : {&whole, &*lean})
    object_in(*object, "metadata").erase("name");
  ensure(*lean == whole, "another field has changed");
}

}  // namespace

extern "C" int fuzz_kube_objects(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = as_text(fuzz::view(data, size));
  ensure(!refusal_text(500, text).empty(), "a refusal without words");
  auto object = parse_json_object(text, json_limits(kObjectTextMax));
  if (!object) return 0;
  check_lean(text, *object);
  if (auto node = parse_node(*object)) {
    ensure(node->meta.name.size() <= kNameMax, "a name over its limit");
    ensure(node->internal_ips.size() <= kAddressesMax, "addresses over their limit");
  }
  if (auto lease = parse_lease(*object)) {
    ensure(!lease->duration || lease->duration->count() >= 0, "a lease that ended before it began");
  }
  ExportedServices services("n1");
  services.on_slice("key", *object);
  services.on_service("key", *object);
  const std::string lines = services.endpoints();
  ensure(std::ranges::count(lines, ' ') == std::ranges::count(lines, '\n'), "a broken line");
  static_cast<void>(parse_status(*object));
  static_cast<void>(is_being_replaced({}, {.status = kOk, .body = std::string(text)}));
  check_records(std::move(*object));
  return 0;
}

}  // namespace kube_objects_fuzz
