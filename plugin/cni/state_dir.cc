// SPDX-License-Identifier: Apache-2.0
// Layout: attached/<id>:<interface> holds a record as JSON; beside it is the queue of releases.
// Records appear by rename, whole or not at all; an unfinished one is .<id>:<interface>:<pid>.
#include "plugin/cni/state_dir.h"

#include <cerrno>
#include <climits>
#include <csignal>
#include <filesystem>

#include <unistd.h>

#include "base/json/json.h"
#include "base/os/file.h"
#include "base/text.h"
#include "plugin/cni/core/naming.h"

namespace weft::cni {

namespace {

namespace fs = std::filesystem;
namespace net = linux_net;

constexpr const char* kAttached = "/attached/";

// No id or ident begins with a dot or ends with a colon.
std::string unfinished_prefix(const std::string& name) {
  return "." + name + ":";
}

// Whether the process that was writing it still runs. Then it is not a leftover.
bool writer_lives(const std::string& unfinished) {
  const auto pid = parse_u64(std::string_view(unfinished).substr(unfinished.rfind(':') + 1));
  if (!pid || *pid == 0 || *pid > INT_MAX) return false;
  return ::kill(static_cast<pid_t>(*pid), 0) == 0 || errno != ESRCH;
}

// IPv6 has fields of its own, since versions that know none take such a record for damaged.
std::string field_of(const char* name, const IpAddr& address) {
  return std::string(name) + (address.is_ipv4() ? "" : "6");
}

Json guard_json(const net::PodGuard& guard) {
  Json out{{"hostLink", guard.host_name}, {"mac", guard.mac.text()}, {"addresses", Json::array()}};
  for (const IpAddr& address : guard.addresses)
    out[field_of("addresses", address)].push_back(address.text());
  return out;
}

std::optional<net::PodGuard> read_guard(const Json& json, std::optional<Fault>& fault) {
  Fields f(json, "guard.", fault);
  net::PodGuard guard{.host_name = f.text("hostLink"), .mac = {}, .addresses = {}};
  auto mac = MacAddr::parse(f.text("mac"));
  if (!mac) return std::nullopt;
  guard.mac = *mac;
  for (const char* field : {"addresses", "addresses6"}) {
    for (const std::string& text : f.texts(field))
      if (auto address = IpAddr::parse(text)) guard.addresses.push_back(*address);
  }
  return guard;
}

// A damaged record counts as none: DEL then uses the runtime's parameters.
std::optional<AttachmentRecord> read_record(const std::string& path) {
  auto json = parse_json_object(os::text_or_empty(path, kJsonLimits.size_max), kJsonLimits);
  if (!json) return std::nullopt;
  std::optional<Fault> fault;
  Fields f(*json, "", fault);
  AttachmentRecord record{.attachment = {f.text("containerID"), f.text("ifname")},
                          .network = f.text("network"),
                          .ident = f.text("ident"),
                          .guest_link = f.text("guestLink"),
                          .host_link = f.text("hostLink")};
  if (const Json* guard = f.object("guard")) record.guard = read_guard(*guard, fault);
  for (const char* field : {"gateway", "gateway6"})
    if (const auto gateway = IpAddr::parse(f.text(field))) record.gateways.push_back(*gateway);
  if (fault || record.attachment.first.empty()) return std::nullopt;
  return record;
}

}  // namespace

Result<> StateDir::remember(const AttachmentRecord& record) const {
  Json json{{"containerID", record.attachment.first},
            {"ifname", record.attachment.second},
            {"network", record.network},
            {"ident", record.ident},
            {"guestLink", record.guest_link},
            {"hostLink", record.host_link}};
  if (record.guard) json["guard"] = guard_json(*record.guard);
  for (const IpAddr& gateway : record.gateways)
    json[field_of("gateway", gateway)] = gateway.text();
  std::error_code ignored;
  fs::create_directories(path_ + kAttached, ignored);
  return os::replace_file(path_ + kAttached + file_name_of(record.attachment), print(json),
                          {.sync = false, .concurrent = true});
}

std::optional<AttachmentRecord> StateDir::recall(const Attachment& attachment) const {
  auto record = read_record(path_ + kAttached + file_name_of(attachment));
  if (!record || record->attachment != attachment) return std::nullopt;
  return record;
}

void StateDir::forget(const Attachment& attachment) const {
  const std::string folder = path_ + kAttached;
  const std::string name = file_name_of(attachment);
  ::unlink((folder + name).c_str());
  // Remove unfinished files of calls for this attachment that were killed while they wrote.
  for (const std::string& other : os::names_in(folder)) {
    if (other.starts_with(unfinished_prefix(name))) ::unlink((folder + other).c_str());
  }
}

std::vector<AttachmentRecord> StateDir::attachments() const {
  return attachments_of("");
}

// Returns those of all containers if `container_id` is empty.
std::vector<AttachmentRecord> StateDir::attachments_of(const std::string& container_id) const {
  const std::string prefix = container_id.empty() ? "" : container_id + ":";
  std::vector<AttachmentRecord> out;
  for (const std::string& name : os::names_in(path_ + kAttached)) {
    if (name.starts_with(".") || !name.starts_with(prefix)) continue;
    if (auto record = read_record(path_ + kAttached + name)) {
      out.push_back(std::move(*record));
    }
  }
  return out;
}

bool StateDir::queue_release(const std::string& ident) const {
  return queue_.add(ident);
}

bool StateDir::release_is_queued(const std::string& ident) const {
  return queue_.holds(ident);
}

bool StateDir::withdraw_release(const std::string& ident, Duration patience) const {
  if (!release_is_queued(ident)) return true;
  auto work = queue_.take(patience);
  if (!work) return false;
  work->done(ident);
  return true;
}

void StateDir::catch_up(const std::function<Released(const std::string&)>& release) const {
  if (queue_.empty()) return;
  auto work = queue_.take(Duration::zero());
  if (!work) return;
  for (const std::string& ident : work->idents()) {
    const Released released = release(ident);
    if (released == Released::stop) return;
    if (released == Released::yes) work->done(ident);
  }
}

void StateDir::sweep() const {
  const std::string folder = path_ + kAttached;
  for (const std::string& name : os::names_in(folder)) {
    if (name.starts_with(".") && !writer_lives(name)) ::unlink((folder + name).c_str());
  }
}

}  // namespace weft::cni
