#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs the services that lockd is measured against, and what their load generators and the picture need, on
# Debian 12. Does nothing when all of it is there. Run scripts/packages.sh for what lockd itself needs.
set -euo pipefail

packages=(
	etcd-server etcd-client golang-go golang-etcd-server-dev
	zookeeper libzookeeper-mt-dev
	redis-server libhiredis-dev python3-redis
	gnuplot-nox python3 iproute2 nftables nodejs
)

# shellcheck source=scripts/apt.bash
. "$(dirname "$0")/../scripts/apt.bash"
install_packages "${packages[@]}"
