// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_names.h"

#include <utility>

#include "base/http/http_text.h"
#include "router/daemon/log.h"

namespace weft::daemon {
namespace {

// A name has the container's id before this, so that others who name it are not disturbed.
constexpr std::string_view kOfDocker = ":docker";
constexpr std::size_t kAskedMax = 4;
constexpr std::uint64_t kDockerAnswerMax = 16UL << 20;
constexpr Duration kDockerPause = std::chrono::seconds(2);
// Paths without a version mean the newest that this Docker has; it may refuse any older one.
constexpr std::string_view kContainerList = "/containers/json";
constexpr std::string_view kEventFilters =
    R"({"type":["network","container"],"event":["connect","disconnect","start","die","rename"]})";
constexpr unsigned kDockerOk = 200, kDockerNotFound = 404;

}  // namespace

DockerNames::DockerNames(const Parts& parts)
    : loop_(parts.loop),
      names_(parts.names),
      self_(parts.self),
      api_(parts.api),
      place_{.range = parts.range, .domain = parts.names.domain()},
      docker_(parts.loop, {.server = io::UnixPath{parts.api}, .filter = {}}),
      again_(parts.loop, [this] { listen(); }) {
  listen();
}

DockerNames::~DockerNames() = default;

io::HttpCaller::Call DockerNames::call(const std::string& target) const {
  return {.what = {.method = "GET",
                   .target = target,
                   .headers = {},
                   .form = {},
                   .body = {},
                   .body_max = kDockerAnswerMax}};
}

void DockerNames::listen() {
  io::HttpCaller::Call events = call("/events?filters=" + percent_encode(kEventFilters));
  events.stream = true;
  events.what.timeout.reset();  // nothing may happen for days
  events_ = {};
  docker_.cancel(stream_);
  stream_ =
      docker_.start(std::move(events),
                    {.on_response = {},
                     .on_open =
                         [this](const HttpResponse& answer) {
                           if (answer.status != kDockerOk) return;  // its end follows
                           log(LogLevel::info, "docker", "following the containers of " + api_);
                           follows_ = true;
                           told_ = false;
                           recall();
                           compare();
                         },
                     .on_bytes = [this](std::string_view bytes) { on_events(bytes); },
                     .on_end = [this] { on_lost("it has ended the stream of its events"); },
                     .on_failure =
                         [this](const Failure& why) {
                           on_lost(to_string(why.error));
                         }});
}

void DockerNames::on_events(std::string_view bytes) {
  if (!follows_) return;
  const DockerEvents::News news = events_.feed(bytes);
  for (const std::string& container : news.containers)
    look_at(container);
  if (news.missed) compare();
}

void DockerNames::on_lost(const std::string& why) {
  if (!std::exchange(told_, true)) {
    log(LogLevel::info, "docker",
        api_ + " is silent: " + why +
            "; names of its containers stay as they are until it is back");
  }
  follows_ = false;
  again_.arm(loop_.now() + kDockerPause);
}

void DockerNames::recall() {
  given_.clear();
  for (const names::Entry& entry : names_.entries()) {
    if (entry.origin != self_ || !entry.alive() || !entry.container.ends_with(kOfDocker)) continue;
    const std::string id = entry.container.substr(0, entry.container.size() - kOfDocker.size());
    given_[id].emplace(entry.address.last_32_bits(), entry.name);
  }
}

void DockerNames::compare() {
  if (std::exchange(compares_, true)) return;
  const auto end = [this](const std::string& why) {
    compares_ = false;
    log(LogLevel::warning, "docker", "the list of containers cannot be read: " + why);
    begin_anew();
  };
  docker_.start(call(std::string(kContainerList)),
                {.on_response =
                     [this, end](const HttpResponse& answer) {
                       if (answer.status != kDockerOk) return end(std::to_string(answer.status));
                       compares_ = false;
                       on_list(answer);
                     },
                 .on_open = {},
                 .on_bytes = {},
                 .on_end = {},
                 .on_failure =
                     [end](const Failure& why) {
                       end(to_string(why.error));
                     }});
}

void DockerNames::on_list(const HttpResponse& answer) {
  const auto containers = parse_containers(answer.body, place_.range);
  if (!containers) {
    log(LogLevel::warning, "docker", "the list of containers is no JSON");
    return begin_anew();
  }
  // Those that are gone are asked for, too: an event may have overtaken the list.
  std::set<std::string> all(containers->begin(), containers->end());
  for (const auto& [id, names] : given_)
    all.insert(id);
  for (const std::string& id : all)
    look_at(id);
}

void DockerNames::look_at(const std::string& id) {
  if (wait_.size() < kContainersMax) wait_.insert(id);
  ask_next();
}

// Each container is asked for once at a time, so that the last answer is the newest.
void DockerNames::ask_next() {
  for (auto next = wait_.begin(); next != wait_.end() && asked_.size() < kAskedMax;) {
    if (asked_.contains(*next)) {
      ++next;
      continue;
    }
    const std::string id = *next;
    next = wait_.erase(next);
    asked_.insert(id);
    docker_.start(call("/containers/" + id + "/json"), {.on_response =
                                                            [this, id](const HttpResponse& answer) {
                                                              on_container(id, answer);
                                                              asked_.erase(id);
                                                              ask_next();
                                                            },
                                                        .on_open = {},
                                                        .on_bytes = {},
                                                        .on_end = {},
                                                        .on_failure =
                                                            [this, id](const Failure&) {
                                                              begin_anew();
                                                              asked_.erase(id);
                                                              ask_next();
                                                            }});
  }
}

void DockerNames::on_container(const std::string& id, const HttpResponse& answer) {
  if (answer.status == kDockerNotFound) return set_names(id, {});
  if (answer.status != kDockerOk) return begin_anew();
  if (const auto names = parse_container(answer.body, place_)) set_names(id, *names);
}

void DockerNames::set_names(const std::string& id, const std::set<NamedAddress>& wanted) {
  const std::string container = id + std::string(kOfDocker);
  const std::set<NamedAddress> before = std::exchange(given_[id], wanted);
  for (const auto& [address, name] : before) {
    if (wanted.contains({address, name})) continue;
    names_.remove_names({.container = container, .address = address, .name = name}, [] {});
  }
  for (const auto& [address, name] : wanted) {
    if (before.contains({address, name})) continue;
    const Result<> added = names_.add_name(container, address, name, [] {});
    if (!added)
      log(LogLevel::warning, "docker", name + " is not given: " + to_string(added.error()));
  }
  if (wanted.empty()) given_.erase(id);
}

void DockerNames::remove_all() {
  recall();
  while (!given_.empty())
    set_names(std::string(given_.begin()->first), {});
}

}  // namespace weft::daemon
