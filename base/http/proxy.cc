// SPDX-License-Identifier: Apache-2.0
#include "base/http/proxy.h"

#include <algorithm>

#include "base/http/base64.h"
#include "base/http/http_text.h"
#include "base/ip_addr.h"
#include "base/text.h"

namespace weft {
namespace {

constexpr std::size_t kAbsent = std::string_view::npos;
constexpr std::string_view kStatusLineStart = "HTTP/1.";
// "HTTP/1.1 200"
constexpr std::size_t kStatusAt = 9;
constexpr std::size_t kStatusSize = 3;

Error bad_url(std::string_view what) {
  return {.code = Errc::bad_value, .what = what};
}

bool is_host_name(std::string_view host) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789.-_";
  return !host.empty() && lower_case(host).find_first_not_of(kAllowed) == kAbsent;
}

Result<> take_host_and_port(std::string_view text, HttpProxy& into) {
  const bool bracketed = text.starts_with('[');
  const std::size_t end = text.find(bracketed ? ']' : ':');
  into.host = bracketed ? text.substr(1, end - 1) : text.substr(0, end);
  const bool valid =
      bracketed ? end != kAbsent && IpAddr::parse(into.host).has_value() : is_host_name(into.host);
  if (!valid) return bad_url("the host is invalid; write http://HOST:PORT");
  const std::string_view rest = end == kAbsent ? "" : text.substr(end + (bracketed ? 1 : 0));
  const std::uint64_t port = rest.empty() ? 80 : parse_u64(rest.substr(1)).value_or(0);
  if (port == 0 || port > 65535 || (!rest.empty() && rest.front() != ':')) {
    return bad_url("the port is not a number from 1 to 65535; write http://HOST:PORT");
  }
  into.port = static_cast<std::uint16_t>(port);
  return {};
}

std::string explain_status(std::uint64_t status, bool has_credentials) {
  if (status == 407 || status == 401) {
    return has_credentials ? "it rejects the user name or password, or needs another scheme than "
                             "Basic authentication"
                           : "it requires authentication; write http://USER:PASSWORD@HOST:PORT";
  }
  if (status == 403) return "it forbids this destination; many proxies allow only port 443";
  if (status == 511) return "the network requires a login, as at a captive portal";
  if (status >= 500 && status != 501)
    return "it cannot reach the peer; check the peer's name, port and firewall";
  return "it does not allow CONNECT";
}

// The position after the first empty line. Some proxies end lines without a carriage return.
std::size_t end_of_head(std::string_view text) {
  for (std::size_t at = text.find('\n'); at != kAbsent; at = text.find('\n', at + 1)) {
    if (text.substr(at + 1).starts_with('\n')) return at + 2;
    if (text.substr(at + 1).starts_with("\r\n")) return at + 3;
  }
  return kAbsent;
}

}  // namespace

Result<HttpProxy> HttpProxy::parse(std::string_view url) {
  url = trim(url);
  if (url.size() > kProxyUrlMax) return bad_url("the URL is longer than 2048 characters");
  // The first two bytes of all typographic quotes.
  if (url.starts_with("\xE2\x80"))
    return bad_url("it begins with a typographic quote; write \" instead");
  if (const std::size_t scheme = url.find("://"); scheme != kAbsent) {
    if (lower_case(url.substr(0, scheme)) != "http") {
      return bad_url("only http:// proxies are supported");
    }
    url.remove_prefix(scheme + 3);
  }
  if (url.ends_with('/')) url.remove_suffix(1);
  HttpProxy proxy;
  if (const std::size_t at = url.rfind('@'); at != kAbsent) {
    const auto credentials = percent_decode(url.substr(0, at), false);
    if (!credentials) return bad_url("write a % in the user name or password as %25");
    proxy.credentials = *credentials + (credentials->find(':') == kAbsent ? ":" : "");
    url.remove_prefix(at + 1);
  }
  if (url.find('/') != kAbsent) {
    return bad_url("it has a path, and PAC files are not supported; write http://HOST:PORT");
  }
  if (const auto taken = take_host_and_port(url, proxy); !taken) return taken.error();
  return proxy;
}

std::string HttpProxy::text() const {
  return (host.find(':') == kAbsent ? host : "[" + host + "]") + ":" + std::to_string(port);
}

std::string HttpProxy::request(std::string_view target) const {
  std::string out = "CONNECT ";
  out.append(target).append(" HTTP/1.1\r\nHost: ").append(target).append("\r\n");
  if (!credentials.empty()) out += "Proxy-Authorization: Basic " + base64(credentials) + "\r\n";
  return out + "\r\n";
}

Result<std::optional<std::size_t>, Failure> HttpProxy::read_reply(std::string_view received) const {
  Failure garbage{"its reply is not HTTP; check the proxy's address and port"};
  const std::string_view all = received.substr(0, kProxyReplyMax);
  // Any number of 1xx replies may precede the final one (RFC 9110, 15.2).
  for (std::size_t start = 0;;) {
    const std::string_view head = all.substr(start);
    if (!kStatusLineStart.starts_with(head.substr(0, kStatusLineStart.size()))) return garbage;
    if (head.size() < kStatusAt + kStatusSize) break;
    const auto status = parse_u64(head.substr(kStatusAt, kStatusSize));
    if (!status || head[kStatusAt - 1] != ' ') return garbage;
    if (*status < 100 || *status >= 300) {
      return Failure{"status " + std::to_string(*status) + ": " +
                         explain_status(*status, !credentials.empty()),
                     static_cast<unsigned>(*status)};
    }
    const std::size_t end = end_of_head(head);
    if (end == kAbsent) break;
    start += end;
    if (*status >= 200) return std::optional(start);
  }
  if (all.size() < kProxyReplyMax) return std::optional<std::size_t>();
  return Failure{"its reply is longer than " + std::to_string(kProxyReplyMax) + " bytes"};
}

}  // namespace weft
