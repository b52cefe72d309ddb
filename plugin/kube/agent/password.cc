// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/password.h"

#include "base/http/base64.h"
#include "base/http/http_text.h"

namespace weft::kube {
namespace {

std::string random_password(Rng& rng) {
  Bytes bytes(kPasswordEntropy);
  rng.fill(bytes);
  std::string out = base64(as_text(bytes));
  while (out.ends_with('='))
    out.pop_back();
  return out;
}

std::optional<std::string> password_in(const Json& secret, const std::string& key) {
  const Json* data = member(secret, "data");
  if (data == nullptr) return std::nullopt;
  auto text = from_base64(text_of(*data, key.c_str()));
  if (!text || text->empty()) return std::nullopt;
  return text;
}

}  // namespace

Password::Password(Config config, Rng& rng, RequestIds& ids,
                   std::function<void(std::string)> on_known)
    : config_(std::move(config)),
      object_(
          {.api_version = "v1",
           .kind = "Secret",
           .collection = "/api/v1/namespaces/" + percent_encode(config_.name_space) + "/secrets",
           .name_space = config_.name_space,
           .name = config_.secret},
          rng, ids),
      ours_(random_password(rng)),
      on_known_(std::move(on_known)) {}

void Password::start(TimePoint now, Effects& out) {
  object_.begin(
      now, [this](Json& object) { return edit(object); }, out);
}

bool Password::edit(Json& object) {
  missing_ = text_of(object_in(object, "metadata"), "resourceVersion").empty();
  if (password_in(object, config_.secret)) return false;
  object_in(object, "data")[config_.secret] = base64(ours_);
  return true;
}

void Password::on_response(TimePoint now, RequestId id, const HttpResponse& response,
                           Effects& out) {
  const auto done = object_.on_response(now, id, response, out);
  if (!done) return;
  missing_ = false;
  if (auto password = password_in(*done, config_.secret)) return on_known_(std::move(*password));
  again_at_ = now + kPasswordRetry;
}

void Password::on_deadline(TimePoint now, Effects& out) {
  object_.on_deadline(now, out);
  if (!again_at_ || now < *again_at_) return;
  again_at_.reset();
  start(now, out);
}

}  // namespace weft::kube
