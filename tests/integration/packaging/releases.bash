# SPDX-License-Identifier: Apache-2.0
# Sourced by tests with the arguments DIST archive|debian, which upgrade the previous release to the files of DIST.
# Their hosts run Debian 12 under systemd, and have the files of the two releases in /shared/old and /shared/new.
#   PREVIOUS_DIST   a directory with the previous release's files; by default, its own scripts build them from Git history
#   UPGRADE_IMAGE   a directory in which the root directory is kept for the next run; the default is a temporary one
# shellcheck disable=SC2034 # The variables are shared with the caller.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
[[ $# = 2 && $2 =~ ^(archive|debian)$ ]] || fail "usage: ${0##*/} DIST archive|debian"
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
# try HOST COMMAND...: runs the command in root's home directory.
try() { here "$1" env -C /root "${@:2}" >"$out" 2>&1 </dev/null; }
on() { try "$@" || fail "'${*:2}' fails on host $1"; }
printed() { grep -qE -- "$1" "$out" || fail "the output lacks '$1'"; }
# try_block HOST BLOCK [DIRECTORY]: runs a code block of the manual, with the host's node in place of node 3. Only
# hosts 1 to 3 have a cluster that keeps its quorum.
try_block() {
	local check="--can-stop $1"
	[ "$1" -le 3 ] || check=''
	[ -s "$work/shared/blocks/$2" ] || fail "the manual has no block $2"
	try "$1" env -C "${3:-/root}" SUDO_EDITOR=true bash -e -c "$(sed "s/--can-stop 3/$check/" "$work/shared/blocks/$2")"
}
follow() { try_block "$@" || fail "the block $2 fails on host $1"; }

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
stage old "$PREVIOUS_DIST"
stage new "$dist"
[ "${version[old]}" != "${version[new]}" ] || fail "both releases are ${version[new]}"
if [ "$kind" = archive ]; then
	prefix=/usr/local etc=/usr/local/etc
	install="INSTALL/The binary archive.1" uninstall="INSTALL/The binary archive.2"
else
	prefix=/usr etc=/etc
	install="INSTALL/Debian packages.1" uninstall="INSTALL/Debian packages.2"
fi
