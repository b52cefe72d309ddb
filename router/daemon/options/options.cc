// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/options.h"

#include <algorithm>
#include <chrono>

#include <CLI/CLI.hpp>

#include "base/os/file.h"
#include "base/text.h"
#include "base/version.h"
#include "gossip/target.h"
#include "router/config/command_line.h"
#include "router/config/file_access.h"
#include "router/config/joined_marker.h"
#include "router/config/settings.h"
#include "router/config/suggestion.h"
#include "router/daemon/options/flags.h"
#include "router/daemon/options/legacy_flags.h"
#include "router/daemon/options/passwords.h"
#include "router/dataplane/packet/icmp.h"
#include "router/io/http_address.h"
#include "router/io/stream_address.h"
#include "router/routes/prefixes.h"

namespace weft::daemon {
namespace {

// Takes Weave's meaningless flags out of the line and says what replaces them.
std::vector<std::string> without_legacy(const std::vector<std::string>& arguments,
                                        std::vector<std::string>& warnings) {
  std::vector<std::string> kept;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    std::string_view name = std::string_view(argument).substr(0, argument.find('='));
    const auto* legacy = std::find_if(kLegacyFlags.begin(), kLegacyFlags.end(),
                                      [&](const LegacyFlag& flag) { return flag.name == name; });
    if (legacy == kLegacyFlags.end()) {
      kept.push_back(argument);
      continue;
    }
    warnings.push_back(std::string(name) + " has no effect here: " + std::string(legacy->instead));
    bool value_follows = legacy->takes_value && name.size() == argument.size();
    if (value_follows && i + 1 < arguments.size()) ++i;
  }
  return kept;
}

std::string unknown_flag(const CLI::App& app, const std::string& argument) {
  const std::string name = argument.substr(0, argument.find('='));
  std::vector<std::string> known;
  for (const CLI::Option* option : app.get_options())
    known.insert(known.end(), option->get_lnames().begin(), option->get_lnames().end());
  const std::string near =
      name.starts_with("--") ? config::nearest_name(name.substr(2), known) : std::string();
  return "unknown flag " + name + (near.empty() ? "" : "; did you mean --" + near + "?") +
         " ('weaver --help' lists all)";
}

EarlyExit usage_error(const std::string& text) {
  return {.code = 2, .text = "weaver: " + text + "\n"};
}

config::Kind kind_of(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  if (option.get_items_expected_max() == 0) return config::Kind::flag;
  if (option.get_lnames().empty() || type == kListType) return config::Kind::words;
  const std::string& name = option.get_lnames().front();
  if (name == "password" || name == "http-proxy") return config::Kind::secret;
  if (name == "routes") return config::Kind::lines;
  if (option.get_items_expected_max() > 1) return config::Kind::texts;
  return type == "INT" ? config::Kind::number : config::Kind::text;
}

// "port", and "peers", which has no dashes on a command line either.
std::string name_of(const CLI::Option& option) {
  return option.get_lnames().empty() ? option.get_name() : option.get_lnames().front();
}

config::Vocabulary vocabulary(const CLI::App& app) {
  config::Vocabulary out;
  for (const CLI::Option* option : app.get_options()) {
    const std::string name = name_of(*option);
    if (name != "help" && name != "config") out.kinds.emplace(name, kind_of(*option));
  }
  return out;
}

void take_setting(const config::Setting& setting, CLI::Option& option) {
  if (option.get_type_name() == kListType) {
    option.add_result(join(setting.values, ","));
  } else {
    for (const std::string& value : setting.values)
      option.add_result(value);
  }
  if (option.count() > 0) option.run_callback();
}

// Reads the configuration file; the command line overrides it.
Result<void, Failure> take_file(CLI::App& app, const GivenTexts& given,
                                std::vector<std::string>& warnings) {
  const std::string& path = given.config;
  const auto file = config::read_settings(path, vocabulary(app));
  if (!file) return Failure{"--config " + file.error().text};
  warnings.insert(warnings.end(), file->warnings.begin(), file->warnings.end());
  // One password replaces the other, however it is given. An empty one is none: a unit may take it
  // from a variable that is not set.
  const bool has_password =
      !given.password.empty() ||
      std::ranges::any_of(given.password_files, [](const auto& one) { return !one.empty(); });
  for (const config::Setting& setting : file->settings) {
    CLI::Option* option = app.get_option_no_throw("--" + setting.name);
    if (option == nullptr) option = app.get_option(setting.name);
    const bool is_password = setting.name.starts_with("password");
    if (is_password ? has_password : option->count() > 0) continue;
    option->clear();  // of passwords that are none
    try {
      take_setting(setting, *option);
    } catch (const CLI::ParseError& error) {
      std::string why = error.what();
      if (why.starts_with("--")) why.erase(0, 2);
      return Failure{
          why.insert(0, "--config " + path + ", line " + std::to_string(setting.line) + ": ")};
    }
  }
  return {};
}

// A boolean flag must not have an empty value, since people would read that in either way.
bool takes_value(const CLI::App& app, const std::string& flag) {
  const CLI::Option* option = app.get_option_no_throw(flag);
  if (option == nullptr || option->get_items_expected_max() > 0) return option != nullptr;
  throw CLI::ValidationError(flag + " must be true or false, not empty: omit it, or write " + flag +
                             "=false");
}

// Parses into options and given texts. Returns a text to exit with if the line asks for one.
Result<void, EarlyExit> take_arguments(CLI::App& app, const std::vector<std::string>& arguments,
                                       const GivenTexts& given, Options& options) {
  try {
    std::vector<std::string> line = config::with_empty_values(
        without_legacy(arguments, options.warnings),
        [&app](const std::string& flag) { return takes_value(app, flag); });
    std::reverse(line.begin(), line.end());  // CLI11 wants a vector back to front
    app.parse(line);
  } catch (const CLI::CallForHelp&) {
    return EarlyExit{.code = 0, .text = usage()};
  } catch (const CLI::ParseError& error) {
    // The value of an unknown flag was taken for a peer: the flag is what is wrong.
    const std::vector<std::string> unknown = app.remaining();
    return usage_error(unknown.empty() ? error.what() : unknown_flag(app, unknown.front()));
  }
  for (const std::string& extra : app.remaining())
    return usage_error(unknown_flag(app, extra));
  if (given.version) return EarlyExit{.code = 0, .text = "weaver " + version() + "\n"};
  return {};
}

Result<void, Failure> check_mesh(const GivenTexts& given, const Environment& environment,
                                 Options& options) {
  if (given.min_protocol_version == 1) {
    options.warnings.emplace_back(
        "--min-protocol-version 1 has no effect: only version 2 is supported, and every Weave 2.x "
        "uses it");
  }
  if (options.resume && !options.peers.empty()) {
    return Failure{"--resume uses the stored peers; omit the peer arguments"};
  }
  if (options.extra_port == options.port) return Failure{"--extra-port must differ from --port"};
  options.nickname = given.nickname.empty() ? environment.host_name : given.nickname;
  options.machine_uuid = environment.machine_uuid;
  options.on_node = environment.on_node;
  options.discovery = !given.no_discovery;
  options.rekey_interval = std::chrono::seconds(given.rekey_interval);
  if (options.http_addr.empty() && !options.print_peer_name) {
    options.warnings.emplace_back(
        "--http-addr is empty: neither 'weave' nor the CNI plugin can reach this daemon; they "
        "connect to 127.0.0.1:6784");
  }
  if (options.no_fastdp) std::erase(options.overlays, "fastdp");
  if (std::find(options.overlays.begin(), options.overlays.end(), "sleeve") ==
      options.overlays.end()) {
    return Failure{"--overlays must include sleeve, which is the fallback when the others fail"};
  }
  return {};
}

Result<GivenPassword, Failure> read_password(const std::string& path) {
  const std::string source = "--password-file " + path;
  auto content = os::read_file(path, kPasswordFileMax);
  if (!content) {
    const bool hidden = path.starts_with("/root/") || path.starts_with("/home/");
    const std::string why =
        hidden ? "weaver.service does not see /root and /home: keep it in /etc/weave"
               : config::why_refused(path, content.error().sys_errno);
    return Failure{source + " " + to_string(content.error()) +
                   (why.empty() ? "" : " (" + why + ")")};
  }
  GivenPassword out = password_in_file(source, *content);
  if (out.bytes.empty()) return Failure{source + ": its first line is empty"};
  return out;
}

// Collects the sources in their order of precedence; the last password file is the newest.
Result<void, Failure> collect_passwords(const GivenTexts& given, const std::string& password_source,
                                        const Environment& environment,
                                        std::vector<GivenPassword>& newest_first) {
  std::vector<std::string> files = given.password_files;
  std::erase(files, "");
  if (!given.password.empty() && !files.empty()) {
    return Failure{"--password and --password-file cannot be used together"};
  }
  if (!given.password.empty()) {
    newest_first.push_back(password_in_value(password_source, given.password));
  }
  for (auto path = files.rbegin(); path != files.rend(); ++path) {
    auto password = read_password(*path);
    if (!password) return password.error();
    newest_first.push_back(std::move(*password));
  }
  const std::string from_environment = environment.weave_password.value_or("");
  if (newest_first.empty() && !from_environment.empty()) {
    newest_first.push_back(password_in_value("WEAVE_PASSWORD", from_environment));
  }
  const std::string old = environment.weave_password_old.value_or("");
  if (old.empty()) return {};
  if (newest_first.empty()) {
    return Failure{
        "WEAVE_PASSWORD_OLD is set, but there is no current password: set WEAVE_PASSWORD, or unset "
        "both for a mesh without encryption"};
  }
  newest_first.push_back(password_in_value("WEAVE_PASSWORD_OLD", old));
  return {};
}

Result<void, Failure> check_passwords(const GivenTexts& given, bool in_file,
                                      const Environment& environment, Options& options) {
  std::vector<GivenPassword> passwords;
  const std::string source = in_file ? given.config : "--password";
  if (auto done = collect_passwords(given, source, environment, passwords); !done) return done;
  if (!given.password.empty() && !in_file) {
    options.warnings.emplace_back(
        "--password shows in ps: prefer --password-file or WEAVE_PASSWORD");
  }
  options.secret_files = given.password_files;
  std::erase(options.secret_files, "");
  if (in_file && !given.password.empty()) options.secret_files.push_back(given.config);
  for (std::string& sentence : open_secrets(options))
    options.warnings.push_back(std::move(sentence));
  auto accepted = accept_passwords(passwords);
  if (!accepted) return accepted.error();
  options.passwords = std::move(accepted->passwords);
  options.newest_password_forms = accepted->newest_forms;
  options.warnings.insert(options.warnings.end(), accepted->warnings.begin(),
                          accepted->warnings.end());
  if (!options.trusted_subnets.empty() && options.passwords.empty()) {
    options.warnings.emplace_back("--trusted-subnets has no effect without a password");
  }
  return {};
}

// Explains why a text is not a subnet, and suggests one.
Result<void, Failure> take_subnet(const std::string& flag, const std::string& text, Cidr& into) {
  const auto subnet = Cidr::parse_subnet(text);
  if (!subnet) {
    std::string why = flag + " " + text + ": " + to_string(subnet.error());
    if (auto cidr = Cidr::parse(text); cidr && !cidr->is_subnet()) {
      why += "; its subnet is " + Cidr::make(cidr->first(), cidr->prefix_len())->text();
    } else if (auto address = Ipv4Addr::parse(text)) {
      why += "; its prefix length is missing, as in " +
             Cidr::make(Cidr::make(*address, 16)->first(), 16)->text();
    }
    return Failure{why};
  }
  if (subnet->first().value + subnet->size() > 0xffffffffU) {
    return Failure{flag + " " + text + " reaches the end of the address space"};
  }
  into = *subnet;
  return {};
}

Result<void, Failure> take_mapping(const GivenTexts& given, int mtu, AddressMapping& into) {
  const auto mapping = AddressMapping::of_options(given.ipalloc_range6, given.ipalloc_families);
  if (!mapping) return mapping.error();
  into = *mapping;
  if (into.has(Family::ipv6) && mtu != 0 && mtu < static_cast<int>(packet::kIpv6MtuMin)) {
    return Failure{"--mtu must be at least 1280 with IPv6"};
  }
  return {};
}

Result<void, Failure> check_ipam(const GivenTexts& given, Options& options) {
  if (given.ipalloc_range.empty()) {
    if (!given.ipalloc_range6.empty()) return Failure{"--ipalloc-range6 needs --ipalloc-range"};
    if (!given.ipalloc_families.empty()) return Failure{"--ipalloc-families needs --ipalloc-range"};
    if (options.route_table != 0) return Failure{"--route-table needs --ipalloc-range"};
    if (!options.routes.empty()) return Failure{"--routes needs --ipalloc-range"};
    if (given.ipalloc_default_subnet.empty() && given.ipalloc_init.empty()) return {};
    return Failure{"--ipalloc-default-subnet and --ipalloc-init need --ipalloc-range"};
  }
  IpamOptions ipam;
  if (auto done = take_subnet("--ipalloc-range", given.ipalloc_range, ipam.range); !done)
    return done;
  ipam.default_subnet = ipam.range;
  const std::string& subnet = given.ipalloc_default_subnet;
  if (!subnet.empty()) {
    auto done = take_subnet("--ipalloc-default-subnet", subnet, ipam.default_subnet);
    if (!done) return done;
  }
  if (!ipam.default_subnet.range().overlaps(ipam.range.range())) {
    return Failure{"--ipalloc-default-subnet " + subnet + " does not overlap --ipalloc-range " +
                   ipam.range.text()};
  }
  auto init = ipam::parse_init_mode(given.ipalloc_init);
  if (!init)
    return Failure{"--ipalloc-init '" + given.ipalloc_init + "': " + to_string(init.error())};
  ipam.init = *init;
  if (auto done = take_mapping(given, options.mtu, ipam.mapping); !done) return done;
  for (const routes::RouteLine& route : options.routes) {
    if (!route.prefix || !routes::subtract(*route.prefix, ipam.mapping.of(ipam.range)).empty())
      continue;
    options.warnings.push_back("--routes: " + route.destination() +
                               " is ignored, because it is within the containers' range");
  }
  options.ipam = std::move(ipam);
  return {};
}

std::string summarise(const CLI::App& app, const Options& options) {
  std::vector<std::string> parts;
  for (const CLI::Option* option : app.get_options()) {
    if (option->count() == 0 || option->get_lnames().empty()) continue;
    const std::string& name = option->get_lnames().front();
    const bool several = option->get_items_expected_max() > 1;
    std::string value =
        several ? join(option->results(), ",") : std::string(option->results().back());
    if (name == "http-proxy" && options.http_proxy) value = options.http_proxy->text();
    parts.push_back(name + "=" + (name == "password" ? "***" : value));
  }
  if (options.ipam) {
    parts.push_back("ipalloc-default-subnet=" + options.ipam->default_subnet.text());
  }
  if (!options.peers.empty()) parts.push_back("peers=" + join(options.peers, ","));
  return join(parts, " ");
}

// `file`: that sets the proxy; empty: a flag does.
void protect_proxy_password(const std::string& file, Options& options) {
  if (file.empty()) {
    options.warnings.emplace_back(
        "--http-proxy shows its password in ps: prefer the configuration file");
  } else if (std::ranges::find(options.secret_files, file) == options.secret_files.end()) {
    options.secret_files.push_back(file);
  }
}

// Old unit files have Weave's value, which may be anything: it never fails a start.
void take_docker_api(const std::string& text, Options& options) {
  const auto at = io::HttpAddress::parse(text);
  if (const auto* path = at ? std::get_if<io::UnixPath>(&at->where) : nullptr) {
    options.docker_api = path->path;
  } else if (!text.empty()) {
    options.warnings.push_back("--docker-api " + text +
                               " is not used: it is not the path of a Unix socket");
  }
}

}  // namespace

Result<void, Failure> check_peer(const std::string& peer) {
  auto target = gossip::Target::parse(peer);
  if (!target) return Failure{"peer '" + peer + "': " + to_string(target.error())};
  if (target->zone().empty() || io::StreamAddress::literal(target->host, 0)) return {};
  return Failure{"peer '" + peer + "': no interface " + target->zone() + " here"};
}

std::vector<std::string> open_secrets(const Options& options) {
  std::vector<std::string> out;
  for (const std::string& file : options.secret_files) {
    if (!config::open_to_all(file)) continue;
    std::string sentence = "every user of this host can read the password in ";
    out.push_back(sentence.append(file).append(": chmod 600 ").append(file));
  }
  return out;
}

std::string usage() {
  constexpr std::size_t kHelpWidth = 80;
  CLI::App app;
  Options options;
  GivenTexts given;
  declare_flags(app, options, given);
  std::string text = app.help("weaver");
  text +=
      "\nExample:\n  weaver --ipalloc-range 10.32.0.0/12 --password-file /etc/weave/password "
      "host2\n";
  text += "\nWeave flags that are accepted with a warning and ignored:\n ";
  std::size_t column = 1;
  for (const LegacyFlag& flag : kLegacyFlags) {
    if (column + 1 + flag.name.size() > kHelpWidth) {
      text += "\n ";
      column = 1;
    }
    text += " " + std::string(flag.name);
    column += 1 + flag.name.size();
  }
  return text + "\n";
}

Result<Options, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                         const Environment& environment) {
  Options options;
  GivenTexts given;
  CLI::App app;
  declare_flags(app, options, given);
  if (auto taken = take_arguments(app, arguments, given, options); !taken) return taken.error();
  const bool password_in_file = given.password.empty();
  const bool proxy_in_file = !options.http_proxy_given;
  Result<void, Failure> done;
  if (!given.config.empty()) done = take_file(app, given, options.warnings);
  if (done) done = check_mesh(given, environment, options);
  if (done) done = check_passwords(given, password_in_file, environment, options);
  if (done) done = check_ipam(given, options);
  if (!done) return usage_error(done.error().text);
  if (!options.join_file.empty()) {
    if (!options.passwords.empty() || !options.peers.empty()) {
      return usage_error(
          "--join-file cannot be used with a password or peers: the token brings both. "
          "To give a member a new password, remove join-file");
    }
    options.secret_files.push_back(options.join_file);
  }
  if (options.http_proxy && !options.http_proxy->credentials.empty()) {
    protect_proxy_password(proxy_in_file ? given.config : "", options);
  }
  options.config_file = given.config;
  options.joined_marker = config::joined_marker(given.config);
  options.dns = dns_options(given.dns);
  take_docker_api(given.docker_api, options);
  if (given.dns.serve && given.dns.no_dns) {
    options.warnings.emplace_back("--dns has no effect with --no-dns");
  }
  options.summary = summarise(app, options);
  return options;
}

std::string local_socket_path(const std::string& db_prefix) {
  return db_prefix.substr(0, db_prefix.find_last_of('/') + 1) + "weaver.sock";
}

std::string policy_socket_path(const std::string& db_prefix) {
  return db_prefix.substr(0, db_prefix.find_last_of('/') + 1) + "npc.sock";
}

}  // namespace weft::daemon
