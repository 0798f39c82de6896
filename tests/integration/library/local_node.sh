#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# local_node.sh BUILD: runs local_node.py in a private network, because it needs the default address.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1") here=$(realpath "$(dirname "$0")")
doc_isolate "$(realpath "$0")" "$build"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" && mkdir lockd && ip link set lo up || fail "no directory or network"
unset "${!LOCKD_@}"
export PATH=$build/cli:$build/lockd:$build/web:$PATH XDG_CONFIG_HOME=$work NO_PROXY='*'
export LD_LIBRARY_PATH=$build/client-lib PYTHONPATH=$here/../../../sdk/python:$here/../../harness
python3 -B "$here/local_node.py" >out 2>&1 || fail "local_node.py"
echo ok
