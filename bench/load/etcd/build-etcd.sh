#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds load-etcd from the sources of etcd's client that Debian packages, without a network: bench/load/etcd/build-etcd.sh OUTPUT
set -euo pipefail

if [[ $# -ne 1 ]]; then
	echo "usage: ${0##*/} OUTPUT" >&2
	exit 64
fi

gopath=/usr/share/gocode
sources=$(dirname "$(readlink -f "$0")")
if [[ -d $gopath/src/go.etcd.io/etcd/client/v3/concurrency ]]; then # etcd 3.5 has other import paths.
	copy=$(mktemp -d)
	trap 'rm -rf "$copy"' EXIT
	cp "$sources"/etcd*.go "$copy"
	sed -i 's,etcd/clientv3,etcd/client/v3,; s,etcd/etcdserver/,etcd/api/,' "$copy"/*.go
	sources=$copy
elif [[ ! -d $gopath/src/go.etcd.io/etcd/clientv3/concurrency ]]; then
	echo "${0##*/}: etcd's client is not under $gopath; install golang-etcd-server-dev" >&2
	exit 1
fi

# With modules off Go takes packages from GOPATH alone, so the build is the same on every machine with the same Debian packages.
GO111MODULE=off GOPATH=$gopath GOFLAGS= go build -o "$1" "$sources"/etcd*.go
