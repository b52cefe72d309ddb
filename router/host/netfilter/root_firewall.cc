// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/root_firewall.h"

#include <cerrno>

#include "base/os/root_helper.h"

namespace weft::netfilter {
namespace {

using TextLists = std::initializer_list<std::vector<std::string>*>;

constexpr const char* kHelperRefused = "the root helper refused the request";

// The first numbers are the lists' sizes.
os::RootMessage pack_lists(TextLists lists) {
  os::RootMessage out;
  for (const auto* list : lists) {
    out.numbers.push_back(list->size());
    out.texts.insert(out.texts.end(), list->begin(), list->end());
  }
  return out;
}

void unpack_lists(const os::RootMessage& message, TextLists lists) {
  auto size = message.numbers.begin();
  auto text = message.texts.begin();
  for (auto* list : lists) {
    const auto end = text + static_cast<std::ptrdiff_t>(*size++);
    list->assign(text, end);
    text = end;
  }
}

}  // namespace

WeaveRemoved ask_remove_weave(WeavePart part) {
  const os::RootMessage reply =
      os::ask_root(os::RootRequest::remove_weave, {.numbers = {static_cast<std::uint64_t>(part)}});
  if (reply.code != 0) return {.problems = {kHelperRefused}};
  WeaveRemoved out{.rules = reply.numbers[2], .chains = reply.numbers[3], .sets = reply.numbers[4]};
  unpack_lists(reply, {&out.devices, &out.problems});
  return out;
}

os::RootMessage serve_remove_weave(std::string_view bridge, const os::RootMessage& request) {
  if (request.numbers[0] > static_cast<std::uint64_t>(WeavePart::others)) return {.code = EINVAL};
  WeaveRemoved removed = remove_weave(bridge, static_cast<WeavePart>(request.numbers[0]));
  os::RootMessage reply = pack_lists({&removed.devices, &removed.problems});
  reply.numbers.insert(reply.numbers.end(), {removed.rules, removed.chains, removed.sets});
  return reply;
}

Forwarding ask_accept_forwarding(DockerUser docker_user) {
  const os::RootMessage reply = os::ask_root(
      os::RootRequest::accept_forwarding, {.numbers = {static_cast<std::uint64_t>(docker_user)}});
  if (reply.code != 0) return {.problems = {kHelperRefused}};
  Forwarding out;
  unpack_lists(reply, {&out.accepted_in, &out.changed, &out.problems, &out.dropping_outbound});
  return out;
}

os::RootMessage serve_accept_forwarding(std::string_view bridge, const os::RootMessage& request) {
  if (request.numbers[0] > static_cast<std::uint64_t>(DockerUser::filters_mesh))
    return {.code = EINVAL};
  Forwarding now = accept_forwarding(bridge, static_cast<DockerUser>(request.numbers[0]));
  return pack_lists({&now.accepted_in, &now.changed, &now.problems, &now.dropping_outbound});
}

}  // namespace weft::netfilter
