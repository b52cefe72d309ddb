// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/flags.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <functional>
#include <limits>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "gossip/target.h"
#include "router/dataplane/swift/udp_group.h"
#include "router/io/stream_address.h"

namespace weft::daemon {
namespace {

constexpr int kMtuMin = 576;    // every IPv4 host must accept this
constexpr int kMtuMax = 65535;  // the largest of an Ethernet device
constexpr int kCaptureBufferMax = 1024;
constexpr int kRekeyIntervalMax = 3600;  // an hour; it bounds what is lost with a key
constexpr int kRouteTableMax = 254;      // the main table; that behind it is the kernel's own
constexpr std::size_t kBridgeNameMax = 15;
constexpr std::size_t kNicknameMax = 256;

std::string in_quotes(std::string_view text) {
  return "'" + std::string(text) + "'";
}

// Takes the value that counts, or says what is wrong with it: the end of a sentence that begins
// with the flag's name.
using Take = std::function<Result<void, Failure>(const std::string& text)>;

CLI::Option* add(CLI::App& app, const std::string& name, const std::string& help, Take take) {
  return app.add_option_function<std::string>(
      name,
      [name, take = std::move(take)](const std::string& text) {
        if (const auto taken = take(text); !taken)
          throw CLI::ValidationError(name + " " + taken.error().text);
      },
      help);
}

struct Bounds {
  long min, max;
  std::string_view zero = {};  // the meaning of 0, if 0 is not a number like others
};

// Decimal, or as 0x1a7f. Who writes 01400 means no octal number.
template <class T>
CLI::Option* add_number(CLI::App& app, const std::string& name, const std::string& help, T& into,
                        Bounds bounds) {
  const auto take = [&into, bounds](const std::string& text) -> Result<void, Failure> {
    char* end = nullptr;
    errno = 0;
    const int base = text.find_first_of("xX") == std::string::npos ? 10 : 16;
    const long value = std::strtol(text.c_str(), &end, base);
    const bool is_number = !text.empty() && *end == '\0' && errno == 0;
    const bool is_zero = value == 0 && !bounds.zero.empty();
    if (!is_number || (!is_zero && (value < bounds.min || value > bounds.max))) {
      return Failure{"must be " +
                     (bounds.zero.empty() ? "" : "0 (" + std::string(bounds.zero) + ") or ") +
                     "a number between " + std::to_string(bounds.min) + " and " +
                     std::to_string(bounds.max) + ", not " + in_quotes(text)};
    }
    into = static_cast<T>(value);
    return {};
  };
  return add(app, name, help, take)->type_name("INT")->default_str(std::to_string(into));
}

template <class T>
using Choice = std::pair<std::string_view, T>;

template <class T, std::size_t N>
CLI::Option* add_choice(CLI::App& app, const std::string& name, const std::string& help, T& into,
                        const std::array<Choice<T>, N>& choices) {
  const auto chosen = std::find_if(choices.begin(), choices.end(),
                                   [&into](const Choice<T>& c) { return c.second == into; });
  const auto take = [&into, choices](const std::string& text) -> Result<void, Failure> {
    std::vector<std::string> words;
    for (const auto& [word, value] : choices) {
      if (word == text) {
        into = value;
        return {};
      }
      words.emplace_back(word);
    }
    return Failure{in_quotes(text) + " is none of " + join(words, ", ")};
  };
  return add(app, name, help, take)->default_str(std::string(chosen->first));
}

// A list of words between commas; `take_word` takes each. An empty text is an empty list.
CLI::Option* add_list(CLI::App& app, const std::string& name, const std::string& help,
                      const std::function<void()>& clear, const Take& take_word) {
  const auto take = [clear, take_word](const std::string& text) -> Result<void, Failure> {
    clear();
    if (trim(text).empty()) return {};
    for (std::string_view word : split(text, ',')) {
      if (auto done = take_word(std::string(trim(word))); !done) return done;
    }
    return {};
  };
  return add(app, name, help, take)->type_name(std::string(kListType));
}

Result<void, Failure> take_host(const std::string& text, std::string& into) {
  if (!text.empty() && !io::StreamAddress::literal(text, 0)) {
    if (std::ranges::count(text, ':') < 2) {
      return Failure{in_quotes(text) + " is not an IPv4 address of this host"};
    }
    return Failure{in_quotes(text) +
                   " is not an IPv6 address of this host, such as fd99::1 or fe80::1%eth0"};
  }
  into = text;
  return {};
}

Result<void, Failure> take_name(const std::string& text, std::optional<PeerName>& into) {
  if (text.empty()) return {};
  into = PeerName::parse(text);
  if (!into || !into->known()) {
    return Failure{in_quotes(text) + " is not a peer name; it looks like 7a:9f:eb:b6:0c:6e"};
  }
  if (into->group_bit()) {
    return Failure{into->text() +
                   " has the group bit set (odd first byte), by which datagrams are told apart; "
                   "choose an even first byte"};
  }
  return {};
}

Result<void, Failure> take_trusted(const std::string& word, std::vector<IpNet>& into) {
  const auto cidr = IpNet::parse(word);
  if (!cidr) return Failure{in_quotes(word) + " is not a CIDR, such as 10.0.0.0/8"};
  into.push_back(cidr->subnet());
  return {};
}

Result<void, Failure> take_overlay(const std::string& word, std::vector<std::string>& into) {
  if (word != "swift" && word != "sleeve" && word != "fastdp") {
    return Failure{in_quotes(word) + " is none of swift, sleeve, fastdp"};
  }
  if (std::find(into.begin(), into.end(), word) != into.end())
    return Failure{"names " + word + " twice"};
  into.push_back(word);
  return {};
}

Result<void, Failure> take_cipher(const std::string& word, std::vector<crypto::Cipher>& into) {
  if (word == "aes-256-gcm") {
    into.push_back(crypto::Cipher::aes_256_gcm);
  } else if (word == "chacha20-poly1305") {
    into.push_back(crypto::Cipher::chacha20_poly1305);
  } else {
    return Failure{in_quotes(word) + " is neither aes-256-gcm nor chacha20-poly1305"};
  }
  return {};
}

// The address or path to serve HTTP on.
Result<void, Failure> take_listener(const std::string& text, std::string& into) {
  const bool fits = text.empty() || text.front() == '/' || text.find(':') != std::string::npos;
  if (!fits) return Failure{in_quotes(text) + " is neither address:port nor a path"};
  into = text;
  return {};
}

void declare_secrets(CLI::App& app, GivenTexts& given) {
  app.add_option("--password", given.password,
                 "mesh password; shows in ps: prefer --password-file or WEAVE_PASSWORD");
  app.add_option(
         "--password-file", given.password_files,
         "file whose first line is the password; given again: a newer one, both are accepted")
      ->allow_extra_args(false);
}

void declare_mesh(CLI::App& app, Options& options, GivenTexts& given) {
  add(app, "--host", "local address for TCP and UDP (default: all; :: takes IPv6, too)",
      [&options](const std::string& text) { return take_host(text, options.host); });
  add_number(app, "--port", "control port, TCP and UDP", options.port, {1, 65534});
  add(app, "--name", "peer name (default: stored, else the bridge's, else random)",
      [&options](const std::string& text) { return take_name(text, options.name); });
  add(app, "--nickname", "name shown to people (default: host name)",
      [&given](const std::string& text) -> Result<void, Failure> {
        if (text.size() > kNicknameMax) return Failure{"is longer than 256 characters"};
        given.nickname = text;
        return {};
      });
  declare_secrets(app, given);
  add_number(app, "--conn-limit", "connections at most; 0: no limit", options.conn_limit,
             {0, std::numeric_limits<int>::max()});
  app.add_flag("--no-discovery", given.no_discovery,
               "connect to named peers only, and find no direct paths");
  add_list(
      app, "--trusted-subnets", "CIDRs, comma separated, towards which traffic needs no encryption",
      [&options] { options.trusted_subnets.clear(); },
      [&options](const std::string& word) { return take_trusted(word, options.trusted_subnets); });
  app.add_flag("--resume", options.resume, "use the stored peers; no peer arguments then");
  add_number(app, "--min-protocol-version", "2 is the only version spoken",
             given.min_protocol_version, {1, 2});
  app.add_option_function<std::vector<std::string>>(
      "peers",
      [&options](const std::vector<std::string>& peers) {
        for (const std::string& peer : peers) {
          if (const auto valid = check_peer(peer); !valid)
            throw CLI::ValidationError(valid.error().text);
        }
        options.peers = peers;
      },
      "initial peers, host[:port]");
}

void declare_host(CLI::App& app, Options& options) {
  add_number(app, "--mtu", "MTU of the bridge and the pods; 0: from the underlay", options.mtu,
             {kMtuMin, kMtuMax, "from the underlay"});
  add(app, "--weave-bridge", "bridge name",
      [&options](const std::string& text) -> Result<void, Failure> {
        if (text.empty() || text.size() > kBridgeNameMax) {
          return Failure{"must be 1 to 15 characters, as the kernel wants it, not " +
                         in_quotes(text)};
        }
        options.bridge = text;
        return {};
      })
      ->default_str(options.bridge);
  add_number(app, "--bufsz", "capture buffer, MB", options.capture_buffer_mb,
             {1, kCaptureBufferMax});
  app.add_option("--cni-state-dir", options.cni_state_dir,
                 "where the CNI plugin leaves releases for us (its WEFT_CNI_STATE_DIR)");
  add(app, "--db-prefix", "state is kept in <prefix>weft.db",
      [&options](const std::string& text) -> Result<void, Failure> {
        if (text.empty()) return Failure{"must not be empty"};
        options.db_prefix = text;
        return {};
      })
      ->default_str(options.db_prefix);
  app.add_flag("--no-masq-local", options.no_masq_local,
               "keep the source address of traffic to addresses allocated here");
  add_number(app, "--route-table",
             "keep the prefixes that lead to this host in this routing table, for a BGP daemon",
             options.route_table, {1, kRouteTableMax})
      ->default_str("");
  app.add_flag("--expect-npc", options.expect_npc,
               "weave-npc runs here: Weave's rules for NetworkPolicy are its to remove");
}

void declare_api(CLI::App& app, Options& options) {
  add(app, "--http-addr", "control API: address:port or a unix socket path; empty: none",
      [&options](const std::string& text) {
        options.http_addr_given = true;
        return take_listener(text, options.http_addr);
      })
      ->default_str(options.http_addr);
  constexpr std::array kAccess{Choice<ApiAccess>{"local", ApiAccess::local},
                               Choice<ApiAccess>{"root", ApiAccess::root}};
  add_choice(
      app, "--api-access",
      "who may make changes through the control API: local (every user of this host) or root",
      options.api_access, kAccess)
      ->each([&options](const std::string&) { options.api_access_given = true; });
  add(app, "--status-addr", "read-only status and metrics: address:port",
      [&options](const std::string& text) { return take_listener(text, options.status_addr); });
  add(app, "--metrics-addr", "metrics only: address:port",
      [&options](const std::string& text) { return take_listener(text, options.metrics_addr); });
}

void declare_ipam(CLI::App& app, GivenTexts& given) {
  app.add_option("--ipalloc-range", given.ipalloc_range, "range to allocate from; empty: IPAM off");
  app.add_option("--ipalloc-range6", given.ipalloc_range6,
                 "IPv6 prefix, /96 or shorter, the same on all hosts; empty: pods have no IPv6");
  app.add_option("--ipalloc-families", given.ipalloc_families,
                 "what pods get: ipv4, ipv6 or both (default: all that have a range)");
  app.add_option("--ipalloc-default-subnet", given.ipalloc_default_subnet,
                 "subnet of requests that name none (default: the range)");
  app.add_option("--ipalloc-init", given.ipalloc_init,
                 "consensus[=N], seed=NAME,NAME,… or observer (default: consensus)");
}

void declare_program(CLI::App& app, Options& options, GivenTexts& given) {
  constexpr std::array kLevels{
      Choice<LogLevel>{"debug", LogLevel::debug}, Choice<LogLevel>{"info", LogLevel::info},
      Choice<LogLevel>{"warning", LogLevel::warning}, Choice<LogLevel>{"error", LogLevel::error}};
  add_choice(app, "--log-level", "debug, info, warning or error", options.log_level, kLevels);
  app.add_option("--config", given.config,
                 "file of options, a line name = value each; arguments win");
  app.add_flag("--pkt-debug", options.packet_debug, "log every packet decision (slow)");
  app.add_flag("--print-peer-name", options.print_peer_name, "print the peer name and exit");
  app.add_flag("--version", given.version, "print the version and exit");
}

void declare_packets(CLI::App& app, Options& options, GivenTexts& given) {
  constexpr std::array kKinds{Choice<CaptureKind>{"auto", CaptureKind::automatic},
                              Choice<CaptureKind>{"tap", CaptureKind::tap},
                              Choice<CaptureKind>{"pcap", CaptureKind::pcap}};
  add_choice(app, "--capture",
             "where frames are taken: auto, tap (super-frames, swift) or pcap (libpcap)",
             options.capture, kKinds);
  add_number(app, "--workers", "packet workers; 0: one per core, 8 at most", options.workers,
             {0, swift::kWorkersMax});
  add_list(
      app, "--overlays",
      "overlays to use, where both ends have them: fastdp on links without encryption, else swift, "
      "else sleeve",
      [&options] {
        options.overlays.clear();
        options.overlays_given = true;
      },
      [&options](const std::string& word) { return take_overlay(word, options.overlays); })
      ->default_str(join(options.overlays, ","));
  app.add_flag("--no-fastdp", options.no_fastdp,
               "leave fastdp out: the kernel carries no link by itself");
  add_list(
      app, "--ciphers", "what swift may seal with: aes-256-gcm, chacha20-poly1305 (default: both)",
      [&options] { options.ciphers.clear(); },
      [&options](const std::string& word) { return take_cipher(word, options.ciphers); });
  add_number(app, "--rekey-interval", "seconds between swift's keys", given.rekey_interval,
             {1, kRekeyIntervalMax});
}

}  // namespace

void declare_flags(CLI::App& app, Options& options, GivenTexts& given) {
  app.description("weaver: one peer of a Weft network");
  app.allow_extras();
  declare_mesh(app, options, given);
  declare_packets(app, options, given);
  declare_host(app, options);
  declare_api(app, options);
  declare_ipam(app, given);
  declare_dns(app, given.dns);
  app.add_option("--docker-api", given.docker_api,
                 "path of Docker's socket; read only after `weave setup docker` (default: "
                 "/var/run/docker.sock)");
  declare_program(app, options, given);
  // As in Go's flags, the last value counts if a flag is given twice.
  for (CLI::Option* option : app.get_options()) {
    if (option->get_items_expected_max() <= 1) {
      option->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
    }
  }
}

}  // namespace weft::daemon
