#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh SOURCE [TREE]: builds the image with buildah, and runs it alone, from the compose file and from the Kubernetes
# manifests. TREE is a minimal Debian 12 root for the base image; without it, debootstrap creates one.
set -u
. "$(dirname "$0")/../harness/unknown_commands.bash"
source=$(realpath "${1:?usage: run.sh SOURCE [TREE]}") tree=${2:-} work=${3:-}
have() { for program; do command -v "$program" >/dev/null || return; done; }
fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$work/output" >&2
	exit 1
}

if [ -z "$work" ]; then
	[ "$(id -u)" -eq 0 ] && have buildah debootstrap dnsmasq ip node openssl python3 &&
		/usr/bin/python3 -c 'import redis' && unshare --net --mount true || {
		echo "skipped: needs root, network namespaces, buildah, debootstrap, dnsmasq, ip, node, openssl and python3-redis"
		exit 77
	}
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	# When these namespaces are destroyed, every process and mount of the test goes with them.
	unshare --mount --pid --fork --kill-child --mount-proc "$0" "$source" "$tree" "$work"
	exit
fi

kubernetes=(kube-apiserver kube-controller-manager kubectl etcd)
if ! have docker-compose "${kubernetes[@]}" && have micromamba; then
	micromamba create --yes --prefix "$work/tools" --override-channels --channel conda-forge \
		kubernetes-server kubernetes-client etcd docker-compose >"$work/output" 2>&1 || fail "micromamba"
	PATH=$work/tools/bin:$PATH
fi
checks=(image)
if have docker-compose; then
	checks+=(compose)
else
	echo "skipped: the compose file, which needs docker-compose or micromamba"
fi
if have "${kubernetes[@]}"; then
	checks+=(kubernetes)
else
	echo "skipped: the Kubernetes manifests, which need ${kubernetes[*]}, or micromamba"
fi

if [ -z "$tree" ]; then
	tree=$work/tree
	debootstrap --variant=minbase bookworm "$tree" >"$work/output" 2>&1 || fail "debootstrap"
	rm -f "$tree"/var/cache/apt/archives/*.deb
fi
buildah() { TMPDIR=$work command buildah --root "$work/storage" --runroot "$work/run" "$@"; }
{
	base=$(buildah from scratch) && buildah add "$base" "$tree" / && buildah commit --rm "$base" base &&
		buildah build --isolation chroot --pull-never --build-arg BASE=localhost/base \
			--build-arg COMMIT=0123abc --tag lockd --file "$source/containers/Containerfile" "$source" &&
		buildah inspect --type image lockd >"$work/image.json" &&
		root=$(buildah mount "$(buildah from --pull-never lockd)")
} >"$work/output" 2>&1 || fail "the image cannot be built"
buildah images

# `ip netns` keeps its files in /run.
mount -t tmpfs tmpfs /run || exit 1
unshare --net python3 -B "$source/tests/containers/main.py" "$work" "$root" "$source/containers" "${checks[@]}" || exit 1
echo ok
