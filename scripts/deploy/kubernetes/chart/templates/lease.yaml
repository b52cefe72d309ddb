# Included so that uninstalling deletes it. weave-kube sets the holder.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: weave-net
  namespace: {{ .Release.Namespace }}
  labels:
    name: weave-net
