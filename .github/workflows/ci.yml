name: CI

on:
  push:
    branches: ['**']
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  amd64:
    uses: ./.github/workflows/debian.yml
    with:
      command: MOAT_SAMPLE='' .ci/run

  arm64:
    uses: ./.github/workflows/debian.yml
    with:
      runner: ubuntu-24.04-arm
      command: make test && make test TIER=ci ONLY=empty_root
