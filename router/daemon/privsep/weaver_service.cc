// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/privsep/weaver_service.h"

#include <cerrno>
#include <mutex>

#include "router/client/docker_files.h"
#include "router/config/joined_marker.h"
#include "router/daemon/access/agent_process.h"
#include "router/daemon/dns/host_resolver.h"
#include "router/daemon/docker/docker_host.h"
#include "router/daemon/docker/docker_proxy.h"
#include "router/daemon/membership/trust_api.h"
#include "router/daemon/state/weave_migration.h"
#include "router/dataplane/fastdp/kernel_objects.h"
#include "router/dataplane/steering/steering.h"
#include "router/dns/core/domain_name.h"
#include "router/host/linux/port_holder.h"
#include "router/host/linux/root_namespaces.h"
#include "router/host/netfilter/root_firewall.h"
#include "router/io/hang_up.h"
#include "router/io/http_address.h"

namespace weft::daemon {
namespace {

using os::RootMessage;
using os::RootRequest;
using privsep::PathUse;

void allow_configuration(const Options& options, privsep::PathRules& paths) {
  // weaver reads its options again when it joins a mesh.
  for (const std::string& path : options.secret_files)
    paths.allow(PathUse::read, path);
  for (const std::string& path :
       {options.config_file, options.joined_marker, config::joining_marker(options.joined_marker),
        options.dns.resolv_conf}) {
    paths.allow(PathUse::read, path);
  }
  for (const char* path :
       {docker_files::kPluginSpecs[0], "/etc/hosts", "/etc/resolv.conf",
        "/proc/thread-self/net/ip_tables_names", "/proc/thread-self/net/ip6_tables_names"}) {
    paths.allow(PathUse::read, path);
  }
}

void allow_sockets(const Options& options, privsep::PathRules& paths) {
  paths.allow(PathUse::listen, local_socket_path(options.db_prefix));
  paths.allow(PathUse::listen, trust_socket_path(options.db_prefix));
  paths.allow(PathUse::connect, policy_socket_path(options.db_prefix));
  for (const std::string& text : {options.http_addr, options.status_addr, options.metrics_addr}) {
    const auto address = io::HttpAddress::parse(text);
    const auto* socket = address ? std::get_if<io::UnixPath>(&address->where) : nullptr;
    if (socket != nullptr) paths.allow(PathUse::listen, socket->path);
  }
}

privsep::PathRules weaver_paths(const Options& options, const std::string& database) {
  privsep::PathRules paths;
  allow_configuration(options, paths);
  allow_sockets(options, paths);
  paths.allow_state(options.db_prefix + "weft.");
  paths.allow_state(database);
  for (const std::string& path : weave_database_paths(options.db_prefix))
    paths.allow(PathUse::read, path);
  const std::string& cni = options.cni_state_dir;
  paths.allow_prefix(PathUse::read, cni + "/attached/");
  paths.allow(PathUse::read, cni + "/pending/");
  paths.allow_prefix(PathUse::remove, cni + "/pending/");
  paths.allow(PathUse::state, cni + "/pending.lock");
  paths.allow(PathUse::device, "/dev/net/tun");
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO})
    paths.allow(PathUse::log, io::OutputFile(fd).path());
  return paths;
}

RootMessage reply_for(const Result<void, Failure>& done) {
  if (done) return {};
  return {.code = EIO, .texts = {done.error().text}};
}

void add_inspection(privsep::RootService& service) {
  service.add(RootRequest::list_namespaces, {}, linux_net::serve_list_namespaces);
  service.add(RootRequest::open_namespace, {.texts = 1}, linux_net::serve_open_namespace);
  service.add(RootRequest::open_netlink, {.numbers = 1, .fds = 1}, linux_net::serve_open_netlink);
  service.add(RootRequest::find_port_holder, {.texts = 1}, [](const RootMessage& request) {
    const auto at = Endpoint::parse(request.texts[0]);
    return at ? RootMessage{.texts = {linux_net::port_holder(*at)}} : RootMessage{.code = EINVAL};
  });
  service.add(RootRequest::read_docker_settings, {},
              [](const RootMessage&) { return RootMessage{.texts = {docker_settings_text()}}; });
  service.add(RootRequest::find_dockerd, {}, [](const RootMessage&) {
    return RootMessage{.code = docker_files::dockerd_arguments() ? 0 : ESRCH};
  });
}

void add_host_programs(const std::string& bridge, privsep::RootService& service) {
  service.add(RootRequest::remove_weave, {.numbers = 1}, [bridge](const RootMessage& request) {
    return netfilter::serve_remove_weave(bridge, request);
  });
  service.add(RootRequest::accept_forwarding, {.numbers = 1}, [bridge](const RootMessage& request) {
    return netfilter::serve_accept_forwarding(bridge, request);
  });
  // The domain is in the request, because a host adopts that of the mesh that it joins.
  service.add(RootRequest::keep_resolver, {.numbers = 1, .texts = 2},
              [bridge](const RootMessage& request) {
                const auto server = IpAddr::parse(request.texts[0]);
                const std::string& domain = request.texts[1];
                if (!server || !dns::is_domain_name(domain)) return RootMessage{.code = EINVAL};
                return reply_for(keep_host_resolver({.bridge = bridge,
                                                     .server = *server,
                                                     .domain = domain,
                                                     .short_names = request.numbers[0] != 0}));
              });
  service.add(RootRequest::release_resolver, {}, [bridge](const RootMessage&) {
    release_host_resolver(bridge);
    return RootMessage{};
  });
}

void add_agent(const Options& options, privsep::RootService& service) {
  const auto locked = [agent = std::make_shared<AgentProcess>(options),
                       mutex = std::make_shared<std::mutex>()](auto use) {
    return [agent, mutex, use](const RootMessage&) {
      const std::lock_guard lock(*mutex);
      return use(*agent);
    };
  };
  service.add(RootRequest::start_agent, {},
              locked([](AgentProcess& agent) { return reply_for(agent.start()); }));
  service.add(RootRequest::poll_agent, {}, locked([](AgentProcess& agent) {
                RootMessage reply;
                if (const auto status = agent.poll()) {
                  reply.numbers.push_back(static_cast<unsigned>(*status));
                }
                return reply;
              }));
  service.add(RootRequest::end_agent, {}, locked([](AgentProcess& agent) {
                agent.end();
                return RootMessage{};
              }));
}

}  // namespace

privsep::RootService weaver_service(const Options& options, const std::string& database) {
  privsep::RootService service(weaver_paths(options, database));
  service.add_proxy(options.docker_api,
                    [proxy = DockerProxy(options.docker_api)] { return proxy.connect(); });
  service.add(RootRequest::load_kernel_path, {.numbers = 1}, fastdp::serve_load_objects);
  service.add(RootRequest::load_steering, {.numbers = 1}, steering::serve_load_program);
  service.add(RootRequest::access_map, {.numbers = 1, .texts = 2, .fds = 1},
              fastdp::serve_access_map);
  add_inspection(service);
  add_host_programs(options.bridge, service);
  add_agent(options, service);
  return service;
}

}  // namespace weft::daemon
