# SPDX-License-Identifier: Apache-2.0
# Runs the suites twice a week. Those of the cluster need cgroup v1, which hosted runners lack.
name: suites
on:
  schedule:
    - cron: "17 2 * * 1,4"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  suite:
    strategy:
      fail-fast: false
      matrix:
        suite: [tsan, asan, fuzz, optimized, tidy, simulation, chaos, breakages, slow, full-size,
                large, scale, releases, kernels, kernels-rules, machines, newest, debian, packages]
    uses: ./.github/workflows/tests.yml
    with:
      arguments: --suite ${{ matrix.suite }}
