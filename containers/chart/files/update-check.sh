#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fails if an update to REPLICAS pods would delete a member, or stop a cluster that serves. It reads the nodes' metrics,
# which need no certificate. Node N is the pod NAME-(N-1).DOMAIN. MAINTENANCE is no, upgrade or rollback.
set -u
: "${NAME:?}" "${DOMAIN:?}" "${REPLICAS:?}" "${MAINTENANCE:?}" "${WAIT_SECONDS:?}" "${OVERRIDE:?}"

# Sets `metrics`, whose lines begin with the node's ID, and counts the pods.
read_metrics() {
	local node host page
	metrics='' last_pod=0 reached=0
	for node in {1..9}; do
		host=$NAME-$((node - 1)).$DOMAIN
		getent ahosts "$host" >/dev/null || continue
		last_pod=$node
		# shellcheck disable=SC2016 # The inner shell expands it.
		page=$(LC_ALL=C timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/7602" &&
			printf "GET /metrics HTTP/1.1\r\nHost: $0:7602\r\nConnection: close\r\n\r\n" >&3 && cat <&3' "$host" 2>&1)
		# A pod without a node refuses the connection, or its sidecar ends it.
		[[ $? = 124 || $page =~ connect:\ (No|Network|Operation|Permission) ]] || reached=$((reached + 1))
		metrics+=$(sed -n "s/^lockd_/$node /p" <<<"$page")$'\n'
	done
}

# Prints the distinct values of the pattern's first group, in ascending order.
values() { sed -En "s/^$1\$/\1/p" <<<"$metrics" | sort -u | sort -n; }

refuse() {
	echo "$*"
	exit 1
}

check_members() {
	local node
	for node in $members; do
		((node <= REPLICAS)) || refuse "$NAME-$((node - 1)) is a member, but replicas is $REPLICAS;" \
			"raise replicas, or first run 'lockctl cluster change -$node'"
	done
	[ -n "$leader" ] || ((last_pod <= REPLICAS)) ||
		refuse "without a leader, $NAME-$((last_pod - 1)) may be a member; keep replicas until 'lockctl health' succeeds"
}

check_quorum() {
	local excluded last_ready
	[ "$(values '. raft_is_leader(\S*) .*')" = "$(values '. failure_tolerance(\S*) .*')" ] && [ -n "$leader" ] ||
		refuse "the leader of a Raft group does not answer on port 7602; run 'lockctl health' for the remedy"
	[ -n "$(values '. failure_tolerance\S* (0|-1)')" ] && [ "$members" != "$leader" ] || return 0
	excluded=$(values '. voter_excluded\{peer="([0-9]+)".*' | head -n 1)
	[ -n "$excluded" ] || refuse "a Raft group has too few voters to restart one; add voters with 'lockctl cluster change'"
	# Kubernetes replaces the last pod first, and waits until it is ready. This lets a failed update be corrected.
	last_ready=$(values '(.) ready 1' | tail -n 1)
	((excluded > ${last_ready:-9})) ||
		refuse "$NAME-$((excluded - 1)) does not count towards the quorum, so restarting another pod would stop the" \
			"cluster; repair it first, as 'lockctl health' describes"
}

# Exits with status 0 if the update is safe, 1 if it is not, and 2 if the nodes run but do not serve.
check() {
	# Without DNS, every pod would seem to be absent. This name exists in every cluster.
	getent ahosts kubernetes.default.svc >/dev/null || refuse "no name resolves; let this pod reach the cluster's DNS"
	read_metrics
	leader=$(values '(.) raft_is_leader 1' | head -n 1)
	members=$(values "${leader:-.}"' peer_connected\{peer="([0-9]+)".*' && echo "$leader")
	check_members
	[ "$MAINTENANCE" != upgrade ] || exit 0
	((reached || !last_pod)) || refuse "no pod answers; let this pod reach their port 7602"
	[ -n "$(values '(.) node_id .*')" ] || exit 0
	[ -n "$(values '. (ready 1|failure_tolerance\S* [0-9])')" ] || exit 2
	[ "$MAINTENANCE" = no ] || refuse "this revision has maintenance=true, which stops all nodes; choose another one"
	check_quorum
}

# An election or a restart must not decide the result.
until reason=$(check); do
	status=$?
	if ((SECONDS >= WAIT_SECONDS)); then
		((status == 2)) || refuse "the update is refused: $reason. To update anyway, $OVERRIDE."
		echo "the cluster does not serve, so the update cannot stop it"
		break
	fi
	sleep 2
done
