// SPDX-License-Identifier: Apache-2.0
// What weaver.sock serves to root's programs on this host alone: weave-npc announces this host's
// pods and waits for news of others', `weave map` gets the token of the map, and a Docker that
// looks for Weave's plugin is told what to do instead. Requests: README.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/address_mapping.h"
#include "router/io/http.h"
#include "router/peer/pod_news.h"

namespace weft::daemon {

class LocalApi {
 public:
  struct Pods {
    std::function<Result<>(const peer::AnnouncedPod&)> announce;
    std::function<peer::PodNews::News(std::uint64_t since)> news;
    AddressMapping mapping{};
  };
  // This outlives its handler. `map_token` lets a browser see container connections.
  // `rules_view` serves `weave-npc --mesh`.
  explicit LocalApi(Pods pods, std::string map_token = {}, io::HttpHandler rules_view = {})
      : pods_(std::move(pods)),
        map_token_(std::move(map_token)),
        rules_view_(std::move(rules_view)) {}
  LocalApi(const LocalApi&) = delete;
  LocalApi& operator=(const LocalApi&) = delete;

  io::HttpHandler handler();
  // Answers those who wait for news of pods.
  void on_pod_news();

 private:
  struct Waiting {
    std::uint64_t id = 0, since = 0;
    std::shared_ptr<io::HttpExchange> exchange;
  };

  void answer(const std::shared_ptr<io::HttpExchange>& exchange);
  void announce_pod(io::HttpExchange& exchange) const;
  void serve_pods(const std::shared_ptr<io::HttpExchange>& exchange);

  Pods pods_;
  std::string map_token_;
  io::HttpHandler rules_view_;
  std::vector<Waiting> waiting_;
  std::uint64_t last_id_ = 0;
};

}  // namespace weft::daemon
