# SPDX-License-Identifier: Apache-2.0
"""The chart's values. values.yaml, values.schema.json, the table in docs/reference/helm.md and the
defaults of weave-daemonset-k8s.yaml are generated from this list."""
from dataclasses import dataclass

TEXT = {"type": "string"}
SWITCH = {"type": "boolean"}
TABLE = {"type": "object"}
TEXTS = {"type": "object", "additionalProperties": TEXT}
LIST = {"type": "array", "items": TABLE}
# Label values must be strings, but Helm parses `--set nodeSelector.gpu=true` as a boolean. It would
# print numbers from a million up as 1e+06.
LABELS = {"type": "object",
          "additionalProperties": {"type": ["string", "boolean", "integer"], "maximum": 999999}}
# Check field types here, or the API server would reject them partway through an installation.
TOLERATION = {"type": "object", "additionalProperties": False, "properties": {
    "key": TEXT, "operator": TEXT, "value": TEXT, "effect": TEXT,
    "tolerationSeconds": {"type": "integer"}}}
# Rejects a tag or digest, because the tag is appended. A colon may precede the registry's port.
IMAGE = {"type": "string", "pattern": r"^([^/:@]+(:[0-9]+)?/)?[^:@]+$"}
OCTET = "(25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])"
# A range of at least four addresses.
CIDR = {"type": "string", "pattern": rf"^{OCTET}(\.{OCTET}){{3}}/(30|[12]?[0-9])$"}
PREFIX6 = {"type": "string", "pattern": r"^([0-9a-fA-F:]+/(9[0-6]|[1-8]?[0-9]))?$"}
LOOPBACK = {"type": "string", "pattern": r"^127\.[0-9]{1,3}\.[0-9]{1,3}\.[0-9]{1,3}$"}
PORT = {"type": "integer", "minimum": 1, "maximum": 65535}
ROUTE = {"type": "string",
         "pattern": r"^[0-9a-fA-F:.]+/[1-9][0-9]{0,2} via [0-9a-zA-Z:._,-]+( no-masquerade)?$"}
SOURCE = {"type": "string", "pattern": r"^(any|none|[0-9a-fA-F:.]+/[0-9]{1,3})$"}
SUBNET = {"type": "string", "pattern": r"^[0-9a-fA-F:.]+/[1-9][0-9]{0,2}$"}
DIRECTORY = {"type": "string", "pattern": "^/"}


@dataclass(frozen=True)
class Option:
    path: str  # dots between the levels of values.yaml
    default: object
    schema: dict
    text: str


OPTIONS = [
    Option("image.repository", "localhost/weft/weave-kube", IMAGE,
           "Image name, without the tag. The default is the locally imported image from "
           "scripts/deploy/image."),
    Option("image.tag", "", TEXT, "Image tag. Defaults to the chart's appVersion."),
    Option("image.digest", "", {"type": "string", "pattern": "^(sha256:[0-9a-f]{64})?$"},
           "Image digest, which overrides the tag."),
    Option("image.pullPolicy", "IfNotPresent", {"enum": ["Always", "IfNotPresent", "Never"]},
           "Image pull policy."),
    Option("image.pullSecrets", [], {"type": "array", "items": TEXTS},
           'imagePullSecrets of the pods, such as `[{"name":"regcred"}]`.'),
    Option("ipam.range", "10.32.0.0/12", CIDR,
           "Pod address range (IPALLOC_RANGE). Cannot be changed after installation."),
    Option("ipam.range6", "", PREFIX6,
           "Pod IPv6 prefix (IPALLOC_RANGE6), such as fd10:32::/48. Empty disables IPv6."),
    Option("ipam.families", "", {"enum": ["", "ipv4", "ipv6", "both"]},
           "IP families of new pods (IPALLOC_FAMILIES). Defaults to all that have a range."),
    Option("encryption.enabled", True, SWITCH, "Encrypt traffic between nodes."),
    Option("encryption.secretName", "weave-passwd", TEXT,
           "Name of the password's Secret, and of its key. A missing password is generated."),
    Option("encryption.createSecret", True, SWITCH,
           "Create that Secret. Disable if it already exists."),
    Option("mtu", 0, {"type": "integer", "minimum": 0, "maximum": 65535},
           "Pod MTU (WEAVE_MTU). 0 keeps an existing bridge's, and otherwise derives it from the "
           "underlay."),
    Option("connectionLimit", "",
           {"type": ["integer", "string"], "minimum": 0, "pattern": "^[0-9]*$"},
           "Maximum connections per node (CONN_LIMIT), or 0 for unlimited. Empty lets Weft choose "
           "by the size of the cluster and its traffic."),
    Option("keepSourceAddresses", True, SWITCH,
           "Preserve the source address of external traffic to local pods (NO_MASQ_LOCAL)."),
    Option("hairpin", True, SWITCH, "Let pods reach themselves through a Service (HAIRPIN_MODE)."),
    Option("cni.antiSpoofing", "true", {"enum": ["true", "false", "annotation"]},
           "Restrict pods to their own MAC and IP addresses (WEFT_CNI_ANTI_SPOOFING). "
           "`annotation` lets any pod opt out with `weave.works/anti-spoofing: \"false\"`."),
    Option("cni.chain", [], LIST,
           "Installed CNI plugins to chain after portmap (WEFT_CNI_CHAIN), such as `{type: "
           "bandwidth, capabilities: {bandwidth: true}}`."),
    Option("trust.door", "weave", {"enum": ["weave", "secret", "invited"]},
           "Join policy for non-cluster hosts (WEFT_DOOR): `weave` admits any with the password, "
           "`secret` also requires a Weft host key, `invited` admits none."),
    Option("moveFromWeave", True, SWITCH,
           "Let Weave's policy controller read pods and namespaces during a migration. Only "
           "matters if policy.enabled is false."),
    Option("kernelPath.enabled", True, SWITCH,
           "Forward unencrypted traffic in the kernel, over UDP 6784 (WEFT_KERNEL_PATH)."),
    Option("policy.enabled", True, SWITCH, "Run weave-npc to enforce NetworkPolicy (EXPECT_NPC)."),
    Option("policy.mode", "enforce", {"enum": ["enforce", "audit"]},
           "`audit` logs and counts denied traffic but allows it (WEFT_NPC_MODE)."),
    Option("policy.established", "cut", {"enum": ["cut", "keep"]},
           "`cut` or `keep` established connections that a policy change denies "
           "(WEFT_NPC_ESTABLISHED)."),
    Option("policy.ownNode", "allow", {"enum": ["allow", "enforce"]},
           "`enforce` applies egress isolation to a pod's own node (WEFT_NPC_OWN_NODE)."),
    Option("policy.metricsPort", 6781, PORT, "Metrics port of weave-npc."),
    Option("policy.resources", {"requests": {"cpu": "25m", "memory": "64Mi"}}, TABLE,
           "Resources of the weave-npc container."),
    Option("allowUnenforcedPolicies", False, SWITCH,
           "Start even if policies exist and policy.enabled is false "
           "(WEFT_ALLOW_UNENFORCED_POLICIES)."),
    Option("peers", [], {"type": "array", "items": TEXT},
           "Peer addresses in addition to the cluster's nodes (KUBE_PEERS)."),
    Option("routes", [], {"type": "array", "items": ROUTE},
           "Subnet routes through nodes (WEFT_ROUTES), each like `192.168.2.0/24 via node1,node2`. "
           "Append `no-masquerade` if the network has a route back."),
    Option("forwardFrom", [], {"type": "array", "items": SOURCE},
           "Subnets that may reach pods' addresses and ClusterIPs through a node, or `[none]` "
           "(WEFT_FORWARD_FROM). An empty list admits any."),
    Option("serviceRanges", [], {"type": "array", "items": SUBNET},
           "The cluster's Service CIDRs, which `forwardFrom` needs to close ClusterIPs "
           "(WEFT_SERVICE_RANGE). By default, they are read from the ServiceCIDR objects of "
           "Kubernetes 1.33 or newer."),
    Option("exportServices", False, {"type": "boolean"},
           "Give Services with the label `weave.works/export=true` a DNS name on the mesh's "
           "standalone hosts (WEFT_EXPORT_SERVICES). It lets the agents read Services and "
           "EndpointSlices."),
    Option("env", {}, {"type": "object", "additionalProperties": TEXT},
           "Extra environment variables for weave-kube, such as `EXTRA_ARGS: --log-level=debug`. "
           "They override those that the chart sets."),
    Option("serverSideApply", False, SWITCH,
           "List a variable that `env` overrides only once, as server-side apply requires. "
           "Helm does so by itself, unless the release had such an override when it was upgraded "
           "from 0.3.0. With client-side apply, changing this value resets those variables."),
    Option("apiServer.host", "", TEXT,
           "API server address that works without kube-proxy (KUBERNETES_SERVICE_HOST)."),
    Option("apiServer.port", 6443, PORT, "Port for apiServer.host (KUBERNETES_SERVICE_PORT)."),
    Option("http.host", "127.0.0.1", LOOPBACK, "Loopback address of weaver's API."),
    Option("http.port", 6784, PORT, "Port of weaver's API."),
    Option("http.access", "root", {"enum": ["root", "local"]},
           "`local` lets any user of a node change it through that API (WEFT_API_ACCESS)."),
    Option("metrics.enabled", True, SWITCH,
           "Serve metrics and status on all node addresses instead of loopback only."),
    Option("metrics.port", 6782, PORT, "Metrics port of weaver (WEAVE_METRICS_ADDR)."),
    Option("metrics.kubePort", 6785, PORT,
           "Metrics and status port of weave-kube (WEFT_KUBE_STATUS_ADDR)."),
    Option("metrics.service", True, SWITCH,
           "Create the headless Service weave-net for Prometheus, with ports weave-net-metrics, "
           "weave-kube-metrics and weave-npc-metrics."),
    Option("metrics.podMonitor", False, SWITCH,
           "Create a PodMonitor. Requires the Prometheus Operator."),
    Option("metrics.alerts", False, SWITCH, "Create a PrometheusRule with Weft's alerts."),
    Option("metrics.labels", {}, LABELS,
           "Extra labels for the PodMonitor and PrometheusRule, such as `release: "
           "kube-prometheus-stack`."),
    Option("paths.cniBin", "/opt/cni/bin", DIRECTORY,
           "CNI plugin directory (/home/kubernetes/bin on GKE)."),
    Option("paths.cniConfig", "/etc/cni/net.d", DIRECTORY, "CNI configuration directory."),
    Option("paths.netns", "/run/netns", DIRECTORY,
           "The runtime's network namespace directory (/run/docker/netns with Docker)."),
    Option("maxUnavailable", 1, {"type": ["integer", "string"]},
           "Number of pods that each DaemonSet updates at once."),
    Option("standby.enabled", True, SWITCH,
           "Run weave-net-standby. Without it, replacing a weave-net pod disconnects its node for "
           "ten seconds or more."),
    Option("standby.port", 6786, PORT, "Loopback status port of the standby."),
    Option("standby.resources", {"requests": {"cpu": "75m", "memory": "32Mi"}}, TABLE,
           "Resources of the standby container."),
    Option("priorityClassName", "system-node-critical", TEXT, "Pod priority class."),
    Option("nodeSelector", {}, LABELS, "Node selector. Defaults to all Linux nodes."),
    Option("affinity", {}, TABLE, "Pod affinity."),
    Option("podLabels", {}, LABELS, "Extra pod labels, except `name`."),
    Option("podAnnotations", {}, LABELS, "Extra pod annotations."),
    Option("tolerations", [{"operator": "Exists"}], {"type": "array", "items": TOLERATION},
           "Pod tolerations. Nodes are tainted until they have a network."),
    Option("resources", {"requests": {"cpu": "475m", "memory": "64Mi"}}, TABLE,
           "Resources of the weave container. Avoid memory limits: an OOM kill interrupts the "
           "node's network. In all containers, a CPU limit also caps the CPU request."),
    Option("user", "", TEXT,
           "User of weaver and weave-npc after startup, by default `weft`. `root` turns privilege "
           "separation off."),
    Option("seccompProfile", {"type": "RuntimeDefault"}, TEXTS, "Pod seccomp profile."),
    Option("seLinuxOptions", {"type": "spc_t"}, TEXTS,
           "Container SELinux options. Untested on enforcing nodes."),
]


def tree():
    """The defaults, as values.yaml nests them."""
    values = {}
    for option in OPTIONS:
        *groups, last = option.path.split(".")
        at = values
        for group in groups:
            at = at.setdefault(group, {})
        at[last] = option.default
    return values
