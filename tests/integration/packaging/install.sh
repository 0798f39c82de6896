#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install.sh BUILD SOURCE: the installed files serve someone who has only them, wherever they are put: lockctl and lockd start,
# the unit names what is there, and an edited configuration stays; pkg-config, a C and a C++ program against the shared and the
# static library, man pages.
. "$(dirname "$0")/../harness/test.bash"
build=$1 source=$2
cluster_begin "$build" 1
root=$folder/root

# As a package would be made.
DESTDIR=$root cmake --install "$build" --prefix /usr >"$folder/log" 2>&1 || fail "$(tail -n 5 "$folder/log")"
expect_text "$(find "$root/usr" -name lockd.service)" '^ExecStart=/usr/sbin/lockd --config /etc/lockd/lockd.conf$'
[ -s "$root/etc/lockd/lockd.conf" ] || fail "no /etc/lockd/lockd.conf"
for page in lockctl{,-lock,-cluster,-setup,-singleton}.1 lockd-web.1 lockd-redis.1 lockd.8 lockd.conf.5 lockd.3; do
	[ -n "$(find "$root/usr/share/man" -name "$page*")" ] || fail "no man page $page"
done
for page in CHANGELOG COMPATIBILITY GUARANTEES OPERATIONS RECOVERY TROUBLESHOOTING SECURITY ACCESS HTTP REDIS \
	recipes/{nightly,singleton}; do
	[ -s "$root/usr/share/doc/lockd/$page.md" ] || fail "no $page.md, where the manual looks for it"
done

# Concurrent installations of one build each get the units for their own prefix.
for round in {1..10}; do
	installers=()
	for prefix in "$folder/concurrent/$round"/{1..8}; do
		cmake --install "$build/systemd" --prefix "$prefix" >/dev/null &
		installers+=($!)
	done
	for pid in "${installers[@]}"; do wait "$pid" || fail "a concurrent installation fails"; done
	for prefix in "$folder/concurrent/$round"/{1..8}; do
		expect_text "$prefix/lib/systemd/system/lockd.service" "^ExecStart=$prefix/sbin/lockd "
	done
done

# Anywhere, twice, with an edit in between. Nothing tells the loader where the library is.
prefix=$folder/prefix
install_there() { cmake --install "$build" --prefix "$prefix" >"$folder/log" 2>&1 || fail "$(tail -n 5 "$folder/log")"; }
install_there
unset LD_LIBRARY_PATH
expect_exit 0 "$prefix/bin/lockctl" --version
expect_exit 0 "$prefix/bin/lockctl" cert nodes "$prefix/etc/lockd/lockd.conf" --dir "$folder/certs"
expect_exit 0 "$prefix/sbin/lockd" --check-config --config "$prefix/etc/lockd/lockd.conf"
expect_text "$prefix/lib/systemd/system/lockd.service" "^ExecStart=$prefix/sbin/lockd --config $prefix/etc/lockd/lockd.conf\$"
for gateway in lockd-web lockd-redis; do
	expect_exit 0 "$prefix/bin/$gateway" --version
	expect_text "$prefix/lib/systemd/system/$gateway.service" "^ExecStart=$prefix/bin/$gateway "
	expect_text "$prefix/lib/systemd/system/$gateway.service" "^EnvironmentFile=-$prefix/etc/default/$gateway\$"
	expect_text "$prefix/lib/systemd/system/$gateway.service" "^User=$gateway\$"
	expect_text "$prefix/lib/sysusers.d/$gateway.conf" "^u $gateway "
done
expect_text "$prefix/lib/systemd/system/lockd-backup.service" "^ExecStart=$prefix/libexec/lockd/lockd-backup $prefix/bin/lockctl $prefix/etc/default/lockd-backup\$"
expect_text "$prefix/lib/systemd/system/lockd-backup.service" "^EnvironmentFile=-$prefix/etc/default/lockd-backup\$"
[ -x "$prefix/libexec/lockd/lockd-backup" ] && [ -s "$prefix/lib/systemd/system/lockd-backup.timer" ] || fail "no backup timer"
expect_text "$prefix/lib/systemd/system/lockd-web.service" '^StateDirectory=lockd-web$'
expect_text "$prefix/lib/systemd/system/lockd-web.service" '^StateDirectoryMode=0700$'
! grep StateDirectory "$prefix/lib/systemd/system/lockd-redis.service" || fail "lockd-redis has a state directory"
# Only lockd-web depends on libcurl.
expect_exit 0 ldd "$prefix"/{sbin/lockd,bin/lockctl,bin/lockd-redis} "$(find "$prefix" -name liblockd.so)"
! grep libcurl "$folder/out" || fail "a file other than lockd-web loads libcurl"
# The binary archive is built on Debian 12, and must run on glibc 2.34.
if grep -qsx VERSION_CODENAME=bookworm /etc/os-release; then
	expect_exit 0 nm --dynamic --print-file-name "$prefix"/{bin,sbin}/* "$(find "$prefix" -name liblockd.so)"
	! grep -E '@GLIBC_2\.3[56]$' "$folder/out" || fail "these symbols need a later glibc than 2.34"
fi
echo 'log-level = debug' >>"$prefix/etc/lockd/lockd.conf"
lib=$(dirname "$(find "$prefix" -name 'liblockd.so')")
touch "$lib"/liblockd{,-tls}.so.0.{1.0,99.0} "$lib/liblockdev.so.0.1.0"
install_there
[ "$(find "$lib" -name 'liblockd*.so.0.*' | wc -l)" = 3 ] && [ -e "$lib/liblockdev.so.0.1.0" ] ||
	fail "the installation must remove exactly the libraries of other releases: $(ls "$lib")"
expect_text "$prefix/etc/lockd/lockd.conf" '^log-level = debug$'
expect_text "$folder/log" "Kept: $prefix/etc/lockd/lockd.conf"

# Programs against what is there.
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
# The library finds what it needs for TLS beside itself; this node takes none.
expect_exit 0 "$prefix/bin/lockctl" cert user ann --dir "$folder/certs"
ann=$folder/certs/users/ann
expect_exit 69 "$prefix/bin/lockctl" ls --timeout 1s --tls-ca "$ann/ca.crt" --tls-cert "$ann/user.crt" --tls-key "$ann/user.key"
expect_text "$folder/err" 'may have TLS disabled'
export PKG_CONFIG_PATH=$lib/pkgconfig
san=$(grep -oP '^LOCKD_SANITIZE:STRING=\K.+' "$build/CMakeCache.txt" || true)
flags="${san:+-fsanitize=$san} -Wall -Werror"
cc $flags "$source/examples/lock.c" -o "$folder/shared" $(pkg-config --cflags --libs lockd) || fail "shared"
LD_LIBRARY_PATH=$lib expect_exit 0 "$folder/shared"
cc $flags "$prefix/share/doc/lockd/fencing/fenced.c" -o "$folder/fenced" $(pkg-config --cflags lockd) || fail "fencing"
expect_exit 0 "$prefix/bin/lockctl" lock fenced -- "$folder/fenced" "$folder/fence" true
expect_exit 0 readelf --relocs --wide "$lib/liblockd.a"
! grep -q GOTPCRELX "$folder/out" || fail "liblockd.a has relocations that an older linker can corrupt"
cc $flags "$source/examples/lock.c" -o "$folder/archive" $(pkg-config --cflags lockd) "$lib/liblockd.a" \
	$(pkg-config --static --libs-only-l lockd | sed 's/-llockd\b//g') || fail "static library"
expect_exit 0 "$folder/archive"
if [ -z "$san" ]; then # its runtime is a shared library
	cc $flags -static "$source/examples/lock.c" -o "$folder/static" $(pkg-config --static --cflags --libs lockd) 2>"$folder/log" ||
		fail "-static: $(cat "$folder/log")"
	expect_exit 0 "$folder/static"
fi
printf '#include <lockd/lockd.h>\n#include <lockd/fence.h>\nint main() { lockd_close(nullptr); return lockd_status_outcome(LOCKD_OK); }\n' >"$folder/a.cc"
c++ $flags "$folder/a.cc" -o "$folder/a" $(pkg-config --cflags --libs lockd) || fail "C++"
LD_LIBRARY_PATH=$lib expect_exit 0 "$folder/a"

# Nothing but the public names leaves the shared library.
foreign=$(nm -D --defined-only "$lib/liblockd.so" | awk '{print $3}' | grep -v '^lockd_[a-z]' | grep -vE '^(_init|_fini|LOCKD_)' )
[ -z "$foreign" ] || fail "liblockd.so also exports: $foreign"
echo ok
