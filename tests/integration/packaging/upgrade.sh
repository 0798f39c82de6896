#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh DIST archive|debian: follows the manual to install the previous release, upgrade two hosts to the files of
# DIST, downgrade them, upgrade all and uninstall. Hosts 1 to 3 form the cluster of SETUP on Debian 12 under systemd,
# and host 4 is the machine of the administrator and of a program that holds a lock throughout.
#   PREVIOUS_DIST   a directory with the previous release's files; by default, its own scripts build them from Git history
#   UPGRADE_IMAGE   a directory in which the root directory is kept for the next run; the default is a temporary one
# shellcheck disable=SC2016 # The hosts' shells expand the commands.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
[[ $# = 2 && $2 =~ ^(archive|debian)$ ]] || fail "usage: upgrade.sh DIST archive|debian"
dist=$(realpath "$1") kind=$2 source=$(realpath "$(dirname "$0")/../../..")
if [ "$(id -u)" -ne 0 ] || ! command -v debootstrap >/dev/null; then
	echo "skipped: needs root and debootstrap"
	exit 77
fi

# The previous release is the last one in COMPATIBILITY's table whose commit is not the current one.
commit=$(sed -nE 's/^\| [0-9.]+ \| ([0-9a-f]{7,}) \|.*/\1/p' "$source/docs/COMPATIBILITY.md" |
	awk -v head="$(git -C "$source" rev-parse HEAD)" 'index(head, $1) != 1' | tail -n 1)
git -C "$source" cat-file -e "$commit^{commit}" || { echo "skipped: the Git history lacks $commit"; exit 77; }

build_previous() {
	expect_exit 0 git clone --shared --no-checkout "$source" "$folder/source"
	expect_exit 0 git -C "$folder/source" checkout "$commit"
	# dpkg-shlibdeps must find Debian's libgcc_s before that of a toolchain.
	expect_exit 0 env LD_LIBRARY_PATH="/lib/$(cc -print-multiarch)" "$folder/source/scripts/$kind.sh" "$PREVIOUS_DIST"
}

# The hosts cannot reach a mirror, so the image has the libraries on which the Debian packages depend.
create_image() {
	local needed
	needed=$(for deb in "$dist"/*.deb; do dpkg-deb --field "$deb" Depends; done | tr , '\n' | grep -vE 'lock(d|ctl)|^$' | paste -s -d ,)
	expect_exit 0 unshare --mount debootstrap --variant=minbase bookworm "$UPGRADE_IMAGE"
	expect_exit 0 unshare --mount --pid --fork --kill-child --root "$UPGRADE_IMAGE" --mount-proc \
		env DEBIAN_FRONTEND=noninteractive apt-get -q -y -o Dpkg::Options::=--force-unsafe-io --no-install-recommends \
		satisfy "systemd-sysv, dbus, sudo, openssh-server, curl, $needed"
	echo 'APT::Get::Assume-Yes "true";' >"$UPGRADE_IMAGE/etc/apt/apt.conf.d/yes"
	rm -r "$UPGRADE_IMAGE"/var/lib/apt/lists/*
}

if [ -z "${PREVIOUS_DIST:-}" ] || [ ! -e "${UPGRADE_IMAGE:-}/etc/apt/apt.conf.d/yes" ]; then
	folder=$(mktemp -d)
	trap 'rm -rf --one-file-system "$folder"' EXIT
	export UPGRADE_IMAGE=${UPGRADE_IMAGE:-$folder/image}
	[ -e "$UPGRADE_IMAGE/etc/apt/apt.conf.d/yes" ] || create_image
	[ -n "${PREVIOUS_DIST:-}" ] || { export PREVIOUS_DIST=$folder/previous && build_previous; }
	"$0" "$dist" "$kind"
	exit
fi
host_image=$UPGRADE_IMAGE
hosts_begin "$dist" "$kind"
out=$work/out

fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$out" >&2
	here 1 journalctl --no-pager --output cat -n 15 -u 'lockd*' >&2
	exit 1
}
# on HOST COMMAND...: runs the command in root's home directory.
on() { here "$1" env -C /root "${@:2}" >"$out" 2>&1 </dev/null || fail "'${*:2}' fails on host $1"; }
printed() { grep -qE -- "$1" "$out" || fail "the output lacks '$1'"; }
# follow HOST BLOCK [DIRECTORY]: runs a code block of the manual, with the host's node in place of node 3.
follow() {
	[ -s "$work/shared/blocks/$2" ] || fail "the manual has no block $2"
	on "$1" env -C "${3:-/root}" SUDO_EDITOR=true bash -e -c "$(sed "s/--can-stop 3/--can-stop $1/" "$work/shared/blocks/$2")"
}
as_app() { on 4 bash -ec 'cd app; . ./client.env; '"$1"; }
install_loop() { on 4 bash -ec "$(sed -n '/^for /,/^done/p' "$work/shared/blocks/SETUP/Create the cluster.1")"; }

# stage NAME DIRECTORY: makes a release's files available as /shared/NAME, and records its version and its files.
declare -A version
stage() {
	local deb tree=$work/$1
	mkdir "$work/shared/$1" "$tree"
	if [ "$kind" = archive ]; then
		cp "$2"/lockd-*-linux-*.tar.gz "$work/shared/$1" && tar -x -f "$work/shared/$1"/* -C "$tree" --strip-components=1
	else
		cp "$2"/*.deb "$work/shared/$1" && for deb in "$2"/lockd_*.deb; do dpkg-deb -x "$deb" "$tree"; done
	fi || fail "cannot unpack the files of $2"
	version[$1]=$("$(find "$tree" -path '*/sbin/lockd')" --version | cut -d ' ' -f 2)
	[ -n "${version[$1]}" ] || fail "the lockd of $2 does not run"
}

# runs RELEASE: every node and gateway runs that release, no host has another library, and the users' data is unchanged.
runs() {
	local i next
	follow 1 OPERATIONS/Upgrade.4
	[ "$(grep -cF "${version[$1]}" "$out")" = 3 ] || fail "not all nodes run ${version[$1]}"
	for i in 1 2 3; do
		on $i sh -c 'ldconfig && find /usr/lib /usr/local/lib -name "liblockd*.so.*" -type f'
		[ "$(wc -l <"$out")" = 2 ] && [ "$(grep -c "\.so\.${version[$1]%+*}\$" "$out")" = 2 ] ||
			fail "host $i has other libraries than those of ${version[$1]}"
		on $i grep -x 'log-level = debug' "$etc/lockd/lockd.conf"
		as_app 'curl -sSf --retry 30 --retry-delay 1 --retry-all-errors --cacert ca.crt \
			-H "Authorization: Bearer $LOCKD_BEARER_TOKEN" https://n'$i'.example:7680/v1/locks'
		printed '"holder"'
	done
	kill -0 "$holder" || fail "the holder has lost its lock"
	on 4 lockctl lease renew leased "$lease_token"
	on 4 lockctl rule ls --json
	jq -c '.rules[] | del(.recursive, .log | select(not))' "$out" | cmp -s - "$work/rules" || fail "the access rules have changed"
	on 4 lockctl lock counter --quiet -- printenv LOCKD_TOKEN
	next=$(<"$out")
	[ "$next" -gt "$token" ] || fail "the fencing token $next follows $token"
	token=$next
}

# change_to RELEASE APT_BLOCK HOST...
change_to() {
	local i gateway
	for i in "${@:3}"; do
		if [ "$kind" = archive ]; then
			follow "$i" "INSTALL/The binary archive.1" "/shared/$1"
		else
			follow "$i" "$2" "/shared/$1"
		fi
		follow "$i" OPERATIONS/Upgrade.2
		follow "$i" OPERATIONS/Upgrade.3
		for gateway in lockd-web lockd-redis; do
			grep -qxF "$gateway ${version[$1]}" "$out" || fail "$gateway of host $i does not run ${version[$1]}"
		done
	done
}

touch "$out"
"$source/tests/integration/manual/procedures.py" extract "$work/shared/blocks" "$source"/docs/{INSTALL,SETUP,OPERATIONS}.md
git -C "$source" show "$commit:docs/SETUP.md" >"$work/PREVIOUS_SETUP.md"
"$source/tests/integration/manual/procedures.py" extract "$work/shared/blocks" "$work/PREVIOUS_SETUP.md"
stage old "$PREVIOUS_DIST"
stage new "$dist"
[ "${version[old]}" != "${version[new]}" ] || fail "both releases are ${version[new]}"
ssh_prepare
for i in 1 2 3 4; do
	host_create $i
	printf '%s\n' "127.0.0.1 localhost host$i" "10.0.0."{"1 n1","2 n2","3 n3","4 app"}.example >"$work/$i/root/etc/hosts"
	cp -aT "$work/ssh" "$work/$i/root/root/.ssh"
	host_boot $i
done
for i in 1 2 3 4; do host_await $i && ssh_start $i; done
if [ "$kind" = archive ]; then
	prefix=/usr/local etc=/usr/local/etc
	install="INSTALL/The binary archive.1" uninstall="INSTALL/The binary archive.2"
else
	prefix=/usr etc=/etc
	install="INSTALL/Debian packages.1" uninstall="INSTALL/Debian packages.2"
fi

echo "Installing ${version[old]}"
for i in 1 2 3 4; do follow $i "$install" /shared/old; done
on 4 lockctl dev -- lockctl lock first -- true
follow 4 "PREVIOUS_SETUP/Create the cluster.1"
for i in 1 2 3; do on $i sh -c "echo 'log-level = debug' >>$etc/lockd/lockd.conf"; done
here 4 lockctl lock holder --ttl 30s -- sh -c 'touch /shared/held; until [ -e /shared/done ]; do sleep 0.2; done' &
holder=$!
eventually test -e "$work/shared/held" || fail "no holder"
on 4 lockctl lease acquire leased --ttl 1h
lease_token=$(<"$out") token=0
on 4 lockctl rule ls --json
printed user:app
jq -c '.rules[] | del(.recursive, .log | select(not))' "$out" >"$work/rules"
runs old

echo "Upgrading to ${version[new]}"
if [ "$kind" = debian ]; then
	for package in lockctl lockd-web lockd-redis python3-lockd; do
		! here 4 sh -c "apt-get --simulate install /shared/new/${package}_*.deb" >"$out" 2>&1 ||
			fail "$package accepts the previous liblockd0"
		printed 'Depends: liblockd0 \(>='
	done
fi
follow 4 "OPERATIONS/Back up.1"
change_to new OPERATIONS/Upgrade.1 1 2

echo "Downgrading before the last host raises the state machine version"
change_to old OPERATIONS/Downgrade.1 1 2
runs old

echo "Upgrading again"
change_to new OPERATIONS/Upgrade.1 1 2 3
runs new
on 1 grep -q '^#* Upgrading' "$prefix/share/doc/lockd/CHANGELOG.md"
[ "$kind" = archive ] || on 1 test -s /usr/share/doc/liblockd0/CHANGELOG.md

echo "Using the settings of ${version[new]}"
follow 4 "$install" /shared/new
on 4 lockctl setup hosts --with tunnels
install_loop
for i in 1 2 3; do on $i systemctl restart lockd-web; done
on 1 grep -e --tunnels "$etc/default/lockd-web"
runs new
touch "$work/shared/done"
wait "$holder" || fail "the holder has lost its lock"

echo "Uninstalling"
# Host 2 has the previous release again. Host 3 also has files of earlier archives, whose upgrade did not delete them.
if [ "$kind" = archive ]; then
	follow 2 "$install" /shared/old
	on 3 touch /usr/local/lib/liblockd{,-tls}.so.0.7.0 /usr/local/lib/lockd/libdropped-lockd.so.1
fi
releases=('' new old new)
for i in 1 2 3; do
	follow $i "$uninstall" "/shared/${releases[i]}"
	on $i sh -c '! grep -sxE "lockd(-web|-redis)?" /proc/[0-9]*/comm'
	on $i sh -c '! find /usr /etc/systemd -path /usr/local/etc -prune -o -regex ".*/\(lib\|_\)?lock\(d\|ctl\)[^/]*" -print | grep .'
	on $i sh -c '! ldconfig -p | grep liblockd'
	on $i test -s /var/lib/lockd/raft.db
	[ "$kind" = debian ] || on $i test -s "$etc/lockd/lockd.conf"
done
echo ok
