#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# archive_bare.sh DIST: runs the binary archive of DIST as an unprivileged user, in a root directory that has only
# BusyBox and glibc 2.34. Three nodes with TLS and both gateways keep their locks through a failover, and lockd-web
# fetches an issuer's keys.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
dist=$(realpath "${1:?usage: archive_bare.sh DIST}")
if [ -z "${BARE_WORK:-}" ]; then
	if [ "$(id -u)" -ne 0 ] || ! command -v micromamba >/dev/null || ! ldd /bin/busybox 2>&1 | grep -q 'not a dynamic'; then
		echo "skipped: needs root, micromamba and busybox-static"
		exit 77
	fi
	folder=$(mktemp -d)
	trap 'rm -rf "$folder"' EXIT
	expect_exit 0 micromamba create -q -y -p "$folder/conda" --override-channels -c conda-forge \
		"sysroot_linux-$(uname -m | sed s/x86_//)=2.34"
	BARE_WORK=$folder unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$dist"
	exit
fi
folder=$BARE_WORK root=$BARE_WORK/root prefix='/home/my programs é/lockd'
hosts=(127.0.0.{1,2,3})

mkdir -p "$root"/{bin,dev,etc,lib64,proc,tmp} "$root$prefix"
cp "$folder"/conda/*-conda-linux-gnu/sysroot/lib64/*.so.* "$root/lib64" && ln -s lib64 "$root/lib" || fail "no glibc"
cp /bin/busybox "$root/bin" && chroot "$root" /bin/busybox --install -s /bin || fail "no BusyBox"
cp "$dist"/lockd-*-linux-"$(uname -m)".tar.gz "$root/archive.tar.gz" || fail "no archive"
echo 'user:x:1000:1000::/home:/bin/sh' >"$root/etc/passwd"
chown -R 1000:1000 "$root"/{home,tmp}
mount -t proc proc "$root/proc" && mount --rbind /dev "$root/dev" && ip link set lo up || fail "cannot prepare the root"

# The arguments of `env` that run a command in the root, in the user's home directory.
enter=(-i PATH="$prefix/bin:$prefix/sbin:/bin" HOME=/home
	"$(command -v unshare)" --root "$root" --wd /home --setuid 1000 --setgid 1000)
inside() { env "${enter[@]}" "$@"; }
# start NAME COMMAND...
start() {
	env "${enter[@]}" "${@:2}" >"$folder/node-$1.log" 2>&1 &
	node_pid[$1]=$!
}

expect_exit 0 inside tar -x -z -f /archive.tar.gz -C "$prefix" --strip-components 1
expect_exit 0 inside lockctl dev -- lockctl lock first -- env
expect_text "$folder/out" '^LOCKD_TOKEN=[1-9]'
! grep '^LD_' "$folder/out" || fail "a command inherits the bundled libraries"
for helper in top singleton; do
	expect_exit 0 inside env LD_TRACE_LOADED_OBJECTS=1 "$prefix/libexec/lockd/lockctl-$helper"
	! grep 'not found' "$folder/out" || fail "lockctl-$helper lacks a library"
done

# Every library is lockd's own, or has a name that no system uses and a notice.
for file in "$root$prefix"/lib/*.so* "$root$prefix"/lib/lockd/*.so*; do
	readelf --dynamic "$file" | grep -qE 'soname: \[(liblockd|.*-lockd\.so)' || fail "$file can shadow a library"
done
notice=$root$prefix/lib/lockd/NOTICE
for package in libssl3 libgnutls30 libcjose0 libcurl3-gnutls libsqlite3-0 libnng1 libprotobuf-c-dev libc6; do
	expect_text "$notice" "^$package [0-9]"
	expect_text "$notice" "^======== /usr/share/doc/$package/copyright$"
done
expect_text "$notice" 'GNU LESSER GENERAL PUBLIC LICENSE'

expect_exit 0 inside lockctl setup hosts "${hosts[@]}"
expect_exit 0 inside lockctl setup user app
expect_exit 0 inside sh -c 'mkdir .config && ln -s ../lockd-certs/users/admin .config/lockd'
for i in 1 2 3; do
	files=lockd-certs/hosts/127.0.0.$i/node
	start $i lockd --config $files/lockd.conf --data data$i --tls-key $files/node.key \
		--listen-peer 127.0.0.$i:7601 --listen-client 127.0.0.$i:7600
done
expect_exit 0 inside lockctl health --wait "$patience"
expect_exit 0 inside lockctl rule set user:app see,lock
# start_gateway NAME PREFIX_OF_ITS_SERVER_OPTIONS
start_gateway() {
	local files=lockd-certs/hosts/127.0.0.1/$1
	start "$1" "lockd-$1" --users "$files/users" "--$2-cert" "$files/gateway.crt" "--$2-key" "$files/gateway.key" \
		--tls-ca "$files/ca.crt" --tls-cert "$files/gateway-client.crt" --tls-key "$files/gateway.key"
}
start_gateway web https
start_gateway redis server

# BusyBox has no client for this TLS, so the gateways' clients run outside the root.
user=$root/home/lockd-certs/users/app
post() {
	curl -sSf --max-time "$patience" --noproxy '*' --cacert "$user/ca.crt" -H "Authorization: Bearer $(<"$user/token")" \
		-H 'Content-Type: application/json' -d "$2" "https://127.0.0.1:7680/v1/$1"
}
redis() { REDISCLI_AUTH=$(<"$user/token") redis-cli -p 7379 --tls --cacert "$user/ca.crt" "$@"; }
redis_answers() { [ "$(redis "${@:2}")" = "$1" ]; }
eventually post lease/acquire '{"name": "web", "request_id": "first", "ttl_ms": 600000}' || fail "no lock over HTTPS"
web_token=$(inside lockctl show web --json | jq -er 'first(.. | .token? // empty)') || fail "the lock web is not held"
eventually redis_answers PONG PING || fail "lockd-redis does not answer"
redis_answers OK SET job mine NX PX 600000 || fail "no lock over the Redis protocol"
start holder lockctl lock direct -- sh -c 'touch held; until [ -e done ]; do sleep 0.1; done'
eventually test -e "$root/home/held" || fail "lockctl gets no lock"

leader=$(inside lockctl status --json | jq -er '.nodes[] | select(.role == "leader").node') || fail "no leader"
kill -KILL "${node_pid[$leader]}"
wait "${node_pid[$leader]}" 2>/dev/null
expect_exit 0 inside lockctl lock after --wait "$patience" -- true
for name in web redis/0/job direct; do expect_exit 75 inside lockctl lock $name --try -- true; done
expect_exit 0 post lease/renew "{\"name\": \"web\", \"token\": \"$web_token\"}"
redis_answers mine GET job || fail "the Redis lock is lost"
touch "$root/home/done"
wait "${node_pid[holder]}" || fail "lockctl has lost its lock"

# The issuer is trusted only through the host's CA bundle, whose path differs between Debian and RHEL.
mkdir "$folder/issuer"
python3 -B "$(dirname "$0")/issuer.py" "$folder/issuer" 2>"$folder/node-issuer.log" &
eventually test -e "$folder/issuer/token" || fail "the issuer does not start"
echo '127.0.0.1 issuer.test' >"$root/etc/hosts"
printf '%s\n' 'issuer = ci https://issuer.test -' 'jwt = app ci job' >>"$root/home/lockd-certs/hosts/127.0.0.1/web/users"
restart_without_keys() {
	kill -KILL "${node_pid[web]}"
	wait "${node_pid[web]}" 2>/dev/null
	rm -rf "$root/home/.local/state/lockd-web"
	start_gateway web https
}
accepts_token() {
	curl -sSf --max-time "$patience" --noproxy '*' --cacert "$user/ca.crt" \
		-H "Authorization: Bearer $(<"$folder/issuer/token")" https://127.0.0.1:7680/v1/visitor
}
for bundle in /etc/pki/tls/certs/ca-bundle.crt /etc/ssl/certs/ca-certificates.crt; do
	install -D -m 644 "$folder/issuer/ca.crt" "$root$bundle"
	restart_without_keys
	eventually accepts_token || fail "lockd-web fetches no keys with the CA in $bundle"
	install -m 644 "$user/ca.crt" "$root$bundle"
	restart_without_keys
	eventually grep -q 'issuer.test.*certificate' "$folder/node-web.log" || fail "lockd-web reports no untrusted issuer"
	! accepts_token 2>/dev/null || fail "lockd-web trusts a CA that is not in $bundle"
	rm -r "${root:?}${bundle%/certs/*}"
done
echo ok
