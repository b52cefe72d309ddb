// SPDX-License-Identifier: Apache-2.0
// `weave init`: creates a mesh's secret, and configures and starts its first host.
#include <cerrno>
#include <filesystem>
#include <memory>
#include <variant>

#include <CLI/CLI.hpp>
#include <fcntl.h>
#include <unistd.h>

#include "crypto/sodium_rng.h"
#include "router/cli/command.h"
#include "router/cli/launch.h"
#include "router/cli/secret_client.h"
#include "router/cli/setup/docker_client.h"
#include "router/cli/systemd_unit.h"
#include "router/cli/weaver_options.h"
#include "router/config/settings.h"

namespace weft::cli {
namespace {

// Returns the file's text with the two options added, as UTF-8.
Result<std::string, Failure> configured(const std::string& path, const std::string& password_file) {
  auto read = configuration_text(path);
  const auto* text = std::get_if<std::string>(&read);
  if (text == nullptr) return read;
  const auto parsed =
      config::parse_settings(*text, {.kinds = {{"password", config::Kind::secret},
                                               {"password-file", config::Kind::texts},
                                               {"api-access", config::Kind::text}},
                                     .others_allowed = true});
  if (const auto* wrong = std::get_if<std::string>(&parsed)) return Failure{path + ": " + *wrong};
  bool has_access = false;
  for (const config::Setting& setting : parsed->settings) {
    if (setting.name == "api-access") {
      has_access = true;
    } else if (!setting.values.empty() && !setting.values.back().empty()) {
      return Failure{path + ": line " + std::to_string(setting.line) +
                     " sets a password already; start weaver with `weave launch`"};
    }
  }
  const std::string with_password = config::with_setting(*text, "password-file", password_file);
  return has_access ? with_password : config::with_setting(with_password, "api-access", "root");
}

// write_file() keeps the mode of a file that exists.
std::string write_secret(const std::string& path, const std::string& secret) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return path + ": " + std::error_code(errno, std::generic_category()).message();
  ::close(fd);
  std::string why = write_file(path, secret + "\n");
  if (!why.empty()) std::filesystem::remove(path, error);
  return why;
}

ExitCode init_mesh(const Context& context, const std::string& key_file) {
  namespace fs = std::filesystem;
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return context.fail("on Kubernetes the cluster starts the mesh: see docs/kubernetes.md");
  }
  if (find_weaver(context)) return context.fail("weaver runs already; `weave stop` first");
  const std::string path = configuration_path(context);
  if (path.empty()) return context.fail(std::string(kUnit) + " names no --config file");
  const std::string password_file = fs::absolute(path).replace_filename("password").string();
  const auto text = configured(path, password_file);
  if (!text) return context.fail(text.error());
  std::error_code error;
  if (fs::exists(password_file, error)) {
    return context.fail(password_file + " exists, and may be a mesh's password; name it in " +
                        path + " as password-file, or move it away");
  }
  AdminKey admin = read_admin_key(key_file);
  if (!admin.key && admin.problem.empty()) admin = make_announced_key(context, key_file);
  if (!admin.key) return context.fail(admin.problem);
  crypto::SodiumRng rng;
  std::string why = write_secret(password_file, trust::make_secret(admin.key->public_key(), rng));
  if (!why.empty()) return context.fail(why);
  why = write_file(path, *text);
  if (!why.empty()) {
    fs::remove(password_file, error);
    return context.fail(why);
  }
  context.out << "wrote " << password_file << " and " << path << "\n";
  const ExitCode launched = launch(context, {});
  context.err << (launched == ExitCode::done
                      ? "To add a host, run: weave invite\n"
                      : "The configuration is kept. When that is fixed, run: weave launch\n");
  return launched;
}

Action declare_init(CLI::App& app) {
  auto key_file = std::make_shared<std::string>(kAdminKeyFile);
  app.add_option("--admin-key", *key_file, "file of the key that signs changes; made if missing")
      ->capture_default_str();
  return [key_file](const Context& context) {
    return init_mesh(context, *key_file);
  };
}

}  // namespace

std::vector<Command> init_commands() {
  return {
      {"init", kMeshGroup, "Create an encrypted mesh with this host as its first", declare_init}};
}

}  // namespace weft::cli
