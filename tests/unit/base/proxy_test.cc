// SPDX-License-Identifier: Apache-2.0
#include "base/http/proxy.h"

#include <doctest/doctest.h>

using weft::HttpProxy;

TEST_CASE("proxy: URL: the usual forms give host, port and credentials") {
  CHECK(HttpProxy::parse("HTTP://proxy:3128/")->text() == "proxy:3128");
  CHECK(HttpProxy::parse("proxy")->text() == "proxy:80");
  CHECK(HttpProxy::parse("http://[fd00::1]:8080")->text() == "[fd00::1]:8080");
  CHECK(HttpProxy::parse("http://a:p@s%2Fs@proxy:1")->credentials == "a:p@s/s");
  CHECK(HttpProxy::parse("http://a:b@proxy")->request("h:443") ==
        "CONNECT h:443 HTTP/1.1\r\nHost: h:443\r\nProxy-Authorization: Basic YTpi\r\n\r\n");
  for (const char* url : {"", "https://proxy", "socks5://proxy", "proxy:0", "proxy:70000", "proxy:",
                          "proxy/path", "[fd00::1", "[fd00::1]x1", "a:%z@proxy", "pro\r\nxy"}) {
    CAPTURE(url);
    CHECK_FALSE(HttpProxy::parse(url).has_value());
  }
}

TEST_CASE("proxy: reply: ends at the empty line, however it is split") {
  const HttpProxy proxy;
  for (const std::string head : {"HTTP/1.1 200 OK\r\nVia: x\r\n\r\n", "HTTP/1.0 200\n\n"}) {
    for (std::size_t size = 0; size < head.size(); ++size)
      CHECK_FALSE(proxy.read_reply(head.substr(0, size)).value().has_value());
    CHECK(proxy.read_reply(head + "weave").value() == head.size());
  }
  CHECK(proxy.read_reply("HTTP/1.1 403 secret").error().text.starts_with("status 403: it forbids"));
  CHECK_FALSE(proxy.read_reply("SSH-2.0").has_value());
  CHECK_FALSE(
      proxy.read_reply("HTTP/1.1 200 " + std::string(weft::kProxyReplyMax, 'x')).has_value());
}
