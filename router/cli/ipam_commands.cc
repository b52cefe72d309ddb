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

constexpr std::string_view kIpamGroup = "Looking";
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
    out += finding.value("fixed", false) ? " (mended)\n" : "\n";
  }
  out += std::to_string(report.value("held", 0U)) + " addresses held, " +
         std::to_string(report.value("living", 0U)) + " alive on the bridge";
  if (report.value("complete", false)) {
    out += report.value("clean", false) ? ": all is well\n" : "\n";
  } else {
    out += "; not every namespace could be seen, so nobody was looked for who may be gone\n";
  }
  return out;
}

// Who holds addresses without being alive on the bridge, which reads like a fault in the numbers.
void tell_holders(const Context& context) {
  auto owned = Api(context).owned();
  const auto* owners = std::get_if<std::vector<Api::Owned>>(&owned);
  if (owners == nullptr) return;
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
  Api::Request request{.method = "GET", .target = "/ipam/check", .form = {}};
  if (fix) {
    request = {
        .method = "POST", .target = "/ipam/check?fix=true", .form = {}, .timeout = kFixTimeout};
  }
  auto answer = Api(context).ask(request);
  if (!answer) return context.fail(answer.error());
  const auto report = parse_json(*answer);
  if (!report.is_object()) return context.fail("the daemon's answer is no JSON");
  if (context.json) {
    context.out << dump_json(report, 4) << "\n";
  } else {
    context.out << report_text(report);
    if (report.value("held", 0U) != report.value("living", 0U)) tell_holders(context);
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
    const auto spelt = bare ? IpNet::single(*bare) : IpNet::parse(text);
    auto address = spelt ? spelt->ipv4() : std::nullopt;
    if (spelt && !address) {
      const auto asked = Api(context).mapping();
      if (const auto* mapping = std::get_if<AddressMapping>(&asked))
        address = mapping->number_of(*spelt);
    }
    if (!address) {
      context.err << "weave: \"" << word << "\" is no address: write 10.32.0.9\n";
      return std::nullopt;
    }
    out.push_back(*address);
  }
  return out;
}

std::optional<Failure> release(const Api& api, const std::vector<Cidr>& addresses) {
  for (const Cidr& address : addresses) {
    auto answer = api.ask(
        {.method = "DELETE", .target = reserved_path() + address.addr().text(), .form = {}});
    auto* complaint = std::get_if<Failure>(&answer);
    if (complaint == nullptr) continue;
    if (complaint->status == kNotHeld) complaint->text = address.addr().text() + " is not reserved";
    return *complaint;
  }
  return std::nullopt;
}

// An address that weaver gives to nobody needs no reservation; the word may be mistyped.
void tell_outside(const Context& context, const std::vector<Cidr>& addresses) {
  auto answer =
      Api(context).ask({.method = "GET", .target = "/report?format=/IPAM/Range", .form = {}});
  const auto* text = std::get_if<std::string>(&answer);
  const auto range = Cidr::parse(text == nullptr ? "" : trim(*text));
  if (!range) return;
  for (const Cidr& address : addresses) {
    if (range->contains(address.addr())) continue;
    context.err << "weave: " << address.addr().text() << " is outside " << range->text()
                << ", so weaver gives it to nobody in any case\n";
  }
}

// Reserves all addresses; on a failure it releases those that were not reserved before.
std::optional<Failure> reserve(const Api& api, const std::vector<Cidr>& addresses) {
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
    auto answer = api.await({.method = "PUT",
                             .target = reserved_path() + address.text(),
                             .form = {},
                             .timeout = kClaimTimeout});
    if (!answer) {
      (void)release(api, fresh);
      return answer.error();
    }
    if (before.insert(address.addr()).second) fresh.push_back(address);
  }
  return std::nullopt;
}

ExitCode reserve(const Context& context, const ReserveOptions& options) {
  const auto addresses = parse_addresses(context, options.words);
  if (!addresses) return ExitCode::usage;
  const Api api(context);
  const auto complaint = options.release ? release(api, *addresses) : reserve(api, *addresses);
  if (complaint) return context.fail(complaint->text);
  if (!options.release) tell_outside(context, *addresses);
  return ExitCode::done;
}

Action declare_ipam(CLI::App& app) {
  auto fix = std::make_shared<bool>(false);
  auto options = std::make_shared<ReserveOptions>();
  auto* reserve_app = app.add_subcommand(
      "reserve", "keep addresses out of allocation: of a gateway, a virtual one");
  reserve_app->add_option("addresses", options->words, "such as 10.32.0.9")->required();
  reserve_app->add_flag("--release", options->release, "give them to containers again");
  auto* check_app = app.add_subcommand(
      "check", "compare the ring, the state file and what is alive in the namespaces");
  check_app->add_flag("--fix", *fix, "mend what can be: takes ten seconds if somebody is gone");
  app.require_subcommand(1);
  return [fix, options, reserve_app](const Context& context) {
    return reserve_app->parsed() ? reserve(context, *options) : check(context, *fix);
  };
}

}  // namespace

std::vector<Command> ipam_commands() {
  return {
      {"ipam", kIpamGroup,
       "check [--fix]: whether the addresses of this host are as recorded; reserve ADDRESS...",
       declare_ipam},
  };
}

}  // namespace weft::cli
