lockctl-cluster(1)

# NAME

lockctl-cluster - monitor and administer a lockd cluster

# SYNOPSIS

*lockctl* *status*|*health* [_OPTION_...]++
*lockctl* *recall*|*revoke*|*wake* _NAME_ [_OPTION_...]++
*lockctl* *backup* _FILE_ [_OPTION_...]++
*lockctl* *session*|*cluster*|*rule* _SUBCOMMAND_ [_ARGUMENT_...] [_OPTION_...]

# DESCRIPTION

*lockctl*(1) describes the common options, the exit statuses, the environment and the configuration files.

# SUBCOMMANDS

## Monitoring

*status*
	Shows each node's own view of its role, term, leader, log indexes, sessions and locks. _LOCKS_ covers all Raft
	groups and counts a lock once per holder. _LEASE_ is the time for which the Raft leader can still answer reads
	without contacting a majority. The findings of *health* appear on standard error.

	A node that has not responded one second after the others gets a row with the reason. Exits with status 69 if no
	node responds, and with status 1 if nodes of different clusters respond; see SUPERSEDED CLUSTER in *lockd*(8).

	These columns appear only when they are relevant:

	- _MACHINE_ and _KNOWN_, during an upgrade: the state machine version in use, and the highest that the node
	  supports; see UPGRADING in *lockd*(8).
	- _DISK_: the disk is full, or a corrupt data directory is being restored or was repaired.
	- _TLS_: the node's TLS mode, and the nodes and clients that are connected without TLS.
	- _SPARE_: a spare is "ready" if it responds, has caught up and can write to its disk. "was a voter" means that
	  another spare has replaced it.
	- _LEADS_: the Raft groups that the node leads. The role, term, leader, lease, indexes and session count then
	  describe group 1, as does a node's lock count in JSON.

*health*
	Prints "ok", "degraded" or "unavailable", how many more nodes can fail, and each problem with its remedy. See
	FAILURE TOLERANCE in *lockd*(8). If an election is in progress or a node has just returned, *lockctl* first
	waits for up to two election timeouts.

	The exit status is 0 if there is no problem. It is 1 if the cluster grants locks, but a member does not count
	towards a quorum, is being repaired or is more than 10000 log entries behind. It is 69 if no node responds, or
	if any Raft group has no leader, cannot commit, is being recovered or is in its waiting period.

	Lines that begin with "warning:" do not change the exit status. They report, for example, a certificate that
	expires soon, an unsupported release, or a member's loopback address that other hosts cannot reach.

	With *--can-stop*, the exit status is 0 if every Raft group keeps a quorum without that node, even in a degraded
	cluster, and 1 if not. It is 64 if the node is not a member, and 69 as above. The check takes up to 3 s in a
	healthy cluster, because the remaining voters must confirm that their disks and connections work. It reserves
	nothing, so check and stop one node at a time. It also refuses a node that could not restart, because its
	configuration is invalid or its data is missing.

	The check also waits while 128 or more clients are still reconnecting to another voter, which takes up to 4 ms
	for each client of the cluster. That wait ends when fewer than 128 arrive in 5 s. The check fails if it outlasts
	*--wait*, or by default 2 minutes.

	The exit status is never 0 while nodes of different clusters are serving, as when old nodes run after a
	recovery.

## Lock and session administration

*recall* _NAME_
	Asks the holder to release the lock. If the holder is *lockctl*, it stops its command, and exits with status 79
	or, with *--forever*, campaigns again. Other clients may ignore the request.

	With *--to* _TARGET_, the waiter with this value gets the lock next (a switchover). The other waiters keep their
	order, and a cooldown or lock-delay still applies. If the holder has this value and has not been recalled,
	nothing changes. A recall cannot be undone.

	A switchover is refused with status 1, and the holder is not recalled, if no waiter or several waiters have the
	value, if the holder or the target is shared or uses a semaphore, or if the target needs further locks.

	*recall --to* waits until the target has the lock and then renews its session, which it does every sixth of its
	TTL. This shows that the candidate is alive, but not that its service is ready. For a lease by name, it suffices
	that the caller has received the grant. The exit status is 1 if the target fails first, or if a later switchover
	chooses another waiter.

	At the end of *--wait*, the exit status is 75. An outage longer than *--timeout* ends the wait with status 69,
	except with *--wait forever*. Ending the wait does not cancel the switchover: repeat the command to wait again,
	or use *revoke* if the holder does not stop.

*revoke* _NAME_
	Revokes the lock (a force unlock), which needs the permission "revoke". The cluster asks the holder to release
	the lock, and rejects the holder's lease renewals in the meantime. The lock becomes free when the holder
	releases it or the lease expires, so mutual exclusion is preserved. If the lease expires, the holder loses the
	other locks of its session too.

	*revoke* does not wait for the release. A revoked lock is left out of a session handover
	(*lockd_session_entrust*(3)).

	With *--now*, the lock is freed immediately. Until the holder learns of this, two clients can use the protected
	resource at the same time, unless it checks fencing tokens.

	For a shared lock, *revoke* and *recall* affect all holders. For a semaphore, they affect only the first holder
	that *show* lists. To remove another holder, use *session end*.

*wake* _NAME_
	Ends a lock's cooldown or lock-delay. Exits with status 1 if neither is in effect.

*session end* _SESSION_
	Blocks renewal of the session, so that it ends when its lease expires. The session leaves all queues at once,
	and acquires no further lock. With *--now*, the session ends immediately; use that only if its client has
	stopped. If a Raft group does not confirm the command, the exit status is 69, and it takes effect there later.

## Cluster administration

*backup* _FILE_
	Writes a snapshot of all locks, sessions and tokens to _FILE_ while the cluster keeps serving. It includes every
	write acknowledged before the backup started. _RECOVERY.md_ shows how to restore it.

	*lockctl* verifies the data, and prints the log index, revision, size, digest, cluster ID and epoch (the high
	bits of the fencing tokens).

	The data is written to _FILE.partial_, which is renamed when it is complete and synced to disk. Only the owner
	can read the file, because it contains session secrets. If _FILE_ is _-_, the backup goes to standard output.

	With several Raft groups, the file contains one snapshot per group, and *lockctl* holds it all in memory. It
	retries until *--timeout* if slots move meanwhile.

*cluster members*
	Shows the leader's view of each member, with its replication lag in log entries. The role is "leader", "voter"
	or "learner", "joining" or "leaving" during a membership change, or "returning" during a repair. _MACHINE_,
	_KNOWN_ and _SPARE_ are as for *status*. An upgrade cannot finish while a member shows "-" or an older version
	under _KNOWN_.

	A second table lists nodes that have connected and are waiting to be added. A member that lost its data
	directory appears in both tables; remove it, then add it again.

	If no leader responds, *lockctl* shows the view of the node with the highest term and exits with status 69.

*cluster add* _ID_
	Adds a node. First start the node with an empty data directory. Its configuration needs a _peer_ line for the
	node itself and for at least one running member; see *lockd.conf*(5). Wait until *cluster members* lists it. The
	node joins as a learner, and becomes a voter when it has caught up. If the node is already a member, its
	settings are updated from the options. A node whose release is too old is refused.

	Use *cluster replace* for a voter that is lost, because a larger cluster may need a larger majority.

*cluster remove* _ID_
	Removes a node. Stop the node afterwards; to rejoin, it needs *lockd reset*.

*cluster promote* _ID_
	Makes a learner a voter once it has caught up.

*cluster demote* _ID_
	Makes a voter or a spare a plain learner.

*cluster spare* _ID_
	Makes a learner a spare, which replaces a failed voter automatically; see "Spares" in _OPERATIONS.md_. The
	command is refused for a voter, and with a reduced replication factor.

*cluster replace* _OLD_ _NEW_
	Removes _OLD_ and adds _NEW_ in a single change. _NEW_ is added even if _OLD_ is not a member. _NEW_ gets the
	priority of _OLD_, unless that is 0.

	If _OLD_ is a spare, the voters do not change: _NEW_ becomes a spare, or stays a voter if it is one. A spare
	also stays a spare if _OLD_ is not a member.

*cluster change* _CHANGE_...
	Applies up to 18 changes together. _+ID_ makes a node a voter, and _-ID_ removes it.

*cluster address* _ID_
	Records the addresses of *--peer-address* and *--client-address* for a member, and keeps its role.

*cluster prefer* _ID_ _PRIORITY_
	Sets a node's leadership priority, from 0 to 255. The eligible voter with the highest priority becomes the
	leader. Priorities apply to every Raft group. If several voters share the highest priority, the leaderships are
	spread among them.

*cluster transfer* [_ID_]
	Transfers Raft leadership to the given voter, or by default to the voter that can take over soonest.

	With several Raft groups, only group 1 is transferred, and the cluster then spreads the leaders evenly again. To
	take a node out of service, stop it: it then transfers all its leaderships.

Subcommands that change membership or leadership wait for the change, even if the leader fails meanwhile, and are safe
to repeat. *cluster promote*, *cluster demote* and *cluster spare* add a node that is not a member.

Status 75 means that the voters are unchanged and that a retry may succeed. Another change may be in progress, or a node
has not connected or caught up. After a timeout (status 69), the leader may still complete the change, but it stops
waiting for a future voter that has not responded. Check the outcome with *cluster members*.

## Sharding across Raft groups

Lock names are hashed to 1024 *slots*, and each slot belongs to one Raft group. Lock limits, waiter limits and deadlock
detection apply per Raft group.

*cluster groups* [_NAME_]
	Shows each group's leader and number of slots. _LOCKS_ counts its current grants and cooldowns. _LOAD_ counts
	recent grants; the weight of a grant halves every ten seconds. _INCOMING_ and _OUTGOING_ count the slots of
	pending moves. To list the slots, use *--output* _group,ranges_.

	With _NAME_, shows only that lock's slot and group.

*cluster grow* _GROUPS_
	Increases the number of groups to _GROUPS_, at most 64. New groups inherit the cluster's members and access
	rules, and start with no slots. Groups cannot be removed.

*cluster move* [_NAME_...]
	Moves the slots of the named locks, and any given by *--slots*, to the group given by *--to*. All locks in a
	slot move together, and keep their holders, fencing tokens, cooldowns and queue order.

	If a slot would be in transit for so long that its holders could lose their locks, it stays in its group, and
	the exit status is 75; see *--force*.

	The exit status is 69 if the source or the target group has no quorum, is being recovered or is in its waiting
	period, or if the target has an earlier state machine version.

	An accepted move resumes when a lost quorum returns. Until then, the two groups may be unable to move other
	slots. To cancel the move, repeat the command with the original group. If the slot has already left, that is a
	new move.

*cluster balance*
	Moves busy slots so that the groups have similar lock counts and loads. It then moves idle slots so that the
	groups have similar numbers of slots.

*cluster copies* _COPIES_
	Sets the replication factor, which is the number of voters per group: 3 to 9, or "all" (the initial setting).
	While the cluster has fewer voters than _COPIES_, every group uses all of them. Group 1 keeps all its voters. In
	the other groups, the remaining nodes are standby replicas, whose role *status --json* shows as "bystander"; see
	_SHARDING.md_.

	*A group is unavailable if a majority of its own voters are down*, however large the cluster is.
	*cluster groups* lists them under _VOTERS_. Each group's voters are chosen again whenever the cluster's voters
	change.

*cluster recover* _GROUP_
	Recovers a group that has permanently lost a majority of its voters, while the other groups keep serving. Exits
	with status 64 if the group has a quorum. If group 1 has lost its quorum, see _RECOVERY.md_.

	The recovery ends every session that has ever used the group, with its locks in other groups. New fencing tokens
	exceed all earlier ones. Recent cooldowns may be lost. The command returns when the group has a quorum again and
	its waiting period has begun. If it times out (status 69), the recovery continues in the background. Status 75
	means that you must recover another group first; the error names it.

	Until the next membership change, the recovered group has the same voters as group 1, whatever the replication
	factor. If a lost node returns, it discards its old replica of the group.

*cluster resume* [_GROUP_]
	Ends the waiting period of _GROUP_, or of all groups, early. *A lock can then have two holders*, unless all
	earlier holders have stopped.

*grow*, *move*, *balance* and *copies* wait for the change, and the timeout restarts whenever a move begins. After a
timeout (status 69) or an interruption, the change continues in the background. Status 75 means that a membership change
is in progress, too few voters respond, or a move was refused; *lockd_get_layout*(3) lists the reasons.

## Access control

An access rule gives a *principal*, which is a client identity, permissions on the lock names that begin with a prefix.
_ACCESS.md_ explains how rules combine, and how to set the first ones.

*rule set* _PRINCIPAL_ _PERMISSIONS_ [_PREFIX_]
	Creates a rule, or replaces the rule with the same principal and prefix. Without _PREFIX_, the rule covers all
	names.

	A trailing _\*_ in _PRINCIPAL_ matches any suffix, and "anybody" matches every client. _PERMISSIONS_ is "all",
	"none", or a comma-separated list of "see", "lock", "revoke" and "admin". *--json* and *--output* print "revoke"
	as "break", which is also accepted.

	The exit status is 64 if _PREFIX_ is empty or has an asterisk, or if the rule would restrict nothing. It is 69
	if a Raft group does not confirm the change, and 77 if you lack permission or would lock yourself out. After
	status 69, a group may still use the previous rules, so repeat the command.

*rule remove* _PRINCIPAL_ [_PREFIX_]
	Removes a rule. The last rule cannot be removed. The exit status is 1 if the rule does not exist, and 69 or 77
	as for *rule set*.

*rule ls*
	Lists the rules that apply to you or that you may change. A limit that is not set appears as "-" in the table
	and as 0 in JSON.

*rule test* _PRINCIPAL_ _PERMISSIONS_ _NAME_
	Reports whether the principal has these permissions on the lock, and shows the deciding rules. To test your own
	identity, give "me" as the principal. Exits with status 1 if access is denied.

# OPTIONS

## Options for revoke and session end

*--now*
	Do not wait for a release or for lease expiry.

## Options for backup

*--node* _ID_
	The node that produces the backup, by default the leader. It needs disk space for a copy of the state.

*--force*
	Overwrite _FILE_ if it exists.

*--verify*
	Check an existing backup without contacting a cluster.

## Options for cluster add

*--learner*
	Leave the node a learner, which replicates the log but does not vote.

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
	The target group (required).

*--force*
	Move slots even if their holders could lose their locks, because the disks are slow or the target's leader lags.
	*cluster balance* also takes this option.

## Options for recall

*--to* _TARGET_
	The value of the next holder, as *why* lists it. A singleton's value is its host's name.

*-w*, *--wait* _DURATION_
	With *--to*, the maximum wait, or _forever_. By default there is no limit.

## Options for health

*--can-stop* _NODE_
	Check that the node with this ID can be stopped without the loss of a quorum.

*-w*, *--wait* _DURATION_
	Repeat the check for up to this long, or _forever_, until its exit status is 0.

## Options for cluster recover and cluster resume

*--yes*
	Confirm the operation. Without it, the command prints the risk, changes nothing and exits with status 64.

## Options for rule set

*--recursive*
	Also apply the rule's permissions and *--max-hold* where a longer prefix has rules. Those can add permissions
	and set another maximum hold time. Refused with status 70 while a node runs release 0.9.0.

*--log*
	Log every grant under _PREFIX_ and its end, for all principals and longer prefixes; see LOGGING in *lockd*(8).
	Refused like *--recursive*.

*--limit* _LIST_
	Quotas for each matching principal, such as _sessions=200,locks=200,waiters=50_. Requires a rule without a
	prefix. For each permitted session, each Raft group accepts 2048 sub-sessions; see *lockd_session_open*(3).

*--max-hold* _DURATION_
	Revoke locks that are held for longer than this, in the same way as *revoke*. This does not stop a malicious
	client, which can acquire the lock again.

# SEE ALSO

*lockctl*(1), *lockctl-setup*(1), *lockd*(8)
