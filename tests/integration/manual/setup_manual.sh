#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# setup_manual.sh BUILD SOURCE: follows docs/SETUP.md as printed, on hosts that boot systemd and run sshd. Hosts 1 to 3
# form the cluster, host 4 joins it from an installation in /usr/local, host 5 is the administrator's machine, and
# host 6 runs the programs. Two holders keep their locks through every change. lockctl/setup_install.sh tests what the
# installation refuses.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
# shellcheck source=tests/harness/changed.bash
. "$(dirname "$0")/../../harness/changed.bash"
build=$(realpath "$1") source=$(realpath "$2")
for program in /usr/sbin/sshd /usr/bin/{scp,javac,curl,promtool}; do
	[ -x "$program" ] || { echo "skipped: needs $program"; exit 77; }
done
/usr/bin/python3 -c 'import redis' || { echo "skipped: needs python3-redis"; exit 77; }
hosts_begin "$build" "$source"
procedures=$source/tests/integration/manual/procedures.py page=$source/docs/SETUP.md
blocks=$work/shared/blocks/SETUP out=$work/out certs=$work/5/root/root/lockd-certs

fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$out" >&2
	here 1 lockctl health >&2
	for i in 1 4; do here $i journalctl --no-pager --output cat -n 15 -u 'lockd*' >&2; done
	exit 1
}

# exits STATUS HOST COMMAND...: runs the command in root's home directory.
exits() {
	local status=0
	echo "command ${*:3}" >>"$work/ran"
	here "$2" env -C /root "${@:3}" >"$out" 2>&1 </dev/null || status=$?
	[ "$status" = "$1" ] || fail "'${*:3}' exits with status $status on host $2"
}

on() { exits 0 "$@"; }
await() { eventually "$@" || fail "timed out: $*"; }
printed() { grep -qE -- "$1" "$out" || fail "the output lacks '$1'"; }
section() { echo "$SECONDS s: $*"; }
main_pids() { for i in 1 2 3; do here $i systemctl show --value --property MainPID lockd lockd-web lockd-redis; done; }

# Runs the scp and ssh commands that the previous command has printed.
run_printed_loop() {
	grep -E '^  (scp -r|ssh) ' "$out" >"$work/shared/loop" || fail "no commands for the installation"
	on 5 bash -e /shared/loop
}

# copy_users: repeats the page's commands that give the administrator and the programs their files.
copy_users() {
	grep -E '^(install|scp -r lockd-certs/users)' "$blocks/Create the cluster.1" >"$work/shared/copy"
	[ -e "$certs/users/admin" ] || sed -i /^install/d "$work/shared/copy"
	on 5 bash -e /shared/copy
}

# ask HOST TOKEN PATH: requests a path of a status page from the programs' machine.
ask() { here 6 curl -sSf --max-time 10 --cacert /root/app/ca.crt -H "Authorization: Bearer $2" "https://$1:7680/$3"; }
answers() { ask "${@:1:3}" | jq -e "$4"; }
is_refused() { ask "$@" 2>&1 | grep -q 'error: 401'; }
is_held_by_app() { here 5 lockctl show "$1" --json | jq -e '.. | strings | select(. == "user:app")'; }

has_no_warning() { here 1 lockctl health --json | jq -e '.health == "ok" and .warnings == []'; }
has_warning() { here 1 lockctl health | grep -E "^warning: .*$1"; }
is_waiting() { here 5 lockctl cluster members --json | jq -e 'any(.candidates[]; .node == 4)'; }

holders_keep_their_locks() {
	for name in redis/0/nightly direct; do
		here 1 lockctl show $name --timeout $patience --json >"$out" 2>&1 || fail "the lock $name is lost"
	done
	! has_ended "$direct" || fail "the direct holder has ended: $(cat "$work/direct")"
}

# has_access HOST 'OWNER:GROUP MODE' PATH...
has_access() {
	on "$1" stat -c '%U:%G %a' "${@:3}"
	[ "$(sort -u "$out")" = "$2" ] || fail "${*:3}: expected $2"
}

prepare_host() {
	local root=$work/$1/root
	host_create "$1"
	# Debian maps a host's own name to a loopback address.
	printf '%s\n' "127.0.0.1 localhost" 10.0.0.{1,2,3,4} "10.0.0.6 app.example" "10.0.0.2 locks.example" |
		sed -E "s/^10.0.0.([1-4])$/& n\1.example/; s/^10.0.0.$1 n/127.0.1.1 n/" >"$root/etc/hosts"
	mkdir -p "$work/$1/home" && mount --bind "$work/$1/home" "$root/root" && chmod 700 "$root/root" || exit 1
	cp -a "$work/ssh" "$root/root/.ssh"
}

touch "$out"
"$procedures" extract "$work/shared/blocks" "$page" "$source/docs/RECOVERY.md" || exit 1
ssh_prepare
for i in 1 2 3 4 5 6; do prepare_host $i; done
DESTDIR=$work/4/root cmake --install "$build" --prefix /usr/local >"$out" 2>&1 || fail "cannot install"
rm "$work"/4/root/{usr/lib/systemd/system/lockd*.service,usr/lib/sysusers.d/lockd*,etc/lockd/lockd.conf}
rm "$work"/4/root/usr/local/lib/systemd/system/lockd-redis.service
for i in 1 2 3 4 5 6; do host_boot $i; done
javac -J-XX:TieredStopAtLevel=1 -d "$work/classes" "$source"/sdk/java/src/main/java/lockd/*.java &&
	jar -cf "$work/lockd-0.jar" -C "$work/classes" . || exit 1
for i in 1 2 3 4 5 6; do host_await $i; done
for i in 1 2 3 4 6; do ssh_start $i; done

section "Create the cluster"
commands=$(sed -E 's/^\s+//; /^(for|done)\b/d; s/^(lockctl \w+ \w+|\w+).*/\1/' "$blocks/Create the cluster.1" | sort -u)
[ "$(wc -l <<<"$commands")" -le 6 ] || fail "the page needs more than six different commands: $commands"
on 5 bash -ex "/shared/blocks/SETUP/Create the cluster.1"
! grep -i warning "$out" || fail "a warning"
printed 'follow "Restore onto new machines"'
token=$(cat "$certs/users/app/token")
! grep -q "$token" "$out" || fail "the bearer token was printed"
on 5 lockctl rule ls --json
jq -e 'any(.. | objects; .principal == "user:app" and .locks == 10000)' "$out" >/dev/null || fail "user:app has no quota"
on 5 lockctl health --wait "$patience"
for i in 1 2 3; do on $i systemctl is-enabled lockd lockd-web lockd-redis; ! grep -vx enabled "$out" || fail "host $i"; done
has_access 1 'root:root 644' /etc/lockd/{lockd.conf,ca.crt,ca.crl,node.crt} /etc/default/lockd-{web,redis}
has_access 1 'root:root 600' /etc/credstore/lockd.node.key
for gateway in web redis; do
	has_access 1 "root:lockd-$gateway 750" /etc/lockd/$gateway
	has_access 1 "root:lockd-$gateway 640" /etc/lockd/$gateway/{users,gateway.key,user-app.key,ca.crt}
done
is_told_to_use_tls() {
	here 5 env -C /root lockctl --tls-ca off --timeout 1s ls >"$out" 2>&1
	[ $? -eq 69 ] && grep -q TLS "$out"
}
await is_told_to_use_tls

section "Work as root on a host"
has_access 1 'root:root 600' /etc/lockd/{lockctl.conf,setup-history,host/host.key}
has_access 1 'root:root 700' /etc/lockd/host
! here 1 grep -rqF -- "$(sed -n 2p "$certs/users/admin/user.key")" /etc/lockd /etc/credstore /root ||
	fail "the administrator's key is on a host"
on 1 lockd --check-config --config /etc/lockd/lockd.conf
on 1 lockctl health --can-stop 1 --wait $patience
on 1 lockctl lock backup --once-per 20h --quiet -E 0 -- lockctl backup by-hand
exits 69 1 lockd restore by-hand --config /etc/lockd/lockd.conf --data restored --election-ms-max 30000 --yes
printed "the old cluster is still serving"
exits 1 1 lockctl rule test me break x
printed '^host:n1.example may not break'
exits 64 1 setpriv --reuid 65534 env -u HOME lockctl ls
on 1 systemctl is-active lockd-backup.timer
on 1 sh -c 'echo BACKUP_DIRECTORY=/usr/backups >/etc/default/lockd-backup'
exits 1 1 systemctl start lockd-backup
await has_warning 'the last backup on the host of node 1 has failed'
on 1 sh -ec 'printf "\357\273\277BACKUP_KEEP=\"2\"\r\n" >/etc/default/lockd-backup
	for i in 1 2 3; do systemctl start lockd-backup; done'
on 1 sh -ec 'set -- /var/backups/lockd/*; [ $# = 2 ]; lockctl backup --verify $1'
await has_no_warning

section "Hold a lock"
cp "$blocks/Hold a lock.1" "$work/6/root/root/app/Main.java"
# redis-py does not renew its lease, and this test can take longer than the page's on a busy machine.
sed 's/timeout=300/timeout=3000/' "$blocks/Hold a lock.2" >"$work/6/root/root/app/main.py"
cp "$work/lockd-0.jar" "$work/6/root/root/app"
touch "$work"/6/root/root/app/lockd-0-{javadoc,sources}.jar
mkfifo "$work/keyboard"
exec {keyboard}<>"$work/keyboard"
here 6 bash -e "/shared/blocks/SETUP/Hold a lock.3" <&$keyboard >"$work/programs" 2>&1 &
programs=$!
for name in jobs/report redis/0/nightly; do
	eventually grep -q "holding $name" "$work/programs" || fail "no lock $name: $(cat "$work/programs")"
	for i in 1 2 3; do
		await answers n$i.example "$token" v1/locks "any(.locks[]; .name == \"$name\")"
	done
	await is_held_by_app $name
	[ $name != jobs/report ] || echo >&$keyboard
done
on 6 sh -ec 'mkdir .config; ln -s ../app .config/lockd; lockctl rule test me lock x'
printed '^user:app may lock'
exits 77 6 lockctl cluster transfer
here 6 lockctl lock direct --ttl 30s -- sh -c 'until [ -e /shared/done ]; do sleep 0.2; done' >"$work/direct" 2>&1 &
direct=$!
await is_held_by_app direct

section "Open the status page"
ask n1.example '' '' | grep -q '<title>' || fail "no page"
is_refused n1.example wrong-wrong-wrong-wrong v1/locks || fail "a wrong token is accepted"
await answers n1.example "$token" v1/nodes '.health == "ok" and (.nodes | length) == 3'
await answers n1.example "$token" v1/sessions '.sessions'

# The sections above always run, because any change of the services can conflict with the restrictions of their units.
! omits "the changes of a running cluster" commands:docs/{SETUP,RECOVERY}.md cli/setup cli/cert systemd \
	tests/integration/manual/setup_manual.sh || exit 0

section "Add, replace, remove and reinstate a user, and keep an edited file"
pids=$(main_pids)
on 1 sh -c 'echo "log-format = plain" >>/etc/lockd/lockd.conf; chmod 644 /etc/lockd/web/gateway.key'
on 5 sh -c 'mkdir colleague && cp -a lockd-certs colleague'
on 5 lockctl setup user ci
run_printed_loop
on 5 lockctl rule set user:ci see,lock
on 5 lockctl rule set user:ci lock builds/
has_access 1 'root:lockd-web 640' /etc/lockd/web/gateway.key
old_token=$(cat "$certs/users/ci/token")
await answers n3.example "$old_token" v1/visitor '.name == "ci"'
on 5 lockctl cert revoke user:ci
on 5 lockctl setup user ci
run_printed_loop
ci_token=$(cat "$certs/users/ci/token")
await is_refused n3.example "$old_token" v1/visitor
await answers n3.example "$ci_token" v1/locks 'any(.locks[]; .name == "direct")'
on 5 lockctl cert revoke user:ci
run_printed_loop
await is_refused n3.example "$ci_token" v1/visitor
on 1 find /etc/lockd /root -name 'user-ci.*'
[ ! -s "$out" ] || fail "the files of a revoked user stay on the host"
on 5 lockctl cert reinstate user:ci
run_printed_loop
await answers n3.example "$ci_token" v1/locks 'any(.locks[]; .name == "direct")'
on 5 lockctl rule remove user:ci
printed 'builds/'

section "Merge a colleague's older copy"
on 5 env -C colleague lockctl setup user report
exits 64 5 sh -c 'scp -r colleague/lockd-certs/hosts/n1.example root@n1.example: &&
	ssh root@n1.example lockctl setup install n1.example'
printed "older copy of the CA directory, so nothing was installed; run 'lockctl setup merge"
on 5 bash -e "/shared/blocks/SETUP/Several copies of lockd-certs.1"
run_printed_loop
await answers n2.example "$(cat "$work/5/root/root/colleague/lockd-certs/users/report/token")" v1/visitor '.name == "report"'

section "Renew the certificates and the CA"
on 5 lockctl cert renew gateway:n1.example --days 1
run_printed_loop
await has_no_warning
on 5 lockctl health --wait "$patience"
on 5 lockctl cert renew
on 5 lockctl cert renew authority
on 5 lockctl cert renew node:1 gateway:n1.example --days 365
run_printed_loop
copy_users
await has_no_warning
serves_certificate() {
	here 6 openssl s_client -connect "n1.example:$1" </dev/null | openssl x509 | cmp - "$certs/gateways/n1.example/gateway.crt"
}
for port in 7680 7379; do await serves_certificate $port; done

section "Add a host that has been used before, and correct its name"
on 5 lockctl setup hosts n4.exmaple
on 5 lockctl cert revoke node:4 gateway:n4.exmaple
on 5 lockctl setup hosts 4=n4.example
printed '^  lockctl cluster add 4$'
on 5 lockctl setup hosts n4.example
on 5 lockctl setup hosts --also locks.example
cp "$out" "$work/instructions"
on 5 scp -r lockd-certs/hosts/n4.example root@n4.example:
on 4 systemctl start lockd
exits 64 4 lockctl setup install n4.example
printed 'has the data of an earlier node'
grep -oP "'\K(systemctl|lockd) [^']+" "$out" >"$work/shared/remedy"
on 4 bash -e /shared/remedy
on 4 sh -c 'echo OPTIONS=--act >/tmp/own && install -D /tmp/own /usr/local/etc/default/lockd-web'
exits 64 4 lockctl setup install n4.example
printed '/usr/local/etc/default/lockd-web exists and does not come from'
on 4 rm /usr/local/etc/default/lockd-web
cp "$work/instructions" "$out"
run_printed_loop
printed '^lockd-redis +skipped'
printed '/etc/lockd/lockd.conf was edited, so it was not updated; merge /etc/lockd/lockd.conf.new'
printed '/etc/default/lockd-web has changed'
on 1 grep -x 'log-format = plain' /etc/lockd/lockd.conf
await is_waiting
on 5 lockctl cluster add 4
await answers n4.example "$token" v1/nodes '.health == "ok" and (.nodes | length) == 4'
on 4 systemctl start lockd-backup

section "Retire a host"
on 5 lockctl cluster remove 4
on 5 lockctl cert revoke node:4 gateway:n4.example
! grep 'scp.*n4' "$out" || fail "the retired host is still listed"
printed 'lockctl cert revoke user:app && lockctl setup user app'
run_printed_loop
is_revoked() { here 4 lockctl --timeout 1s --endpoints n1.example ls 2>&1 | grep revoked; }
await is_revoked
[ "$pids" = "$(main_pids)" ] || fail "a service has restarted"
on 2 systemctl restart lockd-web
await answers locks.example "$token" v1/visitor '.name == "app"'
on 5 lockctl setup hosts --drop locks.example
run_printed_loop
has_lost_name() { ask locks.example "$token" v1/visitor 2>&1 | grep 'subject name'; }
await has_lost_name
holders_keep_their_locks

section "Remove and restore root's identity"
on 5 lockctl setup hosts --without root-access
run_printed_loop
printed '^lockd-backup.timer +stopped and disabled'
exits 1 1 test -e /etc/lockd/host/host.key -o -e /etc/lockd/lockctl.conf
on 5 lockctl setup hosts --with root-access
printed "^  lockctl rule set 'host:\*' see,lock,admin --recursive$"
run_printed_loop
on 1 systemctl is-enabled lockd-backup.timer

section "Serve metrics, and accept tunnels"
on 1 mv /etc/lockd/lockd.conf.new /etc/lockd/lockd.conf
on 5 lockctl setup hosts --with tunnels
on 5 lockctl setup hosts --with metrics
grep try-restart "$out" >"$work/shared/restarts"
run_printed_loop
on 5 bash -e /shared/restarts
on 1 pgrep -f -- '^[^ ]*lockd-web .* --tunnels'
on 5 promtool check config lockd-certs/prometheus.yml
mapfile -t targets < <(grep -oP "^ +- '\K[^']+" "$certs/prometheus.yml")
[ ${#targets[@]} = 9 ] || fail "the targets are ${targets[*]}"
has_metrics() { here 6 curl -sSf --max-time 10 "http://$1/metrics" | grep ^lockd_tls_expiry_timestamp_seconds; }
for target in "${targets[@]}"; do await has_metrics "$target"; done
holders_keep_their_locks

section "Lose lockd-certs, and replace the CA"
pids=$(main_pids)
on 5 sh -c 'mv lockd-certs stolen && rm -r colleague'
on 5 bash -e "/shared/blocks/SETUP/Several copies of lockd-certs.2"
printed 'lockctl cert replace-ca begin'
! grep -i warning "$out" || fail "a warning"
as_thief() { here 5 lockctl --tls-cert /root/stolen/users/admin/user.crt --tls-key /root/stolen/users/admin/user.key "$@"; }
# The gateway of the retired host still runs, and the direct holder does not have its new files yet.
follow_old_clients() {
	await has_warning 'is connected with a certificate of the old CA'
	on 4 systemctl stop lockd-web
	await has_warning 'user:app at 10.0.0.6:[0-9]+ is connected with a certificate of the old CA'
}
for step in begin cancel begin switch finish; do
	on 5 lockctl cert replace-ca $step
	[ $step != switch ] || on 5 lockctl setup user admin
	as_thief --timeout $patience ls >/dev/null || fail "the old CA has lost its access before the last step"
	run_printed_loop
	[ $step != switch ] || follow_old_clients
	copy_users
	if [ $step = switch ]; then await has_warning 'no connected client needs it'; else await has_no_warning; fi
	holders_keep_their_locks
done
is_thief_refused() { as_thief --timeout 1s ls 2>&1 | grep 'rejected our certificate'; }
await is_thief_refused
on 5 lockctl cluster transfer
await answers n1.example "$token" v1/nodes '.health == "ok"'
[ "$pids" = "$(main_pids)" ] || fail "a service has restarted"
touch "$work/shared/done"
wait $direct || fail "the direct holder has lost its lock: $(cat "$work/direct")"

# redis-py has held its lock through all changes, and releases it although its gateway has stopped.
is_held_by_app redis/0/nightly >/dev/null || fail "the lock is lost"
on 1 systemctl stop lockd-redis
echo >&$keyboard
wait $programs || fail "the programs have failed: $(cat "$work/programs")"
exits 1 5 lockctl show redis/0/nightly

section "Restore onto new machines"
restore="/shared/blocks/RECOVERY/Restore onto new machines"
# reinstall HOST: leaves only the packages and the node's data.
reinstall() {
	on "$1" sh -ec 'systemctl disable --now lockd-web lockd-redis lockd-backup.timer lockd
		rm -rf /etc/lockd /etc/credstore /etc/default/lockd-* /var/backups/lockd n?.example'
	cp -a "$work/installed/etc/lockd" "$work/$1/root/etc"
}
on 6 lockctl lease acquire migration --ttl 30m --timeout $patience
rules=$(here 5 lockctl rule ls --json | jq -ce .rules) || fail "no rules"
on 5 lockctl backup kept.backup
on 6 lockctl lease acquire later --ttl 30m
old_token=$(<"$out")
for i in 1 2 3; do
	reinstall $i
	on $i rm -r /var/lib/lockd /var/lib/private/lockd
done
lost=$EPOCHSECONDS
# The blocks run without -e, as in a terminal.
on 5 bash "$restore.1"
on 5 sh -c 'head -c 100 kept.backup >lockd.backup'
exits 65 5 bash "$restore.2"
for i in 1 2 3; do exits 3 $i systemctl is-active lockd; done
on 5 mv kept.backup lockd.backup
on 3 install -D /dev/null /var/lib/lockd/raft.db
exits 1 5 timeout $patience bash "$restore.2"
printed raft.db
exits 1 1 test -e /var/lib/lockd/raft.db
on 3 rm -r /var/lib/lockd
on 5 timeout $((3 * patience)) bash "$restore.2"
[ "$(grep -c 'had no data' "$out")" = 2 ] || fail "not exactly the two other hosts had no data"
on 1 journalctl --since "@$lost" -u lockd
! grep 'bootstrapping the cluster' "$out" || fail "node 1 has started without data"
for name in migration later; do exits 75 6 lockctl lease acquire $name --try --timeout $patience; done
[ "$(here 5 lockctl rule ls --json | jq -c .rules)" = "$rules" ] || fail "the access rules differ"
exits 77 6 lockctl cluster resume --yes
on 5 lockctl cluster resume --yes
on 6 lockctl lease acquire later --ttl 30m --wait $patience --quiet
new_token=$(<"$out")
[ "$new_token" -gt "$old_token" ] || fail "the fencing token has not increased"
await answers n3.example "$token" v1/nodes '.health == "ok"'
on 1 lockctl health --can-stop 1 --wait $patience
has_access 1 'root:root 700' /etc/credstore

section "Reinstall a host whose data has survived"
reinstall 1
on 1 sh -ec 'rm /var/lib/lockd; mv /var/lib/private/lockd /var/lib; chown -R root: /var/lib/lockd'
on 5 scp -r lockd-certs/hosts/n1.example root@n1.example:
exits 64 1 lockctl setup install n1.example
printed 'keep it and see "Restore onto new machines"'
on 5 bash "$restore.1"
on 1 lockctl setup install n1.example
on 1 lockctl health --wait $patience
on 6 lockctl lease renew later "$new_token"

printf 'block SETUP/%s\n' "Create the cluster.1" "Hold a lock."{1,2,3} \
	"Several copies of lockd-certs."{1,2} >>"$work/ran"
"$procedures" verify "$work/ran" "$page" || exit 1
section "Done"
