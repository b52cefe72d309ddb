// SPDX-License-Identifier: Apache-2.0
#include "router/cli/adopt_options.h"

#include <set>
#include <sstream>
#include <vector>

#include "base/plain_word.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/launch.h"
#include "router/cli/weaver_options.h"
#include "router/config/settings.h"

namespace weft::cli {
namespace {

using Adopted = std::map<std::string, std::string>;

// They come from the unprivileged daemon, and other options would give it root.
Result<void, Failure> check_adopted(const Adopted& options) {
  static const std::set<std::string_view> kShared{
      "dns-domain", "ipalloc-default-subnet", "ipalloc-families", kRangeOption, "ipalloc-range6"};
  for (const auto& [name, value] : options) {
    if (name == "nickname" && printable(value) == value && !value.contains('"')) continue;
    if (name == "api-access" ? value == "root" : kShared.contains(name) && is_plain_word(value))
      continue;
    return Failure{"weaver offers a setting that a mesh cannot pass on: " + printable(name) +
                   " = " + printable(value)};
  }
  return {};
}

std::string as_flags(const Adopted& options) {
  std::vector<std::string> flags;
  for (const auto& [name, value] : options)
    flags.push_back(std::string("--").append(name).append("=").append(value));
  return join(flags, " ");
}

// An argument would override the file.
std::vector<std::string> without_flags(const std::vector<std::string>& arguments,
                                       const Adopted& options) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    const std::size_t equals = argument.find('=');
    if (!argument.starts_with("--") || !options.contains(argument.substr(2, equals - 2))) {
      out.push_back(argument);
    } else if (equals == std::string::npos) {
      ++i;
    }
  }
  return out;
}

Result<void, Failure> restart_weaver(const Context& context, std::vector<std::string> arguments) {
  std::ostringstream said;
  const Context quiet{said, said, context.variable, context.http_addr, context.status_addr};
  const bool done =
      stop(quiet) == ExitCode::done &&
      launch(quiet, {.arguments = std::move(arguments), .joins = true}) == ExitCode::done;
  if (done) return {};
  return Failure{std::string(trim(said.str()))};
}

// Returns the file's text before.
Result<std::string, Failure> write_options(const std::string& path, const Adopted& options) {
  auto before = configuration_text(path);
  if (!before) return before;
  std::string text = *before;
  for (const auto& [name, value] : options)
    text = config::with_setting(text, name, value);
  if (auto done = write_file(path, text); !done) return done.error();
  return before;
}

}  // namespace

Result<void, Failure> adopt_options(const Context& context, const Adopted& options) {
  if (auto allowed = check_adopted(options); !allowed) return allowed;
  const std::string flags = as_flags(options);
  const auto weaver = find_weaver(context);
  const std::string path =
      !weaver || !weaver->launched
          ? ""
          : flag_value(weaver->arguments, "--config").value_or(configuration_path(context));
  if (path.empty()) {
    if (options.contains(kRangeOption)) {
      return Failure{"the mesh uses a different address range: start weaver with " + flags +
                     ", then join with a new invitation"};
    }
    context.err << "weave: this host's options differ from the mesh's: restart weaver with "
                << flags << "\n";
    return {};
  }
  const std::string failed = "cannot adopt the mesh's options (" + flags + "): ";
  const auto before = write_options(path, options);
  if (!before) return Failure{failed + before.error().text};
  const auto arguments = weaver->under_systemd ? std::vector<std::string>() : weaver->arguments;
  const auto restarted = restart_weaver(context, without_flags(arguments, options));
  if (restarted) {
    context.err << "weave: wrote the mesh's options to " << path << ": " << flags << "\n";
    return {};
  }
  (void)write_file(path, *before);
  (void)restart_weaver(context, arguments);
  return Failure{failed + restarted.error().text};
}

void record_options(const Context& context, const Adopted& options) {
  if (options.empty()) return;
  if (const auto allowed = check_adopted(options); !allowed) {
    context.err << "weave: " << allowed.error().text << "\n";
    return;
  }
  const auto weaver = find_weaver(context);
  const std::string path = weaver ? flag_value(weaver->arguments, "--config").value_or("") : "";
  const bool written = !path.empty() && write_options(path, options);
  context.err << "weave: wrote the mesh's options to " << (written ? path : "the state file")
              << ": " << as_flags(options) << "\n";
}

}  // namespace weft::cli
