# SPDX-License-Identifier: Apache-2.0
# On a tag vVERSION: runs CI, builds the release, pushes image and chart, and attaches all files
# and their checksums to a release page.
# Needs the variable REGISTRY (HOST/PATH) and the secrets REGISTRY_USER and REGISTRY_PASSWORD.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/tests.yml
    with:
      arguments: --ci
  release:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      options: --privileged # the arm64 build mounts a root file system of its own
      volumes: ["weft-roots:/var/cache/weft-roots"] # an overlay cannot be on an overlay
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git python3
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the version counts commits
      - uses: azure/setup-helm@v4
      - uses: mamba-org/setup-micromamba@v2 # scripts/toolchain installs GCC 16 with it.
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: The tag names this commit's version
        run: test "$GITHUB_REF_NAME" = "v$(scripts/version)"
      - name: Log in
        env:
          LOGIN: ${{ secrets.REGISTRY_USER }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          scripts/install-deps image
          printenv PASSWORD | buildah --storage-driver vfs login -u "$LOGIN" --password-stdin "${REGISTRY%%/*}"
          printenv PASSWORD | helm registry login -u "$LOGIN" --password-stdin "${REGISTRY%%/*}"
      - run: scripts/release --push "$REGISTRY"
      - uses: actions/upload-artifact@v4
        with:
          name: weft-${{ github.ref_name }}
          path: build/dist/
  page:
    needs: release
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: weft-${{ github.ref_name }}
      - run: sha256sum --check SHA256SUMS
      - name: Create the release page
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Weft ${GITHUB_REF_NAME#v}" \
            --notes "Read docs/upgrading.md before you upgrade. SHA256SUMS has the checksums." ./*
