#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds load-fleet with the library core of another source tree, whose build directory has the target lockd-core.
# The generator includes its own headers without a directory, so that they are not taken from that tree.
set -euo pipefail

if [[ $# -ne 3 ]]; then
	echo "usage: ${0##*/} TREE BUILD OUTPUT" >&2
	exit 64
fi
tree=$1 build=$2

objects=$build/client-lib/CMakeFiles/lockd-core.dir
mapfile -t core < <(find "$objects" -name '*.o')
if [[ ${#core[@]} -eq 0 ]]; then
	echo "${0##*/}: $objects has no objects; run: cmake --build $build --target lockd-core" >&2
	exit 1
fi
read -ra libraries < <(pkg-config --cflags --libs libcrypto libprotobuf-c libxxhash libmd)
cc -O2 -g -fno-strict-aliasing -D_GNU_SOURCE -I"$tree" -I"$tree/client-lib/include" -I"$tree/api/include" \
	-I"$build/api" -o "$3" "$(dirname "$0")"/*.c "${core[@]}" "$build/api/libapi.a" "${libraries[@]}"
