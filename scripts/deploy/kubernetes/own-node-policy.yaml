# SPDX-License-Identifier: Apache-2.0
# Optional, for Kubernetes 1.30 and newer. The weave-net pods share one service account, so a token
# stolen from one could overwrite any node's host key. This policy lets each pod update only its own
# Node's status, whichever namespace Weft runs in. Older clusters issue tokens without a node name,
# so after upgrading to 1.30, wait an hour for them to rotate before applying this.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: weave-net-own-node
  labels:
    name: weave-net
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [nodes/status]
  matchConditions:
    - name: by-weave-net
      expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:weave-net$')
  variables:
    # The node that the token was issued for, as verified by the API server.
    - name: node
      expression: >-
        request.userInfo.?extra[?'authentication.kubernetes.io/node-name'][?0].orValue('')
  validations:
    - expression: variables.node == object.metadata.name
      messageExpression: >-
        variables.node == '' ? 'the token of weave-net names no node'
        : 'weave-net on node "' + variables.node + '" changes no other node'
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: weave-net-own-node
  labels:
    name: weave-net
spec:
  policyName: weave-net-own-node
  validationActions: [Deny]
