#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh BUILD [PART...]: runs COMPOSE.md and KUBERNETES.md on real engines. BUILD provides the operator's lockctl. The
# parts are images, podman, kubernetes, identities and ipv6; the others need the first. These variables are optional:
#   TEST_FILES    a directory that keeps the downloads, the clients and the images for later runs
#   TEST_CASE     a pattern that selects scenarios of main.py
#   TEST_UPDATES  the number of rolling updates (default 10)
set -euo pipefail
build=$(realpath "${1:?usage: run.sh BUILD [PART...]}") here=$(realpath "$(dirname "$0")")
source=${here%/*/*}
shift
[ $# -gt 0 ] || set -- images podman kubernetes identities ipv6
for program in podman containerd debootstrap dpkg-scanpackages busybox go javac node micromamba; do
	command -v $program >/dev/null || {
		echo "skipped: needs $program; install micromamba and run scripts/packages.sh search"
		exit 77
	}
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
isolated() { "$here/sandbox.sh" "$(mktemp -d -p "$work")" "$@"; }
isolated true

export TEST_FILES=${TEST_FILES:-$work/files}
mkdir -p "$TEST_FILES"
cd "$TEST_FILES"
TEST_FILES=$PWD PATH=$build/cli:$PWD/tools/bin:$PATH
[ -e tools ] || micromamba create --quiet --yes --prefix "$PWD/tools" --override-channels --channel conda-forge \
	kubernetes-{server,node,client}=1.34 kubernetes-helm coredns etcd docker-compose >/dev/null
[ -e base ] || debootstrap --variant=minbase bookworm base >/dev/null
if [ ! -e packages/Packages ]; then
	rm -f base/var/cache/apt/archives/*.deb
	mkdir -p packages/partial
	apt=(apt-get -y -qq -o Dir="$PWD/base" -o Dir::State::status="$PWD/base/var/lib/dpkg/status"
		-o Dir::Cache::archives="$PWD/packages" -o APT::Sandbox::User=root)
	"${apt[@]}" update
	sed -n '/^packages=(/,/^)/{//!p}' "$source/scripts/packages.sh" |
		xargs "${apt[@]}" install --download-only --no-install-recommends python3 ca-certificates
	for file in packages/*%3a*; do mv "$file" "${file/\%3a/_}"; done
	(cd packages && dpkg-scanpackages . >Packages 2>/dev/null)
	rm -r base/var/lib/apt/lists/*
	echo 'deb [trusted=yes] http://10.77.0.1:8000 ./' >base/etc/apt/sources.list
fi
# The mirror also has a channel with the packages of the toolchain.
if [ ! -e micromamba ]; then
	CONDA_PKGS_DIRS=$work/conda "$source/scripts/toolchain.sh" "$work/toolchain" >/dev/null
	for subdirectory in $(jq -r .subdir "$work"/toolchain/lib/toolchain/*/conda-meta/*.json | sort -u); do
		channel=packages/conda-forge/$subdirectory
		mkdir -p "$channel"
		jq -s --arg subdirectory "$subdirectory" '{"packages.conda": map(select(.subdir == $subdirectory) |
			{(.fn): {name, version, build, build_number, depends, noarch, subdir, sha256, size}}) | add}' \
			"$work"/toolchain/lib/toolchain/*/conda-meta/*.json >"$channel/repodata.json"
		jq -r '.[] | keys[]' "$channel/repodata.json" | xargs -n 1 find "$work/conda" -name | xargs mv -t "$channel"
	done
	rm -r "$work"/{conda,toolchain}
	install -D -m 644 /dev/stdin base/etc/conda/.condarc <<<'channel_alias: http://10.77.0.1:8000'
	install -D -m 644 /dev/null micromamba/etc/ssl/certs/ca-certificates.crt
	install -D "$(command -v micromamba)" micromamba/bin/micromamba
fi
[ -e static ] || "$source/scripts/static-lockctl.sh" static >/dev/null
[ -e election ] || (cd "$source/examples/election" && go build -buildvcs=false -o "$TEST_FILES/election" .)
[ -e classes ] || javac -d classes "$source"/sdk/java/src/main/java/lockd/*.java "$source/examples/election/Election.java"

settings() { sysctl vm.overcommit_memory kernel.panic{,_on_oops} kernel.keys.root_max{keys,bytes} net.ipv4.ip_forward; }
before=$(settings)
for part; do
	echo "== $part"
	case $part in
	kubernetes | identities) engine=("$here/with_kubernetes.sh" 4) ;;
	ipv6) engine=("$here/with_kubernetes.sh" 6) ;;
	*) engine=("$here/with_podman.sh") ;;
	esac
	isolated "${engine[@]}" /usr/bin/python3 -B "$here/main.py" "$part"
done
diff <(echo "$before") <(settings)
echo ok
