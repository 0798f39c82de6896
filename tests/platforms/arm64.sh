#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# arm64.sh BUILD: cross-compiles every target for ARM64 in BUILD/arm64, with warnings as errors, and runs unit tests
# under qemu-user. Nodes of both architectures then exchange snapshots, a data directory and backups. BUILD is a finished
# build for x86-64. The emulator keeps this host's memory ordering, so it cannot reveal a missing barrier.
# shellcheck source-path=tests/released
. "$(dirname "$0")/../released/state.bash"
native=$(realpath "${1:?usage: arm64.sh BUILD}") source=$(realpath "$(dirname "$0")/../..")
# Clang compiles. Debian's cross GCC is too old for that, and supplies only the linker and the runtime libraries.
for program in apt-get clang-22 aarch64-linux-gnu-{gcc,g++} qemu-aarch64; do
	command -v "$program" >/dev/null || skip "needs $program; see scripts/packages.sh search"
done
cluster_begin "$native" 3
work=$native/arm64
sysroot=$work/sysroot cross=$work/build emulated=$folder/emulated

# Unpacks Debian's libraries without changing this host's package database.
make_sysroot() {
	local apt=(apt-get -qq -y -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "Dir::State=$folder/apt"
		-o "Dir::State::status=$folder/apt/status" -o "Dir::Cache=$folder/apt") file libraries
	mapfile -t libraries < <(sed -n '/^packages=(/,/^)/p' "$source/scripts/packages.sh" | grep -oE '[a-z0-9.-]+-dev')
	mkdir -p "$folder"/apt/{lists,archives}/partial "$folder/sysroot" "$work"
	touch "$folder/apt/status"
	expect_exit 0 "${apt[@]}" update
	expect_exit 0 "${apt[@]}" install --download-only --no-install-recommends "${libraries[@]}" libstdc++6
	for file in "$folder"/apt/archives/*.deb; do expect_exit 0 dpkg-deb --extract "$file" "$folder/sysroot"; done
	[ -e "$folder/sysroot/lib" ] || ln -s usr/lib "$folder/sysroot/lib"
	while read -r file; do
		ln -sfnr "$folder/sysroot$(readlink "$file")" "$file"
	done < <(find "$folder/sysroot" -lname '/*')
	mv "$folder/sysroot" "$sysroot"
}

[ -d "$sysroot" ] || make_sysroot
export QEMU_LD_PREFIX=$sysroot PKG_CONFIG_SYSROOT_DIR=$sysroot
export PKG_CONFIG_LIBDIR=$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig:$sysroot/usr/share/pkgconfig
expect_exit 0 cmake -S "$source" --preset dev -B "$cross" -DLOCKD_WERROR=ON -DCMAKE_SYSTEM_NAME=Linux \
	-DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_C_COMPILER=clang-22 -DCMAKE_CXX_COMPILER=clang++-22 \
	-DCMAKE_{C,CXX,ASM}_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_{C,CXX}_COMPILER_EXTERNAL_TOOLCHAIN=/usr \
	-DCMAKE_SYSROOT="$sysroot" -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64
expect_exit 0 cmake --build "$cross" --target all tests

# The omitted tests execute programs, fork with threads or measure their own process, which the emulator cannot do.
ctest --test-dir "$cross" -j "$(nproc)" --output-on-failure --no-tests=error -R '^unit\.' \
	-E '^unit\.(cli-|client-fork|io-process)|-(secured|inherited)$' || fail "the unit tests"

for program in lockd/lockd cli/lockctl; do
	mkdir -p "$emulated/${program%/*}"
	printf '#!/usr/bin/env bash\nexec qemu-aarch64 %q "$@"\n' "$cross/$program" >"$emulated/$program"
	chmod +x "$emulated/$program"
done
flags=(--groups 3 --checkpoint-log-entries 16 --trailing-log-entries 4)
use_release "$latest_release" # selects the kinds of state

# exchange WRITER READER: two nodes of one build create the state, and the other build receives it.
exchange() {
	local i g before
	old=$1 bin=$2
	peers_are 1 2 3
	endpoints_are 1 2 3
	for i in 1 2; do old_node_start $i "${flags[@]}"; done
	node_start 3 "${flags[@]}"
	eventually lockctl health || fail "the cluster does not start"
	node_kill 3
	populate
	for i in {1..12}; do expect_exit 0 old_lockctl lock 'filler/{g1}' 'filler/{g2}' 'filler/{g3}' -- true; done

	node_start 3 "${flags[@]}"
	eventually grep -q event=snapshot-installed "$folder/node3.log" || fail "node 3 receives no snapshot"
	eventually states_agree 3 || fail "the states differ"
	eventually lockctl cluster transfer 3 || fail "node 3 does not become the leader"
	expect_populated
	eventually old_lockctl backup "$folder/backup" --node 1 || fail "no backup"

	node_kill 1
	node_start 1 "${flags[@]}"
	eventually states_agree 3 || fail "the data directory has another state on the other architecture"
	lockctl status --json | jq -e 'all(.nodes[]; .repairs == 0)' >/dev/null || fail "a data directory was replaced"
	before=$(token_of moved-lease)
	cluster_kill_all
	rm -r "$folder"/node*

	peers_are 1
	endpoints_are 1
	expect_exit 0 "$bin/lockd/lockd" restore "$folder/backup" --data "$folder/node1" --node 1 --yes \
		--listen-peer "127.0.0.1:${peer_port[1]}" --listen-client "127.0.0.1:${client_port[1]}"
	node_start 1
	eventually lockctl cluster resume --yes || fail "cannot end the waiting period"
	for g in 1 2 3; do in_cooldown "cooldown/{g$g}" || fail "the backup has lost a cooldown"; done
	expect_exit 0 lockctl lease acquire moved-lease --wait $patience
	[ "$(<"$folder/out")" -gt "$before" ] || fail "the fencing token has not increased"
	node_kill 1
	node_pid=()
	rm -r "$folder"/{node*,backup}
}
exchange "$native" "$emulated"
exchange "$emulated" "$native"
echo ok
