# On each system, the build must either give a working server, or stop with the stated reason.
name: Source builds

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - {image: 'debian:13'}
          - {image: 'ubuntu:24.04'}
          - {image: 'ubuntu:26.04'}
          - {image: 'fedora:44'}
          - {image: 'ubuntu:22.04', refusal: Meson}
          - {image: 'almalinux:9', refusal: Meson|nghttp2}
          - {image: 'alpine:3', refusal: musl}
    steps:
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with: {persist-credentials: false}
      - run: docker run --rm --volume "$PWD:/moat" "$IMAGE" /moat/.ci/source-build "$REFUSAL"
        env:
          IMAGE: ${{ matrix.image }}
          REFUSAL: ${{ matrix.refusal }}
