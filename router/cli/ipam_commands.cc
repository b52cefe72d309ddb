// SPDX-License-Identifier: Apache-2.0
// Commands about the addresses of this host as a whole: ipam check, ipam reserve.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/ident.h"
#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"

namespace weft::cli {

namespace {

// The daemon checks twice, ten seconds apart, before it reports a holder as gone.
constexpr Duration kFixTimeout = std::chrono::seconds(60);
constexpr Duration kClaimTimeout = std::chrono::minutes(5);
constexpr unsigned kNotHeld = 400;
// The daemon holds reserved addresses for this owner, and gives them to no other.
constexpr std::string_view kReservedOwner = "weave:reserved";

// The daemon's report as text: a line for each finding, and how much was checked.
std::string report_text(const nlohmann::json& report) {
  std::string out;
  for (const auto& finding : report.value("findings", nlohmann::json::array())) {
    out += finding.value("fault", "") + ": " + finding.value("text", "");
    out += finding.value("fixed", false) ? " (fixed)\n" : "\n";
  }
  out += std::to_string(report.value("held", 0U)) + " addresses held, " +
         std::to_string(report.value("living", 0U)) + " alive on the bridge";
  if (report.value("complete", false)) {
    out += report.value("clean", false) ? ": all is well\n" : "\n";
  } else {
    out += "; some network namespaces are not visible, so leaks were not checked\n";
  }
  return out;
}

// Who holds addresses without being alive on the bridge, which looks like an error in the counts.
void print_holders(const Context& context) {
  const auto owners = Api(context).owned();
  if (!owners) return;
  std::size_t bridge = 0;
  std::size_t reserved = 0;
  std::size_t others = 0;
  for (const Api::Owned& owner : *owners) {
    (owner.ident == kExposeIdent     ? bridge
     : owner.ident == kReservedOwner ? reserved
                                     : others) += owner.addresses.size();
  }
  context.err << "weave: held now: " << others << " by containers, " << bridge
              << " by this host (weave expose), " << reserved << " reserved\n";
}

ExitCode check(const Context& context, bool fix) {
  Api::Request request{.method = "GET", .target = "/ipam/check"};
  if (fix) {
    request = {.method = "POST", .target = "/ipam/check?fix=true", .timeout = kFixTimeout};
  }
  auto answer = Api(context).ask(request);
  if (!answer) return context.fail(answer.error());
  const auto report = parse_json(*answer);
  if (!report.is_object()) return context.fail("the daemon's reply is not valid JSON");
  if (context.json) {
    context.out << dump_json(report, 4) << "\n";
  } else {
    context.out << report_text(report);
    if (report.value("held", 0U) != report.value("living", 0U)) print_holders(context);
  }
  return report.value("clean", false) ? ExitCode::done : ExitCode::degraded;
}

std::string reserved_path() {
  return "/ip/" + std::string(kReservedOwner) + "/";
}

struct ReserveOptions {
  std::vector<std::string> words;
  bool release = false;
};

// Parses "10.32.0.9" or "10.32.0.9/12", with or without "ip:". Nullopt after an error message for a
// word that is neither.
std::optional<std::vector<Cidr>> parse_addresses(const Context& context,
                                                 const std::vector<std::string>& words) {
  std::vector<Cidr> out;
  for (const std::string& word : words) {
    const std::string text = word.starts_with("ip:") ? word.substr(3) : word;
    const auto bare = IpAddr::parse(text);
    const auto given = bare ? IpNet::single(*bare) : IpNet::parse(text);
    auto address = given ? given->ipv4() : std::nullopt;
    if (given && !address) {
      if (const auto mapping = Api(context).mapping()) address = mapping->number_of(*given);
    }
    if (!address) {
      context.err << "weave: \"" << word << "\" is not an IP address, such as 10.32.0.9\n";
      return std::nullopt;
    }
    out.push_back(*address);
  }
  return out;
}

Result<void, Failure> release(const Api& api, const std::vector<Cidr>& addresses) {
  for (const Cidr& address : addresses) {
    auto answer = api.ask({.method = "DELETE", .target = reserved_path() + address.addr().text()});
    if (answer) continue;
    if (answer.error().status != kNotHeld) return answer.error();
    return Failure{address.addr().text() + " is not reserved"};
  }
  return {};
}

// An address that weaver gives to nobody needs no reservation; the word may be mistyped.
void warn_if_outside(const Context& context, const std::vector<Cidr>& addresses) {
  auto answer = Api(context).ask({.target = "/report?format=/IPAM/Range"});
  const auto range = Cidr::parse(answer ? trim(*answer) : "");
  if (!range) return;
  for (const Cidr& address : addresses) {
    if (range->contains(address.addr())) continue;
    context.err << "weave: " << address.addr().text() << " is outside " << range->text()
                << ", so weaver would never allocate it anyway\n";
  }
}

// Reserves all addresses; on a failure it releases those that were not reserved before.
Result<void, Failure> reserve(const Api& api, const std::vector<Cidr>& addresses) {
  auto owned = api.owned();
  if (!owned) return owned.error();
  std::set<Ipv4Addr> before;
  for (const Api::Owned& owner : *owned) {
    if (owner.ident != kReservedOwner) continue;
    for (const Cidr& address : owner.addresses)
      before.insert(address.addr());
  }
  std::vector<Cidr> fresh;
  for (const Cidr& address : addresses) {
    auto answer = api.await(
        {.method = "PUT", .target = reserved_path() + address.text(), .timeout = kClaimTimeout});
    if (!answer) {
      (void)release(api, fresh);
      return answer.error();
    }
    if (before.insert(address.addr()).second) fresh.push_back(address);
  }
  return {};
}

ExitCode reserve(const Context& context, const ReserveOptions& options) {
  const auto addresses = parse_addresses(context, options.words);
  if (!addresses) return ExitCode::usage;
  const Api api(context);
  const auto done = options.release ? release(api, *addresses) : reserve(api, *addresses);
  if (!done) return context.fail(done.error());
  if (!options.release) warn_if_outside(context, *addresses);
  return context.report((options.release ? "Released " : "Reserved ") + join(options.words, ", "));
}

Action declare_ipam(CLI::App& app) {
  auto fix = std::make_shared<bool>(false);
  auto options = std::make_shared<ReserveOptions>();
  auto* reserve_app =
      add_subcommand(app, "reserve", "Keep addresses from being allocated to containers",
                     {"[OPTIONS] ADDRESS...",
                      "Use this for a gateway or a virtual IP. Reservations survive restarts.",
                      {"ipam reserve 10.32.0.9", "ipam reserve --release 10.32.0.9"}});
  reserve_app->add_option("ADDRESS", options->words, "An IP address, such as 10.32.0.9")
      ->required();
  reserve_app->add_flag("--release", options->release,
                        "Make the addresses available to containers again");
  auto* check_app = add_subcommand(
      app, "check", "Compare allocations with the state file and the live interfaces",
      {"[OPTIONS]",
       "Prints one line per problem, and exits with status 3 if any remain.",
       {"ipam check", "ipam check --fix"}});
  check_app->add_flag("--fix", *fix,
                      "Repair what can be repaired; releasing a leaked address takes ten seconds");
  app.require_subcommand(1);
  return [fix, options, reserve_app](const Context& context) {
    return reserve_app->parsed() ? reserve(context, *options) : check(context, *fix);
  };
}

}  // namespace

std::vector<Command> ipam_commands() {
  return {
      {"ipam",
       kStatusGroup,
       "Check this host's IP allocations, or reserve addresses",
       declare_ipam,
       {"COMMAND", "", {"ipam check", "ipam reserve 10.32.0.9"}}},
  };
}

}  // namespace weft::cli
