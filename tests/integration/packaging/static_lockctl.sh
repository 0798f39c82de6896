#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# static_lockctl.sh DIST: runs the static lockctl of DIST as process 1 with an unknown user ID, in a root directory without
# libraries or /bin/sh. A static BusyBox supplies the commands. The node comes from the archive, and requires TLS.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
dist=$(realpath "${1:?usage: static_lockctl.sh DIST}") source=$(realpath "$(dirname "$0")/../../..")
if [ -z "${STATIC_WORK:-}" ]; then
	if ! unshare --mount --net true || ! hash dnsmasq strace || ! ldd /bin/busybox 2>&1 | grep -q 'not a dynamic'; then
		echo "skipped: needs root, namespaces, dnsmasq, strace and busybox-static"
		exit 77
	fi
	folder=$(mktemp -d)
	trap 'rm -rf "$folder"' EXIT
	STATIC_WORK=$folder unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$dist"
	exit
fi
folder=$STATIC_WORK uid=54321
cd "$folder" || exit 1
umask 022

echo "Installing"
mkdir -p archive root/{dev,etc,proc,markers} && touch root/dev/null && mount --bind /dev/null root/dev/null &&
	cp /bin/busybox root && ip link set lo up || fail "cannot prepare the root"
expect_exit 0 "$source/tests/integration/manual/procedures.py" extract blocks "$source/docs/INSTALL.md"
# A downloaded file is not executable.
expect_exit 0 install -m 644 "$dist"/lockctl-*-linux-* .
expect_exit 0 bash -e "blocks/INSTALL/The static lockctl.1"
mv lockctl root
for package in libc6 libsmartcols libssl libjansson libprotobuf-c libxxhash libmd; do
	expect_text lockctl.NOTICE "^======== /usr/share/doc/$package-dev/copyright$"
done
expect_text lockctl.NOTICE 'GNU LESSER GENERAL PUBLIC LICENSE'
expect_text lockctl.NOTICE 'libgcc from GCC [0-9]'

expect_exit 0 tar -x -f "$dist"/lockd-*-linux-"$(uname -m)".tar.gz -C archive --strip-components 1
PATH=$folder/archive/bin:$folder/archive/sbin:$PATH
expect_exit 0 lockctl setup hosts 127.0.0.1 --also n1,n1.lockd,n1.ns.test,several.test,in-hosts
expect_exit 0 lockctl setup user app
cp -r lockd-certs/users/app root/etc/lockd && chown -R $uid root/{etc/lockd,markers} || fail "cannot install the user"
files=lockd-certs/hosts/127.0.0.1/node
lockd --config $files/lockd.conf --data data --tls-key $files/node.key --reserve-mib 0 --first-rule 'user:app all' \
	2>node.log &
node=$!
{
	echo 127.0.0.1 n1.ns.test n1.lockd.ns.test uncertified.test
	printf '%s several.test\n' ::1 127.0.0.{3,2,1}
} >hosts
expect_exit 0 dnsmasq --conf-file=/dev/null --pid-file --user=root --no-resolv --no-hosts --addn-hosts="$folder/hosts" \
	--local=/#/ --txt-record=n1.nodata.test,x --no-round-robin --bind-interfaces --listen-address=127.0.0.53 \
	--log-facility="$folder/dns.log"

enter=("$(command -v unshare)" --pid --fork --root root --mount-proc --setuid "$uid" --setgid "$uid")
static() { env -i "${enter[@]}" /lockctl "$@"; }
expect_exit 0 static lock ready --wait "$patience" -- /busybox true
expect_exit 0 static status
expect_text out leader

echo "Subcommands that need other programs"
needs_archive() {
	expect_exit 70 static "$@"
	expect_text err "^lockctl: $1.*binary archive"
}
needs_archive top
needs_archive dev
needs_archive cert ls
needs_archive setup user other
needs_archive singleton worker

echo "Host names"
# resolves HOST [LINE_OF_RESOLV_CONF...]
resolves() {
	printf '%s\n' 'nameserver 127.0.0.53' "${@:2}" >root/etc/resolv.conf
	expect_exit 0 static --endpoints "$1:7600" lock job --wait "$patience" -- /busybox true
}
resolves n1.ns.test
resolves n1 'search other.test ns.test'
resolves n1.lockd 'search other.test ns.test' 'options ndots:5'
resolves n1.lockd 'search ns.test'
resolves n1 'search nodata.test ns.test'
resolves n1.ns.test 'search other.test .' 'options ndots:5'
resolves several.test
echo 127.0.0.1 in-hosts >root/etc/hosts
resolves in-hosts
expect_exit 69 static --endpoints uncertified.test:7600 lock job --try -- /busybox true
expect_text err certificate

echo "Names that are not ASCII"
name=größe/日本
expect_exit 0 static lock $name -- /busybox env
expect_text out "=$name$"
expect_exit 0 static lock $name -- /lockctl ls --json
expect_text out "\"$name\""
expect_exit 0 static lock $name -- /lockctl ls
expect_text out 'gr\\xc3\\xb6'

echo "Campaigns"
# campaign CANDIDATE: the work is done by a detached process that ignores SIGTERM.
campaign() {
	env -i "${enter[@]}" /lockctl campaign service "$@" --forever --stop-timeout 1s -- /busybox sh -c \
		"/busybox setsid /busybox sh -c 'trap \"\" TERM; : >/markers/$1; while :; do /busybox sleep 1; done' worker-$1 & wait" \
		2>"node-$1.log" &
}
has_started() { rm "root/markers/$1"; }
runs() { grep -qszx "worker[-]$1" /proc/[0-9]*/cmdline; }
has_stopped() { ! runs "$1"; }
child() { tr -d ' ' <"/proc/$1/task/$1/children"; }
campaign one --listen 127.0.0.1:7690
one=$!
eventually has_started one && runs one || fail "the first candidate does not lead"
expect_exit 0 curl -fsS --max-time "$patience" --noproxy '*' http://127.0.0.1:7690/
static show service --json | jq -e 'first(.. | .pid? // empty) == 1' >/dev/null || fail "the holder is not process 1"
campaign two
two=$!
freeze "$(child $one)"
eventually has_started two || fail "no takeover from a stopped lockctl"
has_stopped one || fail "the watchdog has not killed the detached process"
thaw "$(child $one)" $one
kill -TERM "$(child $two)"
eventually has_started one && has_stopped two || fail "no handover after SIGTERM"
freeze $node
eventually has_stopped one || fail "the command continues during an outage"
thaw $node
eventually has_started one || fail "the candidate does not lead after the outage"

echo "Modules of the image"
mkdir -p root/usr/lib/{locale,ssl} root/gconv
printf '%s\n' 'passwd: sss files systemd' 'hosts: files mdns4_minimal [NOTFOUND=return] resolve dns' >root/etc/nsswitch.conf
printf '%s\n' 'openssl_conf = main' '[main]' 'providers = list' '[list]' 'extra = extra' '[extra]' 'module = /extra.so' \
	'activate = 1' >root/usr/lib/ssl/openssl.cnf
printf 'module %s CP850 1\n' 'CP850// INTERNAL' 'INTERNAL CP850//' >root/gconv/gconv-modules
for locale in legacy C.utf8; do cp -r /usr/lib/locale/C.utf8 root/usr/lib/locale/$locale; done
LC_ALL=C sed -i s/UTF-8/CP850/ root/usr/lib/locale/legacy/LC_CTYPE
for locale in legacy C.UTF-8; do
	expect_exit 0 strace -f -o trace -e trace=execve,openat env -i LANG=$locale GCONV_PATH=/gconv "${enter[@]}" \
		/lockctl --endpoints n1.ns.test:7600 lock $name -- /lockctl ls
	sed -n '\,execve("/lockctl",,$p' trace >opened
	expect_text opened /etc/resolv.conf
	! grep '\.so[."]' opened || fail "lockctl looks for a module"
done
expect_text out $name

echo "Checks and cleanups"
for option in --check --cleanup; do
	expect_exit 70 static campaign hooks one $option true -- /busybox true
	expect_text err "$option needs /bin/sh"
done
mkdir root/bin && ln -s /busybox root/bin/sh
expect_exit 0 timeout -s KILL "$patience" env -i "${enter[@]}" /lockctl campaign hooks one \
	--cleanup '/busybox touch /markers/cleaned' --check '/busybox touch /markers/checked' --check-interval 200ms -- \
	/busybox sh -c '[ -e /markers/cleaned ] && until [ -e /markers/checked ]; do /busybox sleep 0.1; done'

echo "A tunnel, with the image's CAs and a token command"
files=lockd-certs/hosts/127.0.0.1/web
lockd-web --tunnels --endpoints 127.0.0.1:7600 --listen 127.0.0.1:7680 --host n1.ns.test --users $files/users \
	--https-cert $files/gateway.crt --https-key $files/gateway.key --tls-ca $files/ca.crt \
	--tls-cert $files/gateway-client.crt --tls-key $files/gateway.key 2>node-web.log &
mv root/etc/lockd/token root && rm -r root/etc/lockd && install -D -m 644 $files/ca.crt root/etc/ssl/cert.pem ||
	fail "cannot replace the certificate by a token"
expect_exit 0 env -i LOCKD_ENDPOINTS=https://n1.ns.test:7680 LOCKD_BEARER_TOKEN_COMMAND='/busybox cat /token' \
	"${enter[@]}" /lockctl lock tunnel --wait "$patience" -- /lockctl why tunnel --timeout "$patience"
expect_text out 'tunnel'
echo ok
