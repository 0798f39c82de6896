#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# build.sh BUILD: compiles the Go and Java generators of the workload `forms` into BUILD/bench/load.
set -euo pipefail
build=$(realpath "${1:?usage: build.sh BUILD}")
cd "$(dirname "$0")/../../.."
GOCACHE=$build/go-cache GOPROXY=off GOFLAGS=-buildvcs=false \
	go build -o "$build/bench/load/load-forms-go" ./bench/load/forms/go
javac --release 17 -encoding UTF-8 -d "$build/bench/load/forms-java" sdk/java/src/main/java/lockd/*.java \
	bench/load/forms/Forms.java
