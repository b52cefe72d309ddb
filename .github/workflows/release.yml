# SPDX-License-Identifier: Apache-2.0
# On a tag vVERSION: builds the release, pushes image and chart, and keeps the files as an artifact.
# Needs the variable REGISTRY (HOST/PATH) and the secrets REGISTRY_USER and REGISTRY_PASSWORD.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  release:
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
