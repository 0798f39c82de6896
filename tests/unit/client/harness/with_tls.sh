#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# with_tls.sh BUILD PROGRAM…: runs a client library test against fake nodes that accept only TLS. The test does not
# configure TLS itself. Like a program written before TLS support, it gets its certificates from the environment.
set -eu
build=$1
shift
: "${1:?name a test program}"
folder=$(mktemp -d "${TMPDIR:-/tmp}/lockd.XXXXXX")
trap 'rm -rf "$folder"' EXIT
echo 'peer = 1 127.0.0.1:7601 localhost:7600' >"$folder/lockd.conf"
"$build/cli/lockctl" cert nodes "$folder/lockd.conf" --dir "$folder/certs" >/dev/null
"$build/cli/lockctl" cert user ann --dir "$folder/certs" >/dev/null
export FAKE_TLS=$folder/certs/nodes/1 LD_LIBRARY_PATH=$build/client-lib
ann=$folder/certs/users/ann
export LOCKD_TLS_CA=$ann/ca.crt LOCKD_TLS_CERT=$ann/user.crt LOCKD_TLS_KEY=$ann/user.key
"$@"
