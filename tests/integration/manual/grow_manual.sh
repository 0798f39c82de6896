#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# grow_manual.sh BUILD SOURCE: follows "Grow one node to three" and "Stop and start the whole cluster" of OPERATIONS as
# printed, while a lock is held. Hosts 1 to 3 begin with the default installation, and hosts 4 to 6 with `lockctl setup`.
# shellcheck source=tests/integration/harness/systemd_hosts.bash
. "$(dirname "$0")/../harness/systemd_hosts.bash"
build=$(realpath "$1") source=$(realpath "$2")
hosts_begin "$build" "$source"
grow='Grow one node to three' restart='Stop and start the whole cluster' out=$work/out

fail() {
	echo "FAILED: $*" >&2
	tail -n 30 "$out" >&2
	for i in 1 2 3 4 5 6; do
		echo "--- host $i" >&2
		here "$i" journalctl --no-pager --output cat -n 12 -u lockd -u holder >&2
	done
	exit 1
}

on() { here "$1" env -C /shared "${@:2}" >"$out" 2>&1 </dev/null || fail "'${*:2}' fails on host $1"; }
block() { on "$1" timeout $((3 * patience)) bash -ex "blocks/OPERATIONS/$2"; }
await() { eventually "$@" || fail "timed out: $*"; }
reports() { here "$1" lockctl "${@:3}" --json | tee "$out" | jq -en "input | $2"; }

# start_holder HOST: holds the lock "job" until the file /shared/finish exists, and sets $token.
start_holder() {
	rm -f "$work"/shared/{token,finish,status}
	cat >"$work/shared/holder" <<-'END'
		lockctl lock job --ttl 3m -- sh -ec 'lockctl set-value "step 3"
			echo $LOCKD_TOKEN >token; until [ -e finish ]; do sleep 0.1; done'
		echo $? >status
	END
	on "$1" systemd-run --unit holder --working-directory /shared sh holder
	await test -s "$work/shared/token"
	token=$(<"$work/shared/token")
}

is_still_held() {
	await reports "$1" ".token == \"$token\" and .value == \"step 3\"" show job
	[ ! -e "$work/shared/status" ] || fail "the holder has stopped"
}

has_three_voters() {
	await reports "$1" '[.members[] | select(.role != "learner") | .node] | sort == [1, 2, 3]' cluster members
	! grep -F 127.0.0.1 "$out" || fail "a member is recorded at a loopback address"
	await reports "$1" ".health == \"ok\" and (.warnings | $warnings)" health
}

# survives_loss HOST SURVIVOR: kills the node on HOST. The holder, which was given only that node, releases its lock.
survives_loss() {
	on "$1" sh -ec 'systemctl kill --kill-whom main --signal KILL lockd; systemctl stop lockd'
	is_still_held "$2"
	touch "$work/shared/finish"
	on "$2" lockctl lock job --quiet --wait $patience -- printenv LOCKD_TOKEN
	[ "$(<"$out")" -gt "$token" ] || fail "the fencing token has not increased"
	await grep -x 0 "$work/shared/status"
}

touch "$out"
"$source/tests/integration/manual/procedures.py" extract "$work/shared/blocks" "$source/docs/OPERATIONS.md" || exit 1
for i in 1 2 3 4 5 6; do
	host_create $i
	printf '%s\n' '127.0.0.1 localhost' '10.0.0.'{'4 n1','5 n2','6 n3'}.example >"$work/$i/root/etc/hosts"
	host_boot $i
done
for i in 1 2 3 4 5 6; do host_await $i; done

echo "Grow the default installation"
warnings='length == 1 and all(test("open to the network"))'
on 1 systemctl enable --now lockd
await reports 1 '[.members[].peer_address] == ["127.0.0.1:7601"]' cluster members
start_holder 1
block 1 'Daily backups.1'
on 1 sh -c 'lockctl backup --verify /var/backups/lockd/*.backup'
for i in 1 2 3; do
	on $i sh -c "sed 's/^node = 1/node = $i/' 'blocks/OPERATIONS/$grow.1' >>/etc/lockd/lockd.conf"
done
block 1 "$grow.2"
for i in 2 3; do block $i "$grow.3"; done
block 1 "$grow.4"
has_three_voters 2
survives_loss 1 2

echo "$restart"
on 1 systemctl start lockd
has_three_voters 2
start_holder 3
for i in 1 2 3; do block $i "$restart.1"; done
for i in 3 1; do block $i "$restart.2"; done
is_still_held 1
block 2 "$restart.2"
has_three_voters 2
survives_loss 3 2

echo "Grow a host of lockctl setup"
warnings='length == 0'
on 4 lockctl setup hosts n1.example
on 4 lockctl setup install lockd-certs/hosts/n1.example
start_holder 4
on 4 lockctl setup hosts n2.example n3.example
for i in 1 2 3; do on $((i + 3)) lockctl setup install lockd-certs/hosts/n$i.example; done
block 4 "$grow.4"
has_three_voters 5
survives_loss 4 5
