// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/password_source.h"

#include <utility>

#include "base/os/file.h"

namespace weft::kube {
namespace {

constexpr std::size_t kPasswordMax = 4096;  // weaver's limit
constexpr const char* kNewest = "WEAVE_PASSWORD";
constexpr const char* kOlder = "WEAVE_PASSWORD_OLD";

}  // namespace

PasswordSource::PasswordSource(io::EventLoop& loop, Machines& machines, Rng& rng, Config config,
                               Handlers handlers)
    : loop_(loop),
      machines_(machines),
      rng_(rng),
      config_(std::move(config)),
      handlers_(std::move(handlers)),
      timer_(loop, [this] { look(); }) {}

// The file overrides the environment, which is as old as the pod: a standby may be older than the
// password or its last change.
void PasswordSource::start() {
  const std::vector<std::string> passwords = look();
  if (!passwords.empty()) {
    // Empty if there is no older password: weaver then accepts the newest alone.
    variables_ = {{kNewest, passwords[0]}, {kOlder, passwords.size() > 1 ? passwords[1] : ""}};
  }
  known_ = !passwords.empty() || config_.given || config_.secret.empty();
}

std::vector<std::string> PasswordSource::look() {
  if (config_.file.empty()) return {};
  timer_.arm(loop_.now() + kInterval);
  std::vector<std::string> passwords = read_files();
  handlers_.on_files(passwords);
  return passwords;
}

// The Secret's keys are files side by side. The older password alone is none.
std::vector<std::string> PasswordSource::read_files() const {
  const auto text = os::read_file(config_.file, kPasswordMax, os::Pipe::skip);
  if (!text && text.error().code != Errc::not_found) {
    handlers_.log(
        line(LogLevel::warning, "password", config_.file + ": " + to_string(text.error())));
  }
  if (!text || text->empty()) return {};
  std::vector<std::string> out{*text};
  const auto older = os::read_file(config_.file + "-old", kPasswordMax, os::Pipe::skip);
  if (older && !older->empty()) out.push_back(*older);
  return out;
}

void PasswordSource::ask() {
  in_secret_.emplace(Password::Config{.name_space = config_.name_space, .secret = config_.secret},
                     rng_, machines_.ids(), [this](const std::string& password) {
                       variables_ = {{kNewest, password}};
                       known_ = true;
                       handlers_.on_known();
                     });
  machines_.add(*in_secret_);
  machines_.run([this](TimePoint now, Effects& out) { (*in_secret_)->start(now, out); });
}

// getenv() returns the first match even if it is empty, so existing entries are removed first.
void PasswordSource::put_into(std::vector<std::string>& environment) const {
  for (const auto& [name, value] : variables_) {
    const std::string prefix = name + "=";
    std::erase_if(environment,
                  [&prefix](const std::string& entry) { return entry.starts_with(prefix); });
    environment.push_back(prefix + value);
  }
}

std::string PasswordSource::last_error() const {
  return in_secret_ ? (*in_secret_)->last_error() : std::string();
}

}  // namespace weft::kube
