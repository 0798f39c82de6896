#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# completion.sh BUILD SHELL: checks Tab completion by typing partial command lines into bash, zsh or fish.
. "$(dirname "$0")/../harness/test.bash"
shell=$2
command -v "$shell" >/dev/null || { echo "skipped: $shell is missing"; exit 77; }
cluster_begin "$1" 1
node_start 1
cluster_wait_leader >/dev/null || fail "no leader"
cmake --install "$bin" --prefix "$folder/usr" >"$folder/install.log" 2>&1 || fail "install: $(tail -n 5 "$folder/install.log")"
for name in 'jobs/nightly' "it's 5 \$HOME" 'db:primary'; do
	$lockctl lock "$name" >/dev/null &
	eventually "$lockctl" show "$name" || fail "nobody holds $name"
done
# Names that run a command if a shell inserts them without the right quoting.
hostile=('double/$(touch ran)"!!;touch ran;"' "single/'\$(touch ran)'" 'middle:$(touch ran);touch ran' 'tick/`touch ran`')
$lockctl lock "${hostile[@]}" -- sleep 1000 &
for name in "${hostile[@]}"; do eventually "$lockctl" show "$name" || fail "nobody holds $name"; done
# Enough names that completion offers their common prefix, like a directory.
mapfile -t many < <(seq -f 'many/%g' 110)
$lockctl lock "${many[@]:0:60}" -- sleep 1000 &
$lockctl lock "${many[@]:60}" -- sleep 1000 &
eventually "$lockctl" show many/60 && eventually "$lockctl" show many/110 || fail "nobody holds many/*"

PATH=$folder/usr/bin:$PATH LD_LIBRARY_PATH=$(dirname "$(find "$folder/usr" -name 'liblockd.so')") HOME=$folder \
	PYTHONDONTWRITEBYTECODE=1 python3 "$(dirname "$0")/completion_keys.py" "$shell" "$folder/usr/share" || fail "$shell"
[ ! -e "$folder/ran" ] || fail "$shell ran a part of a lock name"
echo ok
