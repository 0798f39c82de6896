#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Created 0.1.0.tar.xz, which contains the programs of the first release (commit 0ae62ab) and data that they wrote. All
# later releases must be compatible with it, so do not regenerate the archive; this script documents its contents.
#   make_fixture.sh TREE ARCHIVE      TREE: a checkout of that commit with its release build
#
# Data directories:
#   log          a killed node whose whole state is in its log
#   checkpoint   a cleanly stopped node with a checkpoint and a short log
#   three        three killed nodes; the third was down for so long that it needs a snapshot
#
# In each, the sessions of a killed client hold and wait for locks (populate.c). Each also comes with these files:
#   facts        the state as the old lockctl reported it
#   asked        recorded requests and their replies (resend_requests.c)
#   last-token   the last fencing token of the lock work/file, which is free
set -eo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tree=$(cd "${1:?usage: make_fixture.sh TREE ARCHIVE}" && pwd) target=$(realpath "${2:?usage: make_fixture.sh TREE ARCHIVE}")
[ "$(git -C "$tree" rev-parse --short=7 HEAD)" = 0ae62ab ] || { echo "$tree is not at commit 0ae62ab" >&2; exit 64; }
. "$here/fixture.bash"
build=$tree/build/release
cluster_begin "$build" 3
out=$folder/out old=$folder/out/old
mkdir -p "$old"/{lockd,cli,client-lib}

DESTDIR=$folder/installed cmake --install "$build" --strip --prefix /usr >/dev/null
cp "$folder"/installed/usr/sbin/lockd "$old/lockd/"
cp "$folder"/installed/usr/bin/lockctl "$old/cli/"
cp "$folder"/installed/usr/lib*/liblockd.so.0 "$old/client-lib/"
# compile OUTPUT SOURCE FLAGS…: the result contains no paths of this machine.
compile() {
	local output=$1 source=$2
	shift 2
	(cd "$here" && cc -O2 -s -I "$tree/client-lib/include" -I "$tree/api/include" "$source" -o "$output" "$@")
}
declare -A program_source=([calls]=../abi_client.c [work]=../upgrade_workload.c)
for program in calls work; do
	compile "$old/$program" "${program_source[$program]}" -L "$build/client-lib" -llockd
	compile "$old/$program-static" "${program_source[$program]}" -L "$build/client-lib" -Wl,-Bstatic -llockd -lnng \
		-lmbedtls -lmbedx509 -lmbedcrypto -lprotobuf-c -lxxhash -Wl,-Bdynamic
done
compile "$folder/leave" populate.c -L "$build/client-lib" -llockd
compile "$folder/replay" ../resend_requests.c -I "$tree" -I "$build/api" "$build/api/libapi.a" -lprotobuf-c -lxxhash

# A restore rejects a backup from the future, and epochs follow the clock, so set the date to 2 January 2025.
cat >"$folder/clock.c" <<'END'
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *t) {
	int r = (int)syscall(SYS_clock_gettime, id == CLOCK_REALTIME ? CLOCK_MONOTONIC : id, t);
	t->tv_sec = id == CLOCK_REALTIME ? 1735776000 + t->tv_sec % 86400 : t->tv_sec;
	return r;
}
END
cc -shared -fPIC "$folder/clock.c" -o "$folder/clock.so"
bin=$old
export LD_LIBRARY_PATH=$old/client-lib
node_under=(env "LD_PRELOAD=$folder/clock.so")
often=(--checkpoint-log-entries 64 --trailing-log-entries 16 --reserve-mib 1)

# Runs `work` for a second to fill the log, and records the last fencing token of work/file.
worked() { # FOLDER
	touch "$folder/go-on"
	"$old/work" "$folder/go-on" &
	sleep 1
	ln "$folder/go-on" "$folder/fence"
	rm "$folder/go-on"
	wait $!
	od -An -tu8 "$folder/fence" | tr -d ' ' >"$out/$1/last-token"
	rm "$folder/fence"
}
# leave FOLDER: creates the fixture's state on the running nodes, and records how they report it.
leave() {
	local leader
	leader=$(cluster_wait_leader)
	worked "$1"
	"$folder/replay" record 127.0.0.1 "${client_port[leader]}" "$out/$1/asked"
	"$folder/leave" "$1" >"$folder/left" &
	left=$!
	eventually grep -q left "$folder/left"
	eventually only_the_left
	facts old_lockctl >"$out/$1/facts"
}
# Succeeds when `work` has released its locks and closed its sessions, so that only the fixture's sessions remain.
only_the_left() { [ "$(old_lockctl session ls --json | jq '.sessions | length')" -eq 4 ]; }

# single FOLDER SIGNAL FLAGS…
single() {
	local name=$1 signal=$2
	shift 2
	mkdir -p "$out/$name"
	peers_are 1
	endpoints_are 1
	node_start 1 "$@"
	leave "$name"
	node_kill 1 "$signal" || true
	kill -KILL $left
	mv "$folder/node1" "$out/$name/node1"
}
single log KILL --reserve-mib 1
single checkpoint TERM "${often[@]}"

mkdir -p "$out/three"
take_fixed_ports
peers_are 1 2 3
for i in 1 2 3; do node_start $i "${often[@]}"; done
cluster_wait_leader >/dev/null
old_lockctl cluster prefer 1 9 >/dev/null
old_lockctl cluster transfer 1 >/dev/null || true
node_kill 3 || true
leave three
LD_PRELOAD=$folder/clock.so old_lockctl backup "$out/backup" >/dev/null
for i in 1 2; do node_kill $i || true; done
kill -KILL $left
mv "$folder"/node? "$out/three/"

tar -C "$out" --sort=name --owner=0 --group=0 --numeric-owner --mtime=2025-01-02 -c . | xz -9e >"$target"
ls -l "$target"
