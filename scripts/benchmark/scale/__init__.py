# SPDX-License-Identifier: Apache-2.0
"""`scripts/bench scale`: measures a mesh of many real daemons on one machine."""
