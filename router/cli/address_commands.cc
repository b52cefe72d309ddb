// SPDX-License-Identifier: Apache-2.0
// Commands about the host's own addresses on the network: expose and hide.
#include <memory>

#include <CLI/CLI.hpp>

#include "router/cli/addresses.h"
#include "router/cli/command.h"
#include "router/cli/names.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/client/daemon_client.h"

namespace weft::cli {

namespace {

struct ExposeOptions {
  std::vector<std::string> words;
  std::string dns_name;
  bool without_masquerade = false;
  bool no_forward = false;
};

ExitCode no_address(const Context& context, const std::string& word) {
  context.err << "weave: \"" << word << "\" is not a valid address; see weave help expose\n";
  return ExitCode::usage;
}

ExitCode expose(const Context& context, const ExposeOptions& options) {
  const Api api(context);
  std::vector<AddressRequest> requests;
  for (const std::string& word : options.words) {
    if (auto bare = parse_bare_address(word)) {
      context.err << "weave: " << lacks_length(api, *bare) << "\n";
      return ExitCode::usage;
    }
    auto request = parse_request(word);
    if (!request) return no_address(context, word);
    requests.push_back(*request);
  }
  auto held = Acquired::acquire(api, std::string(kExposeIdent), requests);
  if (!held) return context.fail(held.error());
  for (const Cidr& address : held->numbers()) {
    auto answer = api.send(daemon_client::expose(
        address, {.skip_nat = options.without_masquerade, .forward = !options.no_forward}));
    if (!answer) {
      // The bridge has an address that could not be stored, so nobody else may get it.
      if (answer.error().status != kNotStoredYet) held->undo(api);
      return context.fail(answer.error());
    }
  }
  name_container(context, api, std::string(kExposeIdent), held->addresses(), options.dns_name, "");
  print_addresses(context, held->addresses());
  if (!options.no_forward) {
    context.err << "weave: machines on this host's networks can now reach all containers through "
                   "it, unless weaver's option forward-from limits that; on hosts that are not "
                   "gateways, use 'weave expose --no-forward'\n";
  }
  if (held->addresses().front().family() == Family::ipv4) warn_if_not_forwarding(context);
  return ExitCode::done;
}

Action declare_expose(CLI::App& app) {
  auto options = std::make_shared<ExposeOptions>();
  app.add_option("ADDRESS", options->words, "Address to add (default net:default)");
  app.set_help_flag("--help", "Print this help");
  app.add_option("-h", options->dns_name, "Register this DNS name for the address")
      ->option_text("NAME");
  app.add_flag("--no-forward", options->no_forward,
               "Do not make this host a gateway into the mesh");
  app.add_flag("--without-masquerade", options->without_masquerade,
               "Do not masquerade containers' traffic to other networks");
  return [options](const Context& context) {
    return expose(context, *options);
  };
}

// The addresses that expose allocated.
Result<std::vector<Cidr>, Failure> exposed(const Api& api) {
  auto owned = api.owned();
  if (!owned) return owned.error();
  for (const auto& owner : *owned)
    if (owner.ident == kExposeIdent) return owner.addresses;
  return std::vector<Cidr>();
}

// The addresses that a word means. A subnet, or an address without its length, is looked up.
Result<std::vector<Cidr>, Failure> meant(const Api& api, const AddressMapping& mapping,
                                         const std::string& word) {
  if (const auto written = parse_bare_address(word)) {
    const auto bare = mapping.number_of(*written);
    if (!bare) return Failure{mapping.why_no_number(IpNet::single(*written))};
    auto there = exposed(api);
    if (!there) return there.error();
    std::erase_if(*there, [&bare](const Cidr& cidr) { return cidr.addr() != *bare; });
    // Weaver, which also knows what was exposed without being allocated, says what there is.
    if (there->empty()) return std::vector{*Cidr::make(*bare, 32)};
    return there;
  }
  const auto request = parse_request(word);
  const auto* fixed = std::get_if<FixedAddress>(&*request);
  const auto given = fixed != nullptr ? fixed->cidr : std::get<AnyAddress>(*request).subnet;
  const auto number = given ? mapping.number_of(*given) : std::nullopt;
  if (given && !number) return Failure{mapping.why_no_number(*given)};
  if (fixed != nullptr) return std::vector{*number};
  return api.lookup(std::string(kExposeIdent), number);
}

Result<std::vector<Cidr>, Failure> to_hide(const Api& api, const AddressMapping& mapping,
                                           const std::vector<std::string>& words) {
  if (words.empty()) return exposed(api);
  std::vector<Cidr> out;
  for (const std::string& word : words) {
    auto more = meant(api, mapping, word);
    if (!more) return more.error();
    out.insert(out.end(), more->begin(), more->end());
  }
  return out;
}

ExitCode hide(const Context& context, const std::vector<std::string>& words) {
  for (const std::string& word : words)
    if (!parse_request(word) && !parse_bare_address(word)) return no_address(context, word);
  const Api api(context);
  const auto mapping = api.mapping();
  if (!mapping) return context.fail(mapping.error());
  auto addresses = to_hide(api, *mapping, words);
  if (!addresses) return context.fail(addresses.error());
  for (const Cidr& address : *addresses) {
    auto hidden = api.send(daemon_client::hide(address));
    if (!hidden) return context.fail(hidden.error());
    // An address that was exposed without being allocated cannot be released, which is fine.
    auto released = api.release(std::string(kExposeIdent), address.addr());
    if (!released && released.error().status != kBadRequest) return context.fail(released.error());
  }
  print_addresses(context, mapping->of(*addresses));
  return context.report(addresses->empty() ? "No address was exposed"
                                           : "Removed these addresses from the bridge");
}

Action declare_hide(CLI::App& app) {
  auto words = std::make_shared<std::vector<std::string>>();
  app.add_option("ADDRESS", *words, "Address to remove (default: all that expose allocated)");
  return [words](const Context& context) {
    return hide(context, *words);
  };
}

}  // namespace

std::vector<Command> address_commands() {
  return {
      {"expose",
       kWeaveGroup,
       "Give this host an address on the container network",
       declare_expose,
       {"[OPTIONS] [ADDRESS...]",
        "The host can then reach containers, and containers can reach other networks through "
        "it. Without --no-forward, machines on those networks can also reach all containers.\n" +
            std::string(kAddressHelp),
        {"expose --no-forward", "expose 10.2.1.1/24 -h gateway"}}},
      {"hide",
       kWeaveGroup,
       "Remove addresses that expose added",
       declare_hide,
       {"[ADDRESS...]",
        "You can also omit the prefix length of an address.\n" + std::string(kAddressHelp),
        {"hide", "hide 10.32.0.1"}}},
  };
}

}  // namespace weft::cli
