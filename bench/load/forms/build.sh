#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# build.sh BUILD go|java [SOURCE]: compiles a generator of the forms into BUILD/bench/load. With SOURCE, it uses the
# package of that source tree, and the output has the prefix "other-".
set -euo pipefail
build=$(realpath "${1:?usage: build.sh BUILD go|java [SOURCE]}")
here=$(dirname "$(realpath "$0")")
sdk=$(realpath "${3:-$here/../../..}/sdk")
prefix=$build/bench/load/${3:+other-}

case ${2:-} in
go)
	export GOPROXY=off GOFLAGS=-buildvcs=false GOWORK=off
	cd "$here/go"
	go mod edit -replace "lockd=$sdk/go" -print >"${prefix}forms.mod"
	go build -modfile "${prefix}forms.mod" -o "${prefix}load-forms-go" .
	;;
java)
	javac --release 17 -encoding UTF-8 -d "${prefix}forms-java" "$sdk"/java/src/main/java/lockd/*.java \
		"$here"/*.java
	;;
*) echo "usage: build.sh BUILD go|java [SOURCE]" >&2; exit 64 ;;
esac
