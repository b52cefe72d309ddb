// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/flags.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <functional>
#include <limits>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/text.h"
#include "gossip/target.h"
#include "router/config/settings.h"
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

// Decimal, or as 0x1a7f. A leading zero does not mean octal.
template <class T>
CLI::Option* add_number(CLI::App& app, const std::string& name, const std::string& argument,
                        const std::string& help, T& into, Bounds bounds) {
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
  return add(app, name, help, take)->type_name(argument)->default_str(std::to_string(into));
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
      if (word == lower_case(text)) {
        into = value;
        return {};
      }
      words.emplace_back(word);
    }
    return Failure{in_quotes(text) + " is not one of " + join(words, ", ")};
  };
  return add(app, name, help, take)->type_name("CHOICE")->default_str(std::string(chosen->first));
}

void add_truth(CLI::App& app, const std::string& name, const std::string& help, bool& into) {
  const auto take = [&into](const std::string& text) -> Result<void, Failure> {
    const auto value = config::parse_truth(text);
    if (!value) return Failure{in_quotes(text) + " is not one of yes, no, true, false"};
    into = *value;
    return {};
  };
  add(app, name, help, take)->type_name("CHOICE")->default_str(into ? "yes" : "no");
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
                   " has the group bit set (odd first byte), which marks other kinds of datagram; "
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

Result<void, Failure> take_forward_from(const std::string& text,
                                        std::optional<std::vector<IpNet>>& into) {
  const std::string value = lower_case(std::string(trim(text)));
  into.reset();
  if (value.empty()) return {};
  std::vector<IpNet>& sources = into.emplace();
  if (value == "none") return {};
  for (const std::string_view word : split(value, ',')) {
    if (trim(word) == "any") {
      sources.insert(sources.end(), {IpNet::all(Family::ipv4), IpNet::all(Family::ipv6)});
    } else if (const auto done = take_trusted(std::string(trim(word)), sources); !done) {
      return Failure{done.error().text +
                     "; give a list of CIDRs and 'any', or only 'none'. "
                     "Repeated lines add up to one list"};
    }
  }
  return {};
}

Result<void, Failure> take_overlay(const std::string& word, std::vector<std::string>& into) {
  if (word != "swift" && word != "sleeve" && word != "fastdp" && word != "tcp") {
    return Failure{in_quotes(word) + " is not one of swift, sleeve, fastdp, tcp"};
  }
  if (std::find(into.begin(), into.end(), word) != into.end())
    return Failure{"lists " + word + " twice"};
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

// The error does not repeat the text, which may contain a password.
Result<void, Failure> take_proxy(const std::string& text, Options& options) {
  options.http_proxy_given = true;
  if (text.empty()) return {};
  const auto proxy = HttpProxy::parse(text);
  if (!proxy) return Failure{"is invalid: " + std::string(proxy.error().what)};
  options.http_proxy = *proxy;
  return {};
}

// The address or path to serve HTTP on.
Result<void, Failure> take_listener(const std::string& text, std::string& into) {
  const bool fits = text.empty() || text.front() == '/' || text.contains(':');
  if (!fits) return Failure{in_quotes(text) + " is neither address:port nor a path"};
  into = text;
  return {};
}

void declare_secrets(CLI::App& app, Options& options, GivenTexts& given) {
  app.add_option("--join-file", options.join_file,
                 "File with a token of weave invite, by which this host joins if it has no mesh")
      ->type_name("FILE");
  app.add_option("--password", given.password,
                 "Mesh password; visible in ps, so prefer --password-file or WEAVE_PASSWORD")
      ->type_name("PASSWORD");
  app.add_option("--password-file", given.password_files,
                 "File whose first line is the password; repeat to accept several, newest last")
      ->type_name("FILE")
      ->allow_extra_args(false);
}

void declare_mesh(CLI::App& app, Options& options, GivenTexts& given) {
  add(app, "--host", "Local address to listen on (default: all IPv4; :: adds IPv6)",
      [&options](const std::string& text) { return take_host(text, options.host); })
      ->type_name("ADDRESS");
  add_number(app, "--port", "PORT", "TCP and UDP port of the mesh", options.port, {1, 65534});
  add_number(app, "--extra-port", "PORT", "Also accept peers on this TCP port, such as 443",
             options.extra_port, {1, 65535, "none"})
      ->default_str("");
  add(app, "--http-proxy", "Connect to the given peers through http://[USER:PASSWORD@]HOST:PORT",
      [&options](const std::string& text) { return take_proxy(text, options); })
      ->type_name("URL");
  add(app, "--name", "Peer name (default: the stored one, else the bridge's MAC, else random)",
      [&options](const std::string& text) { return take_name(text, options.name); })
      ->type_name("MAC");
  add(app, "--nickname", "Display name (default: the host name)",
      [&given](const std::string& text) -> Result<void, Failure> {
        if (text.size() > kNicknameMax) return Failure{"is longer than 256 characters"};
        given.nickname = text;
        return {};
      })
      ->type_name("NAME");
  declare_secrets(app, options, given);
  add_number(
      app, "--conn-limit", "COUNT",
      "Maximum number of connections; 0 means no limit. Unless it is set, even to 200, a mesh "
      "of more than 64 hosts has about 32 per host, plus those to busy peers",
      options.conn_limit, {0, std::numeric_limits<int>::max()})
      ->each([&options](const std::string&) { options.conn_limit_given = true; });
  app.add_flag("--no-discovery", given.no_discovery,
               "Connect only to the given peers, and disable NAT traversal");
  add_list(
      app, "--trusted-subnets", "Comma-separated CIDRs of hosts whose traffic needs no encryption",
      [&options] { options.trusted_subnets.clear(); },
      [&options](const std::string& word) { return take_trusted(word, options.trusted_subnets); });
  app.add_flag("--resume", options.resume,
               "Connect to the stored peers; cannot be combined with PEER arguments");
  add_number(app, "--min-protocol-version", "VERSION", "Only version 2 is supported",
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
         "Peers to connect to")
      ->type_name("HOST[:PORT]");
}

bool is_uuid(std::string_view text) {
  constexpr std::size_t kUuidSize = 36;
  return text.size() == kUuidSize && text.find_first_not_of("0123456789abcdef-") == text.npos;
}

void declare_host(CLI::App& app, Options& options) {
  add_number(app, "--mtu", "BYTES",
             "MTU of the bridge and containers; 0 derives it from the underlay", options.mtu,
             {kMtuMin, kMtuMax, "from the underlay"});
  add(app, "--weave-bridge", "Name of the bridge",
      [&options](const std::string& text) -> Result<void, Failure> {
        if (text.empty() || text.size() > kBridgeNameMax) {
          return Failure{"must be 1 to 15 characters (the kernel's limit), not " + in_quotes(text)};
        }
        options.bridge = text;
        return {};
      })
      ->type_name("NAME")
      ->default_str(options.bridge);
  add_number(app, "--bufsz", "MB", "Size of the capture buffer in MB", options.capture_buffer_mb,
             {1, kCaptureBufferMax});
  app.add_option("--cni-state-dir", options.cni_state_dir,
                 "State directory of the CNI plugin (its WEFT_CNI_STATE_DIR)")
      ->type_name("DIR");
  app.add_option("--user", options.user, "Run as this user after startup (default: weft)")
      ->type_name("USER");
  // `weave launch --help` searches for "--db-prefix PREFIX=".
  add(app, "--db-prefix", "Store state in <PREFIX>weft.db",
      [&options](const std::string& text) -> Result<void, Failure> {
        if (text.empty()) return Failure{"must not be empty"};
        options.db_prefix = text;
        return {};
      })
      ->type_name("PREFIX")
      ->default_str(options.db_prefix);
  add(app, "--confirm-move", "Adopt the state on the machine with this UUID, although it has moved",
      [&options](const std::string& text) -> Result<void, Failure> {
        options.confirmed_machine = lower_case(text);
        if (text.empty() || is_uuid(options.confirmed_machine)) return {};
        return Failure{"must be the UUID that weave status prints, not " + in_quotes(text)};
      })
      ->type_name("UUID");
  app.add_flag("--no-masq-local", options.no_masq_local,
               "Do not masquerade traffic to addresses allocated on this host");
  add_number(app, "--route-table", "TABLE",
             "Write this host's prefixes to this routing table, for a BGP daemon",
             options.route_table, {1, kRouteTableMax})
      ->default_str("");
  app.add_flag("--expect-npc", options.expect_npc,
               "Leave the removal of Weave's NetworkPolicy rules to weave-npc");
}

void declare_routes(CLI::App& app, Options& options) {
  add_truth(app, "--accept-routes", "Whether to use the mesh's subnet routes: yes or no",
            options.accept_routes);
  add_list(
      app, "--no-masquerade", "Comma-separated CIDRs of destinations that are not masqueraded",
      [&options] { options.no_masquerade.clear(); },
      [&options](const std::string& word) { return take_trusted(word, options.no_masquerade); });
  add(app, "--forward-from", "Who may enter the mesh by other interfaces: CIDRs, any or none",
      [&options](const std::string& text) {
        options.forward_from_given = true;
        return take_forward_from(text, options.forward_from);
      })
      ->type_name(std::string(kListType));
  add_list(
      app, "--service-range", "CIDRs of Kubernetes' ClusterIPs, which --forward-from then covers",
      [&options] { options.service_ranges.clear(); },
      [&options](const std::string& word) { return take_trusted(word, options.service_ranges); });
  add(app, "--routes", "Subnet routes without an admin key: 'PREFIX via HOST,HOST; ...'",
      [&options](const std::string& text) -> Result<void, Failure> {
        routes::RouteList list = routes::parse_route_list(text);
        if (!list.errors.empty()) return Failure{"is invalid: " + list.errors.front()};
        options.routes = std::move(list.lines);
        return {};
      })
      ->type_name("ROUTES");
}

void declare_api(CLI::App& app, Options& options) {
  add(app, "--http-addr",
      "Serve the control API on address:port or a Unix socket; empty disables it",
      [&options](const std::string& text) {
        options.http_addr_given = true;
        return take_listener(text, options.http_addr);
      })
      ->type_name("ADDRESS")
      ->default_str(options.http_addr);
  constexpr std::array kAccess{Choice<ApiAccess>{"local", ApiAccess::local},
                               Choice<ApiAccess>{"root", ApiAccess::root}};
  add_choice(app, "--api-access",
             "Who may make changes through the API: local (any user of this host) or root",
             options.api_access, kAccess)
      ->each([&options](const std::string&) { options.api_access_given = true; });
  add(app, "--status-addr", "Serve read-only status and metrics on this address",
      [&options](const std::string& text) { return take_listener(text, options.status_addr); })
      ->type_name("ADDRESS:PORT");
  add(app, "--metrics-addr", "Serve only metrics on this address",
      [&options](const std::string& text) { return take_listener(text, options.metrics_addr); })
      ->type_name("ADDRESS:PORT");
}

void declare_ipam(CLI::App& app, GivenTexts& given) {
  app.add_option("--ipalloc-range", given.ipalloc_range,
                 "Range of container addresses; empty disables IPAM")
      ->type_name("CIDR");
  app.add_option("--ipalloc-range6", given.ipalloc_range6,
                 "IPv6 prefix for containers, /96 or shorter, the same on all hosts")
      ->type_name("CIDR");
  app.add_option("--ipalloc-families", given.ipalloc_families,
                 "ipv4, ipv6 or both (default: every family that has a range)")
      ->type_name("FAMILIES");
  app.add_option("--ipalloc-default-subnet", given.ipalloc_default_subnet,
                 "Subnet for requests that specify none (default: the whole range)")
      ->type_name("CIDR");
  app.add_option("--ipalloc-init", given.ipalloc_init,
                 "consensus[=N], seed=NAME,NAME,… or observer (default: consensus)")
      ->type_name("MODE");
}

void declare_program(CLI::App& app, Options& options, GivenTexts& given) {
  constexpr std::array kLevels{
      Choice<LogLevel>{"debug", LogLevel::debug}, Choice<LogLevel>{"info", LogLevel::info},
      Choice<LogLevel>{"warning", LogLevel::warning}, Choice<LogLevel>{"error", LogLevel::error}};
  add_choice(app, "--log-level", "debug, info, warning or error", options.log_level, kLevels);
  app.add_option("--config", given.config,
                 "Configuration file with name = value lines; flags override it")
      ->type_name("FILE");
  app.add_flag("--pkt-debug", options.packet_debug, "Log every packet decision (slow)");
  app.add_flag("--check-config", options.check_config,
               "Check the options against this host and its stored range, and exit");
  app.add_flag("--print-peer-name", options.print_peer_name, "Print the peer name and exit");
  app.add_flag("--version", given.version, "Print the version and exit");
}

void declare_packets(CLI::App& app, Options& options, GivenTexts& given) {
  constexpr std::array kKinds{Choice<CaptureKind>{"auto", CaptureKind::automatic},
                              Choice<CaptureKind>{"tap", CaptureKind::tap},
                              Choice<CaptureKind>{"pcap", CaptureKind::pcap}};
  add_choice(app, "--capture",
             "How to capture frames: auto, tap, or pcap (libpcap, which disables swift)",
             options.capture, kKinds);
  add_number(app, "--workers", "COUNT", "Number of packet workers; 0 means one per core, up to 8",
             options.workers, {0, swift::kWorkersMax});
  add_list(
      app, "--overlays",
      "Allowed overlays: fastdp (if unencrypted), swift, sleeve, and tcp as a last resort",
      [&options] {
        options.overlays.clear();
        options.overlays_given = true;
      },
      [&options](const std::string& word) { return take_overlay(word, options.overlays); })
      ->default_str(join(options.overlays, ","));
  app.add_flag("--no-fastdp", options.no_fastdp, "Disable fastdp, the kernel data path");
  add_truth(app, "--self-test", "Whether to test this host's bridge and firewall: yes or no",
            options.self_test);
  app.add_flag("--no-big-tcp", options.no_big_tcp, "Pass no packets over 64 KiB to containers");
  add_list(
      app, "--ciphers", "Allowed swift ciphers: aes-256-gcm, chacha20-poly1305 (default: both)",
      [&options] { options.ciphers.clear(); },
      [&options](const std::string& word) { return take_cipher(word, options.ciphers); });
  add_number(app, "--rekey-interval", "SECONDS", "Seconds between changes of the session keys",
             given.rekey_interval, {1, kRekeyIntervalMax});
}

}  // namespace

void declare_flags(CLI::App& app, Options& options, GivenTexts& given) {
  app.description("Run the Weft network daemon on this host.");
  app.allow_extras();
  declare_mesh(app, options, given);
  declare_packets(app, options, given);
  declare_host(app, options);
  declare_routes(app, options);
  declare_api(app, options);
  declare_ipam(app, given);
  declare_dns(app, given.dns);
  app.add_option("--docker-api", given.docker_api,
                 "Docker's socket, used after 'weave setup docker' (default: /var/run/docker.sock)")
      ->type_name("PATH");
  declare_program(app, options, given);
  // As in Go's flags, the last value counts if a flag is given twice.
  for (CLI::Option* option : app.get_options()) {
    if (option->get_items_expected_max() <= 1) {
      option->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
    }
  }
}

}  // namespace weft::daemon
