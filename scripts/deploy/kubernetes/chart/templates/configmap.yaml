# Empty, so that reapplying it preserves what weave-kube has written.
apiVersion: v1
kind: ConfigMap
metadata:
  name: weave-net
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
