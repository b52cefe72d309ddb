{{- if and .Values.metrics.enabled .Values.metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: weave-net
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
{{- range $name, $value := .Values.metrics.labels }}
    {{ $name | quote }}: {{ $value | quote }}
{{- end }}
spec:
  selector:
    matchLabels:
      name: weave-net
  podMetricsEndpoints:
    - port: metrics
    - port: kube-metrics
{{- if .Values.policy.enabled }}
    - port: npc-metrics
{{- end }}
{{- end }}
