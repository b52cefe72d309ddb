# SPDX-License-Identifier: Apache-2.0
# Runs scripts/test in a privileged Debian 12 container. The other workflows call this one.
name: tests
on:
  workflow_call:
    inputs:
      arguments:
        description: The arguments of scripts/test, such as --ci
        type: string
        required: true
permissions:
  contents: read
jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 300 # With empty caches, one suite builds six earlier releases.
    env:
      ARGUMENTS: ${{ inputs.arguments }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The tests of upgrades build earlier releases from the history.
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ${{ runner.temp }}/cache
          key: tests ${{ inputs.arguments }} ${{ github.sha }}
          restore-keys: |
            tests ${{ inputs.arguments }}
            tests --ci
      - uses: mamba-org/setup-micromamba@v2 # scripts/toolchain installs GCC 16 with it.
        with:
          micromamba-binary-path: ${{ runner.temp }}/micromamba
          init-shell: none
      - name: Prepare the kernel
        run: |
          sudo modprobe -a br_netfilter tun
          # Sanitizers can crash with more address randomization.
          sudo sysctl vm.mmap_rnd_bits=28
          # The tests of the demo without root need user namespaces.
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          # All hosts of a lab share these limits.
          sudo sysctl fs.inotify.max_user_instances=8192 net.core.netdev_max_backlog=16384 \
            net.ipv{4,6}.neigh.default.gc_thresh{2=65536,3=131072}
      - name: Run the tests
        run: |
          read -ra arguments <<<"$ARGUMENTS"
          mkdir -p "$RUNNER_TEMP/cache"
          sudo chown -R root: "$RUNNER_TEMP/cache" .
          # The labs mount overlays in the two volumes, and an overlay cannot be on an overlay.
          docker run --rm --init --privileged --env CI=true --workdir /weft \
            --volume "$PWD:/weft" --volume "$RUNNER_TEMP/cache:/root/.cache" \
            --volume /var/cache/weft-roots --volume /tmp --volume /lib/modules:/lib/modules:ro \
            --volume "$RUNNER_TEMP/micromamba:/usr/local/bin/micromamba:ro" \
            debian:12 sh -ec 'chmod 1777 /tmp; exec scripts/test "$@"' sh "${arguments[@]}"
      - name: Return the files to the runner's user
        if: always()
        run: sudo chown -R "$USER" "$RUNNER_TEMP/cache" .
      - name: Name the artifact
        if: always()
        run: echo "ARTIFACT=logs${ARGUMENTS// /-}" >>"$GITHUB_ENV"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: ${{ env.ARTIFACT }}
          path: |
            build/logs/
            build/fuzz/crashes/
            tests/suites.tsv
