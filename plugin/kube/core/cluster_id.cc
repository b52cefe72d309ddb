// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/cluster_id.h"

#include "plugin/kube/core/objects.h"

namespace weft::kube {

void ClusterId::ask(TimePoint now, Effects& out) {
  if (deadline_) return;
  request_ = ids_.next();
  deadline_ = now + kRequestTimeout + kAnswerGrace;
  out.emplace_back(Send{request_, api_request({.target = "/api/v1/namespaces/kube-system"})});
}

bool ClusterId::on_response(TimePoint now, RequestId id, const HttpResponse& response) {
  constexpr unsigned kNotAllowed = 403;
  if (!request_ || id != request_) return false;
  request_ = {};
  if (response.status == kNotAllowed || response.status == kNotFound) uid_ = "";
  if (response.status == kOk) {
    const auto object = parse_json_object(response.body, json_limits(kObjectTextMax));
    const auto meta = object ? parse_meta(*object) : Result<ObjectMeta>(object.error());
    if (meta && meta->uid.size() <= kNameMax) uid_ = meta->uid;
  }
  deadline_.reset();
  if (!uid_) deadline_ = now + back_off_.next(rng_, retry_after_of(response));
  return uid_.has_value();
}

void ClusterId::on_failure(TimePoint now, RequestId id) {
  if (!request_ || id != request_) return;
  request_ = {};
  deadline_ = now + back_off_.next(rng_);
}

void ClusterId::on_deadline(TimePoint now, Effects& out) {
  if (!deadline_ || now < *deadline_) return;
  if (request_) out.emplace_back(Cancel{request_});
  deadline_.reset();
  ask(now, out);
}

}  // namespace weft::kube
