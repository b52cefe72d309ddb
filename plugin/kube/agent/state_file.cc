// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/state_file.h"

#include <filesystem>

#include "base/os/file.h"
#include "base/text.h"
#include "crypto/hash.h"
#include "ipam-crdt/boltdb.h"
#include "ipam-crdt/weave_db.h"
#include "plugin/kube/core/json_text.h"
#include "plugin/kube/host/leftovers.h"

namespace weft::kube {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kSizeMax = 64 * 1024;
constexpr mode_t kMode = 0600;
// weaver's state (SQLite with its companions), and Weave's, from which weaver would migrate again.
constexpr const char* kStates[] = {"weft.db", "weft.db-wal", "weft.db-shm", "data.db"};
constexpr const char* kOurs = kStates[0];
constexpr const char* kWeaves = kStates[3];

}  // namespace

std::string authority_of(const std::string& ca_file) {
  const std::string text = os::text_or_empty(ca_file);
  return text.empty() ? "" : to_hex(crypto::sha256(as_bytes(text)).reveal());
}

StateFile::StateFile(std::string db_prefix)
    : db_prefix_(std::move(db_prefix)), path_(db_prefix_ + "weft-kube.json") {}

// Weave writes its database while it runs, and we write our file when we have taken its node over.
// If somebody has gone back to Weave since, the next migration must not silently drop the policies
// that its controller enforces.
bool StateFile::weave_ran_since() const {
  std::error_code failed;
  const auto weaves = fs::last_write_time(db_prefix_ + kWeaves, failed);
  if (failed) return false;
  const auto ours = fs::last_write_time(path_, failed);
  return failed || weaves > ours;
}

bool StateFile::listed_by_weave() const {
  std::error_code failed;
  if (fs::exists(db_prefix_ + kOurs, failed)) return false;
  auto database = os::read_file(db_prefix_ + kWeaves, ipam::kBoltFileMax, os::Pipe::skip);
  return database && ipam::has_reclaim_flag(as_bytes(*database));
}

AgentState StateFile::load() const {
  const bool listed = listed_by_weave();
  auto text = os::read_file(path_, kSizeMax, os::Pipe::skip);
  if (!text) return {.listed_by_weave = listed};
  auto json = parse_json_object(*text, json_limits(kSizeMax));
  if (!json) return {.listed_by_weave = listed};
  AgentState state{.served = flag_of(*json, "served") && !weave_ran_since(),
                   .ring = flag_of(*json, "ring"),
                   .listed_in = text_of(*json, "listedIn"),
                   .from_weave = flag_of(*json, "fromWeave"),
                   .listed_by_weave = listed,
                   .service_ranges = text_of(*json, "serviceRanges"),
                   // Weave may have made the node a member of another cluster, with running pods.
                   .cluster = weave_ran_since() ? "" : text_of(*json, "cluster"),
                   .authority = text_of(*json, "authority"),
                   .listed_at = number_of(*json, "listedAt").value_or(0)};
  for (const Json& node : array_of(*json, "remoteNodes")) {
    if (node.is_string()) state.remote_nodes.insert(node.get<std::string>());
  }
  // Somebody may have deleted weaver's state, but not ours.
  std::error_code failed;
  if (!fs::exists(db_prefix_ + kOurs, failed)) state.ring = false;
  return state;
}

Result<> StateFile::store(const AgentState& state) const {
  // Released versions ignore a file above kSizeMax. Nodes that do not fit are found again.
  Json remote = Json::array();
  std::size_t size = 0;
  for (const std::string& node : state.remote_nodes) {
    size += print(node).size() + 1;
    if (size < kSizeMax / 2) remote.push_back(node);
  }
  const Json json = {{"served", state.served},      {"ring", state.ring},
                     {"listedIn", state.listed_in}, {"fromWeave", state.from_weave},
                     {"remoteNodes", remote},       {"serviceRanges", state.service_ranges},
                     {"cluster", state.cluster},    {"authority", state.authority},
                     {"listedAt", state.listed_at}};
  return os::replace_file(path_, print(json) + "\n", {.mode = kMode});
}

void StateFile::set_aside() const {
  std::error_code failed;
  for (const char* name : kStates)
    fs::rename(db_prefix_ + name, db_prefix_ + "reclaimed-" + name, failed);
  fs::remove(path_, failed);
}

// Our own file goes last, so that an interrupted move is repeated.
Result<std::string> StateFile::leave_cluster() const {
  std::error_code failed;
  const std::vector<std::string> copies = earlier_clusters(db_prefix_);
  fs::remove_all(copies.back(), failed);
  for (std::size_t i = copies.size() - 1; i > 0; --i)
    fs::rename(copies[i - 1], copies[i], failed);
  const fs::path directory = copies.front();
  fs::create_directory(directory, failed);
  if (!failed) fs::permissions(directory, fs::perms::owner_all, failed);
  if (failed) return Error{Errc::system, failed.value(), "cannot create a directory"};
  std::vector<std::string> names(std::begin(kStates), std::end(kStates));
  names.insert(names.end(), {"weft-kube.passwords", "weft-kube.json"});
  for (const std::string& name : names) {
    const fs::path file = db_prefix_ + name;
    fs::rename(file, directory / file.filename(), failed);
    if (failed && failed != std::errc::no_such_file_or_directory)
      return Error{Errc::system, failed.value(), "cannot move a file"};
  }
  os::sync_directory(directory);
  os::sync_directory(directory.parent_path());
  return directory.string();
}

}  // namespace weft::kube
