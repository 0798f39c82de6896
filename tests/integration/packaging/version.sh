#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# version.sh BUILD SOURCE: checks that all programs and `lockctl status` report the same version. The version includes
# the commit, also in a Git archive; without Git, it is only the release number.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
source=$2
cluster_begin "$1" 1
release=$(sed -n 's/^project(lockd VERSION \([0-9.]*\).*/\1/p' "$source/CMakeLists.txt")

version=$("$bin/lockd/lockd" --version)
version=${version#lockd }
[[ $version =~ ^"$release"(\+g[0-9a-f]{7})?$ ]] || fail "lockd reports version $version in release $release"
for program in cli/lockctl web/lockd-web gateways/redis/lockd-redis; do
	[ "$("$bin/$program" --version)" = "${program##*/} $version" ] || fail "$program does not report $version"
done
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
expect_exit 0 "$bin/cli/lockctl" status --output version
grep -qxF "$version" "$folder/out" || fail "status does not show $version: $(cat "$folder/out")"

# A small project with the real CMake modules, inside the repository of another project.
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.org
tree=$folder/outer/lockd
mkdir -p "$tree" "$folder/exported"
cp -R "$source/cmake" "$source/.gitattributes" "$tree"
echo '$Format:%H$' >"$tree/cmake/commit.txt"
cat >"$tree/CMakeLists.txt" <<'END'
cmake_minimum_required(VERSION 4.4)
project(lockd VERSION 1.2.3 LANGUAGES C)
include(cmake/Version.cmake)
add_executable(program main.c)
target_link_libraries(program PRIVATE version)
END
printf '#include <lockd_version.h>\n#include <stdio.h>\nint main(void) { puts(LOCKD_VERSION); }\n' >"$tree/main.c"

commit_in() {
	git -C "$1" init -q && git -C "$1" add . && git -C "$1" commit -q --allow-empty -m test || fail "cannot commit"
	commit=$(git -C "$1" rev-parse HEAD | cut -c 1-7)
}
# expect_build VERSION COUNT: a build compiles COUNT files, and the program then prints VERSION.
expect_build() {
	expect_exit 0 cmake --build "$folder/build"
	[ "$(grep -c 'Building C' "$folder/out")" = "$2" ] || fail "expected $2 compilations: $(cat "$folder/out")"
	[ "$("$folder/build/program")" = "$1" ] || fail "version $("$folder/build/program") instead of $1"
}
commit_in "$folder/outer"
expect_exit 0 cmake -S "$tree" -B "$folder/build" -G Ninja
expect_build 1.2.3 1
for _ in 1 2; do
	commit_in "$tree"
	expect_build "1.2.3+g$commit" 1
	expect_build "1.2.3+g$commit" 0
done

git -C "$tree" archive HEAD | tar -x -C "$folder/exported"
[ "$(cmake -P "$folder/exported/cmake/BuildVersion.cmake")" = "1.2.3+g$commit" ] || fail "the archive lacks the commit"
cmake=$(command -v cmake)
[ "$(PATH=/nonexistent "$cmake" -P "$tree/cmake/BuildVersion.cmake")" = 1.2.3 ] || fail "the version needs git"
echo ok
