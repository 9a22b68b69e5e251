# Fails when Debian has updated a library that the latest release contains.
name: Library updates

on:
  schedule:
    - cron: 17 5 * * 1
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compare:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: debian:13
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates make
      - uses: actions/checkout@df4cb1c069e1874edd31b4311f1884172cec0e10 # v6.0.3
        with: {persist-credentials: false}
      - run: make outdated
        env:
          GH_TOKEN: ${{ github.token }}
