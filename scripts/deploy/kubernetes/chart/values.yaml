# SPDX-License-Identifier: Apache-2.0
# made by scripts/deploy/kubernetes/render: do not edit
image:
  # The image, without its tag. The default is what scripts/deploy/image makes, loaded into every
  # node's runtime; else name your registry.
  repository: localhost/weft/weave-kube
  # Its tag; empty: the chart's appVersion.
  tag: ""
  # When the kubelet pulls it.
  pullPolicy: IfNotPresent
  # As a pod's imagePullSecrets: a list of `name: …`.
  pullSecrets: []
ipam:
  # Range of pod addresses, IPALLOC_RANGE. The same for ever: it cannot be changed while the mesh
  # lives.
  range: "10.32.0.0/12"
  # IPv6 prefix of pods, IPALLOC_RANGE6, such as fd10:32::/48; empty: they have no IPv6.
  range6: ""
  # What new pods get, IPALLOC_FAMILIES; empty: all that have a range.
  families: ""
encryption:
  # Encrypt what passes between nodes. False while a mesh of Weave's without a password is being
  # taken over.
  enabled: true
  # Secret in the same namespace whose key of the same name holds the password. If it has no such
  # key, the first node to start makes a password of 32 random bytes.
  secretName: weave-passwd
  # Ship that Secret, empty. False: it is there already, made by somebody else.
  createSecret: true
# MTU of pods, WEAVE_MTU; 0: from the underlay.
mtu: 0
# Connections of a node at most, CONN_LIMIT; 0: no limit. Nodes beyond are reached through others.
connectionLimit: 200
# NO_MASQ_LOCAL: what comes from outside to a pod on the node that it arrived at keeps its source
# address.
keepSourceAddresses: true
# HAIRPIN_MODE: a pod reaches itself through its own Service.
hairpin: true
cni:
  # WEFT_CNI_ANTI_SPOOFING: hold pods to their own MAC and addresses; false: none; annotation: a
  # pod's annotation `weave.works/anti-spoofing: "false"` lets it off, so everybody who may create
  # pods may.
  antiSpoofing: "true"
  # WEFT_CNI_CHAIN: CNI plugins that come after weave-net and portmap, such as `{type: bandwidth,
  # capabilities: {bandwidth: true}}`. Nodes must have their programs.
  chain: []
trust:
  # WEFT_DOOR: who may enter the encrypted mesh beside the cluster's nodes. weave: who has the
  # password; secret: the same, but neither Weave nor early Weft 0.1.0; invited: nobody.
  door: weave
# Let the nodes' service account read pods and namespaces, which Weave's network policy controller
# must on nodes whose turn has not come. False: no node runs Weave. With policy.enabled they may in
# any case.
moveFromWeave: true
kernelPath:
  # WEFT_KERNEL_PATH: the kernel carries what passes between nodes unencrypted, where UDP 6784 is
  # open between them.
  enabled: true
policy:
  # Enforce NetworkPolicy: the container weave-npc in both DaemonSets, and EXPECT_NPC, so that a
  # pod's policies are in force before its first packet.
  enabled: true
  # WEFT_NPC_MODE; audit: what would be dropped is logged and counted, and let through.
  mode: enforce
  # WEFT_NPC_ESTABLISHED: what becomes of open connections that a change of policies forbids.
  established: cut
  # WEFT_NPC_OWN_NODE: pods closed for egress reach their own node, or do not.
  ownNode: allow
  # TCP port of weave-npc's metrics.
  metricsPort: 6781
  # Of the container weave-npc.
  resources:
    requests:
      cpu: "50m"
      memory: "64Mi"
# WEFT_ALLOW_UNENFORCED_POLICIES: run although NetworkPolicy objects exist, which nothing enforces
# without policy.enabled.
allowUnenforcedPolicies: false
# KUBE_PEERS: addresses of peers beside the cluster's nodes, which are always peers.
peers: []
# Further variables of weave-kube by name, such as `EXTRA_ARGS: --log-level=debug`.
env: {}
apiServer:
  # KUBERNETES_SERVICE_HOST: an API server that is reached without kube-proxy.
  host: ""
  # KUBERNETES_SERVICE_PORT, if a host is named.
  port: 6443
http:
  # Loopback address of the daemon's API.
  host: "127.0.0.1"
  # Its TCP port.
  port: 6784
metrics:
  # Serve metrics on all of the node's addresses, WEAVE_METRICS_ADDR; weave-kube's pages too. False:
  # those on loopback alone, which the probes need.
  enabled: true
  # TCP port of the daemon's.
  port: 6782
  # TCP port of weave-kube's pages, WEFT_KUBE_STATUS_ADDR.
  kubePort: 6785
  # Make the headless Service weave-net with the ports weave-net-metrics, weave-kube-metrics and,
  # with policies, weave-npc-metrics, by which Prometheus finds all nodes.
  service: true
  # Create a PodMonitor for the Prometheus Operator, which must be installed.
  podMonitor: false
  # Create a PrometheusRule with Weft's alerts.
  alerts: false
  # More labels of both, by which your Prometheus selects them, such as `release:
  # kube-prometheus-stack`.
  labels: {}
paths:
  # Where the node's runtime looks for plugins; /home/kubernetes/bin on GKE.
  cniBin: /opt/cni/bin
  # Where it looks for their configuration.
  cniConfig: /etc/cni/net.d
  # Where the node's runtime mounts network namespaces; /run/docker/netns with Docker.
  netns: /run/netns
# Nodes whose pod of weave-net, and of weave-net-standby, is replaced at once.
maxUnavailable: 1
standby:
  # Make the DaemonSet weave-net-standby, whose pod serves a node while that of weave-net is
  # replaced. False: pods cannot reach other nodes for the ten seconds and more of that.
  enabled: true
  # TCP port of its pages, on loopback.
  port: 6786
  # Of its container, which sleeps nearly always.
  resources:
    requests:
      cpu: "10m"
      memory: "32Mi"
# Priority class of the pods.
priorityClassName: system-node-critical
# Labels of the nodes to run on; with none, on all Linux.
nodeSelector: {}
# Taints to run in spite of. A node without a network is tainted for that reason.
tolerations:
  - operator: Exists
# Of the container. A limit on memory would let the kernel kill the node's network.
resources:
  requests:
    cpu: "50m"
    memory: "64Mi"
# Seccomp profile of the pods.
seccompProfile:
  type: RuntimeDefault
# Of the container, such as `type: spc_t` where SELinux guards the node's folders.
seLinuxOptions: {}
