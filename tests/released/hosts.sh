#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# hosts.sh BUILD plain|tls|setup|setup_without_rules: follows "Upgrade" of OPERATIONS as printed, from the latest
# release, on three hosts with systemd. Locks are held through the nodes, the Unix socket and lockd-redis. A refusal
# stops no process, and the locks and the rules stay the same. packaging/upgrade.sh covers apt and tar.
. "$(dirname "$0")/release.bash"
. "$(dirname "$0")/../integration/harness/systemd_hosts.bash"
build=$(realpath "$1") state=$2 source=$(realpath "$released/../..")
hosts_begin "$build" "$state"
folder=$work out=$work/out conf=/etc/lockd/lockd.conf services=(lockd lockd-web lockd-redis)
use_programs

fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$out" >&2
	for i in 1 2 3; do here $i journalctl --no-pager --output cat -n 10 -u 'lockd*' -u 'holder*' >&2; done
	exit 1
}

exits() {
	local status=0
	here "$2" env -C /shared "${@:3}" >"$out" 2>&1 </dev/null || status=$?
	[ "$status" = "$1" ] || fail "'${*:3}' exits with status $status on host $2"
}
on() { exits 0 "$@"; }
await() { eventually "$@" || fail "timed out: $*"; }
printed() { grep -qE -- "$1" "$out" || fail "the output lacks '$1'"; }
append() { printf '%s\n' "${@:3}" | here "$1" tee -a "$2" >/dev/null; }
main_pids() { here "$1" systemctl show --value --property MainPID "${services[@]}"; }

redis_replies() {
	here 1 env -C /shared redis-cli -p 7379 "${redis[@]}" "${@:2}" >"$out" 2>&1 </dev/null && grep -x "$1" "$out"
}

# restart STATUS HOST
restart() {
	exits "$1" "$2" bash -c "$(sed "s/--can-stop 3/--can-stop $2/" "$work/shared/blocks/OPERATIONS/Upgrade.2")"
}

# preinst STATUS HOST PACKAGE
preinst() { exits "$1" "$2" env "DPKG_MAINTSCRIPT_PACKAGE=$3" sh preinst upgrade "$release"; }

# install_programs HOST old|new
install_programs() { on "$1" cp -R --remove-destination "$2/usr" /; }

stage_programs() {
	local file path
	mkdir "$work"/shared/{old,new}
	for file in lockd/lockd cli/lockctl libexec/lockd/lockctl-cert web/lockd-web gateways/redis/lockd-redis \
		client-lib/liblockd{,-tls}.so.0; do
		path=$(env -C "$work/installed" find usr -name "${file##*/}" ! -type d ! -path 'usr/share/*')
		install -D "$old/$file" "$work/shared/old/$path" || fail "the release lacks $file"
		install -D "$work/installed/$path" "$work/shared/new/$path" || fail "$file is not installed"
	done
}

install_loop() { for i in 1 2 3; do on $i lockctl setup install lockd-certs/hosts/10.0.0.$i; done; }

write_peers() {
	for i in 1 2 3; do
		append $i $conf "node = $i" "$(for n in 1 2 3; do echo "peer = $n 10.0.0.$n:7601 10.0.0.$n:7600"; done)"
		append $i /etc/lockd/lockctl.conf 'endpoints = 10.0.0.1,10.0.0.2,10.0.0.3'
	done
}

# Each of these functions starts a cluster. They set the lines that each service needs, the options of a Redis client,
# and the warning of the upgraded cluster.
declare -A needs=()
create_plain() {
	needs=([lockd]='tls = off' [lockd-web]=LOCKD_ALLOW_PLAINTEXT=1) redis=() warning='open to the network'
	write_peers
	for i in 1 2 3; do
		append $i /etc/default/lockd-web 'OPTIONS="--listen *:7680 --users /etc/lockd/users"'
		append $i /etc/lockd/users 'user = app 0123456789abcdef'
		on $i sh -ec 'systemd-sysusers; chgrp lockd-web /etc/lockd/users; chmod 640 /etc/lockd/users'
		on $i systemctl start "${services[@]}"
	done
}

create_tls() {
	needs=([lockd]='listen-local = /run/lockd/socket' [lockd-redis]=LOCKD_REDIS_ANONYMOUS=local)
	redis=() warning='no access rule'
	write_peers
	on 1 sh -ec "lockctl cert nodes $conf; lockctl cert user app"
	for i in 1 2 3; do
		append $i $conf 'tls = require'
		append $i /etc/lockd/lockctl.conf 'tls-ca = ca.crt' 'tls-cert = user.crt' 'tls-key = user.key'
		append $i /etc/default/lockd-web 'OPTIONS="--tls-key /etc/lockd/web.key --tls-cert /etc/lockd/user.crt"'
		on $i sh -ec "systemd-sysusers; cd lockd-certs; install -m 644 ca.crt users/app/user.crt /etc/lockd
			install -m 640 -g lockd-redis users/app/user.key /etc/lockd
			install -m 640 -g lockd-web users/app/user.key /etc/lockd/web.key
			for f in nodes/$i/*; do install -D -m 600 \$f /etc/credstore/lockd.\${f##*/}; done"
		on $i systemctl start "${services[@]}"
	done
}

create_setup_without_rules() {
	on 1 lockctl setup hosts 10.0.0.{1,2,3}
	on 1 lockctl setup user app
	install_loop
	redis=(--tls --cacert lockd-certs/ca.crt -h 10.0.0.1 --no-auth-warning)
	redis+=(-a "$(<"$work/shared/lockd-certs/users/app/token")")
	warning='no access rule'
}

create_setup() {
	create_setup_without_rules
	on 1 sh -ec 'export XDG_CONFIG_HOME=/shared/admin; install -D -m 600 -t admin/lockd lockd-certs/users/admin/*
		lockctl rule set user:admin all --timeout 1m
		lockctl rule set "host:*" see,lock,admin
		lockctl rule set user:app see,lock --limit sessions=10000,locks=10000,waiters=1000'
	warning=''
}

# hold HOST NAME OPTION…: a restart of its only endpoint must not outlast the holder's lease on a busy machine.
hold() {
	on "$1" systemd-run --unit "holder-$2" lockctl lock "$2" --ttl 30s "${@:3}" -- \
		sh -ec "lockctl set-value 'step 3'; touch /shared/$2; exec sleep 3600"
	await test -e "$work/shared/$2"
	holders+=("$1:holder-$2")
}

facts() {
	local name
	for name in direct socket leased redis/0/nightly; do
		here 1 lockctl show $name --json | jq -c '{name, token, value, holder: .holder.id}'
	done
	here 1 lockctl rule ls --json | jq -c '.rules[] | del(.recursive, .log | select(not))'
}

is_unchanged() {
	local holder
	facts | diff "$work/facts" - >"$out" || fail "the locks or the rules have changed"
	for holder in "${holders[@]}"; do on "${holder%:*}" systemctl is-active "${holder#*:}"; done
	on 1 lockctl lease renew leased "$lease_token"
	await redis_replies mine GET nightly
}

# opt_out HOST SERVICE
opt_out() { append "$1" "$([ "$2" = lockd ] && echo $conf || echo "/etc/default/$2")" "${needs[$2]}"; }

upgrade() {
	local service
	for service in "${services[@]}"; do preinst 0 "$1" "$service"; done
	install_programs "$1" new
	restart 0 "$1"
	on "$1" bash -e blocks/OPERATIONS/Upgrade.3
	[ "$(grep -cF "$version" "$out")" = 2 ] || fail "the gateways of host $1 do not run $version"
	is_unchanged
}

# Each service that needs a line is refused by its package, and then by the printed commands.
expect_refusals() {
	local before service
	before=$(main_pids "$1")
	for service in "${!needs[@]}"; do
		preinst 1 "$1" "$service"
		printed "^    ${needs[$service]}\$"
	done
	install_programs "$1" new
	for service in "${services[@]}"; do
		[ -n "${needs[$service]:-}" ] || continue
		restart 64 "$1"
		printed "${needs[$service]}"
		opt_out "$1" "$service"
	done
	[ "$(main_pids "$1")" = "$before" ] || fail "a refusal has stopped a process"
}

warns() { here 1 lockctl health >"$out" && grep "^warning: .*$warning" "$out"; }

expect_health() {
	on 1 lockctl health --wait $patience
	if [ -n "$warning" ]; then
		await warns
	else
		! grep warning "$out" || fail "a warning"
	fi
	on 1 lockctl health --can-stop 1 --wait $patience
}

touch "$out"
"$source/tests/integration/manual/procedures.py" extract "$work/shared/blocks" "$source/docs/OPERATIONS.md" || exit 1
cp "$source/debian/lockd.preinst" "$work/shared/preinst"
version=$("$build/lockd/lockd" --version | cut -d ' ' -f 2)
stage_programs
for i in 1 2 3; do host_create $i && host_boot $i; done
for i in 1 2 3; do host_await $i && install_programs $i old; done
"create_$state"
on 1 lockctl health --wait $patience

holders=()
hold 2 direct
if [[ $state = setup* ]]; then hold 1 socket; else hold 1 socket --endpoints /run/lockd/socket; fi
on 1 lockctl lease acquire leased 'a value' --ttl 1h
lease_token=$(<"$out")
await redis_replies OK SET nightly mine NX EX 3600
facts >"$work/facts"
[ "$(grep -c '"token":"' "$work/facts")" = 4 ] || fail "not all locks are held: $(<"$work/facts")"

echo "The release runs with the new lines"
for service in "${!needs[@]}"; do opt_out 2 "$service" && opt_out 3 "$service"; done
on 2 systemctl reload lockd
on 3 systemctl restart "${services[@]}"

echo "Upgrade"
expect_refusals 1
for i in 1 2; do upgrade $i; done

echo "Downgrade before the last node"
install_programs 2 old
restart 0 2
is_unchanged
for i in 2 3; do upgrade $i; done
on 1 bash -e blocks/OPERATIONS/Upgrade.4
[ "$(grep -cF "$version" "$out")" = 3 ] || fail "not all nodes run $version"
expect_health
on 1 systemctl start lockd-backup

if [[ $state = setup* ]]; then
	echo "Run setup again"
	on 1 lockctl setup hosts
	install_loop
	for i in 1 2 3; do
		exits 1 $i grep '^first-' $conf
		restart 0 $i
	done
	is_unchanged
	expect_health
fi
echo ok
