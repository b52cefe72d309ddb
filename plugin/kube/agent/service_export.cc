// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/service_export.h"

#include <utility>

namespace weft::kube {
namespace {

constexpr std::chrono::seconds kExportRetry{1};

}  // namespace

ServiceExport::ServiceExport(io::EventLoop& loop, Machines& machines, Rng& rng, DaemonApi& daemon,
                             std::string node)
    : loop_(loop),
      daemon_(daemon),
      slices_(ListWatch::Config{.resource = Resource::endpoint_slices,
                                .path = kEndpointSlicesPath,
                                .label_selector = kExportSelector},
              rng, machines.ids()),
      services_(ListWatch::Config{.resource = Resource::services,
                                  .path = kServicesPath,
                                  .label_selector = kExportSelector},
                rng, machines.ids()),
      exported_(std::move(node)),
      timer_(loop, [this] { send(); }) {
  machines.add(slices_);
  machines.add(services_);
}

void ServiceExport::start(TimePoint now, Effects& out) {
  slices_->start(now, out);
  services_->start(now, out);
}

bool ServiceExport::take(const Effect& effect) {
  const auto is_ours = [](const auto* one) {
    return one != nullptr &&
           (one->resource == Resource::endpoint_slices || one->resource == Resource::services);
  };
  if (const auto* upsert = std::get_if<Upsert>(&effect); is_ours(upsert)) {
    upsert->resource == Resource::services ? exported_.on_service(upsert->key, upsert->object)
                                           : exported_.on_slice(upsert->key, upsert->object);
  } else if (const auto* deleted = std::get_if<Deleted>(&effect); is_ours(deleted)) {
    deleted->resource == Resource::services ? exported_.on_service_deleted(deleted->key)
                                            : exported_.on_slice_deleted(deleted->key);
  } else if (!is_ours(std::get_if<Synced>(&effect))) {
    return false;
  }
  timer_.arm(loop_.now());  // after the other changes of this batch
  return true;
}

void ServiceExport::on_daemon_up() {
  is_daemon_up_ = true;
  sent_.reset();
  timer_.arm(loop_.now());
}

// An outdated list could name an address that another pod has by now. weaver stores the names and
// ends them with their pods, so it needs nothing while the API server is unreachable.
void ServiceExport::send() {
  const bool is_synced = slices_->status().synced && services_->status().synced;
  std::string wanted = exported_.endpoints();
  if (!is_daemon_up_ || is_sending_ || !is_synced || sent_ == wanted) return;
  if (!watch_error().empty()) return timer_.arm(loop_.now() + kExportRetry);
  is_sending_ = true;
  sent_ = wanted;
  daemon_.set_service_names(std::move(wanted), [this](std::string refusal) {
    is_sending_ = false;
    refusal_ = std::move(refusal);
    if (!refusal_.empty()) sent_.reset();
    timer_.arm(loop_.now() + (refusal_.empty() ? Duration() : kExportRetry));
  });
}

std::string ServiceExport::watch_error() const {
  const std::string error = slices_->status().last_error;
  return error.empty() ? services_->status().last_error : error;
}

std::string ServiceExport::trouble() const {
  if (std::string error = watch_error(); !error.empty()) return error;
  return refusal_.empty() || !is_daemon_up_ ? "" : "weaver has not taken their names: " + refusal_;
}

}  // namespace weft::kube
