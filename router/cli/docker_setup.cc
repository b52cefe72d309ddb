// SPDX-License-Identifier: Apache-2.0
#include "router/cli/docker_setup.h"

#include <filesystem>

#include "base/json/dump.h"
#include "base/text.h"
#include "router/cli/docker_config.h"
#include "router/cli/docker_place.h"
#include "router/cli/names.h"
#include "router/cli/runtime_setup.h"
#include "router/client/host_servers.h"

namespace weft::cli {

namespace {

using nlohmann::json;

constexpr Duration kSetupPatience = std::chrono::minutes(5);
constexpr unsigned kNoSuchThing = 404;
constexpr unsigned kUsualSize = 24;

class DockerPreparation {
 public:
  DockerPreparation(const Context& context, const DockerOptions& options, DockerPlace place,
                    DockerFile file)
      : context_(context),
        options_(options),
        api_(context),
        place_(std::move(place)),
        docker_(place_.api),
        file_(std::move(file)),
        as_default_(options.as_default || has_bridge(file_.text.values(), place_.bridge)) {}

  ExitCode run();

 private:
  // Each returns what is wrong; empty: nothing.
  std::string look_at_docker();
  std::string look_at_network();
  std::string check() const;
  std::string open_names();
  std::string reserve();
  std::string name_servers();
  std::string put_default_bridge();
  std::string change_files();
  std::string make_network();
  std::string put(const std::string& path, const std::string& text);

  // That which Docker gives out by its own settings, whatever weaver knows.
  std::string dockers_block() const {
    return network_ ? block_of(*network_) : fixed_block(file_.text.values(), place_.bridge);
  }
  DefaultBridge default_bridge() const {
    return {.name = place_.bridge,
            .block = Cidr::parse(place_.block).value_or(place_.subnet),
            .mtu = place_.mtu};
  }
  unsigned size() const { return options_.size == 0 ? kUsualSize : options_.size; }
  void say(const std::string& what) const {
    if (!context_.json) context_.out << what << "\n";
  }
  void tell_plan() const;
  void tell_done() const;

  const Context& context_;
  const DockerOptions& options_;
  Api api_;
  DockerPlace place_;
  DockerClient docker_;
  DockerFile file_;
  bool as_default_;
  std::string api_version_;                                        // Docker's
  std::optional<json> network_;                                    // Docker's, of our name
  bool names_ = std::holds_alternative<Names>(Names::open(api_));  // weaver has them
  std::vector<std::string> written_;
  bool restart_ = false;  // Docker must
};

// Podman answers at Docker's socket, too, and a Docker without root has its bridge elsewhere.
std::string DockerPreparation::look_at_docker() {
  const auto version = docker_.ask("GET", "/version");
  if (const auto* complaint = std::get_if<Complaint>(&version)) return complaint->text;
  const json& known = std::get<json>(version);
  if (dump_json(known).find("Podman") != std::string::npos) {
    return "it is podman that answers at " + docker_.socket() + ": run weave setup podman";
  }
  if (known.is_object()) api_version_ = known.value("ApiVersion", "");
  const auto info = docker_.ask("GET", "/info");
  const auto* about = std::get_if<json>(&info);
  if (about != nullptr && about->is_object() && about->contains("SecurityOptions") &&
      dump_json((*about)["SecurityOptions"]).find("rootless") != std::string::npos) {
    return "this Docker runs without root, and cannot use this host's bridge";
  }
  return "";
}

std::string DockerPreparation::look_at_network() {
  auto answer = docker_.ask("GET", "/networks/" + std::string(kDockerNetwork));
  if (auto* complaint = std::get_if<Complaint>(&answer)) {
    return complaint->status == kNoSuchThing ? "" : complaint->text;
  }
  network_ = std::get<json>(std::move(answer));
  return network_->is_object() ? "" : "Docker's reply makes no sense";
}

// All that can be seen before anything is changed.
std::string DockerPreparation::check() const {
  constexpr std::string_view kAnew = ": docker network rm weave, then run this again";
  const std::string block = dockers_block();
  const std::string known = block.empty() ? place_.block : block;
  const json& file = file_.text.values();
  if (network_ && bridge_of(*network_) != place_.bridge) {
    return "Docker has another network weave, of the driver " + network_->value("Driver", "?") +
           std::string(kAnew);
  }
  if (network_ && as_default_) {
    return "Docker's network weave is in the way: run weave setup docker --remove first";
  }
  if (network_ && !Cidr::parse(block)) {
    return "Docker's network weave has no --ip-range, so other hosts give out the same addresses" +
           std::string(kAnew);
  }
  if (!network_ && has_bridge(file, place_.bridge) && !Cidr::parse(block)) {
    return file_.path +
           ": \"bridge\" without a \"fixed-cidr\" has Docker give out the addresses of " +
           "other hosts: take \"bridge\" out, then run this again";
  }
  if (!place_.block.empty() && place_.block != known) {
    return "Docker gives out " + block + ", and " + place_.block +
           " is reserved for it: run weave setup docker --remove first";
  }
  if (options_.size != 0 && !known.empty() && Cidr::parse(known)->prefix_len() != options_.size) {
    return "Docker gives out " + known + ": run weave setup docker --remove first";
  }
  // It would have ours alone, which answers no others to those who are not on the bridge.
  if (names_ && place_.servers.empty() && !file.contains("dns") && host_servers::read().empty()) {
    return "this host has no name server that a container could ask: name one in " + file_.path +
           ", such as \"dns\": [\"192.0.2.1\"]";
  }
  config::JsonText trial = file_.text;
  std::string wrong;
  if (names_ && place_.servers.empty()) {
    wrong = add_servers(trial, missing_servers(trial.values(), {"192.0.2.1"}), file_.arguments);
  }
  if (wrong.empty() && as_default_) wrong = add_bridge(trial, default_bridge(), file_.arguments);
  return wrong.empty() ? "" : file_.path + ": " + wrong;
}

std::string DockerPreparation::open_names() {
  const auto server = open_name_server(context_, api_);
  const auto* complaint = std::get_if<Complaint>(&server);
  return complaint == nullptr ? "" : complaint->text;
}

std::string DockerPreparation::reserve() {
  Parameters form{{"size", std::to_string(size())}};
  // Weaver has lost its state, and Docker has not.
  if (place_.block.empty() && !dockers_block().empty()) form = {{"block", dockers_block()}};
  auto answer = parse_docker_place(
      api_.await({.method = "PUT", .target = "/docker", .form = form, .timeout = kSetupPatience}));
  if (const auto* complaint = std::get_if<Complaint>(&answer)) return complaint->text;
  place_ = std::get<DockerPlace>(std::move(answer));
  if (!place_.gateway.empty()) return "";
  return "the bridge has no address of " + place_.subnet.text() + ": run weave expose net:default";
}

std::string DockerPreparation::name_servers() {
  const std::vector<std::string> wanted = servers_behind(place_.gateway);
  if (missing_servers(file_.text.values(), wanted).empty()) return "";
  // Ours of before, if the bridge has another address now.
  if (!place_.servers.empty()) take_out(file_.text, {place_.servers.front()});
  const std::vector<std::string> servers = missing_servers(file_.text.values(), wanted);
  // So that --remove can tell them from those that were there before.
  std::vector<std::string> ours = place_.servers;
  if (!ours.empty()) ours.erase(ours.begin());
  ours.insert(ours.begin(), servers.begin(), servers.end());
  const auto stored =
      api_.ask({.method = "PUT", .target = "/docker", .form = {{"servers", join(ours, " ")}}});
  if (const auto* complaint = std::get_if<Complaint>(&stored)) return complaint->text;
  return add_servers(file_.text, servers, file_.arguments);
}

std::string DockerPreparation::put_default_bridge() {
  const auto address =
      Cidr::parse(place_.gateway + "/" + std::to_string(place_.subnet.prefix_len()));
  if (!address) return "the bridge's address makes no sense";
  std::string wrong = put(std::string(kDockerUnitFile), bridge_unit(default_bridge(), *address));
  return wrong.empty() ? add_bridge(file_.text, default_bridge(), file_.arguments) : wrong;
}

std::string DockerPreparation::change_files() {
  const std::string before = file_.text.bytes();
  std::string wrong = names_ ? name_servers() : "";
  if (wrong.empty() && as_default_) wrong = put_default_bridge();
  if (wrong.empty() && file_.text.bytes() != before) wrong = put(file_.path, file_.text.bytes());
  restart_ = !written_.empty();
  for (const char* path : kDockerSpecFiles)
    if (wrong.empty()) wrong = put(path, place_.spec());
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
  const DockerNetwork wanted{.bridge = place_.bridge,
                             .subnet = place_.subnet.text(),
                             .block = place_.block,
                             .gateway = place_.gateway,
                             .mtu = place_.mtu};
  const auto made =
      docker_.ask("POST", "/networks/create", dump_json(network_request(wanted, api_version_)));
  if (const auto* complaint = std::get_if<Complaint>(&made)) return complaint->text;
  say("made Docker's network weave");
  return "";
}

void DockerPreparation::tell_plan() const {
  std::vector<std::string> plan;
  const auto would = [&](const std::string& what) {
    plan.push_back("would " + what);
    say(plan.back());
  };
  if (place_.block.empty()) {
    would("reserve " + std::to_string(1U << (32 - size())) + " addresses for Docker");
  }
  if (names_ && place_.servers.empty()) {
    would("have Docker's containers ask for names here: \"dns\" in " + file_.path);
  }
  if (as_default_ && !has_bridge(file_.text.values(), place_.bridge)) {
    would("put all of Docker's containers on the bridge " + place_.bridge + ": \"bridge\" in " +
          file_.path + ", and " + std::string(kDockerUnitFile));
  }
  if (!as_default_ && !network_) would("make Docker's network weave");
  for (const char* path : kDockerSpecFiles)
    if (!std::filesystem::exists(path)) would("write " + std::string(path));
  if (context_.json) context_.out << dump_json(json{{"changes", plan}}, 4) << "\n";
}

void DockerPreparation::tell_done() const {
  if (context_.json) {
    context_.out << dump_json(
                        json{{"block", place_.block}, {"files", written_}, {"restart", restart_}},
                        4)
                 << "\n";
  }
  say("Docker gives its containers addresses of " + place_.block +
      (as_default_ ? "." : ": docker run --network weave --name NAME IMAGE"));
  if (!restart_) return;
  say(std::string("Docker reads its settings when it starts: ") +
      (as_default_ ? "systemctl daemon-reload && " : "") + "systemctl restart docker");
}

ExitCode DockerPreparation::run() {
  std::string wrong = look_at_docker();
  if (wrong.empty()) wrong = look_at_network();
  if (wrong.empty()) wrong = check();
  if (wrong.empty() && options_.print) {
    tell_plan();
    return ExitCode::done;
  }
  for (const auto step : {&DockerPreparation::open_names, &DockerPreparation::reserve,
                          &DockerPreparation::make_network, &DockerPreparation::change_files}) {
    if (wrong.empty()) wrong = (this->*step)();
  }
  if (!wrong.empty()) return context_.fail(wrong);
  tell_done();
  return ExitCode::done;
}

}  // namespace

ExitCode set_up_docker(const Context& context, const DockerOptions& options) {
  const auto asked = Api(context).spelling();
  if (const auto* spelling = std::get_if<Spelling>(&asked);
      spelling != nullptr && !spelling->has(Family::ipv4)) {
    return context.fail(
        "Docker's network needs IPv4, and weaver runs with --ipalloc-families=ipv6");
  }
  auto place = docker_place(Api(context));
  if (const auto* complaint = std::get_if<Complaint>(&place)) return context.fail(complaint->text);
  auto file = read_docker_file();
  if (const auto* wrong = std::get_if<std::string>(&file)) return context.fail(*wrong);
  return DockerPreparation(context, options, std::get<DockerPlace>(std::move(place)),
                           std::get<DockerFile>(std::move(file)))
      .run();
}

}  // namespace weft::cli
