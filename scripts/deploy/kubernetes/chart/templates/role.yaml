# The ConfigMap holds the IPAM seed and Weave's peer list, the Lease elects the node that reclaims
# addresses, and the Secret holds the password. Weft cannot create Secrets, because that would let
# it obtain any service account's token, so the Secret is created at installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: weave-net
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [weave-net]
    verbs: [get, update]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [weave-net]
    verbs: [get, update]
  # RBAC cannot restrict create by name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
{{- if not .Values.policy.enabled | and .Values.standby.enabled }}
  # A deleted pod looks for its replacement. With policies, the ClusterRole allows this.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
{{- end }}
{{- if .Values.standby.enabled }}
  # A new standby waits until its node's weave-net pod is up to date.
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [weave-net]
    verbs: [get]
{{- end }}
{{- if .Values.encryption.enabled }}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ .Values.encryption.secretName | quote }}]
    verbs: [get, update]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: weave-net
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: weave-net
subjects:
  - kind: ServiceAccount
    name: weave-net
    namespace: {{ .Release.Namespace }}
