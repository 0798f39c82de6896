#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# client_settings.sh BUILD: a program is told of a faulty lockctl.conf, and of settings that the library has ignored. It
# uses the default address, so the test has a private network.
. "$(dirname "$0")/../harness/doc_commands.bash"
build=$(realpath "$1")
doc_isolate "$(realpath "$0")" "$build"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" && mkdir lockd && ip link set lo up || fail "no directory or network"
[ ! -d /etc/lockd ] || mount -t tmpfs tmpfs /etc/lockd || fail "cannot hide /etc/lockd"
unset LOCKD_ENDPOINTS LOCKD_GATEWAYS
export XDG_CONFIG_HOME=$work XDG_STATE_HOME=$work/state
file=$work/lockd/lockctl.conf

# reports PATTERN: the rest of lockd_last_error() after the failure at the default address
reports() {
	"$build/tests/integration/last-error" >out 2>&1
	grep -qxE "127.0.0.1:7600: [^;]*$1" out || fail "the error does not end with '$1'"
}

reports ''
LOCKD_GATEWAYS=http://127.0.0.2:7680 reports '; ignored LOCKD_GATEWAYS: .* set LOCKD_ENDPOINTS'
LOCKD_ENDPOINTS='' reports ''
echo 'endpoints = 127.0.0.1' >"$file"
reports "; the endpoints are those in $file unless LOCKD_ENDPOINTS is set"
LOCKD_TLS_CA=off reports "; the endpoints are those in $file .*"

# refuses PATTERN: lockd_open() fails instead of using the default address.
refuses() {
	"$build/tests/integration/last-error" >out 2>&1
	[ $? = 2 ] && grep -qE "^lockd: cannot open a client: $1.*; correct the file, or set LOCKD_ENDPOINTS" out ||
		fail "no refusal with '$1'"
}
echo 'endpoints = a b' >"$file"
refuses "$file: 'endpoints' is not"
echo 'endpoints' >"$file"
refuses "$file:1: expected KEY = VALUE"
printf '\ntls_ca = ca.crt\n' >"$file"
refuses "$file:2: unknown key"

export LOCKD_ENDPOINTS=127.0.0.1
LOCKD_GATEWAYS=http://127.0.0.2:7680 reports "refused; ignored $file:2: unknown key \(expected .*tls-ca.*\): tls_ca"
LOCKD_ENDPOINTS=127.0.0.1,127.0.0.2 reports '; ignored .*: tls_ca; 127.0.0.2:7600: [^;]*'
rm "$file" && mkdir "$file"
reports "; ignored $file: the file cannot be read; .*"
LOCKD_ENDPOINTS='' refuses "cannot read $file"
rmdir "$file"
echo 'tls-ca = ca.crt' | iconv -t UTF-16 >"$file"
reports "refused; ignored $file.*save the file as UTF-8"

# With explicit endpoints, such a file does not keep a program from a node without TLS, and is then not mentioned.
"$build/lockd/lockd" 2>node.log &
doc_await 'ready: ' node.log
LOCKD_ENDPOINTS=127.0.0.1,127.0.0.1:1 "$build/tests/integration/last-error" >out 2>&1 || fail "no connection"
! grep ignored out || fail "a connected client reports its settings"

# A node and lockctl work together without any setting.
rm "$file" && LOCKD_ENDPOINTS='' "$build/cli/lockctl" lock first --timeout "${patience}s" -- true || fail "no lock"
[ -e state/lockd/superblock ] || fail "the default data directory is empty"
kill $! && wait $! || fail "exit $? on SIGTERM"
echo ok
