// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/policy_words.h"

#include <algorithm>

#include "base/text.h"

namespace weft::npc {

namespace {

using Why = Ruling::Why;

std::string with(const Selector& selector) {
  return selector.everything() ? "" : " with " + selector.text();
}

std::string words_for(const PodSelection& selection) {
  std::string where = "namespace " + selection.name_space;
  if (selection.name_space.empty()) {
    where = selection.namespaces.everything() ? "all namespaces"
                                              : "namespaces" + with(selection.namespaces);
  }
  return "pods" + with(selection.pods) + " in " + where;
}

std::string words_for(const IpBlock& block) {
  std::vector<std::string> except;
  except.reserve(block.except.size());
  for (const IpNet& cidr : block.except)
    except.push_back(cidr.text());
  return block.cidr.text() + (except.empty() ? "" : " except " + join(except, " and "));
}

std::vector<std::string> peer_words(const std::optional<Peers>& peers) {
  if (!peers) return {"anybody"};
  std::vector<std::string> out;
  for (const PodSelection& selection : peers->pods)
    out.push_back(words_for(selection));
  for (const IpBlock& block : peers->blocks)
    out.push_back(words_for(block));
  for (const Selector& selector : peers->nodes)
    out.push_back("nodes" + with(selector));
  if (out.empty()) out.emplace_back("nobody");
  return out;
}

std::string words_for(const PortMatch& port) {
  std::string protocol(to_string(port.protocol));
  if (!port.name.empty()) return "port " + port.name + " (" + protocol + ")";
  if (port.first == 0 && port.last == 65535) return protocol;
  const std::string first = protocol + "/" + std::to_string(port.first);
  return port.first == port.last ? first : first + "-" + std::to_string(port.last);
}

std::vector<std::string> port_words(const std::optional<std::vector<PortMatch>>& ports) {
  if (!ports) return {"every protocol"};
  std::vector<std::string> out;
  for (const PortMatch& port : *ports)
    out.push_back(words_for(port));
  if (out.empty()) out.emplace_back("nothing");
  return out;
}

std::string_view word_for(Action action) {
  switch (action) {
    case Action::accept:
      return "accept";
    case Action::deny:
      return "deny";
    case Action::pass:
      return "pass";
  }
  return "";
}

// Names of rules are free text, but must not break our lines.
std::string one_line(std::string text) {
  for (char& c : text)
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') c = '?';
  return text;
}

// Shows the policies of one tier that apply to a pod in one direction, and their rules.
void show_tier(const Cluster& cluster, const KnownPod& known, Direction direction, Tier tier,
               Answer& out) {
  const Labels labels = cluster.labels_of(known.pod.name_space);
  const char* towards = direction == Direction::ingress ? "from " : "to ";
  auto show = [&](const Policy& policy) {
    const bool concerns = policy.tier == tier && policy.subject && policy.rules(direction) &&
                          policy.subject->matches(known.pod, labels);
    if (!concerns) return;
    out.json["policies"].push_back(policy.title());
    if (tier == Tier::network_policy) out.json["isolated"] = true;
    std::size_t number = 0;
    for (const Rule& rule : *policy.rules(direction)) {
      const std::string title = policy.title() + " rule " + std::to_string(++number);
      const auto peers = peer_words(rule.peers);
      const auto ports = port_words(rule.ports);
      out.text += "  " + title + ": " + std::string(word_for(rule.action)) + " " +
                  join(ports, ", ") + " " + towards + join(peers, ", or ") + "\n";
      out.json["rules"].push_back({{"policy", policy.title()},
                                   {"rule", number},
                                   {"action", std::string(word_for(rule.action))},
                                   {"peers", peers},
                                   {"ports", ports}});
    }
  };
  if (tier != Tier::network_policy) {
    for (const Policy& policy : cluster.cluster_policies())
      show(policy);
    return;
  }
  for (const auto& [key, policy] : cluster.network_policies())
    show(policy);
}

Answer show_direction(const Cluster& cluster, const KnownPod& known, Direction direction) {
  Answer out{.json = {{"isolated", false}, {"policies", Json::array()}, {"rules", Json::array()}}};
  show_tier(cluster, known, direction, Tier::admin, out);
  const std::size_t admins = out.json["policies"].size();
  show_tier(cluster, known, direction, Tier::network_policy, out);
  const bool isolated = out.json["isolated"].get<bool>();
  // The baseline does not apply to an isolated pod.
  if (!isolated) show_tier(cluster, known, direction, Tier::baseline, out);
  const auto policies = out.json["policies"].get<std::vector<std::string>>();
  std::string head = direction == Direction::ingress ? "ingress: " : "egress: ";
  if (policies.empty()) {
    head += "not isolated, no policy applies";
  } else if (!isolated) {
    head += "not isolated, allowed unless denied by: " + join(policies, ", ");
  } else {
    const auto first = policies.begin() + static_cast<std::ptrdiff_t>(admins);
    head += "isolated, denied unless allowed by: " + join(std::vector(first, policies.end()), ", ");
    if (admins != 0)
      head += "; evaluated first: " + join(std::vector(policies.begin(), first), ", ");
  }
  out.text = head + "\n" + out.text;
  return out;
}

std::optional<std::pair<Protocol, std::uint16_t>> parse_what(std::string_view text) {
  if (text == "icmp") return std::pair(Protocol::icmp, std::uint16_t{0});
  const auto parts = split(text, '/');
  if (parts.size() != 2) return std::nullopt;
  const auto port = parse_u64(parts[1]);
  if (!port || *port < 1 || *port > 65535) return std::nullopt;
  for (Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::sctp}) {
    if (parts[0] == to_string(protocol)) {
      return std::pair(protocol, static_cast<std::uint16_t>(*port));
    }
  }
  return std::nullopt;
}

std::string reason_words(const Ruling& ruling) {
  const std::string rule =
      ruling.policies.empty() ? "" : ruling.policies[0] + " rule " + std::to_string(ruling.rule);
  const std::string name = ruling.rule_name.empty() ? "" : " (" + one_line(ruling.rule_name) + ")";
  switch (ruling.why) {
    case Why::no_pod:
      return "it is not a pod in the cluster";
    case Why::itself:
      return "a pod can always reach itself";
    case Why::own_node:
      return "a pod and its own node can reach each other";
    case Why::multicast:
      return "multicast is allowed";
    case Why::not_isolated:
      return "no policy says otherwise";
    case Why::accepted:
    case Why::denied:
      return "by " + rule + name;
    case Why::isolated:
      return "isolated by " + join(ruling.policies, ", ") + ", and none allows it";
  }
  return "";
}

void add_ruling(const Cluster& cluster, const IpAddr& subject, const char* direction,
                const Ruling& ruling, Answer& out) {
  const KnownPod* known = cluster.owner(subject);
  const std::string who = known == nullptr ? subject.text() : known->pod.key();
  const std::string why = reason_words(ruling);
  out.text += std::string(direction) + " of " + who + ": " +
              (ruling.allowed ? "allowed, " : "denied, ") + why + "\n";
  out.json[direction] = {
      {"of", who}, {"allowed", ruling.allowed}, {"policies", ruling.policies}, {"reason", why}};
  if (ruling.rule != 0) out.json[direction]["rule"] = ruling.rule;
}

Answer judge(const Cluster& cluster, const EvaluatorOptions& options,
             const Connection& connection) {
  const Verdict verdict = evaluate(cluster, options, connection);
  Answer out{.text = verdict.allowed() ? "allowed\n" : "denied\n",
             .json = {{"allowed", verdict.allowed()}}};
  add_ruling(cluster, connection.from, "egress", verdict.egress, out);
  add_ruling(cluster, connection.to, "ingress", verdict.ingress, out);
  // weave-npc does not watch Services, so any other address may be one.
  if (cluster.owner(connection.to) != nullptr || connection.to.multicast()) return out;
  const std::string caveat = "this holds only if " + connection.to.text() +
                             " is not the address of a Service on that port. For a Service, test "
                             "one of its pods with its targetPort, or run weave ping --from";
  out.text += caveat + "\n";
  out.json["caveat"] = caveat;
  return out;
}

}  // namespace

Result<std::vector<IpAddr>> addresses_meant(const Cluster& cluster, std::string_view text) {
  if (auto address = IpAddr::parse(text)) return std::vector{*address};
  const KnownPod* known = cluster.find(std::string(text));
  if (known == nullptr) {
    return Error{Errc::not_found, 0,
                 "no such pod; write NAMESPACE/POD, or an IP address. For a Service, give one of "
                 "its pods and its targetPort"};
  }
  if (known->pod.host_network) {
    return Error{
        Errc::unsupported, 0,
        "the pod uses its node's network, where no policy applies; use the node's address"};
  }
  if (known->claims().empty()) return Error{Errc::not_found, 0, "the pod has no address (yet)"};
  return known->claims();
}

Result<Answer> show_policies(const Cluster& cluster, std::string_view pod) {
  const KnownPod* known = cluster.find(std::string(pod));
  if (known == nullptr) return Error{Errc::not_found, 0, "no such pod; write NAMESPACE/POD"};
  std::vector<std::string> addresses;
  for (const IpAddr& address : cluster.addresses_of(*known))
    addresses.push_back(address.text());
  Answer out{.json = {{"pod", known->pod.key()},
                      {"node", known->pod.node},
                      {"addresses", addresses},
                      {"hostNetwork", known->pod.host_network}}};
  out.text = known->pod.key() + " on " + (known->pod.node.empty() ? "no node" : known->pod.node) +
             (addresses.empty() ? "" : ", " + join(addresses, ", ")) + "\n";
  if (known->pod.host_network) {
    out.text += "it uses its node's network, where no policy applies\n";
    return out;
  }
  for (Direction direction : {Direction::ingress, Direction::egress}) {
    Answer part = show_direction(cluster, *known, direction);
    out.text += part.text;
    out.json[direction == Direction::ingress ? "ingress" : "egress"] = std::move(part.json);
  }
  return out;
}

Result<Answer> test_connection(const Cluster& cluster, const EvaluatorOptions& options,
                               std::string_view from, std::string_view to, std::string_view what) {
  const auto source = addresses_meant(cluster, from);
  if (!source) return source.error();
  const auto target = addresses_meant(cluster, to);
  if (!target) return target.error();
  const auto port = parse_what(what);
  if (!port) {
    return Error{Errc::bad_value, 0, "specify the traffic as tcp/80, udp/53, sctp/9003 or icmp"};
  }
  std::vector<Answer> answers;
  for (const Family family : kFamilies) {
    const auto fits = [&](const IpAddr& address) {
      return address.family() == family;
    };
    const auto one = std::find_if(source->begin(), source->end(), fits);
    const auto other = std::find_if(target->begin(), target->end(), fits);
    if (one == source->end() || other == target->end()) continue;
    answers.push_back(judge(cluster, options,
                            {.from = *one,
                             .to = *other,
                             .protocol = static_cast<std::uint8_t>(port->first),
                             .port = port->second}));
  }
  if (answers.empty()) {
    return Error{Errc::bad_value, 0,
                 "one end is IPv4-only and the other IPv6-only: they cannot communicate"};
  }
  Answer out = std::move(answers.front());
  if (answers.size() == 1) return out;
  Answer& ipv6 = answers.back();
  if (ipv6.json["allowed"] != out.json["allowed"]) out.text += "but over IPv6: " + ipv6.text;
  out.json["ipv6"] = std::move(ipv6.json);
  return out;
}

}  // namespace weft::npc
