{{- if and .Values.metrics.enabled .Values.metrics.service }}
apiVersion: v1
kind: Service
metadata:
  name: weave-net
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
spec:
  clusterIP: None
  # Prometheus must keep a target whose pod is not ready, or the "down" alerts cannot fire.
  publishNotReadyAddresses: true
  selector:
    name: weave-net
  ports:
    - name: weave-net-metrics
      protocol: TCP
      port: {{ .Values.metrics.port }}
      targetPort: {{ .Values.metrics.port }}
    - name: weave-kube-metrics
      protocol: TCP
      port: {{ .Values.metrics.kubePort }}
      targetPort: {{ .Values.metrics.kubePort }}
{{- if .Values.policy.enabled }}
    - name: weave-npc-metrics
      protocol: TCP
      port: {{ .Values.policy.metricsPort }}
      targetPort: {{ .Values.policy.metricsPort }}
{{- end }}
{{- end }}
