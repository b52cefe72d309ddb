# SPDX-License-Identifier: Apache-2.0
"""`scripts/bench workloads`: measures applications, queues and poor links."""
