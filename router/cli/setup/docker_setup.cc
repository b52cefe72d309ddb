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
#include "router/cli/setup/runtime_setup.h"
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
        as_default_(options.as_default || has_bridge(file_.text.values(), info_.bridge)) {}

  ExitCode run();

 private:
  // Each returns what is wrong; empty: nothing.
  std::string look_at_docker();
  std::string look_at_network();
  std::string check() const;
  std::string check_settings() const;
  std::string open_names();
  std::string reserve();
  std::string put_zone();
  std::string name_servers();
  std::string put_default_bridge();
  std::string change_files();
  std::string make_network();
  std::string put(const std::string& path, const std::string& text);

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
  void tell_plan() const;
  void tell_done() const;
  void tell_limits() const;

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
  bool sets_dns_ = std::holds_alternative<Names>(names_) && !options_.keep_dns;
  std::vector<std::string> written_;
  bool live_restore_ = false;
  bool restart_ = false;  // Docker must
};

// Podman answers at Docker's socket, too, and a Docker without root has its bridge elsewhere.
std::string DockerPreparation::look_at_docker() {
  const auto version = docker_.ask("GET", "/version");
  if (!version) return version.error().text;
  const json& known = *version;
  if (dump_json(known).find("Podman") != std::string::npos) {
    return "it is podman that answers at " + docker_.socket() + ": run weave setup podman";
  }
  if (known.is_object()) api_version_ = known.value("ApiVersion", "");
  const auto info = docker_.ask("GET", "/info");
  const auto* about = std::get_if<json>(&info);
  if (about == nullptr || !about->is_object()) return "";
  live_restore_ = about->value("LiveRestoreEnabled", false);
  if (about->contains("SecurityOptions") &&
      dump_json((*about)["SecurityOptions"]).find("rootless") != std::string::npos) {
    return "this Docker runs without root, and cannot use this host's bridge";
  }
  return "";
}

std::string DockerPreparation::look_at_network() {
  auto answer = docker_.ask("GET", "/networks/" + std::string(kDockerNetwork));
  if (!answer) {
    return answer.error().status == kNoSuchThing ? "" : answer.error().text;
  }
  network_ = std::move(*answer);
  return network_->is_object() ? "" : "Docker's reply makes no sense";
}

// All that can be seen before anything is changed.
std::string DockerPreparation::check() const {
  constexpr std::string_view kRecreate = ": docker network rm weave, then run this again";
  const std::string block = dockers_block();
  const std::string known = block.empty() ? info_.block : block;
  const json& file = file_.text.values();
  if (network_ && bridge_of(*network_) != info_.bridge) {
    return "Docker has another network weave, of the driver " + network_->value("Driver", "?") +
           std::string(kRecreate);
  }
  if (network_ && as_default_) {
    return "Docker's network weave is in the way: run weave setup docker --remove first";
  }
  if (network_ && !Cidr::parse(block)) {
    return "Docker's network weave has no --ip-range, so other hosts give out the same addresses" +
           std::string(kRecreate);
  }
  if (!network_ && has_bridge(file, info_.bridge) && !Cidr::parse(block)) {
    return file_.path +
           ": \"bridge\" without a \"fixed-cidr\" has Docker give out the addresses of " +
           "other hosts: take \"bridge\" out, then run this again";
  }
  if (!info_.block.empty() && info_.block != known) {
    return "Docker gives out " + block + ", and " + info_.block +
           " is reserved for it: run weave setup docker --remove first";
  }
  if (options_.size != 0 && !known.empty() && Cidr::parse(known)->prefix_len() != options_.size) {
    return "Docker gives out " + known + ": run weave setup docker --remove first";
  }
  if (std::string wrong = check_settings(); !wrong.empty()) return wrong;
  return sets_dns_ ? check_port_53(docker_) : "";
}

std::vector<std::string> DockerPreparation::subnets() const {
  std::vector<std::string> out{info_.subnet.text()};
  if (mapping_.has(Family::ipv6)) out.push_back(mapping_.in(Family::ipv6, info_.subnet).text());
  return out;
}

std::string DockerPreparation::put_zone() {
  const auto change = put_firewalld_zone(info_.bridge, subnets(), false);
  if (!change) return change.error().text;
  if (const auto& text = *change; !text.empty()) say(text);
  const std::string warning = firewalld_warning(info_.bridge, subnets());
  if (!warning.empty()) context_.err << "weave: " << warning << "\n";
  return "";
}

std::string DockerPreparation::check_settings() const {
  config::JsonText trial = file_.text;
  std::string wrong;
  if (sets_dns_) {
    DockerDns added{.servers = info_.servers, .search = info_.search, .options = info_.options};
    wrong = add_dns(trial, dns_request(info_.gateway), added, file_.arguments);
    if (wrong.empty() && trial.values().at("dns").size() == 1) {
      return "this host has no DNS server that a container could ask while weaver is stopped: name "
             "one, as in --fallback-dns 192.0.2.1, or leave Docker's DNS alone with --keep-dns";
    }
  }
  if (wrong.empty() && as_default_) wrong = add_bridge(trial, default_bridge(), file_.arguments);
  return wrong.empty() ? "" : file_.path + ": " + wrong;
}

DnsRequest DockerPreparation::dns_request(const std::string& server) const {
  const std::string& domain = names_->domain();
  DnsRequest wanted_dns{.servers = servers_behind(server),
                        .domain = as_default_ ? "" : domain.substr(0, domain.size() - 1),
                        .host = host_servers::search_rules()};
  if (wanted_dns.servers.size() > 1) return wanted_dns;
  if (!options_.fallback_dns.empty()) {
    wanted_dns.servers.push_back(options_.fallback_dns);
  } else if (!info_.servers.empty()) {
    wanted_dns.servers.insert(wanted_dns.servers.end(), info_.servers.begin() + 1,
                              info_.servers.end());
  }
  return wanted_dns;
}

// Docker's settings stay as they are unless its containers get answers.
std::string DockerPreparation::open_names() {
  if (options_.keep_dns && !check_port_53(docker_).empty()) {
    context_.err
        << "weave: a container has port 53, so weaver answers no DNS queries on this host\n";
    return "";
  }
  const auto server = open_name_server(context_, api_);
  if (!server) return server.error().text;
  if (!sets_dns_) return "";
  const auto address = Ipv4Addr::parse(*server);
  if (address) return check_other_networks(context_, docker_, info_.bridge, *address);
  return "weaver's DNS server does not run, so Docker's settings are unchanged; fix that, or add "
         "--keep-dns";
}

std::string DockerPreparation::reserve() {
  Parameters form{{"size", std::to_string(size())}};
  // Weaver has lost its state, and Docker has not.
  if (info_.block.empty() && !dockers_block().empty()) form = {{"block", dockers_block()}};
  auto answer = parse_docker_info(
      api_.await({.method = "PUT", .target = "/docker", .form = form, .timeout = kSetupPatience}));
  if (!answer) return answer.error().text;
  info_ = std::move(*answer);
  if (!info_.gateway.empty()) return "";
  return "the bridge has no address of " + info_.subnet.text() + ": run weave expose net:default";
}

std::string DockerPreparation::name_servers() {
  DockerDns added{.servers = info_.servers, .search = info_.search, .options = info_.options};
  std::string wrong = add_dns(file_.text, dns_request(info_.gateway), added, file_.arguments);
  if (!wrong.empty()) return wrong;
  // So that weaver and --remove can tell them from the operator's own.
  const auto stored = api_.ask({.method = "PUT",
                                .target = "/docker",
                                .form = {{"servers", join(added.servers, " ")},
                                         {"search", join(added.search, " ")},
                                         {"options", join(added.options, " ")}}});
  const auto* complaint = std::get_if<Failure>(&stored);
  return complaint == nullptr ? "" : complaint->text;
}

std::string DockerPreparation::put_default_bridge() {
  const auto address = Cidr::parse(info_.gateway + "/" + std::to_string(info_.subnet.prefix_len()));
  if (!address) return "the bridge's address makes no sense";
  std::string wrong = put(std::string(kDockerUnitFile), bridge_unit(default_bridge(), *address));
  return wrong.empty() ? add_bridge(file_.text, default_bridge(), file_.arguments) : wrong;
}

std::string DockerPreparation::change_files() {
  const std::string before = file_.text.bytes();
  std::string wrong = sets_dns_ ? name_servers() : "";
  if (wrong.empty() && as_default_) wrong = put_default_bridge();
  if (wrong.empty() && file_.text.bytes() != before) wrong = put(file_.path, file_.text.bytes());
  restart_ = !written_.empty();
  for (const char* path : docker_files::kPluginSpecs)
    if (wrong.empty()) wrong = put(path, docker_files::plugin_spec(info_.plugin));
  return wrong;
}

std::string DockerPreparation::put(const std::string& path, const std::string& text) {
  if (text_of_file(path) == text) return "";
  std::string wrong = write_file(path, text);
  if (!wrong.empty()) return wrong;
  written_.push_back(path);
  say("wrote " + path);
  return "";
}

std::string DockerPreparation::make_network() {
  if (network_ || as_default_) return "";
  DockerNetwork wanted{.bridge = info_.bridge,
                       .subnet = info_.subnet.text(),
                       .block = info_.block,
                       .gateway = info_.gateway,
                       .mtu = info_.mtu};
  const std::string harm = mapping_.has(Family::ipv6) ? ipv6_forwarding_harm() : "";
  if (!harm.empty()) context_.err << "weave: Docker's containers get no IPv6: " << harm << "\n";
  if (mapping_.has(Family::ipv6) && harm.empty()) {
    wanted.subnet6 = mapping_.in(Family::ipv6, info_.subnet).text();
    wanted.block6 = mapping_.in(Family::ipv6, *Cidr::parse(info_.block)).text();
    wanted.gateway6 = mapping_.in(Family::ipv6, *Ipv4Addr::parse(info_.gateway)).text();
  }
  const auto made =
      docker_.ask("POST", "/networks/create", dump_json(network_request(wanted, api_version_)));
  if (!made) return made.error().text;
  say("made Docker's network weave");
  return "";
}

void DockerPreparation::tell_plan() const {
  std::vector<std::string> plan;
  const auto would = [&](const std::string& what) {
    plan.push_back("would " + what);
    say(plan.back());
  };
  if (info_.block.empty()) {
    would("reserve " + std::to_string(1U << (32 - size())) + " addresses for Docker");
  }
  if (sets_dns_ && info_.servers.empty()) {
    would("have Docker's containers ask for names here: \"dns\" in " + file_.path);
  }
  if (as_default_ && !has_bridge(file_.text.values(), info_.bridge)) {
    would("put all of Docker's containers on the bridge " + info_.bridge + ": \"bridge\" in " +
          file_.path + ", and " + std::string(kDockerUnitFile));
  }
  const auto zone = put_firewalld_zone(info_.bridge, subnets(), true);
  if (const auto* text = std::get_if<std::string>(&zone); text != nullptr && !text->empty())
    would(*text);
  if (!as_default_ && !network_) would("make Docker's network weave");
  for (const char* path : docker_files::kPluginSpecs)
    if (!std::filesystem::exists(path)) would("write " + std::string(path));
  if (context_.json) context_.out << dump_json(json{{"changes", plan}}, 4) << "\n";
}

void DockerPreparation::tell_done() const {
  if (context_.json) {
    context_.out << dump_json(
                        json{{"block", info_.block}, {"files", written_}, {"restart", restart_}}, 4)
                 << "\n";
  }
  say("Docker gives its containers addresses of " + info_.block +
      (as_default_ ? "." : ": docker run --network weave --name NAME IMAGE"));
  if (options_.keep_dns) say("To find names of other hosts, add: $(weave dns-args)");
  if (restart_) {
    say(std::string("Docker reads its settings when it starts: ") +
        (as_default_ ? "systemctl daemon-reload && " : "") + "systemctl restart docker");
  }
  tell_limits();
  verify_host(context_);
}

void DockerPreparation::tell_limits() const {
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
      network_ ? dump_json(*network_).find("nat-unprotected") != std::string::npos : !as_default_;
  if (drops_routed_packets(api_version_) && !unprotected) {
    note(
        "this version of Docker drops packets that are routed to its containers, as by BGP: see "
        "docs/docker.md, \"Docker 28 and newer\"");
  }
}

ExitCode DockerPreparation::run() {
  std::string wrong = look_at_docker();
  if (wrong.empty()) wrong = look_at_network();
  if (wrong.empty()) wrong = check();
  if (wrong.empty() && options_.print) {
    tell_plan();
    return ExitCode::done;
  }
  for (const auto step :
       {&DockerPreparation::open_names, &DockerPreparation::reserve, &DockerPreparation::put_zone,
        &DockerPreparation::make_network, &DockerPreparation::change_files}) {
    if (wrong.empty()) wrong = (this->*step)();
  }
  // weaver reads Docker's settings with each such request.
  if (wrong.empty()) wrong = reserve();
  if (!wrong.empty()) return context_.fail(wrong);
  tell_done();
  return ExitCode::done;
}

}  // namespace

ExitCode set_up_docker(const Context& context, const DockerOptions& options) {
  const auto asked = Api(context).mapping();
  const auto* mapping = std::get_if<AddressMapping>(&asked);
  if (mapping != nullptr && !mapping->has(Family::ipv4)) {
    return context.fail(
        "Docker's network needs IPv4, and weaver runs with --ipalloc-families=ipv6");
  }
  auto info = docker_info(Api(context));
  if (!info) return context.fail(info.error());
  auto file = read_docker_file();
  if (const auto* wrong = std::get_if<std::string>(&file)) return context.fail(*wrong);
  return DockerPreparation(context, options, std::move(*info), std::move(*file),
                           mapping != nullptr ? *mapping : AddressMapping())
      .run();
}

}  // namespace weft::cli
