// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/policy_probe.h"

#include <algorithm>

#include "base/text.h"
#include "plugin/kube/core/http.h"

namespace weft::kube {

namespace {

// The rest of those lines of its status that begin with `prefix`.
std::vector<std::string> lines_after(std::string_view prefix, std::string_view status) {
  std::vector<std::string> out;
  for (const std::string_view line : split(status, '\n')) {
    if (line.starts_with(prefix)) out.emplace_back(line.substr(prefix.size()));
  }
  return out;
}

}  // namespace

PolicyProbe::PolicyProbe(io::EventLoop& loop, const std::string& socket, OnComplaint on_complaint)
    : loop_(loop),
      on_complaint_(std::move(on_complaint)),
      caller_(loop, {.server = io::UnixPath{socket}, .filter = nullptr}),
      timer_(loop, [this] { look(); }) {
  look();
}

void PolicyProbe::look() {
  timer_.arm(loop_.now() + kPeriod);
  HttpCall call;
  call.target = "/status";
  call.timeout = kPeriod / 2;
  caller_.start({.what = std::move(call), .stream = false},
                {.on_response =
                     [this](const HttpResponse& response) {
                       on_status(response.body);
                       std::string why(trim(response.body));
                       std::replace(why.begin(), why.end(), '\n', ' ');
                       on_answer(response.status == kOk ? "" : "weave-npc is not ready: " + why);
                     },
                 .on_open = nullptr,
                 .on_bytes = nullptr,
                 .on_end = nullptr,
                 .on_failure =
                     [this](const Failure& failure) {
                       on_answer("weave-npc does not answer: " + failure.text);
                     }});
}

void PolicyProbe::on_status(std::string_view status) {
  const bool had_none = complaints_.empty();
  complaints_ = lines_after("Problem: ", status);
  advice_ = lines_after("Advice: ", status);
  const std::vector<std::string> behind = lines_after("Behind: ", status);
  if (behind.empty() || !current_at_) current_at_ = loop_.now();
  if (loop_.now() - *current_at_ >= kPatience) {
    complaints_.push_back("changes of pods and policies may not be enforced: " + behind.front());
  }
  if (had_none && !complaints_.empty()) on_complaint_(complaints_.front());
}

void PolicyProbe::on_answer(const std::string& why) {
  const bool was_well = trouble_.empty();
  if (why.empty()) {
    well_at_ = loop_.now();
    trouble_.clear();
  } else if (!was_well || loop_.now() - well_at_ >= kPatience) {
    trouble_ = why;
  }
}

}  // namespace weft::kube
