#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# changed_defaults.sh DIST archive|debian: installs the previous release with the settings that the changelog lists
# under "Changed defaults", and upgrades it while locks are held: first without the listed steps, and then with them.
# Hosts 1 to 3 form a cluster without TLS, host 4 is the default single node, and host 5 a single node with TLS.
# shellcheck source=tests/integration/packaging/releases.bash
. "$(dirname "$0")/releases.bash"
services=(lockd lockd-web lockd-redis)
conf=$etc/lockd/lockd.conf users=$etc/lockd/users secret=0123456789abcdef
bearer=(-H "Authorization: Bearer $secret") proxied=(-H 'X-Forwarded-For: 10.0.0.9')

append() { on "$1" sh -ec 'file=$1; shift; mkdir -p "${file%/*}"; printf "%s\n" "$@" >>"$file"' - "${@:2}"; }
await() { eventually "$@" || fail "timed out: $*"; }
main_pids() { here "$1" systemctl show --value --property MainPID "${services[@]}"; }
as_nobody() { try 4 setpriv --reuid nobody --regid nogroup --clear-groups env -C / HOME=/nonexistent "$@"; }

# http HOST STATUS CURL_OPTION...
http() { try "$1" curl -sS -w '\n%{http_code}' "${@:3}" http://127.0.0.1:7680/v1/locks && [ "$(tail -n 1 "$out")" = "$2" ]; }
# redis HOST PATTERN OPTION...
redis() { ip netns exec "host$1" redis-cli -p 7379 "${@:3}" GET nightly >"$out" 2>&1 && grep -qE "$2" "$out"; }

# add_line HOST SERVICE LINE: takes a step of the changelog, and restarts the previous release with it.
add_line() {
	grep -qF "\`$3\`" "$source/CHANGELOG.md" || fail "the changelog does not list $3"
	append "$1" "$([ "$2" = lockd ] && echo "$conf" || echo "$etc/default/$2")" "$3"
	on "$1" systemctl restart "$2"
	on "$1" lockctl health --wait "$patience"
	runs_old "$1" "$2"
}
runs_old() {
	on "$1" sh -ec '/proc/$(systemctl show --value -p MainPID $0)/exe --version' "$2"
	grep -qF "$2 ${version[old]}" "$out" || fail "$2 of host $1 does not run ${version[old]}"
}

# refused HOST SERVICE PATTERN: the upgrade ends with this message, and stops no process. Afterwards, the service has
# the previous release's files.
refused() {
	local before
	before=$(main_pids "$1")
	if [ "$kind" = archive ]; then
		follow "$1" "$install" /shared/new
		! try_block "$1" OPERATIONS/Upgrade.2 || fail "host $1 accepts the settings of $2"
		printed "$3"
		follow "$1" "$install" /shared/old
	else
		! try_block "$1" OPERATIONS/Upgrade.1 /shared/new || fail "host $1 accepts the settings of $2"
		printed "$3"
		on "$1" sh -ec 'dpkg-deb --ctrl-tarfile /shared/old/$0_*.deb | tar -xO ./md5sums | env -C / md5sum --quiet -c' "$2"
	fi
	[ "$(main_pids "$1")" = "$before" ] || fail "the refusal has stopped a process on host $1"
	runs_old "$1" "$2"
}
needs_line() { refused "$@" && add_line "$@"; }

# hold HOST OPTION...: takes a lock and a lease with values in the host's cluster.
hold() {
	on "$1" systemd-run --unit holder lockctl lock held --ttl 30s "${@:2}" -- \
		sh -ec "lockctl set-value 'step 3'; touch /shared/held$1; exec sleep infinity"
	await test -e "$work/shared/held$1"
	on "$1" lockctl lease acquire leased 'a value' --ttl 1h
	lease[$1]=$(<"$out") held[$1]=$(print_locks "$1")
	[[ ${held[$1]} = *'step 3'*'a value'* ]] || fail "the locks lack their values: ${held[$1]}"
	on "$1" lockctl lock counter --quiet -- printenv LOCKD_TOKEN
	token[$1]=$(<"$out")
}
print_locks() { for name in held leased; do here "$1" lockctl show $name --json | jq -c '{token, value, holder: .holder.id}'; done; }

# has_kept_locks HOST STATE_MACHINE_VERSION
has_kept_locks() {
	follow "$1" OPERATIONS/Upgrade.4
	await has_machine_version "$@"
	[ "$(print_locks "$1")" = "${held[$1]}" ] || fail "the locks of host $1 have changed: $(print_locks "$1")"
	on "$1" systemctl is-active holder
	on "$1" lockctl lease renew leased "${lease[$1]}"
	on "$1" lockctl lock counter --quiet -- printenv LOCKD_TOKEN
	[ "$(<"$out")" -gt "${token[$1]}" ] || fail "the fencing token $(<"$out") follows ${token[$1]}"
	token[$1]=$(<"$out")
}
has_machine_version() { try "$1" lockctl status --json && jq -e "all(.nodes[]; .machine_version == $2)" "$out"; }

echo "Installing ${version[old]}"
for i in 1 2 3 4 5; do host_create $i && host_boot $i; done
for i in 1 2 3 4 5; do
	host_await $i
	follow $i "$install" /shared/old
	[ "$kind" = debian ] || on $i install -D -m 644 /usr/local/share/doc/lockd/lockd.conf "$conf"
	append $i "$users" "user = app $secret"
	on $i sh -ec 'systemd-sysusers; for g in web redis; do install -m 640 -g lockd-$g $0 $0-$g; done' "$users"
done
for i in 1 2 3; do
	append $i "$conf" "node = $i" "$(for n in 1 2 3; do echo "peer = $n 10.0.0.$n:7601 10.0.0.$n:7600"; done)"
	append $i /etc/lockd/lockctl.conf 'endpoints = 10.0.0.1,10.0.0.2,10.0.0.3'
done
for i in 1 2; do
	append $i "$etc/default/lockd-web" "OPTIONS=\"--listen *:7680 --users $users-web\""
	append $i "$etc/default/lockd-redis" "OPTIONS=\"--listen *:7379 --users $users-redis\""
done
append 4 /etc/lockd/lockctl.conf 'endpoints = 127.0.0.1:7600'
append 5 "$conf" 'peer = 1 127.0.0.1:7601 127.0.0.1:7600' 'tls = require'
for i in 3 5; do
	on $i lockctl cert nodes "$conf"
	on $i sh -ec 'for f in lockd-certs/nodes/$0/*; do install -D -m 600 $f /etc/credstore/lockd.${f##*/}; done' $((i == 3 ? 3 : 1))
done
on 5 sh -ec 'lockctl cert user root app; lockctl cert gateway localhost
	for g in web redis; do cp -r lockd-certs/gateways/localhost /etc/$g; chgrp -R lockd-$g /etc/$g; chmod -R g+rX /etc/$g; done
	install -D -m 600 -t .config/lockd lockd-certs/users/root/*'
append 5 .config/lockd/lockctl.conf 'tls-ca = ca.crt' 'tls-cert = user.crt' 'tls-key = user.key'
tls='--tls-ca DIR/ca.crt --tls-cert DIR/gateway-client.crt --tls-key DIR/gateway.key'
append 5 "$etc/default/lockd-web" "OPTIONS=\"${tls//DIR//etc/web} --users $users-web\""
append 5 "$etc/default/lockd-redis" "OPTIONS=\"${tls//DIR//etc/redis}\""
for i in 1 2 3 4 5; do on $i sh -ec "systemctl daemon-reload; systemctl enable --now ${services[*]}"; done
for i in 1 4 5; do on $i lockctl health --wait "$patience"; done
hold 1 && hold 4 && hold 5 --endpoints /run/lockd/socket
for i in 1 2 3 5; do await http $i 200 "${proxied[@]}" && await redis $i '^$'; done
as_nobody lockctl cluster transfer 1 || fail "${version[old]} refuses another account as the administrator"
follow 4 "OPERATIONS/Daily backups.1"

echo "A cluster without TLS, in which only host 2 keeps serving anonymous clients"
needs_line 1 lockd 'tls = off'
for service in lockd-web lockd-redis; do needs_line 1 $service LOCKD_ALLOW_PLAINTEXT=1; done
add_line 2 lockd 'tls = off'
for line in LOCKD_{ALLOW_PLAINTEXT=1,WEB_ANONYMOUS=local}; do add_line 2 lockd-web "$line"; done
for line in LOCKD_{ALLOW_PLAINTEXT=1,REDIS_ANONYMOUS=local}; do add_line 2 lockd-redis "$line"; done
change_to new OPERATIONS/Upgrade.1 1 2
has_kept_locks 1 14
change_to old OPERATIONS/Downgrade.1 1 2
has_kept_locks 1 14
change_to new OPERATIONS/Upgrade.1 1 2
refused 3 lockd 'TLS files' && add_line 3 lockd 'tls = off'
change_to new OPERATIONS/Upgrade.1 3
has_kept_locks 1 15
await http 1 401 && await redis 1 NOAUTH
await http 1 200 "${bearer[@]}" "${proxied[@]}" && await redis 1 '^$' --no-auth-warning -a $secret
for i in 2 3; do await http $i 200 && await redis $i '^$' && await http $i 401 "${proxied[@]}"; done

echo "The default single node"
on 4 sed -i.before /^endpoints/d /etc/lockd/lockctl.conf
on 4 systemctl start lockd-backup
change_to new OPERATIONS/Upgrade.1 4
has_kept_locks 4 15
on 4 systemctl start lockd-backup
on 4 sh -ec 'mv /etc/lockd/lockctl.conf.before /etc/lockd/lockctl.conf; systemctl start --no-block lockd-backup'
await try 4 sh -c 'journalctl -u lockd-backup | grep "permission denied"'
on 4 sh -ec 'systemctl stop lockd-backup; rm /etc/lockd/lockctl.conf'
as_nobody lockctl lock other -- true || fail "another account cannot take a lock"
! as_nobody lockctl cluster transfer 1 || fail "another account administers the node"
printed 'permission denied'
on 4 lockctl rule set anybody all
as_nobody lockctl cluster transfer 1 || fail "the rule does not admit another account"

echo "A single node with TLS"
needs_line 5 lockd 'listen-local = /run/lockd/socket'
refused 5 lockd-web "$users-web:1"
on 5 sh -ec 'install -m 640 -g lockd-web lockd-certs/users/app/user.* /etc/web
	sed -i "s|$| /etc/web/user.crt /etc/web/user.key|" $0' "$users-web"
add_line 5 lockd-web LOCKD_WEB_ANONYMOUS=local
needs_line 5 lockd-redis LOCKD_REDIS_ANONYMOUS=local
change_to new OPERATIONS/Upgrade.1 5
has_kept_locks 5 15
await http 5 200 && await http 5 200 "${bearer[@]}" && await redis 5 '^$'
echo ok
