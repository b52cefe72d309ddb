// SPDX-License-Identifier: Apache-2.0
// Address and credentials of the API server: those that the kubelet gives every pod, unless flags
// say otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"
#include "router/io/http_caller.h"

namespace weft::kube {

// The kubelet mounts a pod's service account here.
inline constexpr std::string_view kServiceAccountFolder =
    "/var/run/secrets/kubernetes.io/serviceaccount";

struct ClusterOptions {
  std::string server;      // --server: https://host[:port], or http:// if plain text is intended
  std::string token_file;  // empty: the service account's
  std::string ca_file;
};

struct Cluster {
  io::HostAndPort server;
  bool tls = true;
  // Read again for every connection or request, since both rotate; empty: none.
  std::string token_file;
  std::string ca_file;
};

// The value of a variable of the environment; empty if it is not set.
using Environ = std::function<std::string(const std::string&)>;

// Flags override KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT (or _PORT_HTTPS).
Result<Cluster, Failure> find_cluster(const ClusterOptions& options, const Environ& environ);

}  // namespace weft::kube
