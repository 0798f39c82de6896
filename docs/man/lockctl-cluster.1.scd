lockctl-cluster(1)

# NAME

lockctl-cluster - monitor and administer a lockd cluster

# SYNOPSIS

*lockctl* *status*|*health* [_OPTION_...]++
*lockctl* *recall*|*revoke*|*wake* _NAME_ [_OPTION_...]++
*lockctl* *backup* _FILE_ [_OPTION_...]++
*lockctl* *session*|*cluster*|*rule* _SUBCOMMAND_ [_ARGUMENT_...] [_OPTION_...]

# DESCRIPTION

These subcommands are for the operators of a running cluster.
*lockctl*(1) describes the common options, the exit statuses, the environment and the configuration files.

# SUBCOMMANDS

## Monitoring

*status*
	Shows each node's own view of its role, term, leader, log indexes, sessions and locks. _LOCKS_ covers all Raft
	groups and counts a lock once per holder. _LEASE_ is the time for which the Raft leader can still answer reads
	without contacting a majority. The findings of *health* appear on standard error.

	JSON output also includes each node's member list. In JSON, a node's lock count covers only group 1. The
	totals of all groups are in the field "cluster", together with the result of *lockctl health*.

	If a node does not respond, its row shows the reason. *lockctl* stops waiting for such a node one second after
	the other nodes have responded. Two machines that use the same node ID by mistake get separate rows. Exits with
	status 69 if no node responds, and with status 1 if nodes of different clusters respond (see SUPERSEDED CLUSTER
	in *lockd*(8)).

	The waiting period after a recovery appears on standard error, and in the JSON field "recoveries".

	_VERSION_ is the node's release and the commit that it was built from, such as _0.8.0+g1a2b3c4_.

	The following columns appear only when they are relevant. Their JSON fields are present unless noted.

	The _MACHINE_ and _KNOWN_ columns appear during an upgrade; see UPGRADING in *lockd*(8). _MACHINE_ is the state
	machine version in use, and _KNOWN_ is the highest version that the node supports. The JSON fields are
	"machine_version" and "machine_version_max"; they are null if a node does not report them.

	The _DISK_ column appears if a disk is full or a data directory was found corrupt. It shows "ok", "full" (the
	node refuses requests), "restoring from the other nodes" or "ok, repaired N times", and describes the
	corruption. The JSON fields are "disk_full", "restoring", "repairs" and "damage".

	The _TLS_ column appears if any node uses TLS, or if a node without TLS is reachable from other hosts. The
	column shows the node's TLS mode, the numbers of nodes and clients connected without TLS, and the first few
	addresses of such clients. The JSON fields are "tls", "plain_nodes" and "plain_clients". The field "open" is
	true if unauthenticated clients on other hosts can use the cluster.

	The _SPARE_ column appears if the cluster has spares (see *cluster spare*). A spare is "ready" if it responds to
	the leader, has caught up and can write to its disk. "was a voter" means that another spare has replaced it.
	JSON output lists them in the top-level field "spares", which is absent if there are none.

	The _LEADS_ column appears if the cluster has several Raft groups, and lists the groups that the node leads. The
	role, term, leader, lease, indexes and session count then describe group 1. JSON output describes the remaining
	groups in the field "groups", which is absent if there is only one group.

*health*
	Prints "ok", "degraded" or "unavailable", how many more nodes can fail, and each problem with its remedy. See
	FAILURE TOLERANCE in *lockd*(8). If an election is in progress or a node has just returned, *lockctl* first
	waits for up to two election timeouts.

	The exit status is 0 if there is no problem. It is 1 if the cluster grants locks, but a member does not count
	towards a quorum, is being repaired or is more than 10000 log entries behind. It is 69 if no node responds, or
	if any Raft group has no leader, cannot commit, is being recovered or is in its waiting period.

	Lines that begin with "warning:" do not change the exit status. They report, for example, a certificate that
	expires soon, or a member that is recorded at a loopback address while other members are not. Other hosts cannot
	connect to such an address; correct it with *cluster address*. Peer and client addresses are checked separately.

	*health* also names a member whose release is too old, and warns of one that is unsupported.

	With *--can-stop*, the exit status is 0 if every Raft group keeps a quorum without that node, even in a degraded
	cluster, and 1 if not. It is 69 as above, and 64 if the node is not a member. The check takes up to 3 s in a
	healthy cluster, because the remaining voters must confirm that their disks and connections work. It reserves
	nothing, so check and stop one node at a time. It also refuses a node that warns that it cannot restart,
	because of its configuration (see *lockd.conf*(5)) or because its data is missing.

	The check also waits while 128 or more clients are still reconnecting to another voter, which takes up to 4 ms
	for each client of the cluster. It stops waiting when fewer than 128 arrive in 5 s, so it does not wait for idle
	or departed clients. It fails if clients are still arriving at the end of *--wait*, or after 2 minutes without
	that option.

	If nodes of different clusters respond, as when old nodes run after a recovery, the exit status is never 0,
	also with *--can-stop*. A node that has stopped serving because it is superseded does not count as responding.

## Lock and session administration

*recall* _NAME_
	Asks the holder to release the lock, or exits with status 1 if the lock is not held. If the holder is *lockctl*,
	it stops its command (see *--stop-timeout*), and exits with status 79 or, with *--forever*, campaigns
	again. Other clients may ignore the request. If the lock has no waiter, *recall* says so on standard error.

	With *--to* _VALUE_, the waiter with this value gets the lock next (a switchover). It moves to the front of the
	queue, and the other waiters keep their order. A cooldown or lock-delay still applies, and the command also
	works during one. If the holder has this value and has not been recalled, nothing changes. A recall cannot be
	undone: to return to the recalled holder, make it the target once it waits again.

	A switchover is refused with status 1, and the holder is not recalled, if no waiter or several waiters have the
	value, if the holder or the target is shared or uses a semaphore, or if the target needs further locks.

	*recall --to* waits until the target has the lock and then renews its session, which it does every sixth of its
	TTL. This shows that the candidate is alive, but not that its service is ready. A lease by name need not be
	renewed, so it suffices that its caller has received the grant. With *--json*, *recall* then prints the lock as
	*why* does. The exit status is 1 if the target fails first, in which case the normal order applies, or if a
	later switchover chooses another waiter.

	By default, the wait has no limit. After *--wait* _DURATION_, the exit status is 75. An outage longer than
	*--timeout* ends the wait with status 69, except with *--wait forever*. Ending the wait does not cancel the
	switchover: repeat the command to wait again, or use *revoke* if the holder does not stop.

*revoke* _NAME_
	Revokes the lock (a force unlock). The cluster asks the holder to release the lock, and rejects the holder's
	lease renewals in the meantime. The lock becomes free when the holder releases it or the lease expires, so
	mutual exclusion is preserved. If the lease expires, the holder loses the other locks of its session too. Exits
	with status 1 if the lock is not held.

	*revoke* does not wait for the release. It reports on standard error whether the lock is still held, and for how
	long at most.

	Session handover (*lockd_session_entrust*(3)) does not apply to a revoked lock: the holder's successor does not
	inherit it.

	With *--now*, the lock is freed immediately. Until the holder learns of this, two clients can use the protected
	resource at the same time, unless it checks fencing tokens.

	It needs the permission "revoke".

	For a shared lock, *revoke* and *recall* affect all holders. For a semaphore, they affect only the first holder
	that *show* lists. To remove another holder, use *session end*.

*wake* _NAME_
	Ends a lock's cooldown (*--once-per*) or lock-delay (*--lock-delay*). Exits with status 1 if neither is in effect.

*session end* _SESSION_
	Blocks renewal of the session, so that it ends when its lease expires. Its locks then pass to the next waiters.
	The session leaves all queues at once, and acquires no further lock.
	With *--now*, the session ends immediately; use that only if its client has stopped.
	The command applies to all Raft groups. If a group does not confirm it, *lockctl* names that group and exits
	with status 69. The command takes effect there when the group has caught up.

## Cluster administration

*backup* _FILE_
	Writes a snapshot of all locks, sessions and tokens to _FILE_ while the cluster keeps serving. The snapshot is
	consistent as of one log entry, and includes every write acknowledged before the backup started. _RECOVERY.md_
	shows how to restore it.

	The leader produces the backup, unless *--node* selects another node. That node needs disk space for a copy of
	the state. *lockctl* verifies the data as it arrives. It prints the snapshot's log index, revision, size,
	digest, cluster ID and epoch (the high bits of the fencing tokens).

	The data is written to _FILE.partial_, which is renamed when it is complete and synced to disk. An existing
	_FILE_ is overwritten only with *--force*, and a second concurrent backup to the same file fails. Only the owner
	can read the file, because it contains session secrets. If _FILE_ is _-_, the backup goes to standard output.
	If that is a file of the same account, *lockctl* makes it private first.

	With several Raft groups, the file contains one snapshot per group, each with its own log index. The printed
	index belongs to group 1. In this case *lockctl* holds the whole backup in memory. If slots move during the
	backup, *lockctl* retries until *--timeout*.

*cluster members*
	Shows the leader's view of each member: role, priority, addresses, replication lag in log entries, heartbeat
	round-trip time, time since the last response, and eligibility to lead.

	The role is "leader", "voter" or "learner". During a membership change it can be "joining" or "leaving". The
	role "returning" marks a node that is being repaired after corruption. _MACHINE_ and _KNOWN_ are reported by
	each member, as for *status*. An upgrade cannot finish while a member shows "-" or an older version under
	_KNOWN_. A spare has the role "learner". The column _SPARE_ appears if there is one.

	A second table lists nodes that have connected and are waiting to be added. A member that lost its data
	directory appears in both tables; remove it, then add it again.

	If no leader responds, *lockctl* shows the view of the node with the highest term and exits with status 69.

*cluster add* _ID_
	Adds a node. First start the node with an empty data directory. Its configuration needs a _peer_ line for the
	node itself and for at least one running member; see *lockd.conf*(5). Wait until *cluster members* lists it. The
	node joins as a learner, and becomes a voter when it has caught up, unless *--learner* is given. If the node is
	already a member, its settings are updated from the options. A node whose release is too old is refused.

	If another voter does not respond, *lockctl* adds the voter but prints a warning, because the larger cluster may
	need a larger majority. Use *cluster replace* for a voter that is lost.

*cluster remove* _ID_
	Removes a node. A leader that is being removed steps down when the change is complete. Stop the node afterwards;
	to rejoin, it needs *lockd reset*. Removing a node that is not a member succeeds and has no effect.

*cluster promote* _ID_
	Makes a learner a voter once it has caught up. A node that is not a member is added, as with *cluster add*.

*cluster demote* _ID_
	Makes a voter or a spare a plain learner. A node that is not a member is added as a learner.

*cluster spare* _ID_
	Makes a learner a spare, or adds a node as one. A spare replaces a failed voter automatically; see "Spares" in
	_OPERATIONS.md_. The command is refused for a voter, and with a reduced replication factor.

*cluster replace* _OLD_ _NEW_
	Removes _OLD_ and adds _NEW_ in a single change. _NEW_ is added even if _OLD_ is not a member. _NEW_ gets the
	priority of _OLD_, unless that is 0.

	If _OLD_ is a spare, for example because another spare has replaced it, the voters do not change: _NEW_ becomes
	a spare, or stays a voter if it is one. A spare also stays a spare if _OLD_ is not a member.

*cluster change* _CHANGE_...
	Applies up to 18 changes together. _+ID_ makes a node a voter, and _-ID_ removes it.

*cluster address* _ID_
	Records the addresses of *--peer-address* and *--client-address* for a member, and keeps its role. For example,
	if node 1 began as a single node on 127.0.0.1:

	```
	lockctl cluster address 1 --peer-address 10.0.0.1:7601 \
		--client-address 10.0.0.1:7600
	```

*cluster prefer* _ID_ _PRIORITY_
	Sets a node's leadership priority, from 0 to 255. The eligible voter with the highest priority becomes the
	leader. Priorities apply to every Raft group. If several voters share the highest priority, the leaderships are
	spread among them.

*cluster transfer* [_ID_]
	Transfers Raft leadership to the given voter, or by default to the voter that can take over soonest. Prints the
	new leader.

	With several Raft groups, only the leadership of group 1 is transferred. The cluster keeps spreading the leaders
	evenly over all nodes, so the old leader can still lead other groups or regain group 1. To take a node out of
	service, stop it: it then transfers all its leaderships.

Subcommands that change membership or leadership wait for the change to complete, even if the leader fails meanwhile.
They are safe to repeat: a change that is already in effect is not applied again. After a timeout, the leader may still
complete a change, but it stops waiting for a future voter that has not responded.

Status 75 means that the set of voters is unchanged and that a retry may succeed. Possible causes are another change in
progress, a node that has not connected, or a node that did not catch up and so remains a learner. After a timeout
(status 69) the outcome is unknown; check it with *cluster members*.

## Sharding across Raft groups

Lock names are hashed to 1024 *slots*, and each slot belongs to one Raft group. Lock limits, waiter limits and deadlock
detection apply per Raft group.

*cluster groups* [_NAME_]
	Shows each group's leader and number of slots. _LOCKS_ counts its current grants and cooldowns. _LOAD_ counts
	recent grants; the weight of a grant halves every ten seconds. While moves are pending, _INCOMING_ and _OUTGOING_
	count the incoming and outgoing slots. To list the slots, use *--output* _group,ranges_. Slots whose move is
	blocked or was refused are reported on standard error with the reason.

	With _NAME_, shows only that lock's slot and group. The lock need not be held.

*cluster grow* _GROUPS_
	Increases the number of groups to _GROUPS_, at most 64. New groups inherit the cluster's members and access
	rules, and start with no slots. Groups cannot be removed. Status 75 means that a membership change is in
	progress.

*cluster move* [_NAME_...]
	Moves the slots of the named locks, and any given by *--slots*, to the group given by *--to*. All locks in a
	slot move together, and keep their holders, fencing tokens, cooldowns and queue order.

	If a slot would be in transit for so long that its holders could lose their locks, it stays in its group, and
	the command exits with status 75. *--force* overrides this.

	The source and target groups must both be available. The command exits with status 69 if either has no quorum,
	is being recovered, or is in the waiting period that follows a recovery. During an upgrade, a target that has an
	earlier state machine version than the source counts as a group without a quorum.

	A group can also lose its quorum after the move was accepted. The command then waits for *--timeout*, reports
	the group and exits with status 69. The move resumes when the quorum returns. To cancel the move, run *lockctl
	cluster move* again and specify the original group. If the slot has already left that group, this is a new
	move, which can be declined. Until an interrupted move finishes, its source and target groups may be unable to
	move other slots. Moves between other groups continue.

*cluster balance*
	Moves busy slots so that the groups have similar lock counts and loads. It then moves idle slots so that the
	groups have similar numbers of slots.

*cluster copies* _COPIES_
	Sets the replication factor, which is the number of voters per group: 3 to 9, or "all" (the initial setting).
	While the cluster has fewer voters than _COPIES_, every group uses all of them.
	Group 1 keeps all its voters. In the other groups, the remaining nodes are standby replicas, whose role
	*status --json* shows as "bystander"; see _SHARDING.md_.

	*A group is unavailable if a majority of its own voters are down*, however large the cluster is. *cluster
	groups* lists them under _VOTERS_. Each group's voters are chosen again whenever the cluster's voters change.
	Status 75 means that too few voters are responding or that a membership change is in progress.

*cluster recover* _GROUP_
	Recovers a group that has permanently lost a majority of its voters, while the other groups keep serving.
	Requires *--yes* and the admin permission. Exits with status 64 if the group has a quorum. If group 1 has lost
	its quorum, see _RECOVERY.md_.

	The recovery ends every session that has ever used the group. Those sessions also lose their locks in other
	groups. New fencing tokens exceed all earlier ones. Recent cooldowns may be lost. The command returns when the
	group has a quorum again and its waiting period has begun. If it times out (status 69), the recovery continues
	in the background. Status 75 means that you must recover another group first; the error names that group.

	Until the next membership change, the recovered group has the same voters as group 1, whatever the replication
	factor. If a lost node returns, it discards its old replica of the group.

*cluster resume* [_GROUP_]
	Ends the waiting period of _GROUP_, or of all groups, early. Requires *--yes* and the admin permission. *A lock
	can then have two holders*, unless all earlier holders have stopped.

The subcommands *grow*, *move*, *balance* and *copies* wait for the change to complete, then print the same table as
*cluster groups*. The timeout restarts whenever a move begins. If it expires (status 69) or *lockctl* is interrupted,
the change continues in the background. If a move is refused, the status is 75, and the error gives the slots, the
reason and the remedy. *lockd_get_layout*(3) lists the possible reasons.

## Access control

An access rule gives a *principal*, which is a client identity, permissions on the lock names that begin with a prefix.
_ACCESS.md_ explains how rules combine, and how to set the first ones.

*rule set* _PRINCIPAL_ _PERMISSIONS_ [_PREFIX_]
	Creates a rule, or replaces the rule with the same principal and prefix. Without _PREFIX_, the rule covers all
	names.

	A trailing _\*_ in _PRINCIPAL_ matches any suffix, and "anybody" matches every client. _PERMISSIONS_ is "all",
	"none", or a comma-separated list of "see", "lock", "revoke" and "admin". *rule ls* warns about rules that have
	no effect. With *--json* or *--output*, it prints "revoke" as "break", which is also accepted.

	The exit status is 64 if _PREFIX_ is empty or has an asterisk, or if the rule would restrict nothing. It is 69
	if a Raft group does not confirm the change, and 77 if you lack permission or would lock yourself out.
	A warning names each principal that has lost permissions through the change.

*rule remove* _PRINCIPAL_ [_PREFIX_]
	Removes a rule. The last rule cannot be removed. Exits with status 1 if the rule does not exist,
	and with 69 or 77 as *rule set* does. A warning names each other principal that has lost permissions.

*rule ls*
	Lists the rules that apply to you or that you may change. A limit that is not set appears as "-" in the table
	and as 0 in JSON. The columns RECURSIVE and LOG appear if some rule has that option.

*rule test* _PRINCIPAL_ _PERMISSIONS_ _NAME_
	Reports whether the principal has these permissions on the lock, and shows the deciding rules. To test your own
	identity, give "me" as the principal. Exits with status 1 if access is denied.

# OPTIONS

## Options for revoke and session end

*--now*
	Take effect immediately, without waiting for a release or for lease expiry.

## Options for backup

*--force*
	Overwrite _FILE_ if it exists. With *setup install*, accept the files of an older copy of the CA directory.

*--verify*
	Check an existing backup without contacting a cluster. Status 65 means that it is corrupt or is not a backup.

## Options for cluster add

*--learner*
	Add the node as a learner, which replicates the log but does not vote.

*--priority* _N_
	The node's leadership priority, from 0 to 255. The default is 0, or the priority that a member has.

*--peer-address* _HOST:PORT_
	The address that other nodes connect to. By default, a new node gets the address that it reports, and a member
	keeps its address. *cluster address* also takes this option and the next.

*--client-address* _HOST:PORT_
	The address that clients connect to, with the same default.

## Options for cluster move

*--slots* _LIST_
	The slots to move, as numbers and ranges from 0 to 1023, such as _0-99,512_.

*--to* _GROUP_
	The target group. This option is required.

*--force*
	Move slots even if their holders could lose their locks, because the disks are slow or the target's leader lags.
	*cluster balance* also takes this option.

## Options for recall

*--to* _TARGET_
	The value of the waiter that gets the lock next. *why* lists the waiters with their values. The value of a
	singleton is its host's name.

*-w*, *--wait* _DURATION_
	With *--to*, the maximum wait for the result, or _forever_. By default there is no limit.

## Options for health

*--can-stop* _NODE_
	Check that the node with this ID can be stopped without the loss of a quorum.

*-w*, *--wait* _DURATION_
	Repeat the check for up to this long, or _forever_, until its exit status is 0. By default, *health* does not
	wait.

## Options for cluster recover and cluster resume

*--yes*
	Confirm the operation. Without it, the command prints the risk, changes nothing and exits with status 64.

## Options for rule set

*--recursive*
	Also apply the rule's permissions and *--max-hold* where a longer prefix has rules. Those can add permissions
	and set another maximum hold time. Refused with status 70 while a node runs release 0.9.0.

*--log*
	Log every grant under _PREFIX_ and its end, for all principals and longer prefixes; see LOGGING in *lockd*(8). A
	change that ends the logging of a prefix prints a warning. Refused like *--recursive*.

*--limit* _LIST_
	Quotas for each matching principal, such as _sessions=200,locks=200,waiters=50_. Requires a rule without a
	prefix.

*--max-hold* _DURATION_
	Revoke locks that are held for longer than this, in the same way as *revoke*.

# SEE ALSO

*lockctl*(1), *lockctl-setup*(1), *lockd*(8)
