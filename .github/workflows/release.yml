# Publishes a release for a tag vX.Y.Z. After a failure, rerun the failed jobs.
#
# The images go to GitHub's registry, below the repository's owner. For another registry, set the
# repository's variables REGISTRY and REGISTRY_USER, and its secret REGISTRY_PASSWORD.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

concurrency: release-${{ github.ref }}

env:
  TAG: ${{ github.ref_name }}

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with: {persist-credentials: false}
      - run: make check-tag

  ci:
    needs: tag
    uses: ./.github/workflows/ci.yml

  dist:
    needs: tag
    uses: ./.github/workflows/debian.yml
    with:
      command: make dist && make test-dist
      dist: upload

  # The job above ran the arm64 program only under qemu. The suite "released" also prepares the test tools.
  dist-arm64:
    needs: dist
    uses: ./.github/workflows/debian.yml
    with:
      runner: ubuntu-24.04-arm
      command: make test ONLY=unit && make test ONLY=released && tests/dist/static
      dist: download

  # Only this job can write, and it runs neither the build nor the tests.
  publish:
    needs: [ci, dist, dist-arm64]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write # cosign signs with this workflow's identity
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with: {persist-credentials: false}
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: build/dist}
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - run: make publish
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ${{ vars.REGISTRY || format('ghcr.io/{0}', github.repository_owner) }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          # GitHub's token must not go to another registry.
          REGISTRY_PASSWORD: ${{ !vars.REGISTRY && github.token || secrets.REGISTRY_PASSWORD }}
