// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/policy_client.h"

#include <algorithm>
#include <thread>

#include "base/text.h"

namespace weft::cni {

namespace {

constexpr unsigned kDone = 200;
constexpr std::uint64_t kWhyMax = 64 * 1024;
// Pause between attempts while weave-npc is away: a restart takes less than a second.
constexpr Duration kPause = std::chrono::milliseconds(100);
constexpr const char* kRemedy =
    "see the log of the weave-npc container in this node's weave-net pod";

}  // namespace

Result<void, Failure> PolicyClient::ask(HttpCall call) const {
  call.body_max = kWhyMax;
  auto reply = io::fetch(address_, call);
  if (!reply) {
    return Failure{"weave-npc does not answer at " + address_.text() + ": " +
                   to_string(reply.error())};
  }
  if (reply->status == kDone) return {};
  std::string why(trim(reply->body));
  std::replace(why.begin(), why.end(), '\n', ' ');
  return Failure{why.empty() ? "weave-npc responded with status " + std::to_string(reply->status)
                             : why};
}

Result<void, Fault> PolicyClient::enforce(const PolicyPod& pod) const {
  HttpCall call;
  call.method = "POST";
  call.target = "/pod";
  call.form = {
      {"namespace", pod.name_space}, {"name", pod.name}, {"uid", pod.uid}, {"link", pod.host_link}};
  for (const IpAddr& address : pod.addresses)
    call.form.emplace_back("address", address.text());
  if (pod.router) call.form.emplace_back("router", "true");
  const Deadline deadline(timeouts_.policy);
  while (true) {
    call.timeout = deadline.left(timeouts_.policy);
    const auto done = ask(call);
    if (done) return {};
    if (deadline.passed()) {
      return Fault{FaultCode::try_again,
                   "NetworkPolicy for " + pod.name_space + "/" + pod.name +
                       " is not ready: " + done.error().text,
                   kRemedy};
    }
    std::this_thread::sleep_for(deadline.left(kPause));
  }
}

void PolicyClient::withdraw(const std::string& host_link) const {
  HttpCall call;
  call.method = "DELETE";
  call.target = "/pod";
  call.form = {{"link", host_link}};
  call.timeout = timeouts_.policy_goodbye;
  static_cast<void>(ask(std::move(call)));
}

}  // namespace weft::cni
