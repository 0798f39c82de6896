#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# absolute_directories.sh BUILD SOURCE: a packager configures absolute directories outside the prefix, as Nix does. The
# files for pkg-config, CMake and systemd must name them. Nothing is compiled.
. "$(dirname "$0")/../harness/test.bash"
source=$2
folder=$(realpath "$(mktemp -d)")
trap 'rm -rf "$folder"' EXIT
build=$folder/build lib=$folder/LIBDIR

options=()
for name in BINDIR SBINDIR LIBDIR LIBEXECDIR INCLUDEDIR SYSCONFDIR; do options+=("-DCMAKE_INSTALL_$name=$folder/$name"); done
expect_exit 0 cmake -S "$source" -B "$build" -G Ninja -DLOCKD_TESTS=OFF -DCMAKE_INSTALL_PREFIX="$folder/prefix" "${options[@]}"

install -D -t "$lib/pkgconfig" "$build/client-lib/lockd.pc"
for variable in libdir includedir; do
	found=$(realpath -m "$(PKG_CONFIG_PATH=$lib/pkgconfig pkg-config --variable $variable lockd)")
	[ "$found" = "$folder/${variable^^}" ] || fail "pkg-config gives the $variable $found"
done

install -D -t "$lib/cmake/lockd" "$build/client-lib/lockd-config.cmake"
cat >"$folder/CMakeLists.txt" <<'END'
cmake_minimum_required(VERSION 4.4)
project(consumer NONE)
find_package(lockd REQUIRED)
foreach(property IMPORTED_LOCATION INTERFACE_INCLUDE_DIRECTORIES)
  get_target_property(path lockd::lockd ${property})
  cmake_path(NORMAL_PATH path)
  message(STATUS ${path})
endforeach()
END
expect_exit 0 cmake -S "$folder" -B "$folder/consumer" -G Ninja -Dlockd_DIR="$lib/cmake/lockd"
expect_text "$folder/out" "^-- $lib/liblockd\.so"
expect_text "$folder/out" "^-- $folder/INCLUDEDIR\$"

expect_exit 0 cmake --install "$build/systemd"
units=$folder/prefix/lib/systemd/system
expect_text "$units/lockd.service" "^ExecStart=$folder/SBINDIR/lockd --config $folder/SYSCONFDIR/lockd/lockd.conf\$"
expect_text "$units/lockd-web.service" "^ExecStart=$folder/BINDIR/lockd-web "
expect_text "$units/lockd-backup.service" "^ExecStart=$folder/LIBEXECDIR/lockd/lockd-backup $folder/BINDIR/lockctl "
echo ok
