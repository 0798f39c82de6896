# SPDX-License-Identifier: Apache-2.0
# Builds the files of a release for a tag such as v1.2.3, and attaches them to the release. A release that does not
# exist yet is created as a draft.
name: release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  build:
    name: ${{ matrix.architecture }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      matrix:
        include:
          - {architecture: x86_64, runner: ubuntu-24.04}
          - {architecture: aarch64, runner: ubuntu-24.04-arm}
    container:
      image: debian:12
      options: --privileged --init # the tests create namespaces
    steps:
      - name: Install Git, and the security fixes for the libraries that the archive bundles
        run: apt-get update && apt-get upgrade -y && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install GCC, CMake and Node.js
        run: scripts/toolchain.sh /opt/toolchain && echo /opt/toolchain/bin >>"$GITHUB_PATH"
      - name: Check the version
        run: |
          grep -qF "project(lockd VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt ||
            { echo "CMakeLists.txt does not have the version of the tag $GITHUB_REF_NAME"; exit 1; }
      - name: Build
        run: |
          git config --global --add safe.directory "$PWD"
          scripts/release.sh
      - name: Test
        run: |
          apt-get install -y --no-install-recommends busybox-static curl iproute2 python3-venv redis-tools \
            python3-setuptools-whl python3-wheel-whl dnsmasq-base strace
          tests/integration/packaging/archive_bare.sh build/dist
          tests/integration/packaging/static_lockctl.sh build/dist
          tests/integration/packaging/language_packages.sh build/dist
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: build/dist
          if-no-files-found: error

  image:
    name: image for ${{ matrix.architecture }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    strategy:
      matrix:
        include:
          - {architecture: x86_64, runner: ubuntu-24.04}
          - {architecture: aarch64, runner: ubuntu-24.04-arm}
    defaults:
      run:
        shell: bash # sets pipefail
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Build
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build -f containers/Containerfile --build-arg "COMMIT=$(git rev-parse HEAD)" -t "lockd:$version" .
          mkdir image
          docker save "lockd:$version" | gzip >"image/lockd-$version-image-$(uname -m).tar.gz"
          docker image rm "lockd:$version"
          (cd image && sha256sum -- *.tar.gz >SHA256SUMS)
      # `lockctl dev` also starts both gateways.
      - name: Test
        run: |
          docker load --input image/*.tar.gz
          docker run --detach --pull never --network none --name lockd "lockd:${GITHUB_REF_NAME#v}"
          trap 'docker logs lockd; docker rm --force --volumes lockd' EXIT
          docker exec lockd lockctl lock smoke --wait 60s -- true
          docker exec lockd lockctl dev -- lockctl lock smoke -- true
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.architecture }}
          path: image
          if-no-files-found: error

  attach:
    needs: [build, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
      # Both builds have the files that do not depend on the architecture. The release gets those of x86-64.
      - name: Merge the files
        run: |
          mkdir files
          for artifact in {,image-}{aarch64,x86_64}; do
            (cd "$artifact" && sha256sum --check --quiet SHA256SUMS && rm SHA256SUMS)
            cp "$artifact"/* files
          done
          (cd files && sha256sum -- *) >SHA256SUMS
      - name: Attach the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release view "$GITHUB_REF_NAME" >/dev/null ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "lockd ${GITHUB_REF_NAME#v}" --notes ''
          gh release upload "$GITHUB_REF_NAME" --clobber files/* SHA256SUMS
