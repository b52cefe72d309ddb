{{- range $name, $standby := dict "weave-net" false "weave-net-standby" true }}
{{- if not $standby | or $.Values.standby.enabled }}
{{- $covered := semverCompare ">=1.22.0-0" $.Capabilities.KubeVersion.Version | and $.Values.standby.enabled }}
{{- $surge := and $covered $standby }}
{{- if $standby }}
---
# The standby serves a node while its weave-net pod is unavailable, for example during a rollout.
{{- end }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    name: {{ $name }}
spec:
  minReadySeconds: 5
  selector:
    matchLabels:
      name: {{ $name }}
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
{{- if $surge }}
      # The old standby stays until the new one could serve the node.
      maxSurge: {{ $.Values.maxUnavailable }}
      maxUnavailable: 0
{{- else }}
      maxUnavailable: {{ $.Values.maxUnavailable }}
{{- end }}
  template:
    metadata:
      labels:
        name: {{ $name }}
{{- range $label, $value := $.Values.podLabels }}
{{- if ne $label "name" }}
        {{ $label | toYaml }}: {{ $value | quote }}
{{- end }}
{{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: weave
{{- range $key, $value := $.Values.podAnnotations }}
        {{ $key | toYaml }}: {{ $value | quote }}
{{- end }}
    spec:
      hostNetwork: true
{{- if $.Values.apiServer.host }}
      # Cluster DNS depends on kube-proxy, and the API server must be resolvable without it.
      dnsPolicy: Default
{{- else }}
      dnsPolicy: ClusterFirstWithHostNet
{{- end }}
      serviceAccountName: weave-net
      priorityClassName: {{ $.Values.priorityClassName }}
      # The active pod waits up to 40 seconds for the other one to take over.
{{- if $covered }}
      # If a stuck rollout deletes it, it keeps serving the node, for up to a week.
      terminationGracePeriodSeconds: 604800
{{- else }}
      terminationGracePeriodSeconds: 60
{{- end }}
      nodeSelector:
        kubernetes.io/os: linux
{{- range $label, $value := $.Values.nodeSelector }}
        {{ $label | toYaml }}: {{ $value | quote }}
{{- end }}
{{- with $.Values.affinity }}
      affinity:
{{ toYaml . | indent 8 }}
{{- end }}
      tolerations:
{{ toYaml $.Values.tolerations | indent 8 }}
{{- with $.Values.image.pullSecrets }}
      imagePullSecrets:
{{ toYaml . | indent 8 }}
{{- end }}
      securityContext:
        seccompProfile:
{{ toYaml $.Values.seccompProfile | indent 10 }}
      containers:
        - name: weave
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}{{ with $.Values.image.digest }}@{{ . }}{{ end }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
{{- if $standby }}
          command: [/home/weave/weave-kube, --standby]
{{- else }}
          command: [/home/weave/weave-kube]
{{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - name: IPALLOC_RANGE
              value: {{ $.Values.ipam.range | quote }}
{{- if $.Values.ipam.range6 }}
            - name: IPALLOC_RANGE6
              value: {{ $.Values.ipam.range6 | quote }}
{{- end }}
{{- if $.Values.ipam.families }}
            - name: IPALLOC_FAMILIES
              value: {{ $.Values.ipam.families | quote }}
{{- end }}
            - name: HOSTNAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_UID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.uid
            - name: HOST_ROOT
              value: /host
            - name: DB_PREFIX
              value: /weavedb/weave-net
            - name: WEAVE_HTTP_ADDR
              value: "{{ $.Values.http.host }}:{{ $.Values.http.port }}"
{{- if $.Values.http.access | default "root" | ne "root" }}
            - name: WEFT_API_ACCESS
              value: {{ $.Values.http.access }}
{{- end }}
            - name: WEAVE_METRICS_ADDR
{{- if $.Values.metrics.enabled }}
              value: "0.0.0.0:{{ $.Values.metrics.port }}"
{{- else }}
              value: "127.0.0.1:{{ $.Values.metrics.port }}"
{{- end }}
            - name: WEFT_KUBE_STATUS_ADDR
{{- if $standby }}
              value: "127.0.0.1:{{ $.Values.standby.port }}"
{{- else if $.Values.metrics.enabled }}
              value: "0.0.0.0:{{ $.Values.metrics.kubePort }}"
{{- else }}
              value: "127.0.0.1:{{ $.Values.metrics.kubePort }}"
{{- end }}
{{- if $.Values.connectionLimit | quote | ne "\"\"" }}
            - name: CONN_LIMIT
              value: {{ $.Values.connectionLimit | quote }}
{{- end }}
            - name: HAIRPIN_MODE
              value: {{ $.Values.hairpin | quote }}
            - name: NO_MASQ_LOCAL
{{- if $.Values.keepSourceAddresses }}
              value: "1"
{{- else }}
              value: "0"
{{- end }}
{{- if ne $.Values.cni.antiSpoofing "true" }}
            - name: WEFT_CNI_ANTI_SPOOFING
              value: {{ $.Values.cni.antiSpoofing | quote }}
{{- end }}
{{- with $.Values.routes }}
            - name: WEFT_ROUTES
              value: {{ join ";" . | quote }}
{{- end }}
{{- with $.Values.forwardFrom }}
            - name: WEFT_FORWARD_FROM
              value: {{ join "," . | quote }}
{{- end }}
{{- with $.Values.cni.chain }}
            - name: WEFT_CNI_CHAIN
              value: {{ toJson . | quote }}
{{- end }}
{{- if $.Values.encryption.enabled }}
            - name: WEFT_PASSWORD_SECRET
              value: {{ $.Values.encryption.secretName | quote }}
            - name: WEAVE_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ $.Values.encryption.secretName | quote }}
                  key: {{ $.Values.encryption.secretName | quote }}
                  optional: true
            # Also accepted, for password rotation.
            - name: WEAVE_PASSWORD_OLD
              valueFrom:
                secretKeyRef:
                  name: {{ $.Values.encryption.secretName | quote }}
                  key: "{{ $.Values.encryption.secretName }}-old"
                  optional: true
            # Unlike environment variables, this file follows changes to the Secret.
            - name: WEFT_PASSWORD_FILE
              value: "/secret/{{ $.Values.encryption.secretName }}"
{{- end }}
{{- if ne $.Values.trust.door "weave" }}
            - name: WEFT_DOOR
              value: {{ $.Values.trust.door }}
{{- end }}
{{- with $.Values.user }}
            - name: WEFT_USER
              value: {{ . | quote }}
{{- end }}
{{- with $.Values.mtu }}
            - name: WEAVE_MTU
              value: {{ . | quote }}
{{- end }}
{{- if not $.Values.kernelPath.enabled }}
            - name: WEFT_KERNEL_PATH
              value: "0"
{{- end }}
{{- if $.Values.policy.enabled }}
            - name: EXPECT_NPC
              value: "1"
            # For `weave policy`.
            - name: WEFT_NPC_DIR
              value: /weavedb
{{- end }}
{{- if $.Values.allowUnenforcedPolicies }}
            - name: WEFT_ALLOW_UNENFORCED_POLICIES
              value: "1"
{{- end }}
{{- with $.Values.peers }}
            - name: KUBE_PEERS
              value: {{ join " " . | quote }}
{{- end }}
{{- if $.Values.apiServer.host }}
            - name: KUBERNETES_SERVICE_HOST
              value: {{ $.Values.apiServer.host | quote }}
            - name: KUBERNETES_SERVICE_PORT
              value: {{ $.Values.apiServer.port | quote }}
{{- end }}
{{- range $name, $value := $.Values.env }}
            - name: {{ $name }}
              value: {{ $value | quote }}
{{- end }}
{{- if not $standby }}
          # UDP 6783 is used too, but cannot be listed: kubectl apply merges ports by number.
          ports:
            - name: weave
              containerPort: 6783
              hostPort: 6783
              protocol: TCP
{{- if $.Values.metrics.enabled }}
            - name: metrics
              containerPort: {{ $.Values.metrics.port }}
              hostPort: {{ $.Values.metrics.port }}
              protocol: TCP
{{- end }}
{{- end }}
          # Fails only if weave-kube hangs. weave-kube supervises weaver itself, and unreachable
          # peers or an API server outage must not cause a restart.
          livenessProbe:
            httpGet:
              host: 127.0.0.1
{{- if $standby }}
              port: {{ $.Values.standby.port }}
{{- else }}
              port: {{ $.Values.metrics.kubePort }}
{{- end }}
              path: /healthz
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
{{- if $covered }}
            terminationGracePeriodSeconds: 60
{{- end }}
{{- if $surge }}
          # Ready from the moment that it could serve. A readiness or startup probe would make it
          # unready after a kubelet restart, and a rollout deletes an old standby that is unready.
          lifecycle:
            postStart:
              exec:
                command: [/home/weave/weave-kube, --standby, --check-config]
{{- else }}
          # Ready when new pods can get a network on this node.
          readinessProbe:
            httpGet:
              host: 127.0.0.1
{{- if $standby }}
              port: {{ $.Values.standby.port }}
{{- else }}
              port: {{ $.Values.metrics.kubePort }}
{{- end }}
              path: /readyz
            periodSeconds: 5
            timeoutSeconds: 3
{{- end }}
          resources:
{{- if $standby }}
{{ toYaml $.Values.standby.resources | indent 12 }}
{{- else }}
{{ toYaml $.Values.resources | indent 12 }}
{{- end }}
          # NET_ADMIN: create the bridge, veths, TAP device and firewall rules. NET_RAW: capture
          # packets if there is no TAP device. SYS_ADMIN: enter pod network namespaces to see which
          # addresses are in use. DAC_OVERRIDE: write to host directories that root does not own, as
          # with Kubespray. SETUID, SETGID and KILL: run weaver as another user, who keeps only the
          # NET_ capabilities, and stop it.
          securityContext:
            privileged: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, NET_RAW, NET_BIND_SERVICE, SYS_ADMIN, DAC_OVERRIDE, SETUID, SETGID, KILL]
{{- with $.Values.seLinuxOptions }}
            seLinuxOptions:
{{ toYaml . | indent 14 }}
{{- end }}
          volumeMounts:
            - name: weavedb
              mountPath: /weavedb
            - name: cni-bin
              mountPath: /host/opt/cni/bin
            - name: cni-conf
              mountPath: /host/etc/cni/net.d
            - name: netns
              mountPath: /run/netns
              mountPropagation: HostToContainer
              readOnly: true
            - name: dev-net
              mountPath: /dev/net
              readOnly: true
            - name: xtables-lock
              mountPath: /run/xtables.lock
            - name: net-settings
              mountPath: /host/proc/sys/net
            - name: tmp
              mountPath: /tmp
{{- if $.Values.encryption.enabled }}
            - name: password
              mountPath: /secret
              readOnly: true
{{- end }}
{{- if $.Values.policy.enabled }}
        # One of the node's two weave-npc containers is active, and the other takes over when it
        # exits. The kernel keeps enforcing the last policies in between.
        - name: weave-npc
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}{{ with $.Values.image.digest }}@{{ . }}{{ end }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
{{- if $.Values.metrics.enabled }}
          command: [/home/weave/weave-npc, "--metrics-addr=0.0.0.0:{{ $.Values.policy.metricsPort }}"]
{{- else }}
          command: [/home/weave/weave-npc, "--metrics-addr=127.0.0.1:{{ $.Values.policy.metricsPort }}"]
{{- end }}
          env:
            - name: HOSTNAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: WEFT_NPC_DIR
              value: /weavedb
            - name: WEFT_NPC_MODE
              value: {{ $.Values.policy.mode }}
{{- /* Defaults are omitted so that a value set with kubectl survives kubectl apply. */}}
{{- if ne $.Values.policy.established "cut" }}
            - name: WEFT_NPC_ESTABLISHED
              value: {{ $.Values.policy.established }}
{{- end }}
{{- with $.Values.user }}
            - name: WEFT_USER
              value: {{ . | quote }}
{{- end }}
{{- if ne $.Values.policy.ownNode "allow" }}
            - name: WEFT_NPC_OWN_NODE
              value: {{ $.Values.policy.ownNode }}
{{- end }}
{{- if $.Values.apiServer.host }}
            - name: KUBERNETES_SERVICE_HOST
              value: {{ $.Values.apiServer.host | quote }}
            - name: KUBERNETES_SERVICE_PORT
              value: {{ $.Values.apiServer.port | quote }}
{{- end }}
{{- if not $standby | and $.Values.metrics.enabled }}
          ports:
            - name: npc-metrics
              containerPort: {{ $.Values.policy.metricsPort }}
              hostPort: {{ $.Values.policy.metricsPort }}
              protocol: TCP
{{- end }}
          resources:
{{ toYaml $.Values.policy.resources | indent 12 }}
          securityContext:
            privileged: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              # iptables needs NET_RAW to list rules with ipsets, such as those that Weave left.
              # SETUID and SETGID: change to an unprivileged user.
              add: [NET_ADMIN, NET_RAW, SETUID, SETGID]
{{- with $.Values.seLinuxOptions }}
            seLinuxOptions:
{{ toYaml . | indent 14 }}
{{- end }}
          volumeMounts:
            - name: weavedb
              mountPath: /weavedb
            - name: xtables-lock
              mountPath: /run/xtables.lock
            - name: tmp
              mountPath: /tmp
{{- end }}
      volumes:
        - name: weavedb
          hostPath:
            # Also holds the CNI plugin's queued address releases, and Weave's database.
            path: /var/lib/weave
            type: DirectoryOrCreate
        - name: cni-bin
          hostPath:
            path: {{ $.Values.paths.cniBin }}
            type: DirectoryOrCreate
        - name: cni-conf
          hostPath:
            path: {{ $.Values.paths.cniConfig }}
            type: DirectoryOrCreate
        - name: netns
          hostPath:
            path: {{ $.Values.paths.netns }}
            type: DirectoryOrCreate
        - name: dev-net
          hostPath:
            path: /dev/net
            type: DirectoryOrCreate
        - name: xtables-lock
          hostPath:
            path: /run/xtables.lock
            type: FileOrCreate
        # /proc/sys is read-only in an unprivileged container. This mount gives access to the
        # forwarding and bridge sysctls.
        - name: net-settings
          hostPath:
            path: /proc/sys/net
            type: Directory
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 16Mi
{{- if $.Values.encryption.enabled }}
        - name: password
          secret:
            secretName: {{ $.Values.encryption.secretName | quote }}
            optional: true
            defaultMode: 0400
{{- end }}
{{- end }}
{{- end }}
