// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/guarding.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "router/client/guard_records.h"
#include "router/host/linux/pod_guard.h"

namespace weft::cni {

namespace {

namespace net = linux_net;

std::vector<net::PodGuard> effective(const std::vector<AttachmentRecord>& records) {
  std::vector<attachments::GuardRecord> guarded;
  for (const AttachmentRecord& record : records) {
    if (!record.guard) continue;
    guarded.push_back({.container = record.attachment.first,
                       .host_name = record.host_link,
                       .guard = record.guard});
  }
  std::vector<net::PodGuard> out;
  for (auto& record : attachments::effective_guards(std::move(guarded)))
    out.push_back(std::move(*record.guard));
  return out;
}

Fault refused(const std::string& doing, const Failure& why) {
  return {FaultCode::plumbing, doing + ": " + why.text,
          "the kernel needs nf_tables with the bridge family, or \"antiSpoofing\": false in "
          "the network configuration"};
}

bool impossible_here(const Error& error) {
  return error.sys_errno == EOPNOTSUPP;
}

}  // namespace

Result<void, Fault> guard_container(const Call& call, const AttachmentRecord* own) {
  const std::string doing = "setting the anti-spoofing rules";
  auto records = call.state.attachments_of(call.env.container_id);
  if (own != nullptr) {
    std::erase_if(records, [&](const auto& r) { return r.attachment == own->attachment; });
    records.push_back(*own);
  }
  const auto guards = effective(records);
  if (guards.empty()) return {};
  auto nft = net::Nft::open();
  if (!nft) return refused(doing, Failure::of(nft.error(), ""));
  for (const net::PodGuard& guard : guards) {
    auto set = net::guard_pod(*nft, guard, [&] { return effective(call.state.attachments()); });
    if (!set) return refused(doing, set.error());
  }
  return {};
}

Result<void, Fault> leave_unguarded(const std::string& host_link) {
  auto nft = net::Nft::open();
  auto gone = nft ? net::unguard_pod(*nft, host_link) : Failure::of(nft.error(), "");
  if (gone || impossible_here(gone.error().cause)) return {};
  return refused("removing the anti-spoofing rules", gone.error());
}

Result<void, Fault> drop_guard(const std::string& host_link) {
  auto nft = net::Nft::open();
  auto gone = nft ? net::unguard_if_gone(*nft, host_link) : Failure::of(nft.error(), "");
  if (!gone && !impossible_here(gone.error().cause)) {
    return Fault{FaultCode::try_again, "removing the anti-spoofing rules: " + gone.error().text,
                 ""};
  }
  return {};
}

Result<void, Fault> check_guard(const Call& call, const AttachmentRecord& record, MacAddr mac) {
  const std::string rules = "the anti-spoofing rules of " + record.host_link;
  const std::string cure = "delete the container's sandbox so that it is recreated";
  auto nft = net::Nft::open();
  auto table = nft ? net::list_guards(*nft) : Result<net::GuardTable>(nft.error());
  if (!table) return Fault{FaultCode::try_again, rules + ": " + to_string(table.error()), ""};
  const net::PodGuard* found = table->find(record.host_link);
  if (found == nullptr || !table->intact) {
    return Fault{FaultCode::mismatch, rules + " are gone", cure};
  }
  const auto expected = effective(call.state.attachments_of(call.env.container_id));
  const bool as_recorded = std::find(expected.begin(), expected.end(), *found) != expected.end();
  if (found->mac == mac && as_recorded) return {};
  return Fault{FaultCode::mismatch, rules + " do not match the container's addresses", cure};
}

}  // namespace weft::cni
