#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# debian.sh RELEASE [--all | CTEST ARGUMENT...]: follows the README in a bare Debian system, as a user with sudo and
# micromamba. Installs the toolchain, runs the demo and the quick tests, installs lockd, and takes a lock outside the
# checkout. With --all, the other tests run too. CTest arguments select tests instead.
#   DEBIAN_MIRROR   the mirror; the default is the one that this host's apt uses
#   DEBIAN_ROOT     a directory in which the system is kept for the next run; the default is a temporary one
set -euo pipefail
release=${1:?usage: debian.sh RELEASE [--all | CTEST ARGUMENT...]}
shift
here=$(dirname "$(realpath "$0")")
source=$here/../..
# shellcheck source=tests/integration/harness/micromamba.bash
. "$here/../integration/harness/micromamba.bash"
if [ "$(id -u)" -ne 0 ] || ! hash debootstrap micromamba; then
	echo "skipped: needs root, debootstrap and micromamba"
	exit 77
fi
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$(realpath -m "${DEBIAN_ROOT:-$work/root}")
# All mounts and processes end with these namespaces.
isolated() { unshare --mount --pid --fork --kill-child --mount-proc "$@"; }

if [ ! -e "$root/etc/debian_version" ]; then
	# shellcheck disable=SC2016 # apt expands the field.
	mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
	isolated debootstrap --variant=minbase --include=sudo "$release" "$root" ${mirror:+"$mirror"} >"$work/log" 2>&1 || {
		tail "$work/log" >&2
		echo "FAILED: debootstrap; set DEBIAN_MIRROR to use another mirror" >&2
		exit 1
	}
fi
grep -qx "VERSION_CODENAME=$release" "$root/usr/lib/os-release" || {
	echo "$0: $root is not Debian $release; set DEBIAN_ROOT to another directory" >&2
	exit 64
}
if [ ! -e "$root/home/tester" ]; then
	chroot "$root" useradd --create-home --shell /bin/bash tester
	echo 'tester ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/tester"
	echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
	chroot "$root" find /etc -type l >"$root/home/tester/enabled-before"
	git clone --quiet --no-hardlinks "$source" "$root/home/tester/lockd"
fi
cp /etc/resolv.conf /etc/hosts "$root/etc"
copy_micromamba "$root"
# npm uses this host's registry and trusts this host's certificate authorities, as a proxy may require.
echo cafile=/etc/conda/ca.crt >"$root/home/tester/.npmrc"
! command -v npm >/dev/null || echo "registry=$(npm config get registry)" >>"$root/home/tester/.npmrc"
git -C "$source" ls-files -z --cached --others --exclude-standard |
	tar -C "$source" -c --null --ignore-failed-read -T - | tar -C "$root/home/tester/lockd" -x
chroot "$root" chown -R tester: /home/tester

# Unlike chroot, pivot_root allows the tests to create user namespaces.
# shellcheck disable=SC2016 # The inner shell expands its arguments.
isolated bash -ec '
	mount --bind "$0" "$0"
	cd "$0"
	mount -t proc proc proc
	mount --rbind /sys sys
	mount --rbind /dev dev
	mount -t tmpfs tmpfs dev/shm
	pivot_root . mnt
	hash -r
	umount --lazy /mnt
	cd /home/tester/lockd
	setpriv --reuid tester --regid tester --init-groups --reset-env tests/platforms/readme_steps.sh "$@"
	exit' "$root" "$@"
