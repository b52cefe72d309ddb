// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_watch.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "router/daemon/control/log.h"

namespace weft::daemon {
namespace {

constexpr std::size_t kAskedMax = 4;
// Containers outside the mesh matter only for advice, and a build host may have very many.
constexpr std::size_t kOthersMax = 512;
constexpr Duration kDockerPause = std::chrono::seconds(2);
constexpr Duration kPauseAfterFailure = std::chrono::seconds(15);
constexpr unsigned kDockerOk = 200, kDockerNotFound = 404;

// Paths without a version mean the newest that this Docker has; it may refuse any older one.
io::HttpCaller::Call docker_call(const std::string& target) {
  return {.what = {.method = "GET",
                   .target = target,
                   .headers = {},
                   .form = {},
                   .body = {},
                   .body_max = kDockerAnswerMax}};
}

}  // namespace

DockerWatch::DockerWatch(Parts parts)
    : parts_(std::move(parts)),
      docker_(parts_.loop, {.server = io::UnixPath{parts_.api}, .filter = {}}),
      again_(parts_.loop, [this] { listen(); }) {
  listen();
}

DockerWatch::~DockerWatch() = default;

bool DockerWatch::keep_running_only(const std::set<Ipv4Addr>& in_use) {
  bool changed = false;
  for (auto& [id, container] : state_.containers) {
    const std::vector<IpAddr>& running = container.running_addresses;
    if (running.empty() || in_use.contains(running.front().last_32_bits())) continue;
    container = {.name = container.name, .addresses = container.addresses, .names = {}};
    changed = true;
  }
  return changed;
}

void DockerWatch::listen() {
  docker_.cancel(stream_);
  if (parts_.is_stopped && parts_.is_stopped()) return on_lost("dockerd is not running");
  io::HttpCaller::Call events = docker_call(docker_events_target());
  events.stream = true;
  events.what.timeout.reset();  // nothing may happen for days
  events_ = {};
  const auto on_open = [this](const HttpResponse& answer) {
    if (answer.status != kDockerOk) return;  // its end follows
    log(LogLevel::info, "docker", "following the containers of " + parts_.api);
    follows_ = true;
    failed_ = told_ = false;
    state_.others.clear();
    compare();
  };
  stream_ = docker_.start(std::move(events),
                          {.on_response = {},
                           .on_open = on_open,
                           .on_bytes = [this](std::string_view bytes) { on_events(bytes); },
                           .on_end = [this] { on_lost("it closed the event stream"); },
                           .on_failure =
                               [this](const Failure& why) {
                                 on_lost(to_string(why.cause));
                               }});
}

void DockerWatch::on_events(std::string_view bytes) {
  if (!follows_) return;
  const DockerEvents::News news = events_.feed(bytes);
  for (const std::string& container : news.containers)
    look_at(container);
  if (news.missed) compare();
}

void DockerWatch::on_lost(const std::string& why) {
  if (!std::exchange(told_, true)) {
    log(LogLevel::info, "docker",
        parts_.api + " is not responding: " + why +
            "; its containers keep their names while they run");
  }
  follows_ = false;
  again_.arm(parts_.loop.now() + kDockerPause);
}

void DockerWatch::on_failed(const std::string& what, const std::string& why) {
  if (!follows_ || std::exchange(failed_, true)) return;
  log(LogLevel::warning, "docker", "cannot read " + what + ": " + why);
  again_.arm(parts_.loop.now() + kPauseAfterFailure);
}

void DockerWatch::get(const std::string& target, const OnBody& on_body,
                      const std::function<void()>& then) {
  const auto on_response = [on_body, then](const HttpResponse& answer) {
    on_body(answer);
    then();
  };
  const auto on_failure = [this, target, then](const Failure& why) {
    on_failed(target, to_string(why.cause));
    then();
  };
  docker_.start(docker_call(target), {.on_response = on_response,
                                      .on_open = {},
                                      .on_bytes = {},
                                      .on_end = {},
                                      .on_failure = on_failure});
}

// Networks come first: they say which addresses Docker assigns by itself.
void DockerWatch::compare() {
  compare_again_ = std::exchange(compares_, true);
  if (compare_again_) return;
  const auto done = [this] {
    compares_ = false;
    if (compare_again_ && follows_) compare();
  };
  get(
      kDockerNetworksTarget, [this](const HttpResponse& answer) { on_network_list(answer); },
      [this, done] {
        get(
            kDockerContainersTarget,
            [this](const HttpResponse& answer) { on_container_list(answer); }, done);
      });
}

void DockerWatch::on_network_list(const HttpResponse& answer) {
  auto networks = answer.status == kDockerOk ? parse_networks(answer.body) : std::nullopt;
  if (!networks) return on_failed("the networks", "status " + std::to_string(answer.status));
  state_.networks = std::move(networks);
  if (const auto version = answer.headers.find("api-version"); version != answer.headers.end()) {
    state_.api_minor = parse_u64(version->second.substr(version->second.find('.') + 1)).value_or(0);
  }
  parts_.on_networks();
}

void DockerWatch::on_container_list(const HttpResponse& answer) {
  const auto containers =
      answer.status == kDockerOk ? parse_containers(answer.body, parts_.scope.range) : std::nullopt;
  if (!containers) return on_failed("the containers", "status " + std::to_string(answer.status));
  // Those that are gone are asked for, too: an event may have overtaken the list.
  std::set<std::string> all = parts_.recall();
  all.insert(containers->on_mesh.begin(), containers->on_mesh.end());
  for (const auto& [id, container] : state_.containers)
    all.insert(id);
  for (const std::string& id : all)
    look_at(id);
  // Events keep the known ones current, so that a new network costs no request for each of them.
  const std::set<std::string> listed(containers->others.begin(), containers->others.end());
  std::size_t count = state_.others.size();
  for (const auto& [id, names] : state_.others)
    if (!listed.contains(id)) look_at(id);
  for (const std::string& id : containers->others)
    if (!state_.others.contains(id) && count++ < kOthersMax) look_at(id);
}

void DockerWatch::look_at(const std::string& id) {
  if (wait_.size() >= kContainersMax) {
    return on_failed("all containers",
                     "more than " + std::to_string(kContainersMax) + " have changed");
  }
  wait_.insert(id);
  ask_next();
}

// Each container is asked for once at a time, so that the last answer is the newest.
void DockerWatch::ask_next() {
  if (!follows_) wait_.clear();  // a request would start a Docker that has just stopped
  for (auto next = wait_.begin(); next != wait_.end() && asked_.size() < kAskedMax;) {
    if (asked_.contains(*next)) {
      ++next;
      continue;
    }
    const std::string id = *next;
    next = wait_.erase(next);
    asked_.insert(id);
    get(
        docker_container_target(id),
        [this, id](const HttpResponse& answer) { on_container(id, answer); },
        [this, id] {
          asked_.erase(id);
          ask_next();
        });
  }
}

void DockerWatch::on_container(const std::string& id, const HttpResponse& answer) {
  std::optional<DockerContainer> container;
  if (answer.status == kDockerNotFound) container.emplace();
  if (answer.status == kDockerOk) container = parse_container(answer.body, parts_.scope);
  if (!container) return on_failed("a container", "status " + std::to_string(answer.status));
  state_.containers.erase(id);
  state_.others.erase(id);
  const bool has_names = std::ranges::any_of(
      container->network_names, [](const auto& one) { return is_user_defined(one.first); });
  if (!container->addresses.empty()) {
    state_.containers.emplace(id, *container);
  } else if (has_names && state_.others.size() < kOthersMax) {
    state_.others.emplace(id, container->network_names);
  }
  parts_.on_container(id, *container);
}

}  // namespace weft::daemon
