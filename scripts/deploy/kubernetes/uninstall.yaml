# Removes Weft from every node. Apply this after deleting Weft's manifest, and delete it once all
# its pods are ready.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: weave-uninstall
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-uninstall
spec:
  selector:
    matchLabels:
      name: weave-uninstall
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: "100%"
  template:
    metadata:
      labels:
        name: weave-uninstall
    spec:
      hostNetwork: true
      automountServiceAccountToken: false
      priorityClassName: {{ .Values.priorityClassName }}
      terminationGracePeriodSeconds: 5
      nodeSelector:
        kubernetes.io/os: linux
{{- range $label, $value := .Values.nodeSelector }}
        {{ $label | toYaml }}: {{ $value | quote }}
{{- end }}
      tolerations:
        - operator: Exists
{{- with .Values.image.pullSecrets }}
      imagePullSecrets:
{{ toYaml . | indent 8 }}
{{- end }}
      securityContext:
        seccompProfile:
{{ toYaml .Values.seccompProfile | indent 10 }}
      initContainers:
        - name: clean
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/home/weave/weave-kube, --uninstall]
          env:
            - name: WEAVE_HTTP_ADDR
              value: "{{ .Values.http.host }}:{{ .Values.http.port }}"
          securityContext:
            privileged: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, NET_RAW, DAC_OVERRIDE]
{{- with .Values.seLinuxOptions }}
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
            - name: xtables-lock
              mountPath: /run/xtables.lock
      # DaemonSet pods must keep running. Once this container runs, the node is clean.
      containers:
        - name: stay
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/home/weave/weave-kube, --uninstall, --stay]
          env:
            - name: WEAVE_HTTP_ADDR
              value: "{{ .Values.http.host }}:{{ .Values.http.port }}"
          securityContext:
            privileged: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: [NET_ADMIN, NET_RAW, DAC_OVERRIDE]
{{- with .Values.seLinuxOptions }}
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
            - name: xtables-lock
              mountPath: /run/xtables.lock
      volumes:
        - name: weavedb
          hostPath:
            path: /var/lib/weave
            type: DirectoryOrCreate
        - name: cni-bin
          hostPath:
            path: {{ .Values.paths.cniBin }}
            type: DirectoryOrCreate
        - name: cni-conf
          hostPath:
            path: {{ .Values.paths.cniConfig }}
            type: DirectoryOrCreate
        - name: xtables-lock
          hostPath:
            path: /run/xtables.lock
            type: FileOrCreate
