// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/mesh_news.h"

#include <utility>

#include "plugin/npc/core/announced_pods.h"

namespace weft::npc {
namespace {

constexpr Duration kAskWeaverAgain = std::chrono::seconds(1);
constexpr Duration kAnnounceWithin = std::chrono::seconds(5);
// Weaver may start after us, or be exchanged: that is worth no warning.
constexpr Duration kWeaverPatience = std::chrono::seconds(60);

}  // namespace

MeshNews::MeshNews(io::EventLoop& loop, const std::string& socket, kube::Log log,
                   std::function<void(const Announcement&)> on_announced)
    : loop_(loop),
      socket_(socket),
      log_(std::move(log)),
      on_announced_(std::move(on_announced)),
      caller_(loop, {.server = io::UnixPath{socket}, .filter = {}}),
      again_(loop, [this] { ask(); }) {
  ask();
}

void MeshNews::announce(const Announcement& pod) {
  HttpCall call{.method = "POST", .target = "/pods"};
  call.form = {{"uid", pod.pod.uid}, {"namespace", pod.pod.name_space}, {"name", pod.pod.name}};
  for (const IpAddr& address : pod.addresses)
    call.form.emplace_back("address", address.text());
  call.timeout = kAnnounceWithin;
  // A failure is noticed by ask(), too. A refusal means that another IPAM gave the address.
  caller_.start({.what = std::move(call)},
                {.on_response =
                     [this, key = pod.pod.key()](const HttpResponse& answer) {
                       if (answer.status < 300) return;
                       log_(kube::line(LogLevel::debug, "mesh",
                                       "pod " + key + " is not announced: " + answer.body));
                     },
                 .on_open = {},
                 .on_bytes = {},
                 .on_end = {},
                 .on_failure =
                     [](const Failure&) {
                     }});
}

void MeshNews::ask() {
  HttpCall call{.target = "/pods?family=all" + (since_.empty() ? "" : "&since=" + since_)};
  call.body_max = kAnnouncedPodsTextMax;
  call.timeout = std::nullopt;  // until there is news
  caller_.start({.what = std::move(call)},
                {.on_response = [this](const HttpResponse& answer) { on_answer(answer); },
                 .on_open = {},
                 .on_bytes = {},
                 .on_end = {},
                 .on_failure =
                     [this](const Failure& why) {
                       on_failure(to_string(why.cause));
                     }});
}

void MeshNews::on_answer(const HttpResponse& answer) {
  const auto news = answer.status == 200
                        ? parse_announced_pods(answer.body)
                        : Error{Errc::refused, 0,
                                "it does not serve pod announcements and may be an older version"};
  if (!news) return on_failure(to_string(news.error()));
  silent_since_.reset();
  warned_ = false;
  since_ = news->next;
  for (const Announcement& pod : news->pods)
    on_announced_(pod);
  ask();
}

void MeshNews::on_failure(const std::string& why) {
  since_.clear();  // another run of weaver counts from the start
  again_.arm(loop_.now() + kAskWeaverAgain);
  if (!silent_since_) silent_since_ = loop_.now();
  if (loop_.now() < *silent_since_ + kWeaverPatience || std::exchange(warned_, true)) return;
  log_(kube::line(LogLevel::warning, "mesh",
                  "weaver at " + socket_ + ": " + why +
                      "; new pods on other nodes are learned only from the API server, which takes "
                      "seconds longer"));
}

}  // namespace weft::npc
