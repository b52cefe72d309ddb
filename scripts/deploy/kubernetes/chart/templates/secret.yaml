{{- if and .Values.encryption.enabled .Values.encryption.createSecret }}
# Empty: weave-kube generates a password if there is none, and reapplying this preserves it.
apiVersion: v1
kind: Secret
type: Opaque
metadata:
  name: {{ .Values.encryption.secretName | quote }}
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
{{- end }}
