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
          summary: weaver is down. Containers on this host may be unable to reach other hosts.
          runbook: docs/troubleshooting.md#the-daemon
      - alert: WeftDegraded
        expr: weft_condition{severity="problem"} or (weft_degraded > 0 unless on (job, instance) weft_condition)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Weft is degraded. Run weave status on this host, or weave hosts on any, to see the problem and how to fix it.
          runbook: docs/troubleshooting.md#alerts
      - alert: WeftRestarting
        expr: changes(process_start_time_seconds[30m]) > 3 and on (job, instance) weft_build_info
        labels:
          severity: warning
        annotations:
          summary: weaver has restarted more than three times in 30 minutes.
          runbook: docs/troubleshooting.md#the-daemon
      - alert: WeftConnectionsFailing
        expr: sum by (job, instance) (weave_connections{state=~"failed|retrying"}) > 0 unless on (job, instance) weft_degraded == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: This host cannot connect to some of its peers.
          runbook: docs/troubleshooting.md#hosts-do-not-connect
      - alert: WeftAddressesUnreachable
        expr: weave_ipam_unreachable_percentage > 0 unless on (job, instance) weft_degraded == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Unreachable hosts own part of the IP address range.
          runbook: docs/troubleshooting.md#addresses
      - alert: WeftAddressConflict
        expr: weft_ipam_seed_conflicts > 0 or weft_ipam_strays > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Two containers may be assigned the same IP address.
          runbook: docs/troubleshooting.md#addresses
      - alert: WeftPolicyBehind
        expr: weavenpc_behind > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: weave-npc is out of sync with the API server, so pod and policy changes are not enforced.
          runbook: docs/troubleshooting.md#policies-are-not-enforced
      - alert: WeftPolicyFailing
        expr: weavenpc_problems > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Network policies may not be enforced on this node.
          runbook: docs/troubleshooting.md#policies-are-not-enforced
      - alert: WeftPolicyDown
        expr: up == 0 and on (job, instance) max_over_time(weavenpc_problems[1d])
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: weave-npc is down. Existing policies are still enforced, but new pods cannot start.
          runbook: docs/troubleshooting.md#policies-are-not-enforced
