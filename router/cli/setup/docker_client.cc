// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/docker_client.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json/parse.h"
#include "base/text.h"
#include "router/config/file_access.h"
#include "router/io/http_client.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t kDockerAnswerMax = 16UL << 20;
constexpr unsigned kDockerRefuses = 300;

// Docker's errors are {"message": "…"}.
std::string message_in(const HttpResponse& reply, const nlohmann::json& body) {
  if (body.is_object() && body.contains("message") && body["message"].is_string()) {
    return body["message"].get<std::string>();
  }
  return "status " + std::to_string(reply.status);
}

std::string why_not_written(const std::string& path, int sys_errno) {
  const std::string cure = config::why_refused(path, sys_errno);
  return path + ": " + std::strerror(sys_errno) + (cure.empty() ? "" : "; " + cure);
}

// Errno, or 0.
int write_whole(int fd, const std::string& text) {
  for (std::size_t at = 0; at < text.size();) {
    const ssize_t n = ::write(fd, text.data() + at, text.size() - at);
    if (n < 0 && errno != EINTR) return errno;
    if (n > 0) at += static_cast<std::size_t>(n);
  }
  return ::fsync(fd) == 0 ? 0 : errno;
}

}  // namespace

Result<nlohmann::json, Failure> DockerClient::ask(const std::string& method,
                                                  const std::string& target,
                                                  const std::string& body) const {
  HttpCall call{.method = method,
                .target = target,
                .headers = {{"Content-Type", "application/json"}},
                .form = {},
                .body = body,
                .body_max = kDockerAnswerMax};
  const auto reply = io::fetch(io::HttpAddress{io::UnixPath{socket_}}, call);
  if (!reply) {
    return Failure{"Docker does not answer at " + socket_ + ": " + to_string(reply.error())};
  }
  auto answer = parse_json(reply->body);
  if (reply->status >= kDockerRefuses) {
    return Failure{"Docker says: " + message_in(*reply, answer), reply->status};
  }
  return answer;
}

std::string write_file(const std::string& path, const std::string& text) {
  std::error_code error;
  fs::create_directories(fs::path(path).parent_path(), error);
  const fs::path whole = fs::weakly_canonical(path, error);
  const std::string target = error ? path : whole.string();
  struct stat before {};
  const bool is_there = ::stat(target.c_str(), &before) == 0;
  const std::string fresh = target + ".weave-new-" + std::to_string(::getpid());
  const mode_t mode = is_there ? before.st_mode & 07777 : 0644;
  const int fd = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, mode);
  if (fd < 0) return why_not_written(target, errno);
  int wrong = ::fchmod(fd, mode) == 0 ? 0 : errno;
  if (wrong == 0 && is_there && ::fchown(fd, before.st_uid, before.st_gid) != 0) wrong = errno;
  if (wrong == 0) wrong = write_whole(fd, text);
  ::close(fd);
  if (wrong == 0 && std::rename(fresh.c_str(), target.c_str()) != 0) wrong = errno;
  if (wrong == 0) return "";
  (void)::unlink(fresh.c_str());
  return why_not_written(target, wrong);
}

}  // namespace weft::cli
