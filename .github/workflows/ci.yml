# SPDX-License-Identifier: Apache-2.0
# Runs what every change must pass. The runs on main also fill the caches for pull requests.
name: ci
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  ci:
    uses: ./.github/workflows/tests.yml
    with:
      arguments: --ci
