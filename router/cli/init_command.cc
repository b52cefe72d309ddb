// SPDX-License-Identifier: Apache-2.0
// `weave init`: creates a mesh's secret, configures and starts its first host, and creates the
// address ring.
#include <filesystem>
#include <memory>

#include <CLI/CLI.hpp>

#include "base/os/file.h"
#include "crypto/sodium_rng.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/launch.h"
#include "router/cli/secret_client.h"
#include "router/cli/setup/dns_probe.h"
#include "router/cli/setup/host_setup.h"
#include "router/cli/systemd_unit.h"
#include "router/cli/weaver_options.h"
#include "router/config/joined_marker.h"
#include "router/config/settings.h"

namespace weft::cli {
namespace {

// Returns the file's text with the two options added, as UTF-8.
Result<std::string, Failure> configured(const std::string& path, const std::string& password_file) {
  auto text = configuration_text(path);
  if (!text) return text;
  const auto parsed =
      config::parse_settings(*text, {.kinds = {{"password", config::Kind::secret},
                                               {"password-file", config::Kind::texts},
                                               {"api-access", config::Kind::text}},
                                     .others_allowed = true});
  if (!parsed) return Failure{path + ": " + parsed.error().text};
  bool has_access = false;
  for (const config::Setting& setting : parsed->settings) {
    if (setting.name == "api-access") {
      has_access = true;
    } else if (!setting.values.empty() && !setting.values.back().empty()) {
      return Failure{path + ": line " + std::to_string(setting.line) +
                     " already sets a password; start weaver with `weave launch`. For a new mesh, "
                     "run `weave reset`, delete that line, and move the password file elsewhere"};
    }
  }
  *text = config::with_setting(*text, "password-file", password_file);
  if (!has_access) *text = config::with_setting(*text, "api-access", "root");
  return text;
}

// A host without peers is its own quorum, so it only has to ask for the ring, and keeps one that it
// already has. Configured peers may hold an election without this host, so it must not go ahead.
Result<void, Failure> create_ring(const Context& context, const std::string& path) {
  const WeaverOptions file(path);
  const Api api(context);
  const auto targets = api.read({.target = "/status/targets"});
  if (!targets) return targets.error();
  const std::string mode = file.value("--ipalloc-init").value_or("");
  if (targets->empty() && (mode.empty() || mode == "consensus")) {
    if (auto created = api.await_ring(); !created) return created;
    return write_file(config::joined_marker(path),
                      "This host has created an encrypted mesh. While this file exists, weaver\n"
                      "never starts unencrypted or creates a second address ring.\n"
                      "`weave reset` removes it.\n");
  }
  context.err << "This host has peers or sets ipalloc-init, so init creates no address ring. To "
                 "wait for one, run: weave prime\n";
  return {};
}

struct InitOptions {
  std::string key_file{kAdminKeyFile};
  ExistingKey existing_key = ExistingKey::keep_aside;
  std::string join_policy = "secret";
  bool named = false;
};

Result<void, Failure> sign_join_policy(const Context& context, const InitOptions& options) {
  const auto policy =
      trust::parse_join_policy(options.join_policy).value_or(trust::JoinPolicy::secret);
  if (policy == trust::JoinPolicy::weave) return {};
  Signer signer(context, options.key_file);
  if (auto done = signer.prepare(); !done) return done;
  signer.choose_join_policy(policy);
  return signer.hand_over();
}

ExitCode init_mesh(const Context& context, const InitOptions& options) {
  namespace fs = std::filesystem;
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return context.fail("on Kubernetes the cluster starts the mesh: see docs/kubernetes.md");
  }
  if (find_weaver(context))
    return context.fail("weaver is already running; run `weave stop` first");
  const std::string path = configuration_path(context);
  if (path.empty()) return context.fail(std::string(kUnit) + " names no --config file");
  const std::string password_file = fs::absolute(path).replace_filename("password").string();
  const auto text = configured(path, password_file);
  if (!text) return context.fail(text.error());
  std::error_code error;
  if (fs::exists(password_file, error)) {
    return context.fail(password_file +
                        " exists and may hold a mesh's password; set it as password-file in " +
                        path + ", or move it elsewhere");
  }
  const auto admin = first_admin_key(context, options.key_file, options.existing_key);
  if (!admin) return context.fail(admin.error());
  crypto::SodiumRng rng;
  fs::create_directories(fs::path(password_file).parent_path(), error);
  const auto stored =
      os::create_file(password_file, trust::make_secret(admin->public_key(), rng) + "\n", 0600);
  if (!stored) return context.fail(Failure::of(stored.error(), password_file));
  if (auto written = write_file(path, *text); !written) {
    fs::remove(password_file, error);
    return context.fail(written.error());
  }
  fs::remove(config::joined_marker(path), error);  // of an earlier mesh
  context.out << "wrote " << password_file << " and " << path << "\n";
  const std::string set_policy = "weave secret join-policy " + options.join_policy;
  if (const ExitCode launched = launch(context, {}); launched != ExitCode::done) {
    context.err << "The configuration was kept. Fix the problem, then run: weave launch; "
                << set_policy << "\n";
    return launched;
  }
  if (const auto done = sign_join_policy(context, options); !done) {
    return context.fail("weaver is running, but cannot set the join policy: " + done.error().text +
                        ". Fix the problem, then run: " + set_policy + "; weave prime");
  }
  const Context local = with_local_weaver(context);
  if (const auto created = create_ring(local, path); !created) {
    return context.fail("weaver is running, but cannot create the address ring: " +
                        created.error().text + ". Fix the problem, then run: weave prime");
  }
  warn_if_ufw_lacks_port(context);
  const ExitCode code = options.named ? name_host(local) : ExitCode::done;
  context.err << "To add a host, run: weave invite\n";
  return code;
}

Action declare_init(CLI::App& app) {
  auto options = std::make_shared<InitOptions>();
  const auto* key =
      app.add_option("--admin-key", options->key_file,
                     "Use this admin key, created if missing (default: a new /etc/weave/admin.key)")
          ->option_text("FILE");
  app.add_option("--join-policy", options->join_policy,
                 "Who can join: secret (default), invited, or weave, which admits Weave hosts too")
      ->option_text("POLICY")
      ->check(CLI::IsMember({"weave", "secret", "invited"}));
  add_named_option(app, options->named);
  return [options, key](const Context& context) {
    if (key->count() != 0) options->existing_key = ExistingKey::reuse;
    return init_mesh(context, *options);
  };
}

}  // namespace

std::vector<Command> init_commands() {
  return {{"init",
           kStartGroup,
           "Create an encrypted mesh with this host as its first member",
           declare_init,
           {"[OPTIONS]",
            "Generates a password and the admin key, updates /etc/weave/weaver.conf, starts "
            "weaver, and creates the address ring. Add more hosts with `weave invite`.",
            {"init", "init --named"}}}};
}

}  // namespace weft::cli
