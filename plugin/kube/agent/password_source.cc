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

// The Secret's keys are files side by side. The older password alone is none.
std::vector<std::string> mounted_passwords(const std::string& file, const Log& log) {
  if (file.empty()) return {};
  const auto text = os::read_file(file, kPasswordMax, os::Pipe::skip);
  if (!text && text.error().code != Errc::not_found)
    log(line(LogLevel::warning, "password", file + ": " + to_string(text.error())));
  if (!text || text->empty()) return {};
  std::vector<std::string> out{*text};
  const auto older = os::read_file(file + "-old", kPasswordMax, os::Pipe::skip);
  if (older && !older->empty()) out.push_back(*older);
  return out;
}

std::string password_history_file(const std::string& db_prefix) {
  return db_prefix + "weft-kube.passwords";
}

PasswordHistory stored_passwords(const std::string& history_file) {
  return PasswordHistory::parse(os::text_or_empty(history_file));
}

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
  const bool wanted = !config_.given && !config_.secret.empty();
  if (wanted || !mounted_passwords(config_.file, handlers_.log).empty())
    history_ = stored_passwords(config_.history_file);
  stored_ = history_.text();
  look();
  known_ = !wanted || !history_.accepted().empty();
}

void PasswordSource::look() {
  timer_.arm(loop_.now() + kInterval);
  std::vector<std::string> passwords = mounted_passwords(config_.file, handlers_.log);
  const bool has_vanished = files_ == Files::present && passwords.empty();
  if (has_vanished) files_ = Files::vanished;
  if (!passwords.empty()) files_ = Files::present;
  accept(std::move(passwords));
  // Applying the manifest again recreates a deleted Secret, but empty.
  if (!has_vanished || config_.secret.empty()) return;
  machines_.run([this](TimePoint now, Effects& out) {
    in_secret().restore(now, history_.accepted().front(), out);
  });
}

void PasswordSource::accept(std::vector<std::string> current) {
  const auto now = std::chrono::floor<std::chrono::seconds>(loop_.wall_offset().wall(loop_.now()));
  history_.update(now, std::move(current));
  handlers_.on_passwords(history_.accepted());
  if (history_.text() == stored_) return;
  stored_ = history_.text();
  if (const auto done = os::replace_file(config_.history_file, stored_, {}); !done) {
    handlers_.log(line(LogLevel::warning, "password",
                       config_.history_file + " " + to_string(done.error()) +
                           "; the next start will require the Secret"));
  }
}

void PasswordSource::ask() {
  if (files_ == Files::present) {  // they may have appeared since the start
    known_ = true;
    return;
  }
  if (config_.given || config_.secret.empty()) return;
  machines_.run([this](TimePoint now, Effects& out) { in_secret().start(now, out); });
}

Password& PasswordSource::in_secret() {
  if (in_secret_) return **in_secret_;
  in_secret_.emplace(Password::Config{.name_space = config_.name_space, .secret = config_.secret},
                     rng_, machines_.ids(), [this](const std::string& password) {
                       if (files_ != Files::present) accept({password});
                       known_ = true;
                       handlers_.on_known();
                     });
  machines_.add(*in_secret_);
  return **in_secret_;
}

// getenv() returns the first match even if it is empty, so existing entries are removed first.
void put_passwords(std::vector<std::string> passwords, std::vector<std::string>& environment) {
  if (passwords.empty()) return;
  passwords.resize(2);  // an empty older password is none
  for (const auto& [name, value] : {std::pair(kNewest, passwords[0]), {kOlder, passwords[1]}}) {
    const std::string prefix = std::string(name) + "=";
    std::erase_if(environment,
                  [&prefix](const std::string& entry) { return entry.starts_with(prefix); });
    environment.push_back(prefix + value);
  }
}

std::string missing_secret_text(const std::string& secret, const std::string& name_space) {
  return "the Secret " + secret +
         " is missing or empty, so new nodes cannot start. Restore it with the previous password "
         "or a new one: kubectl -n " +
         name_space + " create secret generic " + secret + " --from-literal=" + secret +
         "=PASSWORD --dry-run=client -o yaml | kubectl apply -f -";
}

std::string PasswordSource::trouble() const {
  const bool missing = files_ == Files::never_seen && in_secret_ && (*in_secret_)->missing();
  if (config_.secret.empty() || (!missing && files_ != Files::vanished)) return "";
  return missing_secret_text(config_.secret, config_.name_space);
}

std::string PasswordSource::last_error() const {
  if (std::string why = trouble(); !why.empty()) return why;
  return in_secret_ ? (*in_secret_)->last_error() : std::string();
}

}  // namespace weft::kube
