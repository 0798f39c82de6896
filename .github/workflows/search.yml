# SPDX-License-Identifier: Apache-2.0
# The long searches, one job for each part. `timing` and `retention` are omitted, because they need an idle machine.
name: search

on:
  schedule:
    - cron: '23 1 * * 1-6' # only the simulator
    - cron: '23 1 * * 0'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: >-
          ${{ fromJSON(github.event.schedule == '23 1 * * 1-6' && '["simulator"]' ||
          '["tests", "variants", "release", "current", "platforms", "packages", "clusters", "gitea", "services",
          "models", "simulator", "faults", "mutants", "fuzzers", "sanitizers", "coverage", "busy"]') }}
    container:
      image: debian:12
      # Tests create namespaces and boot systemd, and some wait until orphaned processes have been reaped.
      options: --privileged --init
    steps:
      - name: Install Git
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install GCC, CMake and Node.js
        run: scripts/toolchain.sh /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - name: Search
        run: |
          git config --global --add safe.directory "$PWD"
          scripts/search.sh ${{ matrix.part }}
