// SPDX-License-Identifier: Apache-2.0
#include "router/cli/usage_errors.h"

#include <algorithm>
#include <map>
#include <string_view>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "router/cli/weaver_options.h"
#include "router/config/suggestion.h"

namespace weft::cli {

namespace {

struct Position {
  const CLI::App* app;
  std::string path;  // "weave ipam"
};

// The command or subcommand that was reached.
Position reached(const CLI::App& root) {
  Position at{.app = &root, .path = "weave"};
  for (auto parsed = root.get_subcommands(); !parsed.empty(); parsed = at.app->get_subcommands()) {
    at.app = parsed.back();
    at.path += " " + at.app->get_name();
  }
  return at;
}

std::vector<std::string> command_names(const CLI::App& app) {
  std::vector<std::string> out;
  for (const CLI::App* sub : app.get_subcommands([](const CLI::App*) { return true; }))
    out.push_back(sub->get_name());
  return out;
}

std::vector<std::string> option_names(const CLI::App& root, const CLI::App& app) {
  std::vector<std::string> out;
  for (const CLI::App* owner : {&app, &root}) {
    for (const CLI::Option* option : owner->get_options()) {
      const auto& names = option->get_lnames();
      out.insert(out.end(), names.begin(), names.end());
    }
  }
  return out;
}

// "a, b or c"
std::string alternatives(std::vector<std::string> names) {
  if (names.size() < 2) return join(names, "");
  const std::string last = names.back();
  names.pop_back();
  return join(names, ", ") + " or " + last;
}

// An empty word, of a script's empty variable, would not be seen.
std::string shown(const std::string& word) {
  return word.empty() ? "\"\"" : word;
}

std::string unknown_argument(const std::string& word, const std::vector<std::string>& known) {
  const std::string near = config::nearest_name(word, known);
  return "unknown argument " + shown(word) + "; " +
         (near.empty() ? "expected " + alternatives(known) : "did you mean " + near + "?");
}

std::string unknown_option(const CLI::App& root, const Position& at, const std::string& word) {
  const std::string name = word.substr(0, word.find('='));
  if (name == "--json" || name == "--yaml")
    return "unknown option " + name + "; did you mean -o " + name.substr(2) + "?";
  const std::string near = name.starts_with("--")
                               ? config::nearest_name(name.substr(2), option_names(root, *at.app))
                               : "";
  return "unknown option " + name + "; " +
         (near.empty() ? "see " + at.path + " --help" : "did you mean --" + near + "?");
}

// What the parser had no use for, in the order in which it was typed.
std::vector<std::string> left_over(const CLI::App& root,
                                   const std::vector<std::string>& arguments) {
  std::vector<std::string> unused = root.remaining(true);
  std::vector<std::string> out;
  for (const std::string& word : arguments) {
    const auto at = std::find(unused.begin(), unused.end(), word);
    if (at == unused.end()) continue;
    unused.erase(at);
    out.push_back(word);
  }
  return out;
}

const CLI::Option* missing(const CLI::App& app) {
  for (const CLI::Option* option : app.get_options())
    if (option->get_required() && option->count() == 0) return option;
  return nullptr;
}

std::string missing_word(const CLI::Option& option) {
  const std::vector<std::string> known = choices(option);
  return "missing " + option.get_name() + ": " +
         (known.empty() ? option.get_description() : alternatives(known));
}

// The option that an error is about: "VIEW: x not in {…}", "Could not convert: --check = x".
const CLI::Option* named_in(const std::string& what, const CLI::App& root, const CLI::App& app) {
  for (const CLI::App* owner : {&app, &root}) {
    for (const CLI::Option* option : owner->get_options()) {
      const std::size_t at = what.find(option->get_name());
      if (at == 0 || (at != std::string::npos && what[at - 1] == ' ')) return option;
    }
  }
  return nullptr;
}

// A value that its option does not take.
std::string wrong_value(const CLI::Option& option, const std::vector<std::string>& arguments) {
  const std::string name = option.get_name();
  if (option.get_items_expected_max() == 0) return name + " takes no value";
  const std::vector<std::string> known = choices(option);
  const std::vector<std::string>& given = option.results();
  const auto wrong = std::find_if(given.begin(), given.end(), [&known](const std::string& value) {
    return std::find(known.begin(), known.end(), value) == known.end();
  });
  if (!known.empty() && wrong != given.end()) {
    return option.get_positional() ? unknown_argument(*wrong, known)
                                   : name + " must be " + alternatives(known) + ", not " + *wrong;
  }
  return name + " cannot be " + flag_value(arguments, name).value_or("that") + ". " +
         option.get_description();
}

}  // namespace

std::vector<std::string> choices(const CLI::Option& option) {
  // The type name of CLI::IsMember: "TEXT:{text,json}".
  const std::string type = option.get_type_name();
  const auto begin = type.find('{');
  const auto end = type.find('}');
  std::vector<std::string> out;
  if (begin == std::string::npos || end == std::string::npos) return out;
  for (std::string_view value :
       split(std::string_view(type).substr(begin + 1, end - begin - 1), ','))
    out.emplace_back(trim(value));
  return out;
}

std::string no_such_command(const CLI::App& root, const std::string& word) {
  // What other mesh networks call our commands.
  const std::map<std::string, std::string> usual{{"up", "init or join (on a new host), or launch"},
                                                 {"down", "stop"},
                                                 {"leave", "reset"},
                                                 {"ip", "hosts or ps"},
                                                 {"remove", "revoke or rmpeer"}};
  const std::string near =
      usual.contains(word) ? usual.at(word) : config::nearest_name(word, command_names(root));
  return "unknown command " + shown(word) + "; " +
         (near.empty() ? "see weave help" : "did you mean " + near + "?");
}

std::string usage_error(const CLI::App& root, const CLI::ParseError& error,
                        const std::vector<std::string>& arguments) {
  const Position at = reached(root);
  const std::string prefix = at.path + ": ";
  const std::vector<std::string> unused = left_over(root, arguments);
  const auto option = std::find_if(unused.begin(), unused.end(), [](const std::string& word) {
    return word.size() > 1 && word.front() == '-' && word != "--";
  });
  if (option != unused.end()) return prefix + unknown_option(root, at, *option);
  const std::vector<std::string> commands = command_names(*at.app);
  if (!commands.empty() && !unused.empty()) {
    return prefix + (at.app == &root ? no_such_command(root, unused.front())
                                     : unknown_argument(unused.front(), commands));
  }
  if (const CLI::Option* word = missing(*at.app)) return prefix + missing_word(*word);
  const std::string what = error.what();
  if (dynamic_cast<const CLI::RequiredError*>(&error) != nullptr && !commands.empty()) {
    return prefix + "missing COMMAND: " + alternatives(commands);
  }
  if (!unused.empty()) {
    return prefix + (unused.size() == 1 ? "unexpected argument: " : "unexpected arguments: ") +
           join(unused, " ");
  }
  if (dynamic_cast<const CLI::ArgumentMismatch*>(&error) != nullptr) {
    return prefix + what.substr(0, what.find(':')) + " needs a value";
  }
  if (dynamic_cast<const CLI::RequiresError*>(&error) != nullptr) return prefix + what;
  const CLI::Option* about = named_in(what, root, *at.app);
  return prefix + (about == nullptr ? what : wrong_value(*about, arguments));
}

}  // namespace weft::cli
