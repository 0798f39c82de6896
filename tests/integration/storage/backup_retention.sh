#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# backup_retention.sh BUILD SOURCE: the script of lockd-backup.service writes backups, retries, and deletes only its own
# old backups, and only after a success.
# shellcheck source=tests/integration/harness/test.bash
. "$(dirname "$0")/../harness/test.bash"
script=$2/systemd/lockd-backup
cluster_begin "$1" 1
export BACKUP_DIRECTORY="$folder/var/my [backups] *"

list() { (cd "$BACKUP_DIRECTORY" && LC_ALL=C && echo *); }
expect_unchanged() { [ "$(list)" = "$before" ] || fail "the directory has changed from '$before' to '$(list)'"; }
backups() { find "$BACKUP_DIRECTORY" -type f -name 'lockd-2*Z.backup' -size +0; }

echo "a run waits for the cluster"
"$script" "$lockctl" >"$folder/first" 2>&1 &
first=$!
is_writing() { [[ $(list) == *.partial ]]; }
eventually is_writing || fail "no backup has begun: $(cat "$folder/first")"
node_start 1
wait "$first" || fail "the first run: $(cat "$folder/first")"
expect_exit 0 "$lockctl" backup --verify "$(backups)"
[ "$(stat -c %a "$folder/var" "$BACKUP_DIRECTORY" "$(backups)" | xargs)" = '755 700 600' ] || fail "wrong modes"

echo "the newest 14 backups and all other files stay"
others=(lockd-2001-01-01 lockd-20010101T000000Z.backup.gz lockd-20010102T000000Z.backup.partial notes)
(cd "$BACKUP_DIRECTORY" && touch "${others[@]}" lockd-200201{10..29}T000000Z.backup &&
	touch -d '2 days ago' lockd-20010103T000000Z.backup.partial && mkdir lockd-20010104T000000Z.backup)
expect_exit 0 "$script" "$lockctl"
[ "$(backups | wc -l)" -eq 2 ] || fail "expected two real backups: $(list)"
[ "$(list | grep -o 'lockd-2002[^ ]*' | xargs)" = "$(echo lockd-200201{18..29}T000000Z.backup)" ] || fail "$(list)"
[[ $(list) != *20010103* ]] || fail "an abandoned partial file stays"
for other in "${others[@]}" lockd-20010104T000000Z.backup; do
	[ -e "$BACKUP_DIRECTORY/$other" ] || fail "$other was deleted"
done

echo "invalid settings change nothing"
before=$(list)
for keep in '' 0 -1 08 two '1 2' 99999999999999999999; do
	BACKUP_KEEP=$keep expect_exit 64 "$script" "$lockctl"
	expect_text "$folder/err" 'invalid BACKUP_KEEP .*; set it to a number'
done
for directory in '' backups; do
	BACKUP_DIRECTORY=$directory expect_exit 64 "$script" "$lockctl"
	expect_text "$folder/err" 'invalid BACKUP_DIRECTORY .*; set it to an absolute path'
done
BACKUP_DIRECTORY='/srv/backups # NFS' expect_exit 64 "$script" "$lockctl"
expect_text "$folder/err" 'put the comment on its own line'
BACKUP_DIR=/srv expect_exit 64 "$script" "$lockctl"
expect_text "$folder/err" 'unknown setting BACKUP_DIR;'
BACKUP_DIRECTORY=$folder/first/below expect_exit 73 "$script" "$lockctl"
expect_text "$folder/err" 'cannot write to .*; change BACKUP_DIRECTORY'
expect_unchanged

echo "a failure is retried, and deletes nothing"
mkdir "$folder/bin"
ln -s "$(type -P true)" "$folder/bin/sleep"
cat >"$folder/flaky" <<END
#!/bin/sh
echo >>"$folder/attempts"
[ "\$(wc -l <"$folder/attempts")" -gt 5 ] || exit 69
exec "$lockctl" "\$@"
END
chmod +x "$folder/flaky"
PATH=$folder/bin:$PATH BACKUP_KEEP=1 expect_exit 69 "$script" "$folder/flaky"
[ "$(wc -l <"$folder/attempts")" -eq 4 ] || fail "expected four attempts: $(cat "$folder/err")"
expect_unchanged

echo "the new backup stays even if another has a later name"
touch "$BACKUP_DIRECTORY/lockd-29990101T000000Z.backup"
PATH=$folder/bin:$PATH BACKUP_KEEP=1 expect_exit 0 "$script" "$folder/flaky"
expect_exit 0 "$lockctl" backup --verify "$(backups)"
[[ $(list) != *lockd-2999* && $(list) != *lockd-2002* ]] || fail "more than one backup: $(list)"

echo "an empty cluster deletes no backup of the lost one"
node_kill 1
rm -r "$folder/node1"
node_start 1
for _ in 1 2; do BACKUP_KEEP=1 expect_exit 0 "$script" "$lockctl"; done
[ "$(backups | wc -l)" -eq 2 ] || fail "expected one backup of each cluster: $(list)"

echo "the node reports a failed run until the next success"
node_kill 1
free_ports 1
metrics=127.0.0.1:${ports[-1]}
LOCKD_BACKUP_FAILURE_FILE=$folder/failed node_start 1 --listen-metrics "$metrics"
record=$(sed -n "s/^ExecStopPost=[^']*'\(.*\)'.*/\1/p" "$script.service.in" | tr -s '$')
reports_failures() {
	"$lockctl" health >"$folder/health" && [ "$(grep -c '^warning: the last backup' "$folder/health")" = "$1" ] &&
		curl -sf "http://$metrics/metrics" | grep -x "lockd_backup_failed $1"
}
eventually reports_failures 0 || fail "a failure is reported before the first run"
for result in exit-code:1 success:0 timeout:1; do
	SERVICE_RESULT=${result%:*} sh -c "$record" "$folder/failed"
	eventually reports_failures "${result#*:}" || fail "after $result: $(cat "$folder/health")"
done
echo ok
