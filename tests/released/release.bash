# SPDX-License-Identifier: Apache-2.0
# Sourced by the tests of compatibility. Each release has an archive VERSION.tar.xz, which make_fixture.sh describes.
# The data of every release is tested, but only the programs of the latest one. $old is a directory with its programs.
. "$(dirname "${BASH_SOURCE[0]}")/../integration/harness/test.bash"
released=$(realpath "$(dirname "${BASH_SOURCE[0]}")")

# The commit and the state machine version of each release. The programs of 0.1.0-2 report version 0.1.0.
declare -A releases=(
	[0.1.0]='0ae62ab 3'
	[0.1.0-2]='27a7588 8'
	[0.2.0]='026181a 10'
	[0.3.0]='3e22e30 11'
	[0.4.0]='24bc63f 12'
	[0.5.0]='2d77e8e 14'
	[0.6.0]='4e45475 14'
	[0.6.1]='ccdc816 14'
	[0.6.2]='2b40c21 14'
	[0.6.3]='bbe0093 14'
	[0.6.4]='689f492 14'
	[0.7.0]='25296fa 14'
	[0.7.1]='c19f039 14'
	[0.7.2]='a149dd8 14'
	[0.7.3]='5d52762 14'
	[0.7.4]='0468c0f 14'
	[0.8.0]='4766af9 14'
	[0.8.1]='51dbab5 14'
	[0.9.0]='40b5f75 14'
)
latest_release=$(printf '%s\n' "${!releases[@]}" | sort -V | tail -n 1)
# The state machine version of the first of these releases whose archive has a kind of data.
declare -A features=([rule_sync]=10 [group_clock]=10 [leases]=10 [lease_updates]=11 [shared_leases]=12 [switchover]=13
	[rule_timers]=14 [setup_history]=14 [revocations]=14 [successors]=14)

skip() { echo "skipped: $*"; exit 77; }

# use_release VERSION
use_release() {
	release=$1
	[ -n "${releases[$release]:-}" ] || fail "'$release' is not a release; use one of: ${!releases[*]}"
	read -r commit machine_version <<<"${releases[$release]}"
}

release_has() { [ "$machine_version" -ge "${features[$1]}" ]; }

# unpack MEMBER…: extracts these members of the release's archive into $folder.
unpack() {
	local members=("$@")
	[ "$release" != 0.1.0 ] || members=("${@/#/./}")
	tar -C "$folder" -xJf "$released/$release.tar.xz" "${members[@]}" || fail "cannot unpack $* of $release"
}

# use_programs: sets $old to the programs of the latest release.
use_programs() {
	use_release "$latest_release"
	old=$folder/old
	unpack old
	[ "$(uname -m)" = x86_64 ] || skip "the old programs are for x86-64"
	! LD_LIBRARY_PATH=$old/client-lib ldd "$old/lockd/lockd" "$old/cli/lockctl" | grep 'not found' ||
		skip "a library of Debian 12 is missing"
}

# extract_source DIRECTORY PATH…: extracts the release, or these paths of it, from Git history.
extract_source() {
	git -C "$released" cat-file -e "$commit^{commit}" 2>/dev/null || skip "the Git history lacks $commit"
	mkdir -p "$1"
	git -C "$released/../.." archive "$commit" "${@:2}" | tar -x -C "$1"
}

# build_release DIRECTORY CFLAGS TARGET…: builds the release in DIRECTORY/build.
build_release() {
	extract_source "$1"
	{
		cmake -S "$1" -B "$1/build" -G Ninja -DCMAKE_BUILD_TYPE=Debug -DCMAKE_C_FLAGS_DEBUG="$2" \
			-DCMAKE_BUILD_RPATH_USE_ORIGIN=ON && cmake --build "$1/build" -j "$(nproc)" --target "${@:3}"
	} >"$1/build.log" 2>&1 || fail "cannot build $release: $(tail -n 20 "$1/build.log")"
}

lockctl() { "$bin/cli/lockctl" "$@"; }
old_lockctl() { LD_LIBRARY_PATH=$old/client-lib "$old/cli/lockctl" "$@"; }
old_node_start() { bin=$old node_start "$@"; }
