#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# packages_script.sh: tests scripts/packages.sh on a system without apt, its check of the toolchain, and its waiting
# for apt's lock. The script runs with a PATH that contains neither the real apt nor the real dpkg.
. "$(dirname "$0")/../integration/harness/test.bash"
scripts=$(realpath "$(dirname "$0")/../../scripts")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
mkdir "$folder/bin"
ln -s /usr/bin/* "$folder/bin"
rm -f "$folder"/bin/{dpkg*,apt*,sudo}
# use PROGRAM...: takes these from the real PATH, because /usr/bin may lack them or have older ones.
use() { for program; do ln -sf "$(command -v "$program")" "$folder/bin/$program"; done; }
use cc cmake
without_apt() { PATH=$folder/bin "$@"; }
# stub NAME SCRIPT
stub() { rm -f "$folder/bin/$1" && printf '#!/bin/sh\n%s\n' "$2" >"$folder/bin/$1" && chmod +x "$folder/bin/$1"; }

# If Debian's packages are installed, the script finds their contents.
if dpkg-query -W libsurefire-java >/dev/null 2>&1; then
	use node npm python3
	expect_exit 0 without_apt "$scripts/packages.sh" all
	stub node 'echo v24.11.0'
	expect_exit 77 without_apt "$scripts/packages.sh" all
	expect_text "$folder/err" 'needs Node.js 26 or later, but PATH has 24.11.0;'
else
	echo "skipped: finding the packages of the full tier, which are not installed"
fi
expect_exit 0 without_apt "$scripts/packages.sh" build

# Versions are compared as numbers. CMake checks a compiler that CC names.
for version in 4.4.0 4.10.1; do
	stub cmake "echo cmake version $version"
	expect_exit 0 without_apt "$scripts/packages.sh" build
done
stub cc '[ "$1" != -dumpfullversion ] || echo 9.5.0'
CC='' expect_exit 77 without_apt "$scripts/packages.sh" build
expect_text "$folder/err" 'needs GCC 16 or later, but PATH has 9.5.0; scripts/toolchain.sh'
CC=cc expect_exit 0 without_apt "$scripts/packages.sh" build
use cc
stub cmake 'echo cmake version 4.3.9'
expect_exit 77 without_apt "$scripts/packages.sh" build
expect_text "$folder/err" 'needs CMake 4.4 or later, but PATH has 4.3.9;'
rm "$folder/bin/cmake"
expect_exit 77 without_apt "$scripts/packages.sh" build
expect_text "$folder/err" 'needs CMake 4.4 or later, but PATH has none;'

# scripts/toolchain.sh needs micromamba, and keeps a program that it has not installed.
rm -f "$folder/bin/micromamba"
expect_exit 77 without_apt "$scripts/toolchain.sh" "$folder/toolchain"
expect_text "$folder/err" 'micromamba is not on PATH'
stub micromamba 'exit 1'
expect_exit 73 without_apt "$scripts/toolchain.sh" "$folder"
expect_text "$folder/err" '/bin/cc already exists'

rm "$folder/bin/scdoc"
stub pkg-config "[ \"\$2\" != jansson ] && exec $(command -v pkg-config) \"\$@\""
expect_exit 77 without_apt "$scripts/packages.sh" build
expect_text "$folder/err" '^  program scdoc \(Debian: scdoc\)$'
expect_text "$folder/err" '^  pkg-config module jansson \(Debian: libjansson-dev\)$'
[ "$(wc -l <"$folder/err")" -eq 3 ] || fail "more is listed than is missing: $(cat "$folder/err")"

# A renamed package counts as installed, so nothing calls apt.
stub sudo 'exec "$@"'
stub apt-get "touch '$folder/called'; exit 100"
stub dpkg-query 'echo "installed libnew1t64 libother (= 1), libnew1 (= 1)"'
call() { without_apt bash -c '. "$0/apt.bash"; "$@"' "$scripts" "$@"; }
expect_exit 0 call install_packages libnew1
[ ! -e "$folder/called" ] || fail "apt was called for an installed package"

# apt is retried while it is locked, but not after other failures.
stub apt-get "[ -e '$folder/called' ] && exit; touch '$folder/called'
echo 'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt)' >&2; exit 100"
expect_exit 0 call apt_get update
expect_text "$folder/out" "^waiting for apt's lock: .*process 7"
stub apt-get 'echo "E: Unable to locate package" >&2; exit 100'
expect_exit 1 call apt_get install absent
expect_text "$folder/err" 'Unable to locate package'
echo ok
