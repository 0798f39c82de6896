#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# upgrade.sh DIST archive|debian: follows the manual to install the previous release, upgrade two hosts to the files of
# DIST, downgrade them, upgrade all and uninstall. Hosts 1 to 3 form the cluster of SETUP on Debian 12 under systemd,
# and host 4 is the machine of the administrator and of a program that holds a lock throughout.
# shellcheck disable=SC2016 # The hosts' shells expand the commands.
# shellcheck source=tests/integration/packaging/releases.bash
. "$(dirname "$0")/releases.bash"

as_app() { on 4 bash -ec 'cd app; . ./client.env; '"$1"; }
install_loop() { on 4 bash -ec "$(sed -n '/^for /,/^done/p' "$work/shared/blocks/SETUP/Create the cluster.1")"; }

# runs RELEASE: every node and gateway runs that release, no host has another library, and the users' data is unchanged.
runs() {
	local i next
	follow 1 OPERATIONS/Upgrade.4
	[ "$(grep -cF "${version[$1]}" "$out")" = 3 ] || fail "not all nodes run ${version[$1]}"
	for i in 1 2 3; do
		on $i sh -c 'ldconfig && find /usr/lib /usr/local/lib -name "liblockd*.so.*" -type f'
		[ "$(wc -l <"$out")" = 2 ] && [ "$(grep -c "\.so\.${version[$1]%+*}\$" "$out")" = 2 ] ||
			fail "host $i has other libraries than those of ${version[$1]}"
		on $i grep -x 'log-level = debug' "$etc/lockd/lockd.conf"
		as_app 'curl -sSf --retry 30 --retry-delay 1 --retry-all-errors --cacert ca.crt \
			-H "Authorization: Bearer $LOCKD_BEARER_TOKEN" https://n'$i'.example:7680/v1/locks'
		printed '"holder"'
	done
	kill -0 "$holder" || fail "the holder has lost its lock"
	on 4 lockctl lease renew leased "$lease_token"
	on 4 lockctl rule ls --json
	jq -c '.rules[] | del(.recursive, .log | select(not))' "$out" | cmp -s - "$work/rules" || fail "the access rules have changed"
	on 4 lockctl lock counter --quiet -- printenv LOCKD_TOKEN
	next=$(<"$out")
	[ "$next" -gt "$token" ] || fail "the fencing token $next follows $token"
	token=$next
}

git -C "$source" show "$commit:docs/SETUP.md" >"$work/PREVIOUS_SETUP.md"
"$source/tests/integration/manual/procedures.py" extract "$work/shared/blocks" "$work/PREVIOUS_SETUP.md"
ssh_prepare
for i in 1 2 3 4; do
	host_create $i
	printf '%s\n' "127.0.0.1 localhost host$i" "10.0.0."{"1 n1","2 n2","3 n3","4 app"}.example >"$work/$i/root/etc/hosts"
	cp -aT "$work/ssh" "$work/$i/root/root/.ssh"
	host_boot $i
done
for i in 1 2 3 4; do host_await $i && ssh_start $i; done

echo "Installing ${version[old]}"
for i in 1 2 3 4; do follow $i "$install" /shared/old; done
on 4 lockctl dev -- lockctl lock first -- true
follow 4 "PREVIOUS_SETUP/Create the cluster.1"
for i in 1 2 3; do on $i sh -c "echo 'log-level = debug' >>$etc/lockd/lockd.conf"; done
here 4 lockctl lock holder --ttl 30s -- sh -c 'touch /shared/held; until [ -e /shared/done ]; do sleep 0.2; done' &
holder=$!
eventually test -e "$work/shared/held" || fail "no holder"
on 4 lockctl lease acquire leased --ttl 1h
lease_token=$(<"$out") token=0
on 4 lockctl rule ls --json
printed user:app
jq -c '.rules[] | del(.recursive, .log | select(not))' "$out" >"$work/rules"
runs old

echo "Upgrading to ${version[new]}"
if [ "$kind" = debian ]; then
	for package in lockctl lockd-web lockd-redis python3-lockd; do
		! here 4 sh -c "apt-get --simulate install /shared/new/${package}_*.deb" >"$out" 2>&1 ||
			fail "$package accepts the previous liblockd0"
		printed 'Depends: liblockd0 \(>='
	done
fi
follow 4 "OPERATIONS/Back up.1"
change_to new OPERATIONS/Upgrade.1 1 2

echo "Downgrading before the last host raises the state machine version"
change_to old OPERATIONS/Downgrade.1 1 2
runs old

echo "Upgrading again"
change_to new OPERATIONS/Upgrade.1 1 2 3
runs new
on 1 grep -q '^#* Upgrading' "$prefix/share/doc/lockd/CHANGELOG.md"
[ "$kind" = archive ] || on 1 test -s /usr/share/doc/liblockd0/CHANGELOG.md

echo "Using the settings of ${version[new]}"
follow 4 "$install" /shared/new
on 4 lockctl setup hosts --with tunnels
install_loop
for i in 1 2 3; do on $i systemctl restart lockd-web; done
on 1 grep -e --tunnels "$etc/default/lockd-web"
runs new
touch "$work/shared/done"
wait "$holder" || fail "the holder has lost its lock"

echo "Uninstalling"
# Host 2 has the previous release again. Host 3 also has files of earlier archives, whose upgrade did not delete them.
if [ "$kind" = archive ]; then
	follow 2 "$install" /shared/old
	on 3 touch /usr/local/lib/liblockd{,-tls}.so.0.7.0 /usr/local/lib/lockd/libdropped-lockd.so.1
fi
releases=('' new old new)
for i in 1 2 3; do
	follow $i "$uninstall" "/shared/${releases[i]}"
	on $i sh -c '! grep -sxE "lockd(-web|-redis)?" /proc/[0-9]*/comm'
	on $i sh -c '! find /usr /etc/systemd -path /usr/local/etc -prune -o -regex ".*/\(lib\|_\)?lock\(d\|ctl\)[^/]*" -print | grep .'
	on $i sh -c '! ldconfig -p | grep liblockd'
	on $i test -s /var/lib/lockd/raft.db
	[ "$kind" = debian ] || on $i test -s "$etc/lockd/lockd.conf"
done
echo ok
