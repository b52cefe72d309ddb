// SPDX-License-Identifier: Apache-2.0
#include "router/cli/weaver_options.h"

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "base/os/file.h"
#include "base/text.h"
#include "router/cli/systemd_unit.h"
#include "router/config/file_access.h"
#include "router/config/settings.h"
#include "router/config/text_file.h"

namespace weft::cli {

std::optional<std::string> flag_value(const std::vector<std::string>& arguments,
                                      const std::string& flag) {
  std::optional<std::string> out;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == flag && i + 1 < arguments.size()) out = arguments[i + 1];
    if (arguments[i].starts_with(flag + "=")) out = arguments[i].substr(flag.size() + 1);
  }
  return out;
}

std::string configuration_path(const Context& context) {
  const auto unit = unit_text();
  return unit ? WeaverOptions::of_unit(*unit).path()
              : context.variable_or("WEFT_CONFIG", kConfigFile);
}

Result<std::string, Failure> configuration_text(const std::string& path) {
  const auto bytes = os::read_file(path, config::kSettingsFileMax);
  if (!bytes && bytes.error().code != Errc::not_found) return Failure::of(bytes.error(), path);
  auto text = config::decode_text(bytes ? *bytes : std::string());
  if (!text) return Failure::of(text.error(), path);
  return std::move(*text);
}

Result<void, Failure> write_file(const std::string& path, const std::string& text) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  const auto written =
      os::replace_file(path, text, {.mode = 0644, .keep_attributes = true, .concurrent = true});
  if (written) return {};
  const std::string resolved = std::filesystem::weakly_canonical(path, error);
  const std::string& target = error ? path : resolved;
  const int sys_errno = written.error().sys_errno;
  const std::string hint = config::why_refused(target, sys_errno);
  return Failure{"cannot write " + target + ": " + std::strerror(sys_errno) +
                 (hint.empty() ? "" : "; " + hint)};
}

WeaverOptions::WeaverOptions(std::string path) : path_(std::move(path)) {
  using config::Kind;
  static const config::Vocabulary kAsked{.kinds = {{"http-addr", Kind::text},
                                                   {"status-addr", Kind::text},
                                                   {"db-prefix", Kind::text},
                                                   {"ipalloc-range", Kind::text},
                                                   {"ipalloc-init", Kind::text},
                                                   {"weave-bridge", Kind::text},
                                                   {"port", Kind::text},
                                                   {"password", Kind::secret},
                                                   {"password-file", Kind::texts}},
                                         .others_allowed = true};
  if (path_.empty()) return;
  const auto file = config::read_settings(path_, kAsked);
  if (!file) return;
  for (const config::Setting& setting : file->settings)
    if (!setting.values.empty()) values_["--" + setting.name] = setting.values.back();
}

WeaverOptions WeaverOptions::of_arguments(const std::vector<std::string>& arguments) {
  return WeaverOptions(flag_value(arguments, "--config").value_or(""));
}

WeaverOptions WeaverOptions::of_unit(std::string_view unit) {
  std::string text(unit);
  std::replace(text.begin(), text.end(), '\n', ' ');
  std::vector<std::string> words;
  for (std::string_view word : split(text, ' '))
    words.emplace_back(word);
  return of_arguments(words);
}

WeaverOptions WeaverOptions::usual(const Context& context) {
  std::string path = context.variable("WEFT_CONFIG").value_or(std::string(kConfigFile));
  std::error_code ignored;
  return WeaverOptions(std::filesystem::exists(path, ignored) ? std::move(path) : "");
}

std::optional<std::string> WeaverOptions::value(const std::string& flag) const {
  const auto found = values_.find(flag);
  return found != values_.end() ? std::optional(found->second) : std::nullopt;
}

bool WeaverOptions::has_password() const {
  return !value("--password").value_or("").empty() ||
         !value("--password-file").value_or("").empty();
}

}  // namespace weft::cli
