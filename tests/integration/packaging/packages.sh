#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# packages.sh SOURCE [TREE]: builds the Debian packages and tests them in a clean Debian 12 container: install, start,
# edit the configuration, upgrade, purge. TREE is the root directory of such a system and is not modified; without it,
# debootstrap creates one. DEBS may name a directory with packages that are already built.
set -u
source=$(realpath "$1") tree=${2:-} work=${3:-}
if [ -z "$work" ]; then
	[ "$(id -u)" -eq 0 ] && command -v systemd-nspawn debootstrap lintian >/dev/null || {
		echo "skipped: needs root, systemd-nspawn, debootstrap and lintian"
		exit 77
	}
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	[ -n "${DEBS:-}" ] || "$source/scripts/debian.sh" >/dev/null || exit 1
	unshare --mount --pid --fork --kill-child --mount-proc "$0" "$source" "$tree" "$work"
	exit
fi
root=$work/system/root debs=${DEBS:-$source/build/debian}
fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$work/log" "$root/story.log" >&2 2>/dev/null
	exit 1
}
lintian --allow-root --fail-on error "$debs"/*.deb >"$work/log" 2>&1 || fail "lintian"

mkdir "$work/system" && mount -t tmpfs tmpfs "$work/system" && mkdir "$work/system/"{tree,upper,work,root} || exit 1
if [ -z "$tree" ]; then
	tree=$work/system/tree
	debootstrap --variant=minbase --include=systemd-sysv,dbus bookworm "$tree" >"$work/log" 2>&1 || fail "debootstrap"
fi
mount -t overlay -o "lowerdir=$tree,upperdir=$work/system/upper,workdir=$work/system/work" overlay "$root" || fail "no layer"
mkdir "$root/debs"
cp "$debs"/*.deb "$source/examples/lock.c" "$root/debs"
rm -f "$root"/debs/*-dbgsym_*
"$source/tests/integration/manual/procedures.py" extract "$root/debs" "$source/docs/OPERATIONS.md" || exit 1
cp /etc/resolv.conf "$root/etc"
inside() { chroot "$root" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive "$@" >"$work/log" 2>&1; }
inside apt-get update -q && inside sh -c 'apt-get install -q -y --no-install-recommends gcc libc6-dev pkg-config /debs/*.deb' || fail "the installation"
[ -s "$root/usr/share/zsh/vendor-completions/_lockctl" ] || fail "no zsh completion in vendor-completions"
version=$(cmake -P "$source/cmake/BuildVersion.cmake")
inside lockd --version && grep -qxF "lockd $version" "$work/log" || fail "the packaged lockd does not report $version"
[ ! -e "$root/etc/systemd/system/multi-user.target.wants/lockd.service" ] || fail "the service was enabled unasked"

cat >"$root/story" <<'END'
#!/bin/bash
set -ex
pid() { systemctl show --property=MainPID --value lockd; }
# `set -e` overlooks a line that begins with "!", but not a function that fails.
not() { ! "$@"; }
not systemctl is-active lockd
# The service is node 3 of three.
printf 'peer = %s\n' '1 127.0.0.1:7611 127.0.0.1:7610' '2 127.0.0.1:7621 127.0.0.1:7620' \
	'3 127.0.0.1:7601 127.0.0.1:7600' >>/etc/lockd/lockd.conf
echo 'node = 3' >>/etc/lockd/lockd.conf
start_peer() { systemd-run --unit "peer$1" lockd --config /etc/lockd/lockd.conf --node "$1" --data "/srv/$1"; }
start_peer 1
start_peer 2
systemctl enable --now lockd
systemctl reload lockd
lockctl lock jobs/nightly --wait 20s -- echo "my turn"
LOCKD_ENDPOINTS=/run/lockd/socket lockctl lock jobs/nightly -- true
lockctl dev -- lockctl lock jobs/nightly -- true
cd /debs
cc lock.c -o lock $(pkg-config --cflags --libs lockd)
./lock
python3 -c 'import lockd
assert not lockd.__version__.endswith("unknown")
with lockd.Client() as client, client.session() as session, session.acquire("a") as lock:
    print("token", lock.token)'

# Who may act is a secret of the service, which reads it again when asked.
visitor() {
	printf 'visitor = maria %s\n' "$1" >/etc/lockd/visitors
	chown root:lockd-web /etc/lockd/visitors
	chmod 640 /etc/lockd/visitors
}
knows() {
	python3 -c 'import sys, urllib.request as web
web.urlopen(web.Request("http://127.0.0.1:7680/v1/visitor", headers={"Authorization": "Bearer " + sys.argv[1]}), timeout=5)' "$1"
}
soon() { for _ in {1..50}; do "$@" 2>/dev/null && return; sleep 0.1; done; "$@"; }
not systemctl is-active lockd-web
visitor 0123456789abcdef
echo 'OPTIONS="--visitors /etc/lockd/visitors"' >/etc/default/lockd-web
systemctl enable --now lockd-web
soon knows 0123456789abcdef
[ "$(stat -L -c '%U %a' /var/lib/lockd-web)" = 'lockd-web 700' ]
visitor fedcba9876543210
systemctl reload lockd-web
soon knows fedcba9876543210
not knows 0123456789abcdef

redis_locks() (
	exec 3<>/dev/tcp/127.0.0.1/7379 || exit
	printf 'AUTH %s\r\nSET %s value NX PX 5000\r\nQUIT\r\n' "$1" "$RANDOM$1" >&3
	[ "$(grep -c '^+OK' <&3)" = 3 ]
)
not systemctl is-active lockd-redis
chgrp lockd-redis /etc/lockd/visitors
cp /etc/default/lockd-web /etc/default/lockd-redis
systemctl enable --now lockd-redis
soon redis_locks fedcba9876543210
not redis_locks 0123456789abcdef
systemctl stop lockd-web # It can no longer read the file.

# The upgrade of OPERATIONS restarts the node only when the others have a quorum, and keeps its configuration and data.
echo 'log-level = debug' >>/etc/lockd/lockd.conf
lockctl lock kept --once-per 10h -- true
token=$(lockctl lease acquire held --ttl 1h)
before=$(pid)
mkdir next
for package in lockd lockctl lockd-web lockd-redis; do
	dpkg-deb --raw-extract "$package"_*.deb $package
	sed -i '/^Version: /s/$/.1/' $package/DEBIAN/control
	[ $package != lockd ] || echo '# of the next version' >>lockd/etc/lockd/lockd.conf
	dpkg-deb -Znone --build $package next
done
echo 'listen-client = 0.0.0.0:7600' >>/etc/lockd/lockd.conf
not env -C next bash /debs/OPERATIONS/Upgrade.1 >refusal 2>&1
grep '^    tls = off' refusal
sed -i '/^listen-client/d' /etc/lockd/lockd.conf
env -C next bash /debs/OPERATIONS/Upgrade.1
lockctl health --wait 1m
systemctl stop peer1
bash OPERATIONS/Upgrade.2 &
until grep -qsa 'can-sto[p]' /proc/[0-9]*/cmdline; do kill -0 $!; sleep 0.1; done
sleep 2
[ "$(pid)" -eq "$before" ]
start_peer 1
wait $!
[ "$(pid)" -ne "$before" ]
bash -e OPERATIONS/Upgrade.4
lockctl lease renew held "$token"
not systemctl is-active lockd-web
grep -qx 'log-level = debug' /etc/lockd/lockd.conf
status=0
lockctl lock kept --once-per 10h --wait 20s -- false || status=$?
[ "$status" -eq 75 ]

# An upgrade does not start a node that was stopped, for example for a restore.
systemctl stop lockd peer1 peer2
dpkg --install next/lockd_*.deb
not systemctl is-active lockd
chgrp lockd-web /etc/lockd/visitors
systemctl start lockd lockd-web
soon knows fedcba9876543210
rm /etc/lockd/visitors

dpkg --purge lockd 2>&1 | grep 'data stays in /var/lib/lockd'
not grep -qsx lockd /proc/[0-9]*/comm
[ ! -e /etc/lockd ]
[ -n "$(ls /var/lib/lockd/)" ]
dpkg --purge lockctl lockd-web lockd-redis python3-lockd liblockd-dev liblockd0
not grep -qsxE 'lockd-(web|redis)' /proc/[0-9]*/comm
left=$(find / -xdev \( -path /debs -o -path /proc -o -path /sys -o -path '/var/lib/*lockd' -o -path /var/log \) -prune -o \( -name '*lockctl*' -o -name 'lockd*' -o -name 'liblockd*' \) -print)
[ -z "$left" ]
END
chmod +x "$root/story"
cat >"$root/etc/systemd/system/story.service" <<'END'
[Service]
Type=oneshot
ExecStart=/bin/sh -c '/story >/story.log 2>&1 && touch /well; journalctl --no-pager -n 20 -u lockd -u lockd-web -u lockd-redis >>/story.log; systemctl poweroff --force'
END
printf '[Unit]\nRequires=story.service\nAfter=story.service\n' >"$root/etc/systemd/system/story.target"
timeout -k 5 300 systemd-nspawn --quiet --register=no --keep-unit --directory="$root" --private-network --boot --console=pipe \
	systemd.unit=story.target </dev/null >"$work/log" 2>&1
[ -e "$root/well" ] || fail "under systemd"
echo ok
