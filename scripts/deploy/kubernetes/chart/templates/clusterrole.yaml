# Cluster-wide permissions: discover nodes, detect policies, and report each node's network status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: weave-net
  labels:
    name: weave-net
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch]
{{- if .Values.policy.enabled }}
  # For weave-npc: evaluate selectors and read cluster-wide policies. During a migration, Weave's
  # policy controller also reads pods and namespaces with this service account.
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get, list, watch]
  - apiGroups: [policy.networking.k8s.io]
    resources: [clusternetworkpolicies]
    verbs: [list, watch]
{{- else }}
  # Its UID tells whether a node's state belongs to this cluster.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
{{- end }}
{{- if not .Values.serviceRanges | and .Values.forwardFrom }}
{{- if join "," .Values.forwardFrom | ne "any" }}
  # Finds the range of the ClusterIPs, which forwardFrom closes.
  - apiGroups: [networking.k8s.io]
    resources: [servicecidrs]
    verbs: [list]
{{- end }}
{{- end }}
{{- if .Values.exportServices }}
  # Finds the exported Services and their ready pods.
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
{{- end }}
  # Sets the NetworkUnavailable condition and Weft's Node annotations.
  - apiGroups: [""]
    resources: [nodes/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: weave-net
  labels:
    name: weave-net
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: weave-net
subjects:
  - kind: ServiceAccount
    name: weave-net
    namespace: {{ .Release.Namespace }}
{{- if not .Values.policy.enabled | and .Values.moveFromWeave }}
---
# Only for Weave's policy controller, which uses the same service account on nodes that have not
# been migrated yet. Delete this role after the migration.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: weave-net-until-moved
  labels:
    name: weave-net
rules:
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: weave-net-until-moved
  labels:
    name: weave-net
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: weave-net-until-moved
subjects:
  - kind: ServiceAccount
    name: weave-net
    namespace: {{ .Release.Namespace }}
{{- end }}
