// SPDX-License-Identifier: Apache-2.0
#include "router/io/resolver.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "router/io/internal/resolver_files.h"
#include "router/io/internal/socket.h"

namespace weft::io {
namespace {

StreamAddress to_stream_address(const addrinfo& found, std::uint16_t port) {
  IpSocketAddress address;
  std::memcpy(&address.six, found.ai_addr, std::min<std::size_t>(found.ai_addrlen, sizeof address));
  return address.endpoint().with_port(port);
}

Result<std::vector<StreamAddress>> ask_system(const std::string& host, std::uint16_t port,
                                              int family) {
  std::vector<StreamAddress> found;
  for (const IpAddr& address : look_up_in_private_hosts(host)) {
    if (family != (address.is_ipv4() ? AF_INET6 : AF_INET))
      found.emplace_back(Endpoint{address, port});
  }
  if (!found.empty()) return found;
  const bool is_private = use_private_resolv_conf();
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  const int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &list);
  switch (failed) {
    case 0:
      break;
    case EAI_NONAME:
    case EAI_NODATA:
      return Error{Errc::not_found, 0, "no such host"};
    case EAI_AGAIN:
      return Error{Errc::system, 0,
                   is_private
                       ? "no IPv4 DNS server answers; for others, run: chmod 644 /etc/resolv.conf"
                       : "the DNS server does not answer"};
    case EAI_SYSTEM:
      return Error{Errc::system, errno, "cannot resolve the name"};
    default:
      return Error{Errc::system, 0, "cannot resolve the name"};
  }
  for (const addrinfo* a = list; a != nullptr; a = a->ai_next) {
    if (a->ai_family != AF_INET && a->ai_family != AF_INET6) continue;
    const StreamAddress address = to_stream_address(*a, port);
    if (std::find(found.begin(), found.end(), address) == found.end()) found.push_back(address);
  }
  ::freeaddrinfo(list);
  return found;
}

}  // namespace

void Resolver::look_up(std::string host, std::uint16_t port, int family, OnAddresses done) {
  const bool taken =
      helper_.run([host = std::move(host), port, family, done]() -> HelperThread::Then {
        return [done, found = ask_system(host, port, family)] {
          done(found);
        };
      });
  if (taken) return;
  helper_.follow([done = std::move(done)] {
    done(Error{Errc::too_large, 0, "too many DNS lookups are pending"});
  });
}

void Resolver::resolve(std::string host, SocketFamilies families, OnDone done) {
  OnAddresses as_endpoints =
      [done = std::move(done)](const Result<std::vector<StreamAddress>>& found) {
        if (!found) return done(found.error());
        std::vector<Endpoint> out;
        for (const StreamAddress& address : *found)
          out.push_back(std::get<Endpoint>(address.where));
        done(std::move(out));
      };
  if ((families.ipv4 && families.ipv6) || StreamAddress::literal(host, 0)) {
    return resolve(std::move(host), 0, std::move(as_endpoints));
  }
  look_up(std::move(host), 0, families.ipv4 ? AF_INET : AF_INET6, std::move(as_endpoints));
}

void Resolver::resolve(std::string host, std::uint16_t port, OnAddresses done) {
  if (const auto literal = StreamAddress::literal(host, port)) {
    return helper_.follow([done = std::move(done), literal] { done(std::vector{*literal}); });
  }
  look_up(std::move(host), port, AF_UNSPEC, std::move(done));
}

}  // namespace weft::io
