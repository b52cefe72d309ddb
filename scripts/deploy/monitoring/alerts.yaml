# SPDX-License-Identifier: Apache-2.0
# Alerting rules for Prometheus; see docs/monitoring.md.
groups:
  - name: weft
    rules:
      - alert: WeftDown
        expr: up == 0 and on (job, instance) max_over_time(weft_build_info[1d])
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: weaver does not answer, so containers on this host may not reach other hosts.
          runbook: docs/troubleshooting.md#the-daemon
      - alert: WeftDegraded
        expr: weft_degraded > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Something that was set up does not work. weave status on this host names it and its fix.
          runbook: docs/troubleshooting.md#alerts
      - alert: WeftRestarting
        expr: changes(process_start_time_seconds[30m]) > 3 and on (job, instance) weft_build_info
        labels:
          severity: warning
        annotations:
          summary: weaver has restarted more than three times in half an hour.
          runbook: docs/troubleshooting.md#the-daemon
      - alert: WeftConnectionsFailing
        expr: sum by (job, instance) (weave_connections{state=~"failed|retrying"}) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: This host cannot connect to some of its peers.
          runbook: docs/troubleshooting.md#hosts-do-not-connect
      - alert: WeftAddressesUnreachable
        expr: weave_ipam_unreachable_percentage > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Hosts that are not in the mesh own a part of the address range.
          runbook: docs/troubleshooting.md#addresses
      - alert: WeftAddressConflict
        expr: weft_ipam_seed_conflicts > 0 or weft_ipam_strays > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Two containers may get the same address.
          runbook: docs/troubleshooting.md#addresses
      - alert: WeftPolicyBehind
        expr: weavenpc_behind > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: weave-npc does not follow the API server, so changes of pods and policies are not enforced.
          runbook: docs/troubleshooting.md#policies-are-not-enforced
      - alert: WeftPolicyFailing
        expr: weavenpc_problems > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Network policies may not be in force on this node.
          runbook: docs/troubleshooting.md#policies-are-not-enforced
      - alert: WeftPolicyDown
        expr: up == 0 and on (job, instance) max_over_time(weavenpc_problems[1d])
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: weave-npc does not answer. The last policies stay in force, and new pods do not start.
          runbook: docs/troubleshooting.md#policies-are-not-enforced
