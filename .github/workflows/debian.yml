# Runs a command for the other workflows, as root on Debian. The container is privileged because the
# tests and "make dist" create namespaces and mount file systems.
name: Debian

on:
  workflow_call:
    inputs:
      command: {type: string, required: true}
      runner: {type: string, default: ubuntu-24.04}
      dist: {type: string, description: upload or download build/dist}

permissions:
  contents: read

jobs:
  run:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 180
    container:
      image: debian:12
      # The container's root is an overlay, on which tests could not create their own overlays.
      options: --privileged --init --volume /tmp --volume /var/tmp
    steps:
      # Tests use pip and systemd-analyze if they are present, and .ci/run accepts no skipped test.
      - run: >-
          apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends
          ca-certificates git make python3-pip systemd
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - run: chown -R root:root . # git refuses another user's checkout
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with: {go-version-file: tools/peers-go/go.mod, cache: false}
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with: {node-version: 26}
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with: {init-shell: none, generate-run-shell: false, post-cleanup: none}
      - if: inputs.dist == 'download'
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: build/dist}
      - run: sh -ec "$CI_COMMAND"
        env:
          CI_COMMAND: ${{ inputs.command }}
      - if: inputs.dist == 'upload'
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with: {name: dist, path: build/dist, if-no-files-found: error, overwrite: true}
