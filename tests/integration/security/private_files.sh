#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# private_files.sh BUILD: under umask 000 and in directories that are open to all, no other account can read a file with
# secrets in it.
. "$(dirname "$0")/../harness/test.bash"
backup_script=$(realpath "$(dirname "$0")/../../../systemd/lockd-backup")
cluster_begin "$(realpath "$1")" 1
cd "$folder" || exit 1
umask 000

# expect_private PATH...: below these, each file is private or lies in a private directory.
expect_private() {
	local open
	open=$(find "$@" -type d ! -perm /077 -prune -o -type f -perm /077 -print) || fail "cannot search $*"
	[ -z "$open" ] || fail "other accounts can read or write: $open"
}

echo "Keys and tokens"
mkdir certs
expect_exit 0 "$lockctl" setup hosts n1.test --dir certs
expect_exit 0 "$lockctl" setup user app --dir certs
expect_exit 0 "$lockctl" cert gateway web.test --dir certs
expect_exit 0 "$lockctl" cert renew user:app --dir certs
expect_exit 0 "$lockctl" cert replace-ca begin --dir certs
mapfile -t secrets < <(grep -rlF -e 'PRIVATE KEY' -e "$(<certs/users/app/token)" certs)
[ ${#secrets[@]} -gt 10 ] || fail "the search finds only ${secrets[*]}"
expect_private "${secrets[@]}"

echo "The temporary cluster"
mkdir temporary
TMPDIR=$folder/temporary XDG_RUNTIME_DIR=$folder/temporary expect_exit 0 "$lockctl" dev -- \
	find temporary -mindepth 1 -maxdepth 1 -printf '%m\n'
[ "$(<out)" = 700 ] || fail "the directory of lockctl dev has the mode $(<out)"

echo "A data directory that exists"
mkdir node1
node_start 1 --groups 2 || fail "the node does not start"
eventually "$lockctl" lease acquire job || fail "the cluster does not serve"
expect_private node1

echo "Backups"
mkdir backups
: >backups/named.partial
exec {earlier}<backups/named.partial
expect_exit 0 "$lockctl" backup backups/named
[ "$(wc -c <&$earlier)" = 0 ] || fail "a process that had opened the partial file can read the backup"
"$lockctl" backup - >backups/redirected 2>err || fail "no backup: $(<err)"
BACKUP_DIRECTORY=$folder/backups expect_exit 0 "$backup_script" "$lockctl"
expect_private backups

echo "A restored directory"
node_kill 1 TERM
mkdir restored
expect_exit 0 "$bin/lockd/lockd" restore backups/named --data restored --node 1 "${peer_flags[@]}" --supersede --yes
expect_private restored

echo "A copy that has lost its modes, beside a file that is not the node's"
mkdir node1/{previous-1,damaged-1}
cp node1/state.db node1/previous-1
cp node1/state.db node1/damaged-1
touch node1/notes
chmod -R a+rwX node1
node_start 1 || fail "the node does not start with the copy"
[ "$(stat -c %a node1/notes)" = 666 ] || fail "the node has changed a file that is not its own"
rm node1/notes
expect_private node1
echo ok
