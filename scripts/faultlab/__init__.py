# SPDX-License-Identifier: Apache-2.0
"""The chaos test behind scripts/chaos."""
