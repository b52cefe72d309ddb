{{- /* The weave container's variables. Defaults are omitted so that a value set with kubectl survives kubectl apply. */}}
{{- $overrides := dict | or .Values.env }}
{{- $listen := not .Values.metrics.enabled | ternary "127.0.0.1" "0.0.0.0" }}
{{- $env := dict "IPALLOC_RANGE" .Values.ipam.range "HAIRPIN_MODE" .Values.hairpin "HOST_ROOT" "/host" "DB_PREFIX" "/weavedb/weave-net" }}
{{- $_ := printf "%v:%v" .Values.http.host .Values.http.port | set $env "WEAVE_HTTP_ADDR" }}
{{- $_ := printf "%v:%v" $listen .Values.metrics.port | set $env "WEAVE_METRICS_ADDR" }}
{{- $_ := printf "%v:%v" $listen .Values.metrics.kubePort | set $env "WEFT_KUBE_STATUS_ADDR" }}
{{- $_ := not .Values.keepSourceAddresses | ternary "0" "1" | set $env "NO_MASQ_LOCAL" }}
{{- with .Values.ipam.range6 }}{{ $_ := set $env "IPALLOC_RANGE6" . }}{{ end }}
{{- with .Values.ipam.families }}{{ $_ := set $env "IPALLOC_FAMILIES" . }}{{ end }}
{{- with .Values.user }}{{ $_ := set $env "WEFT_USER" . }}{{ end }}
{{- with .Values.mtu }}{{ $_ := set $env "WEAVE_MTU" . }}{{ end }}
{{- with .Values.routes }}{{ $_ := join ";" . | set $env "WEFT_ROUTES" }}{{ end }}
{{- with .Values.forwardFrom }}{{ $_ := join "," . | set $env "WEFT_FORWARD_FROM" }}{{ end }}
{{- with .Values.serviceRanges }}{{ $_ := join "," . | set $env "WEFT_SERVICE_RANGE" }}{{ end }}
{{- if .Values.exportServices }}{{ $_ := set $env "WEFT_EXPORT_SERVICES" "1" }}{{ end }}
{{- with .Values.peers }}{{ $_ := join " " . | set $env "KUBE_PEERS" }}{{ end }}
{{- with .Values.cni.chain }}{{ $_ := toJson . | set $env "WEFT_CNI_CHAIN" }}{{ end }}
{{- if .Values.http.access | default "root" | ne "root" }}
  {{- $_ := set $env "WEFT_API_ACCESS" .Values.http.access }}
{{- end }}
{{- if .Values.connectionLimit | quote | ne "\"\"" }}
  {{- $_ := set $env "CONN_LIMIT" .Values.connectionLimit }}
{{- end }}
{{- if ne .Values.cni.antiSpoofing "true" }}
  {{- $_ := set $env "WEFT_CNI_ANTI_SPOOFING" .Values.cni.antiSpoofing }}
{{- end }}
{{- if ne .Values.trust.door "weave" }}
  {{- $_ := set $env "WEFT_DOOR" .Values.trust.door }}
{{- end }}
{{- if not .Values.kernelPath.enabled }}
  {{- $_ := set $env "WEFT_KERNEL_PATH" "0" }}
{{- end }}
{{- if .Values.allowUnenforcedPolicies }}
  {{- $_ := set $env "WEFT_ALLOW_UNENFORCED_POLICIES" "1" }}
{{- end }}
{{- if .Values.encryption.enabled }}
  {{- $_ := set $env "WEFT_PASSWORD_SECRET" .Values.encryption.secretName }}
  {{- $_ := printf "/secret/%v" .Values.encryption.secretName | set $env "WEFT_PASSWORD_FILE" }}
{{- end }}
{{- if .Values.policy.enabled }}
  {{- $_ := set $env "EXPECT_NPC" "1" }}
  {{- $_ := set $env "WEFT_NPC_DIR" "/weavedb" }}
{{- end }}
{{- if .Values.apiServer.host }}
  {{- $_ := set $env "KUBERNETES_SERVICE_HOST" .Values.apiServer.host }}
  {{- $_ := set $env "KUBERNETES_SERVICE_PORT" .Values.apiServer.port }}
{{- end }}
{{- $fields := dict "HOSTNAME" "spec.nodeName" "POD_NAMESPACE" "metadata.namespace" "POD_NAME" "metadata.name" "POD_UID" "metadata.uid" }}
{{- $passwords := dict "WEAVE_PASSWORD" "" "WEAVE_PASSWORD_OLD" "-old" }}

{{- /* Version 0.3.0 listed an overridden variable twice, which server-side apply rejects. But client-side apply,
     when it removes a duplicate, removes both entries. So duplicates are left out only when Helm can see that the
     installed revision has none, which an annotation records. */}}
{{- $overridden := dict }}
{{- range $variable, $value := $overrides }}
  {{- $isField := hasKey $fields $variable }}
  {{- $isPassword := hasKey $passwords $variable }}
  {{- /* A value that refers to its own variable needs the chart's entry before it. */}}
  {{- $reference := printf "$(%v)" $variable }}
  {{- $replaces := quote $value | contains $reference | not }}
  {{- if hasKey $env $variable | or $isField $isPassword | and $replaces }}
    {{- $_ := set $overridden $variable $value }}
  {{- end }}
{{- end }}
{{- $installed := lookup "apps/v1" "DaemonSet" .Release.Namespace "weave-net" }}
{{- /* An account that upgrades may lack the permission to list. */}}
{{- $connected := not $installed | ternary "" "weave-net" | lookup "apps/v1" "DaemonSet" .Release.Namespace }}
{{- $wasUnique := dig "metadata" "annotations" "weave.works/unique-env" "" $installed }}
{{- $unique := not $overridden | or .Release.IsInstall $wasUnique | and $connected | or .Values.serverSideApply }}
{{- $none := dict }}
{{- $omitted := not $unique | ternary $none $overridden }}
{{- /* A patch changes only the first of two entries, but the last one counts. */}}
{{- if not .Values.serverSideApply | and $installed }}
  {{- $container := index $installed.spec.template.spec.containers 0 }}
  {{- $seen := dict }}
  {{- range $position, $entry := $container.env }}
    {{- $current := index $entry "value" | default "" | quote }}
    {{- $changes := index $overrides $entry.name | quote | ne $current }}
    {{- if hasKey $seen $entry.name | and $changes }}
      {{- printf "weave-net lists %v twice, so this change of env would be applied incorrectly. Keep its value %v, or run helm upgrade once with --set serverSideApply=true --force (Helm 4: --server-side=false --force-replace instead of --force). A helm rollback to an earlier revision then needs that flag too" $entry.name $current | fail }}
    {{- end }}
    {{- $_ := set $seen $entry.name true }}
  {{- end }}
{{- end }}

{{- /* Kubernetes rejects a request above its limit, and Helm merges a lone limit with our request. */}}
{{- range $container, $resources := dict "weave" .Values.resources "standby" .Values.standby.resources "npc" .Values.policy.resources }}
  {{- $given := dict | or $resources }}
  {{- $requests := index $given "requests" }}
  {{- with index $given "limits" | and $requests }}
    {{- $limit := index . "cpu" | printf "%v" | replace "m" "e-3" | float64 }}
    {{- if index $requests "cpu" | printf "%v" | replace "m" "e-3" | float64 | lt $limit | and $limit }}
      {{- $_ := set $requests "cpu" .cpu }}
    {{- end }}
  {{- end }}
{{- end }}

{{- range $name, $standby := dict "weave-net" false "weave-net-standby" true }}
{{- if not $standby | or $.Values.standby.enabled }}
{{- $covered := semverCompare ">=1.22.0-0" $.Capabilities.KubeVersion.Version | and $.Values.standby.enabled }}
{{- $surge := and $covered $standby }}
{{- if $standby }}
{{- $_ := printf "127.0.0.1:%v" $.Values.standby.port | set $env "WEFT_KUBE_STATUS_ADDR" }}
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
{{- if $unique }}
  annotations:
    weave.works/unique-env: "true"
{{- end }}
spec:
{{- if $surge }}
  # Its postStart hook waits instead. With maxSurge, a delay here can pause the rollout.
  minReadySeconds: 0
{{- else }}
  minReadySeconds: 5
{{- end }}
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
{{- if $surge }}
{{- $affinity := $.Values.affinity | default $none }}
{{- $pods := index $affinity "podAffinity" | default $none }}
      affinity:
{{- range $kind, $rules := $affinity }}
{{- if ne $kind "podAffinity" }}
        {{ $kind }}: {{ toJson $rules }}
{{- end }}
{{- end }}
        podAffinity:
{{- with index $pods "preferredDuringSchedulingIgnoredDuringExecution" }}
          preferredDuringSchedulingIgnoredDuringExecution: {{ toJson . }}
{{- end }}
          requiredDuringSchedulingIgnoredDuringExecution:
            # A node that shuts down rejects new pods, and with maxSurge Kubernetes recreates them
            # without any back-off. This keeps the standby Pending instead.
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  name: weave-net
{{- with index $pods "requiredDuringSchedulingIgnoredDuringExecution" }}
{{ toYaml . | indent 12 }}
{{- end }}
{{- else if $.Values.affinity }}
      affinity:
{{ toYaml $.Values.affinity | indent 8 }}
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
{{- /* These come first, because other values may refer to them. */}}
{{- range $variable, $path := $fields }}
{{- if hasKey $omitted $variable | not }}
            - name: {{ $variable }}
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: {{ $path }}
{{- end }}
{{- end }}
{{- range $variable, $value := $env }}
{{- if hasKey $omitted $variable | not }}
{{- /* A patch may merge two entries of one name, so both have the override's value. */}}
{{- $override := index $overridden $variable }}
            - name: {{ $variable }}
              value: {{ hasKey $overridden $variable | ternary $override $value | quote }}
{{- end }}
{{- end }}
{{- range $variable, $suffix := $passwords }}
{{- if hasKey $omitted $variable | not | and $.Values.encryption.enabled }}
            - name: {{ $variable }}
              valueFrom:
                secretKeyRef:
                  name: {{ $.Values.encryption.secretName | quote }}
                  key: "{{ $.Values.encryption.secretName }}{{ $suffix }}"
                  optional: true
{{- end }}
{{- end }}
{{- range $name, $value := $overrides }}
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
            - name: kube-metrics
              containerPort: {{ $.Values.metrics.kubePort }}
              hostPort: {{ $.Values.metrics.kubePort }}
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
          # Ready once it could serve, and the node's weave-net pod is up to date and runs. A
          # readiness or startup probe would make it unready after a kubelet restart, and a rollout
          # deletes an old standby that is unready.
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
                  apiVersion: v1
                  fieldPath: spec.nodeName
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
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
          # Fails only if this is the active one and it hangs; an HTTP probe could not tell them
          # apart. With --help, an older image that lacks the check passes too.
          livenessProbe:
            exec:
              command: [/home/weave/weave-npc, --liveness-probe, --help]
            periodSeconds: 20
            timeoutSeconds: 15
            failureThreshold: 3
{{- if $covered }}
            terminationGracePeriodSeconds: 5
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
