// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/docker_setup.h"

#include <filesystem>

#include "base/json/dump.h"
#include "base/text.h"
#include "router/cli/names.h"
#include "router/cli/setup/docker_checks.h"
#include "router/cli/setup/docker_config.h"
#include "router/cli/setup/docker_info.h"
#include "router/cli/setup/firewalld.h"
#include "router/cli/setup/host_setup.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/cli/weaver_options.h"
#include "router/client/host_servers.h"

namespace weft::cli {

namespace {

using nlohmann::json;

constexpr Duration kSetupPatience = std::chrono::minutes(5);
constexpr unsigned kNoSuchThing = 404;
constexpr unsigned kUsualSize = 24;

class DockerPreparation {
 public:
  DockerPreparation(const Context& context, const DockerOptions& options, DockerInfo info,
                    DockerFile file, const AddressMapping& mapping)
      : context_(context),
        options_(options),
        api_(context),
        info_(std::move(info)),
        docker_(info_.api),
        file_(std::move(file)),
        mapping_(mapping),
        // The unit's file outlasts an overwritten daemon.json.
        as_default_(options.as_default || has_bridge(file_.text.values(), info_.bridge) ||
                    !text_of_file(std::string(kDockerUnitFile)).empty()) {}

  ExitCode run();

 private:
  Result<void, Failure> inspect_docker();
  Result<void, Failure> inspect_network();
  Result<void, Failure> check() const;
  Result<void, Failure> check_settings() const;
  Result<void, Failure> enable_dns();
  Result<void, Failure> reserve();
  Result<void, Failure> put_zone();
  Result<void, Failure> put_dns_servers();
  Result<void, Failure> put_default_bridge();
  Result<void, Failure> change_files();
  Result<void, Failure> make_network();
  Result<void, Failure> put(const std::string& path, const std::string& text);

  // That which Docker gives out by its own settings, whatever weaver knows.
  std::string dockers_block() const {
    return network_ ? block_of(*network_) : fixed_block(file_.text.values(), info_.bridge);
  }
  DefaultBridge default_bridge() const {
    return {.name = info_.bridge,
            .block = Cidr::parse(info_.block).value_or(info_.subnet),
            .mtu = info_.mtu};
  }
  DnsRequest dns_request(const std::string& server) const;
  std::vector<std::string> subnets() const;
  unsigned size() const { return options_.size == 0 ? kUsualSize : options_.size; }
  void say(const std::string& what) const {
    if (!context_.json) context_.out << what << "\n";
  }
  void print_plan() const;
  void print_result() const;
  void print_warnings() const;

  const Context& context_;
  const DockerOptions& options_;
  Api api_;
  DockerInfo info_;
  DockerClient docker_;
  DockerFile file_;
  AddressMapping mapping_;
  bool as_default_;
  std::string api_version_;      // Docker's
  std::optional<json> network_;  // Docker's, of our name
  Result<Names, Failure> names_ = Names::open(api_);
  // Docker's containers are to ask weaver.
  bool sets_dns_ = names_ && !options_.keep_dns;
  std::vector<std::string> written_;
  bool live_restore_ = false;
  bool restart_ = false;  // Docker must
};

// Podman answers at Docker's socket, too, and a Docker without root has its bridge elsewhere.
Result<void, Failure> DockerPreparation::inspect_docker() {
  const auto version = docker_.ask("GET", "/version");
  if (!version) return version.error();
  if (dump_json(*version).contains("Podman")) {
    return Failure{"Podman, not Docker, answers at " + docker_.socket() +
                   ": run weave setup podman"};
  }
  if (version->is_object()) api_version_ = version->value("ApiVersion", "");
  const auto about = docker_.ask("GET", "/info");
  if (!about || !about->is_object()) return {};
  live_restore_ = about->value("LiveRestoreEnabled", false);
  if (about->contains("SecurityOptions") &&
      dump_json((*about)["SecurityOptions"]).contains("rootless")) {
    return Failure{"rootless Docker cannot use this host's bridge"};
  }
  return {};
}

Result<void, Failure> DockerPreparation::inspect_network() {
  auto answer = docker_.ask("GET", "/networks/" + std::string(kDockerNetwork));
  if (!answer && answer.error().status == kNoSuchThing) return {};
  if (!answer) return answer.error();
  network_ = std::move(*answer);
  if (!network_->is_object()) return Failure{"cannot parse Docker's reply"};
  return {};
}

// All that can be seen before anything is changed.
Result<void, Failure> DockerPreparation::check() const {
  constexpr std::string_view kRecreate = ": docker network rm weave, then run this again";
  const std::string block = dockers_block();
  const std::string known = block.empty() ? info_.block : block;
  const json& file = file_.text.values();
  if (network_ && bridge_of(*network_) != info_.bridge) {
    return Failure{"Docker already has a network weave, with the driver " +
                   network_->value("Driver", "?") + std::string(kRecreate)};
  }
  if (network_ && as_default_) {
    return Failure{
        "Docker's network weave conflicts with --default: run weave setup docker --remove first"};
  }
  if (network_ && !Cidr::parse(block)) {
    return Failure{
        "Docker's network weave has no --ip-range, so other hosts allocate the same addresses" +
        std::string(kRecreate)};
  }
  if (!network_ && has_bridge(file, info_.bridge) && !Cidr::parse(block)) {
    return Failure{file_.path +
                   ": \"bridge\" without a \"fixed-cidr\" makes Docker allocate other hosts' "
                   "addresses: remove \"bridge\", then run this again"};
  }
  if (!info_.block.empty() && info_.block != known) {
    return Failure{"Docker allocates from " + block + ", but " + info_.block +
                   " is reserved for it: run weave setup docker --remove first"};
  }
  if (options_.size != 0 && !known.empty() && Cidr::parse(known)->prefix_len() != options_.size) {
    return Failure{"Docker already allocates from " + known +
                   ": run weave setup docker --remove first"};
  }
  if (auto done = check_settings(); !done || !sets_dns_) return done;
  return check_port_53(docker_);
}

std::vector<std::string> DockerPreparation::subnets() const {
  std::vector<std::string> out{info_.subnet.text()};
  if (mapping_.has(Family::ipv6)) out.push_back(mapping_.in(Family::ipv6, info_.subnet).text());
  return out;
}

Result<void, Failure> DockerPreparation::put_zone() {
  const auto change = put_firewalld_zone(info_.bridge, subnets(), false);
  if (!change) return change.error();
  if (const auto& text = *change; !text.empty()) say(text);
  const std::string warning = firewalld_warning(info_.bridge, subnets());
  if (!warning.empty()) context_.err << "weave: " << warning << "\n";
  return {};
}

Result<void, Failure> DockerPreparation::check_settings() const {
  config::JsonText trial = file_.text;
  Result<void, Failure> done;
  if (sets_dns_) {
    DockerDns added{.servers = info_.servers, .search = info_.search, .options = info_.options};
    done = add_dns(trial, dns_request(info_.gateway), added, file_.arguments);
    if (done && trial.values().at("dns").size() == 1) {
      return Failure{
          "this host has no DNS server that a container could use while weaver is stopped: specify "
          "one, as in --fallback-dns 192.0.2.1, or leave Docker's DNS alone with --keep-dns"};
    }
  }
  if (done && as_default_) done = add_bridge(trial, default_bridge(), file_.arguments);
  if (done) return {};
  return Failure{file_.path + ": " + done.error().text};
}

DnsRequest DockerPreparation::dns_request(const std::string& server) const {
  const std::string& domain = names_->domain();
  DnsRequest request{.servers = servers_behind(server),
                     .domain = as_default_ ? "" : domain.substr(0, domain.size() - 1),
                     .host = host_servers::search_rules()};
  if (request.servers.size() > 1) return request;
  if (!options_.fallback_dns.empty()) {
    request.servers.push_back(options_.fallback_dns);
  } else if (!info_.servers.empty()) {
    request.servers.insert(request.servers.end(), info_.servers.begin() + 1, info_.servers.end());
  }
  return request;
}

// Docker's settings stay as they are unless its containers get answers.
Result<void, Failure> DockerPreparation::enable_dns() {
  if (options_.keep_dns && !check_port_53(docker_)) {
    context_.err
        << "weave: a container has port 53, so weaver answers no DNS queries on this host\n";
    return {};
  }
  const auto server = start_dns_server(context_, api_);
  if (!server) return server.error();
  if (!sets_dns_) return {};
  const auto address = Ipv4Addr::parse(*server);
  if (address) return check_other_networks(context_, docker_, info_.bridge, *address);
  return Failure{
      "weaver's DNS server does not run, so Docker's settings are unchanged; fix that, or add "
      "--keep-dns"};
}

Result<void, Failure> DockerPreparation::reserve() {
  Parameters form{{"size", std::to_string(size())}};
  // Weaver has lost its state, and Docker has not.
  if (info_.block.empty() && !dockers_block().empty()) form = {{"block", dockers_block()}};
  auto answer = parse_docker_info(
      api_.await({.method = "PUT", .target = "/docker", .form = form, .timeout = kSetupPatience}));
  if (!answer) return answer.error();
  info_ = std::move(*answer);
  if (!info_.gateway.empty()) return {};
  return Failure{"the bridge has no address in " + info_.subnet.text() +
                 ": run weave expose --no-forward net:default"};
}

Result<void, Failure> DockerPreparation::put_dns_servers() {
  DockerDns added{.servers = info_.servers, .search = info_.search, .options = info_.options};
  auto done = add_dns(file_.text, dns_request(info_.gateway), added, file_.arguments);
  if (!done) return done;
  // So that weaver and --remove can tell them from the operator's own.
  return without_value(api_.ask({.method = "PUT",
                                 .target = "/docker",
                                 .form = {{"servers", join(added.servers, " ")},
                                          {"search", join(added.search, " ")},
                                          {"options", join(added.options, " ")}}}));
}

Result<void, Failure> DockerPreparation::put_default_bridge() {
  const auto address = Cidr::parse(info_.gateway + "/" + std::to_string(info_.subnet.prefix_len()));
  if (!address) return Failure{"cannot parse the bridge's address"};
  auto done = put(std::string(kDockerUnitFile), bridge_unit(default_bridge(), *address));
  return done ? add_bridge(file_.text, default_bridge(), file_.arguments) : done;
}

Result<void, Failure> DockerPreparation::change_files() {
  const std::string before = file_.text.bytes();
  auto done = sets_dns_ ? put_dns_servers() : Result<void, Failure>();
  if (done && as_default_) done = put_default_bridge();
  if (done && file_.text.bytes() != before) done = put(file_.path, file_.text.bytes());
  restart_ = !written_.empty();
  for (const char* path : docker_files::kPluginSpecs)
    if (done) done = put(path, docker_files::plugin_spec(info_.plugin));
  return done;
}

Result<void, Failure> DockerPreparation::put(const std::string& path, const std::string& text) {
  if (text_of_file(path) == text) return {};
  if (auto done = write_file(path, text); !done) return done;
  written_.push_back(path);
  say("wrote " + path);
  return {};
}

Result<void, Failure> DockerPreparation::make_network() {
  if (network_ || as_default_) return {};
  DockerNetwork wanted{.bridge = info_.bridge,
                       .subnet = info_.subnet.text(),
                       .block = info_.block,
                       .gateway = info_.gateway,
                       .mtu = info_.mtu};
  const auto safe = mapping_.has(Family::ipv6) ? check_ipv6_forwarding() : Result<void, Failure>();
  if (!safe)
    context_.err << "weave: Docker's containers get no IPv6: " << safe.error().text << "\n";
  if (mapping_.has(Family::ipv6) && safe) {
    wanted.subnet6 = mapping_.in(Family::ipv6, info_.subnet).text();
    wanted.block6 = mapping_.in(Family::ipv6, *Cidr::parse(info_.block)).text();
    wanted.gateway6 = mapping_.in(Family::ipv6, *Ipv4Addr::parse(info_.gateway)).text();
  }
  const auto made =
      docker_.ask("POST", "/networks/create", dump_json(network_request(wanted, api_version_)));
  if (!made) return made.error();
  say("created Docker's network weave");
  return {};
}

void DockerPreparation::print_plan() const {
  std::vector<std::string> plan;
  const auto would = [&](const std::string& what) {
    plan.push_back("would " + what);
    say(plan.back());
  };
  if (info_.block.empty()) {
    would("reserve " + std::to_string(1U << (32 - size())) + " addresses for Docker");
  }
  if (sets_dns_ && info_.servers.empty()) {
    would("point Docker's containers at weaver's DNS server: \"dns\" in " + file_.path);
  }
  if (as_default_ && !has_bridge(file_.text.values(), info_.bridge)) {
    would("put all of Docker's containers on the bridge " + info_.bridge + ": \"bridge\" in " +
          file_.path + ", and " + std::string(kDockerUnitFile));
  }
  const auto zone = put_firewalld_zone(info_.bridge, subnets(), true);
  if (zone && !zone->empty()) would(*zone);
  if (!as_default_ && !network_) would("create Docker's network weave");
  for (const char* path : docker_files::kPluginSpecs)
    if (!std::filesystem::exists(path)) would("write " + std::string(path));
  if (context_.json) context_.out << dump_json(json{{"changes", plan}}, 4) << "\n";
}

void DockerPreparation::print_result() const {
  if (context_.json) {
    context_.out << dump_json(
                        json{{"block", info_.block}, {"files", written_}, {"restart", restart_}}, 4)
                 << "\n";
  }
  say("Docker assigns container addresses from " + info_.block +
      (as_default_ ? "." : ": docker run --network weave --name NAME IMAGE"));
  if (options_.says_reachable) say(reachability_notice(context_));
  if (options_.keep_dns) say("To resolve containers on other hosts, add: $(weave dns-args)");
  if (restart_) {
    say(std::string("Restart Docker to apply the settings: ") +
        (as_default_ ? "systemctl daemon-reload && " : "") + "systemctl restart docker");
  }
  print_warnings();
  verify_host(context_);
}

void DockerPreparation::print_warnings() const {
  const auto note = [this](const char* what) {
    context_.err << "weave: " << what << "\n";
  };
  if (as_default_ && restart_ && live_restore_) {
    note(
        "Docker has live-restore: stop all containers before the restart, or it keeps its old "
        "network");
  }
  if (network_ && mapping_.has(Family::ipv6) && !network_->value("EnableIPv6", false)) {
    note(
        "Docker's network weave has no IPv6. To add it, remove its containers, then run: docker "
        "network rm weave && weave setup docker");
  }
  const bool unprotected =
      network_ ? dump_json(*network_).contains("nat-unprotected") : !as_default_;
  if (drops_routed_packets(api_version_) && !unprotected) {
    note(
        "this version of Docker drops packets that are routed to its containers, as by BGP: see "
        "docs/docker.md, \"Routed traffic\"");
  }
}

ExitCode DockerPreparation::run() {
  auto done = inspect_docker();
  if (done) done = inspect_network();
  if (done) done = check();
  if (done && options_.print) {
    print_plan();
    return ExitCode::done;
  }
  for (const auto step :
       {&DockerPreparation::enable_dns, &DockerPreparation::reserve, &DockerPreparation::put_zone,
        &DockerPreparation::make_network, &DockerPreparation::change_files}) {
    if (done) done = (this->*step)();
  }
  // weaver reads Docker's settings with each such request.
  if (done) done = reserve();
  if (!done) return context_.fail(done.error());
  print_result();
  return ExitCode::done;
}

}  // namespace

ExitCode set_up_docker(const Context& context, const DockerOptions& options) {
  const auto mapping = Api(context).mapping();
  if (mapping && !mapping->has(Family::ipv4)) {
    return context.fail(
        "Docker's network needs IPv4, and weaver runs with --ipalloc-families=ipv6");
  }
  auto info = docker_info(Api(context));
  if (!info) return context.fail(info.error());
  auto file = read_docker_file();
  if (!file) return context.fail(file.error());
  return DockerPreparation(context, options, std::move(*info), std::move(*file),
                           mapping ? *mapping : AddressMapping())
      .run();
}

}  // namespace weft::cli
