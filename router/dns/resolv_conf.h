// SPDX-License-Identifier: Apache-2.0
// The host's own DNS servers, from a file like /etc/resolv.conf, which others rewrite at any time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/resolv_conf.h"
#include "base/time_point.h"
#include "router/io/stream_address.h"

namespace weft::dns {

// As many as glibc reads.
inline constexpr std::size_t kServersMax = 3;

std::vector<io::StreamAddress> parse_resolv_conf(std::string_view text);

class ResolvConf {
 public:
  explicit ResolvConf(std::string path) : path_(std::move(path)) {}

  // Reads the file again if it has changed; looks every two seconds at most.
  const std::vector<io::StreamAddress>& servers(TimePoint now);
  // These two are of the last reading.
  const SearchRules& search() const { return search_; }
  bool names_servers() const { return names_servers_; }  // usable or not
  const std::string& path() const { return path_; }
  // Why it could not be read, as an errno; 0: it was.
  int trouble() const { return trouble_; }

 private:
  std::string path_;
  std::vector<io::StreamAddress> servers_;
  SearchRules search_;
  bool names_servers_ = false;
  std::int64_t changed_ = -1;  // when it was, in nanoseconds since 1970
  TimePoint look_at_{};
  int trouble_ = 0;
};

}  // namespace weft::dns
