#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# go_lint.sh BUILD SOURCE: checks the modules in go.work with gofmt, go vet and staticcheck.
set -euo pipefail
if ! command -v go >/dev/null || ! staticcheck=$(command -v go-staticcheck || command -v staticcheck); then
	echo "skipped: go or staticcheck is not installed"
	exit 77
fi
build=$(realpath "${1:?usage: go_lint.sh BUILD SOURCE}")
export GOCACHE=$build/go-cache STATICCHECK_CACHE=$build/staticcheck-cache GOPROXY=off GOFLAGS=-buildvcs=false
cd "${2:?usage: go_lint.sh BUILD SOURCE}"
directories=$(go list -m -f '{{.Dir}}')
mapfile -t modules <<<"$directories"

gofmt -d "${modules[@]}" | diff /dev/null -
go vet "${modules[@]}"
"$staticcheck" -checks all "${modules[@]}"
GOOS=windows go vet ./sdk/go # compiles the files for other systems
