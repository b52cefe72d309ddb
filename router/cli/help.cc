// SPDX-License-Identifier: Apache-2.0
#include "router/cli/help.h"

#include <algorithm>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/text.h"

namespace weft::cli {
namespace {

constexpr std::size_t kHelpWidth = 100;

struct HelpRow {
  std::string heading, name, text;
};

// Breaks `text`, which starts in column `indent`, into lines that start in that column.
std::string wrapped(std::string_view text, std::size_t indent) {
  std::string out;
  std::size_t column = indent;
  for (const std::string_view word : split(text, ' ')) {
    if (!out.empty()) {
      const bool fits = column + 1 + word.size() <= kHelpWidth;
      out += fits ? " " : "\n" + std::string(indent, ' ');
      column = fits ? column + 1 : indent;
    }
    out += word;
    column += word.size();
  }
  return out + "\n";
}

std::vector<HelpRow> help_rows(const CLI::App& app) {
  std::vector<HelpRow> rows;
  for (const CLI::App* sub : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (sub->get_group().empty()) continue;
    rows.push_back({sub->get_group(), sub->get_name(), sub->get_description()});
  }
  for (const CLI::Option* option : app.get_options()) {
    if (!option->get_positional()) continue;
    rows.push_back({"Arguments", option->get_name(), option->get_description()});
  }
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_positional()) continue;
    std::string name = option->get_name(false, true);
    if (option->get_items_expected_max() > 0) {
      const std::string& value = option->get_option_text();
      name += " " + (value.empty() ? option->get_type_name() : value);
    }
    rows.push_back({"Options", name, option->get_description()});
  }
  return rows;
}

// Rows with the same heading must be adjacent.
std::string help_sections(const std::vector<HelpRow>& rows) {
  std::size_t width = 0;
  for (const HelpRow& row : rows)
    width = std::max(width, row.name.size());
  std::string out;
  std::string_view heading;
  for (const HelpRow& row : rows) {
    if (row.heading != heading) out += "\n" + row.heading + ":\n";
    heading = row.heading;
    const std::string start = "  " + row.name + std::string(width - row.name.size() + 2, ' ');
    out += start + wrapped(row.text, start.size());
  }
  return out;
}

std::string help_text(const CLI::App& app, const Help& help) {
  std::string usage = help.usage.empty() ? "" : " " + std::string(help.usage);
  for (const CLI::App* at = &app; at != nullptr; at = at->get_parent())
    usage.insert(0, " " + at->get_name());
  std::string out = app.get_description() + ".\n\nUsage:" + usage + "\n";
  for (const std::string_view paragraph : split(help.about, '\n'))
    if (!paragraph.empty()) out += "\n" + wrapped(paragraph, 0);
  out += help_sections(help_rows(app));
  if (const std::string footer = app.get_footer(); app.get_parent() == nullptr) out += footer;
  if (!help.examples.empty()) out += "\nExamples:\n";
  for (const std::string_view example : help.examples)
    out.append("  weave ").append(example).append("\n");
  return out;
}

}  // namespace

void set_help(CLI::App& app, Help help) {
  app.formatter_fn([help = std::move(help)](const CLI::App* self, const std::string&,
                                            CLI::AppFormatMode) { return help_text(*self, help); });
}

CLI::App* add_subcommand(CLI::App& parent, std::string_view name, std::string_view summary,
                         Help help) {
  CLI::App* sub = parent.add_subcommand(std::string(name), std::string(summary));
  set_help(*sub->group("Commands"), std::move(help));
  return sub;
}

void add_container_argument(CLI::App& app, std::vector<std::string>& words) {
  app.add_option("CONTAINER", words,
                 "Container name or ID, process ID, or network namespace (name or path)")
      ->required();
}

CLI::Option* add_duration_option(CLI::App& app, const std::string& name,
                                 std::optional<std::size_t>& seconds,
                                 const std::string& description) {
  const std::map<std::string, std::size_t> units{{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}};
  // CLI11 would read "-1s" as the largest duration. The transform that is added last runs first.
  const CLI::Validator not_negative(
      [](const std::string& text) -> std::string {
        return text.starts_with('-') ? "a duration cannot be negative" : "";
      },
      "");
  return app.add_option(name, seconds, description)
      ->option_text("DURATION")
      ->transform(CLI::AsNumberWithUnit(units))
      ->transform(not_negative);
}

void add_admin_key_option(CLI::App& app, std::string& key_file) {
  app.add_option("--admin-key", key_file,
                 "File with the admin key, which signs changes (default /etc/weave/admin.key)")
      ->option_text("FILE");
}

void add_bridge_option(CLI::App& app, std::string& bridge) {
  app.add_option("--bridge", bridge,
                 "Name of the bridge, if weaver uses another --weave-bridge (default weave)")
      ->option_text("NAME");
}

}  // namespace weft::cli
