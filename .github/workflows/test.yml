# SPDX-License-Identifier: Apache-2.0
# The scripts install their own dependencies, except for the toolchain.
name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: ${{ matrix.image }} ${{ matrix.command }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - {image: 'debian:12', command: .ci/run}
          - {image: 'debian:13', command: scripts/demo.sh && scripts/test.sh}
    container:
      image: ${{ matrix.image }}
      # Tests create namespaces and boot systemd, and some wait until orphaned processes have been reaped.
      options: --privileged --init
    steps:
      - name: Install Git
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # .ci/run compares the tree with the latest release
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install GCC, CMake and Node.js
        run: scripts/toolchain.sh /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - name: Test
        run: |
          git config --global --add safe.directory "$PWD"
          ${{ matrix.command }}
