lockctl(1)

# NAME

lockctl - run commands under distributed locks and administer a lockd cluster

# SYNOPSIS

*lockctl* *lock* _NAME_... [_OPTION_...] [-- _COMMAND_...]++
*lockctl* _SUBCOMMAND_ [_ARGUMENT_...] [_OPTION_...]++
*lockctl* *help* [_SUBCOMMAND_]++
*lockctl* *--version*

# DESCRIPTION

*lockctl* is the command-line client for *lockd*(8). For example, this command waits for the lock _deploy_, runs *make*,
and releases the lock:

```
lockctl lock deploy -- make deploy
```

Locks are held by *sessions*. A session has a *lease*, which its client renews in the background. If the lease is not
renewed within its time to live (TTL), the session expires and its locks are released. Each grant of a lock carries a
*fencing token*, an increasing number that lets the protected resource reject a former holder.

Options may appear anywhere before *--*. The words after *--* are the command to run, and are passed on unchanged. If a
lock name begins with a dash, put *--* before all names, and a second *--* before the command. For example, for a lock
named "-x":

```
lockctl lock -- -x -- make
lockctl show -- -x
```

If a valid command line is probably a mistake, such as *--once-per 20 h*, *lockctl* suggests a correction on standard
error. If the mistake would change the effect, it exits with status 64; see *LOCKD_ARGUMENT_WARNINGS*. The suggestion
hides fencing tokens and credentials.

Lock names are 1 to 512 bytes long, values at most 4096 bytes, and labels at most 256 bytes. All must be UTF-8 without
control characters. In text output, each byte of an invisible or direction-changing character is escaped as _\\xNN_.
Tables also escape characters that the locale cannot display. JSON output contains the original text, in UTF-8.

The guides that this page names, such as _ACCESS.md_, are installed in _share/doc/lockd_.

# SUBCOMMANDS

## Locks

*lock* _NAME_... [-- _COMMAND_...]
	Acquires the lock, runs the command, and releases the lock; see *RUNNING A COMMAND*. Waiters are served first
	come, first served. For a try lock, which fails with status 75 instead of waiting, add *--try*.

	Without a command, *lockctl* prints the name and the fencing token on one line. It holds the lock until it
	receives SIGINT, SIGTERM, SIGHUP or SIGQUIT, then releases it and exits with status 0. During the wait, these
	signals make it leave the queue and terminate by the same signal.

	If standard error is a terminal or *CI* is set, *lockctl* reports after a second why it waits: a holder, a
	cooldown or an outage, for example. Otherwise it is silent, unless the cluster has not responded after 10s.
	*campaign* and *lease acquire* do the same.

	With a command, several names may be given, and all the locks are held together. They are acquired in sorted
	order, so two such requests cannot deadlock with each other. Nested *lockctl lock* commands can deadlock, and
	*lockctl* does not detect this.

*ls* [_PREFIX_]
	Lists the held locks, sorted by name. With _PREFIX_, only names that begin with it are listed. If a Raft group
	is unavailable, the list is incomplete; see *--partial*.

	A _HOW_ column appears if any listed lock is not a plain exclusive lock, or if there are more than 4096 locks.
	It reads "shared by 3" for a shared lock (the first holder is shown), "2 of 5 permits" for a semaphore, and
	"cached" for a lock that its client caches between uses ("kept" with *--json* or *--output*).

	A long list is printed as it is read, and *--timeout* applies to each page. If the cluster fails partway
	through, the exit status is 69 and JSON output is left unterminated.

*show* _NAME_
	Shows a lock's holders and waiters. Exits with status 1 if the lock is not held.

*why* _NAME_
	Explains why a lock is not free. The output shows how long the lock has been held, its holders, the first
	holder's value and the time left on each lease. It also shows any remaining cooldown, and the queue with each
	waiter's value and waiting time. Exits with status 1 if the lock is free, that is, neither held nor in a
	cooldown or lock-delay. During the waiting period after a recovery no lock is free: *why* reports the remaining
	time on standard error and exits with status 0.

	"connection closed" marks a holder or waiter whose connection to the leader has closed since its last renewal.
	A running client reconnects and renews at once, so a lasting mark means that the process has ended or is cut
	off. There is no mark for a lease by name, which needs no connection, for a host that fails without closing its
	connections, or for a process that ended before the leader was elected.

	*why* then follows each holder's process to the locks for which it is waiting, in all Raft groups. It reports a
	cycle through two or more locks as a "possible deadlock" once it has lasted a second. The deadlock is not
	certain, because the threads of a process can be independent, and another holder of a semaphore can release its
	permits. Locks that the access rules hide are not followed.

	A process is identified by its user, host and process ID. Go, Java, Node.js and Python over HTTP use the default
	label "_PROGRAM_ (pid _PID_ on _HOST_)" instead, so a lease with your own label is not followed. Neither are
	Redis clients and nested *lockctl* commands. Tables show the process ID of a default label, except with *--json*
	or *--output*.

	The search covers 64 locks and the oldest few thousand waiters, and takes at most 4 seconds. The output says so
	if it reached a limit, or if a Raft group did not respond.

*check* _NAME_ _TOKEN_
	Exits with status 0 if the lock is held with this fencing token, and 1 otherwise. The lock can be lost right
	after the check. See *Fencing* for a safe method.

	For a semaphore, the token of any holder is accepted, but only the first 1000 holders can be checked.

	The client of a cached lock (*LOCKD_CACHE*) issues tokens without telling the cluster. *check* says that it cannot
	check such a token, and exits with status 1.

*singleton* _SERVICE_
	Prints a systemd drop-in that makes a service run on one host at a time; see *SINGLETONS*. The options *--ttl*,
	*--once-per*, *--timeout*, *--endpoints* and the TLS options are copied into the drop-in. The exit status is 70 if
	the service cannot be a singleton. The command reads the service's settings from the running systemd, so it does
	not work during an image build.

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

*top* [_PREFIX_]
	Shows a live view of the nodes and locks. Locks are sorted by the number of waiters, then by how often the
	holder changes. If no leader responds, the last known locks stay on the screen with their age. _grants_ counts a
	lock once per holder.

	The arrow keys select a lock. _Enter_ shows its holders, queue and history, and _Esc_ goes back. Press _s_ to
	change the sort order, _/_ to search names and holders, and _q_ to quit. Set *NO_COLOR* in the environment to
	disable colour.

*watch* [_PREFIX_]
	Prints a line for each event on a lock whose name begins with _PREFIX_. The watch survives node failures. Each
	line has one of these forms:

	```
	CURSOR EVENT NAME TOKEN OWNER HOST PID
	CURSOR EVENT NAME
	CURSOR gap
	```

	The events are those of *history*. These lines are meant for programs, and have "broken" for "revoked",
	"resting" for "cooldown", and "woken" for "cooldown-end". On a terminal, the time, cause and label follow, and
	*--json* always has them.

	A "gap" line means that events before this cursor were missed. To continue after a line, pass its cursor to
	*--resume*. The watch runs until SIGINT, SIGTERM, SIGHUP or SIGQUIT, or until it has printed *--count* lines. If
	the reader falls more than 1024 events behind, *lockctl* reports the cursor to resume from and exits with status
	70. A rejected certificate ends *watch* and *top* with status 69.

	Without *--resume*, the watch starts once it is registered with every Raft group. If that takes 2 seconds or
	more, *lockctl* first prints a "gap" line, to warn that events since you ran the command may be missing. A line
	can precede the start. Its cursor has the position 0 for some group, and resuming from it reports a gap.

*history* _NAME_
	Shows a lock's recent events, newest first, up to *--count* lines. The events are "granted", "released", "lost"
	(the session expired), "revoked" (*revoke --now* or *session end --now*), "recalled", "cooldown" (a cooldown or
	lock-delay began) and "cooldown-end". With *--json* or *--output*, three events have the names that *watch*
	prints. Times are in UTC, by this host's clock.

	CAUSE explains a recall or the end of a grant: "recalled", "revoked", "max-hold", "session-closed",
	"session-ended" (*session end*, or a lease by name after a recovery), "renewal-blocked" (another lock of the
	session was revoked) or "downgrade". For example, a plain *revoke* appears as "recalled" and then "released" or
	"lost", both with the cause "revoked". The JSON field "revoked" is true for every revocation, including the
	maximum hold time of a rule.

	The history comes from the Raft leader's memory, which holds the latest 65536 changes of all locks in the group,
	and the details of 8192 ended sessions and leases.
	If older events may be missing, *lockctl* says so, and the JSON field "incomplete" is true.

	A node does not know the time of an event from before it restarted or regained contact with the cluster. A slot
	move also restarts the times of holders and waiters. All subcommands then show a minimum, such as ">2m05s" or
	"at least 2m05s", and set the JSON field "age_is_minimum", "held_is_minimum" or "waited_is_minimum". A
	time that begins with "<" is the latest possible one.

## Leases by name

A lease by name is a lock that stays held after *lockctl* exits. Nothing renews it between commands, so choose
a TTL longer than the longest pause. _recipes/ci-pipeline.md_ shows the subcommands in order.

Any process on any host can renew or release the lease with the token that *lease acquire* printed. One from *show* can
belong to an acquire that later fails. With access rules, that process must have the same principal as the one that
acquired the lease. To end another principal's lease, use *revoke --now*.

Shared holders have the same token. *--shared* therefore requires *--request-id*, and every later command for that lease
takes the ID beside the token:

```
token=$(lockctl lease acquire schema --shared --request-id "$id" --ttl 5m)
lockctl lease run schema "$token" --request-id "$id" -- make report
lockctl lease release schema "$token" --request-id "$id"
```

A lease has no process, so text output shows "lease" in place of the pid. In JSON, the pid is 0.

*lease acquire* _NAME_ [_VALUE_]
	Waits for the lock and prints the fencing token. _VALUE_ is published with the lock, as in an election. The
	options *--ttl*, *--try*, *--wait*, *--label*, *-E*, *-q*, *--lock-delay*, *--shared* and *--permits* work as for
	*lock*.

	The option *--max-hold* sets an advisory limit on how long the lock is held. After that time, renewals still
	succeed but print a warning. If the grant is already recalled or revoked, the exit status is 79.

	If *lockctl* fails, reaches the end of *--wait* or is interrupted by a signal, it withdraws the request. If the
	cluster does not confirm that within about a second, *lockctl* prints the command that releases the lock, and a
	wait that has ended gives status 69. *--wait* also limits the wait during an outage, as for *lock*.

	With *--request-id*, it only abandons the request and prints that command, because a late withdrawal would end
	the lease of a repeated acquire. Unless it is repeated, the request leaves the queue within 10 s by default.

	If *lockctl* is killed between the grant and its output, the lock stays held for the TTL. With a long TTL, pass
	*--request-id* and release that ID in a cleanup step.

*lease renew* _NAME_ _TOKEN_
	Restarts the TTL. Exits with status 79 if the lease has ended or was revoked. If the lock has been recalled, the
	renewal succeeds and prints a warning.

	*--ttl* and *--value* also change the TTL and the value, and the fencing token stays the same. A shorter TTL can
	take effect even if the command fails. Only an exclusive lease can change its value.

*lease run* _NAME_ _TOKEN_ -- _COMMAND_...
	Renews the lease, runs the command, and keeps renewing until the command exits. The lease then stays held for
	its TTL. Signals, workers, the options for a stop, *-q* and the exit status are the same as for *lock*; see
	*RUNNING A COMMAND*.
	*LOCKD_SESSION* and *LOCKD_CONTROL* are empty, and the command changes the value with *lease renew --value*.

	If the lease has ended, or was revoked or recalled (also by *--max-hold*), *lockctl* stops the command, or does
	not start it, and exits with status 79. It checks the lease at least once per second. It never releases the
	lease, because other steps may be using it.

	After the command exits, *lockctl* renews the lease once more, and exits with status 79 if the lease has ended
	or was revoked. The command must therefore not release the lease itself. If the cluster does not respond to
	that renewal within *--timeout*, *lockctl* warns and exits with the command's status.

*lease release* _NAME_ [_TOKEN_]
	Releases the lock. Exits with status 79 if the lease had already ended. After status 69, repeat the command,
	or the lock can stay held until the TTL has passed.

	With *--request-id* in place of _TOKEN_, removes that request from the queue or releases its lease, and also
	succeeds if there is neither. A cleanup step can therefore run whether or not the acquire has finished.

## Elections

An election is a lock whose holder, the election's leader, publishes a value such as its address. Elections are for
applications and are unrelated to the Raft leadership of the cluster.

*campaign* _NAME_ _VALUE_ [-- _COMMAND_...]
	Waits to be elected, then leads while the command runs. Without a command, it leads until interrupted. *lockctl*
	resigns before it exits. Signals, exit statuses and most options are the same as for *lock*.

	A candidate leads at most once. For a service, add *--forever*.

	The command must stay in the foreground. If it exits with status 0 and leaves processes running, as a daemon
	does, *lockctl* prints a warning, because these processes then run without the lock. It also warns at startup if
	the program does not exist, so that a standby's fault is seen before a failover.

*leader* _NAME_
	Shows the leader's value, fencing token, owner, host and process ID. Exits with status 1 if there is no leader.

*observe* _NAME_
	Prints a line whenever the leader or its value changes. The observation survives node failures. Each line has
	one of these forms:

	```
	REVISION TOKEN VALUE
	REVISION (vacant)
	REVISION gap
	```

	_REVISION_ is an increasing number that identifies the change within its Raft group. The first line shows the
	current leader, unless *--since* is given. A "gap" line means that changes up to this revision were missed; the
	next line shows the current leader.

	*observe* ends in the same cases as *watch*, and reports a revision in place of a cursor. It also exits with
	status 77 if you lack or lose permission to see the election.

*set-value* _VALUE_
	Run inside the command of *campaign* or *lock*, this changes the value of each lock that the innermost *lockctl*
	holds. The locks must be exclusive. They keep their fencing tokens, and *observe* prints a line with the same
	token and the new value. If *--timeout* passes, the change continues in the background. Changes take effect in
	the order of the calls.

*resign* _NAME_
	Makes the election's leader resign. The leader must be a *lockctl* process on this host. It receives SIGTERM and
	forwards the signal to its command. *resign* waits up to *--timeout*, by default 2m, for the leadership to end.
	If the leader runs on another host or is not *lockctl*, no signal is sent: the error identifies the leader, and
	the exit status is 70. Exits with status 1 if there is no leader. SIGTERM also ends a candidate with
	*--forever*; to keep it as a standby, use *recall*. If the leader is in a container, run *resign* in the same
	container. If the leader is process 1, its end can kill *resign* too.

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

*session ls*
	Lists the sessions, with the numbers of locks that each holds and waits for.

	A lease by name can be missing while its slot moves to another Raft group; *ls* always shows its lock.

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

## Setting up a cluster

_SETUP.md_ shows these subcommands in order, and describes the files.

*setup hosts* [_HOST_...]
	Writes the configuration and certificates of a node, *lockd-web*(1) and *lockd-redis*(1) to _hosts/HOST_ in the
	CA directory. _HOST_ is the name or IP address that clients and peers connect to. The first run creates the CA
	if necessary, and the client directory _users/admin_. A warning names a host or a CA that the gateways' clients
	would reject.

	Node IDs are recorded in _setup-hosts.conf_. A host gets the ID of its certificate from *cert nodes*, or else
	the next unused one. _ID=HOST_ chooses the ID, which must be unused or belong to a revoked node.

	A later run adds hosts, and updates the files of the others. A host whose node certificate is revoked is left
	out. Naming it again gives it new keys under the same ID.

	*--also* and *--days* apply to the named hosts. Without _HOST_, and in the first run, they apply to all present
	and future hosts. However, a first run with one host, such as *setup hosts n1 --also 10.0.0.1*, adds the address
	only to that host.

	These features for *--with* and *--without* apply to all present and future hosts:

	- _metrics_: the node and the gateways serve metrics on the ports 7602, 7681 and 7380 after their next restart.
	  _prometheus.yml_ in the CA directory is the scrape configuration.
	- _tunnels_: after its next restart, *lockd-web* accepts tunnels.
	- _no-anonymous_, the default: *lockd-web* requires credentials from local clients too. A change takes effect
	  with its next restart.
	- _root-access_: root on each host gets the identity _host:HOST_ and daily backups. Access rules apply to it as
	  to any principal. If the CA directory has no node certificates yet, this is the default, and the new cluster
	  begins with the rule _host:\* see,lock,admin_.

	The gateways get these files from the CA directory; see WORKLOADS in *lockd-web*(1). Repeat the command after
	you change one.

	- _workloads_ is appended to every user file.
	- _NAME.json_ is copied if an _issuer_ line names it. A file with an absolute path is not copied.
	- _company.crt_ verifies client certificates. Restart *lockd-web* after you add or remove it.

	No edited file is overwritten. If it needs a change, its new version gets the suffix _.new_, and causes a
	warning until it is deleted. If it is a certificate, key, CRL or user file, the exit status is also 70. Line
	ends do not count as an edit, and revoked bearer tokens are removed from an edited user file.
	The *cert* subcommands also update the hosts' directories.

*setup user* _USER_
	Gives the user a certificate and a bearer token, unless they exist, and adds the user to the files of every
	gateway. Writes the client directory _users/USER_, and prints the settings for each kind of client, without the
	token. The user gets no permission; see *rule set*.

	The gateways hold the key of each user that has a token. The user _admin_, and a revoked user that had no token,
	therefore get none without *--with* _token_. *--without* _token_ takes a user off the gateways.

	The gateways also accept a second line of _users/USER/token_. Repeat the command after you edit that file.

*setup install* _DIRECTORY_
	Installs a copy of _hosts/HOST_ on this host, where the systemd units expect the files. Then starts each service
	or, if it runs, reloads it. Edited files are kept, as for *setup hosts*. It needs root.

	Nodes that all lack data start an empty cluster. To replace a lost cluster, follow _RECOVERY.md_.

	The gateways and _lockd-backup.timer_ are enabled when they first get a certificate, are not started while they
	are disabled, and are stopped and disabled when that certificate is revoked. A unit that is masked or not
	installed is skipped. The keys of revoked users are deleted, also from _DIRECTORY_.

	Nothing is installed, and the exit status is 64, if the host has settings or certificates from another source,
	the data of an earlier node, or a different key whose certificate is not revoked. Without *--force*, the same
	holds if the files lack a change that the host has, or skip a step of *cert replace-ca*.

	The status is 70 if a service does not start, if an edit withholds a certificate, key, CRL or user file, or if
	a service's own check rejects its files. The rejected files are not installed, but those of the other services
	are.

*setup merge* _DIRECTORY_...
	Adds the revocations, holders, renewals, choices and edited settings of other copies of the CA directory, or of
	exports. A revocation in one copy also covers what the other has issued for the same key. The CA directory is
	created if necessary.

	If the copies disagree on an option, the later change wins. For example, copy A enables _metrics_ on Monday, and
	copy B disables them on Tuesday. B wins even if A repeats its command on Wednesday, because that changes nothing
	in A.

	A copy is not merged, and the exit status is 64, if it has another CA, another valid key for the same holder,
	or another version of _workloads_, _company.crt_ or an issuer's keys.

*setup export* _DIRECTORY_
	Collects the certificates, keys, bearer tokens and settings of this host in the new _DIRECTORY_, for *setup
	merge*. It needs root.

## TLS certificates

*cert nodes* _FILE_
	Issues certificates for the nodes listed in a *lockd.conf*(5) file; see *CERTIFICATES*.

*cert user* _NAME_...
	Issues a client certificate for each _NAME_.

*cert gateway* _HOST_...
	Issues a key and two certificates for the gateways on each _HOST_: the server certificate _gateway.crt_, and
	_gateway-client.crt_ for their own connections to the nodes, as the principal _gateway:HOST_. Neither is valid
	for a node. They are renewed and revoked together. Creates the CA if necessary.

*cert renew* [_HOLDER_...]
	Renews certificates without changing their keys. _HOLDER_ is _node:ID_, _gateway:HOST_, _host:HOST_,
	_user:NAME_, or "authority" for the certificate authority (CA). Without _HOLDER_, all certificates in the last
	third of their validity period are renewed, except the CA's. Nothing is printed if none is due, so this form is
	suitable for *cron*(8). No certificate is valid for longer than the CA, and a warning says when that shortens
	one. After you renew the CA, such a certificate is due when less than a third of its *--days* is left.

*cert revoke* _HOLDER_...
	Revokes every certificate issued to _HOLDER_, updates the revocation list, _ca.crl_, and moves the holder's
	subdirectory to _revoked_. Revoking a node also revokes _host:HOST_ of its host, and names the users whose keys
	remain there. Exits with status 1 if the holder has no certificate left to revoke.

*cert reinstate* _HOLDER_...
	Undoes a revocation with a new certificate for the same key, and restores a user's bearer token. The earlier
	certificates stay revoked. If the CA has been replaced since, the holder gets a new key. Exits with status 1 if
	the holder is not revoked.

*cert replace-ca* _STEP_
	Replaces the CA without using its key. Install the files on all hosts and clients after each _STEP_. A step can
	be repeated.

	- _begin_ creates the new CA in the subdirectory _next_, unless you have put _ca.crt_ and _ca.key_ there. Both
	  CAs are trusted, and the old one still issues the certificates. _cancel_ undoes this step.
	- _switch_ gives each holder a new key and a certificate of the new CA. Without the old key, a revocation does
	  not cover the holder's old certificate until the last step.
	- _finish_ ends the trust in the old CA, which has full access until then, and moves it to _revoked_.

*cert ls*
	Lists the latest certificate of each holder, with its hosts, expiry date and state: _valid_, _ends soon_ (due
	for renewal), _expired_ or _revoked_. A warning reports a CA that expires within four months, or is being
	replaced.

## Development and tests

*dev* [*--listen* _HOST:PORT_] [-- _COMMAND_...]
	Starts a temporary cluster of one node, with *lockd-web*(1) and *lockd-redis*(1), on 127.0.0.1. These programs
	must be installed with *lockctl*. Every local user can take locks and administer the cluster. The data is
	stored below *TMPDIR* or _/tmp_, and is removed at the end. Warnings and errors of the three programs appear on
	standard error.

	Without _COMMAND_, *lockctl* uses the default ports 7600, 7680 and 7379. When the cluster is ready, it prints
	the variables below as shell commands. Clients that are configured for another cluster need them, and *lockctl*
	warns of that. It exits with status 0 after SIGINT, SIGTERM or SIGHUP, and with status 70 if a port is in use or
	one of the programs ends.

	With _COMMAND_, *lockctl* uses free ports, so any number of clusters can run at once. It runs the command when
	the cluster is ready, passes signals on to it, and exits with its status. Processes that the command leaves
	behind get SIGTERM, and SIGKILL 2 s later. The command's environment contains:

	```
	LOCKD_ENDPOINTS=127.0.0.1:PORT
	LOCKD_GATEWAYS=http://127.0.0.1:PORT
	LOCKD_REDIS_URL=redis://127.0.0.1:PORT
	LOCKD_REDIS_SENTINELS=127.0.0.1:PORT
	LOCKD_TLS_CA=off
	```

	These override _lockctl.conf_. *LOCKD_BEARER_TOKEN*, *LOCKD_BEARER_TOKEN_FILE*, the other TLS variables,
	the node's configuration variables and the variables of an enclosing *lockctl lock* are removed.

	*--listen* sets the address of *lockd-web*, and the host of *lockd-redis*. _HOST_ is an IP address, a name of
	this host, or _\*_ for all addresses. Port 0 selects a free port. The node stays on 127.0.0.1, because it
	authenticates no client. The variables have a loopback address in place of a wildcard. A URL for *lockd-web* must
	contain its IP address, a loopback address, _localhost_ or the name _HOST_.

	Unless _HOST_ is _127.0.0.1_, _[::1]_ or _localhost_, *lockctl* warns and creates the gateway user _dev_, with a
	new bearer token for each run. The token is in the additional variable *LOCKD_BEARER_TOKEN*, and is the password
	in *LOCKD_REDIS_URL*. Both gateways then require it, except for _/readyz_ and Sentinel queries. They use no TLS,
	so clients also get *LOCKD_ALLOW_PLAINTEXT=1*. Listen only on a trusted network, such as that of a container.

	Each run issues greater fencing tokens than the runs before it, unless the system clock was set back. A test's
	database can therefore outlast the cluster.

	The processes end and the data is removed even if *lockctl* or its process group is killed with SIGKILL.

## Shell integration

*complete* -- _WORD_...
	Completes the last _WORD_ for the installed *bash*(1), *zsh*(1) and *fish*(1) scripts. The output is limited to
	about 500 lines, each with a completion, and optionally a tab and a description. If more than 100 lock names
	match, they are completed up to the next slash. Status 1 tells the shell to complete a command or file name
	itself.

# OPTIONS

A _DURATION_ is one or more numbers with the units *d*, *h*, *m*, *s* and *ms*, in that order, such as _1.5s_ or _1h30m_.
Units may be spelled out, as in _15min_. A plain number is seconds.
*--once-per*, *--cooldown*, *--lock-delay* and *--max-hold* must be shorter than 31 days. *--wait* and *--timeout* can
be up to _24d20h_. The names of one *lock* command can have 4096 bytes together.

*-h*, *--help*
	Show the subcommand's description, options and examples. Without a subcommand, list all subcommands.

*-V*, *--version*
	Print the version of *lockctl*.

## Connection options

*cert*, *setup* and *dev* accept none of these options, and *set-value* only *--timeout*.
See also *ENVIRONMENT* and *FILES*.

*--endpoints* _LIST_
	The nodes to connect to, as a comma-separated list of _HOST:PORT_. The default port is 7600. An entry can also
	be the absolute path of a local node's Unix socket. If a host name has several addresses, all are tried. The list
	can instead have _https://_ URLs of *lockd-web*(1); see TUNNELS in *lockd_open*(3).

	Without any endpoints or certificate, root and the node's account use _/run/lockd/socket_, if it exists, for
	*backup*, *cluster*, *recall*, *resign*, *revoke*, *rule*, *session* and *wake*.

*--tls-ca* _FILE_
	The CA certificate used to verify the nodes or gateways, in PEM format. The value "off" disables TLS, overriding the
	environment and the configuration files.

*--tls-cert* _FILE_
	The client certificate.

*--tls-key* _FILE_
	The private key of the client certificate.

*--tls-crl* _FILE_
	Certificate revocation lists, in PEM format. Nodes whose certificate chain is revoked are refused. The value
	"off" disables this check, overriding the environment and the configuration files.

*--timeout* _DURATION_
	The maximum wait for the cluster to respond. The default is 60s for changes to membership, leadership or groups,
	10m for a backup, 1s for *complete*, and 5s otherwise. It does not limit the wait for a lock; use *--wait* for
	that. Without *--wait*, *lockctl* warns once when such a wait outlasts an explicit *--timeout*.

## Options for lock and campaign

*--ttl* _DURATION_
	The TTL of the session's lease, from 3s to 24h. The default is 10s. If the cluster receives no renewal for this
	long, the lock passes to the next waiter. Long election timeouts, as with *profile = wan*, raise the cluster's
	minimum TTL. A *--ttl* below the minimum is an error. If the minimum exceeds 10s, it also becomes the default.

*-n*, *--try*
	Fail instead of waiting for the lock (a try lock).

*-w*, *--wait* _DURATION_
	The maximum wait for the lock. By default there is no limit. Cannot be combined with *--try*. The value
	_forever_ sets no limit either, but also continues the wait through any outage; see *Waiting during an outage*.

*--label* _TEXT_
	A label shown with the session. The default is the command's name, without its arguments.

*-E*, *--conflict-exit-code* _N_
	The exit status to use if the lock is not acquired, from 0 to 255. The default is 75.

*-q*, *--quiet*
	Print no message during the wait, or if the lock is not acquired, and no warning about the margins (see *Lease
	expiry*). Other errors are still reported.

*--kill-after* _DURATION_
	The time between SIGTERM and SIGKILL when the lock is being lost or the service is unhealthy, at most a third of
	the TTL. It is also the safety margin: the stop begins this long before the lease expires. The default is 5s or
	a fifth of the TTL, whichever is shorter. Requires a command or *--listen*.

*--stop-timeout* _DURATION_
	The time between SIGTERM and SIGKILL in a planned stop, such as a recall; see *Stopping the command*. The
	default is 90s or *--kill-after*, whichever is longer. It can exceed the TTL, because *lockctl* keeps renewing
	the lease. The first signal to *lockctl* is not forwarded if a stop has already begun. Requires a command.

*--kill-mode* _MODE_
	Which processes receive a signal first: _group_ or _mixed_; see *Stopping the command*. The default is _group_,
	or _mixed_ with *--forever*. Requires a command.

*--signal* _SIGNAL_
	The signal to send in place of SIGTERM, both when *lockctl* stops the command and when it forwards SIGTERM.
	_SIGNAL_ is _TERM_, _INT_, _QUIT_, _HUP_, _USR1_, _USR2_, _WINCH_, _ABRT_ or _KILL_, with or without _SIG_, or
	the number of any signal that does not suspend or resume a process. The command starts with this signal neither
	ignored nor blocked. Requires a command.

*--lock-delay* _DURATION_
	The lock-delay: if the session expires, the lock stays unavailable for this long. Use it for resources that
	cannot check fencing tokens, to let the former holder's in-flight requests finish. Its older name is *--delay*.

*--max-hold* _DURATION_
	After holding the lock for this long, stop the command, release the lock and exit with status 79.
	With several locks, the time starts when all are held.

*--notify*
	Report the state to systemd, for a service that runs *lockctl* as its main process. systemd considers the
	service started even while *lockctl* waits for the lock, and *systemctl status* shows the current holder. Once
	the lock is acquired, the status shows the fencing token and the remaining lease time. Requires a command,
	*Type=notify* and *NotifyAccess=all*. If systemd is too busy to accept the first message, *lockctl* waits
	for it before requesting the lock. That time does not count towards *--wait*.

## Options for campaign only

*--forever*
	Stay a candidate, like *lockd_lead*(3). *lockctl* waits without a limit, also through an outage, a restore or a
	forced recovery. After a recall, a revocation, *--max-hold* or the loss of the lease, it stops the command and
	queues again. Cannot be combined with *--try* or a limited *--wait*.

	If the command ends by itself, *lockctl* stops its remaining processes, resigns and exits with the command's
	status. If that status is 0 but processes remain, the command has daemonized, and the exit status is 70.

	SIGTERM, SIGINT and SIGQUIT are forwarded to the command, which then has *--stop-timeout* to exit, and
	*lockctl* ends with it. If the command has to be killed, a shell reports status 137.
	SIGHUP is only forwarded, so that the command can reload. Any of the four ends a standby. So does a permanent
	error, such as a denied permission or a certificate that the nodes reject. Other TLS errors count as an outage.

	*lockctl* reports on standard error why it waits and when it starts the command, unless *--quiet* is given.
	Without a command, it prints a line each time it is elected.

*--listen* _HOST:PORT_
	Answer HTTP requests on this address with status 200 while this candidate leads, and otherwise with 503; see
	*THE HTTP CHECK*. Use _\*:PORT_ for all addresses of the host, and _[::1]:PORT_ for an IPv6 address. For
	*dev*, see *Development and tests*.

*--check* _COMMAND_
	While leading, run this shell command repeatedly, and step down if it keeps failing; see *Health checks*.

*--check-interval* _DURATION_
	The time from the end of one check to the start of the next. The default is 2s.

*--check-timeout* _DURATION_
	A check that takes longer is killed, and counts as failed. The default is 3s.

*--check-retries* _N_
	The number of failures in a row after which the service is unhealthy. The default is 3.

*--check-start-period* _DURATION_
	Failures do not count for this long after the election, or until the first check has passed. The interval is at
	most 1s in this period. The default is 1m.

*--cleanup* _COMMAND_
	Run this shell command at startup and after each term; see *Cleaning up after a term*. Requires a command.

*--cleanup-margin* _DURATION_
	The time that is left for the cleanup when the lease is running out. The default is a tenth of the TTL. Together
	with *--kill-after*, it can be half of the TTL.

## Options for lock only

*--shared*
	Acquire the lock in shared mode. An exclusive request waits for all shared holders, and later shared requests
	queue behind it. Concurrent shared holders have the same fencing token.

	A command that waits for the same lock or semaphore again can deadlock as soon as another request queues between
	the two. The inner *lockctl* warns if the nearest enclosing one holds the lock.

*--permits* _K/N_
	Use the lock as a semaphore of size _N_, and acquire _K_ permits. All clients must use the same _N_: a request
	with another size waits until the lock is free, and later requests queue behind it. Each holder receives a
	different token. These tokens cannot be used for fencing, because a resource that rejects lower tokens would
	reject valid holders. _recipes/workers.md_ shows how to change a limit while clients run.

*--once-per* _DURATION_
	Run the command once per _DURATION_, measured from the grant. The lock spends the rest of that time in
	*cooldown*, even if the command fails. "Once per period" in _LANGUAGES.md_ has the rules.

	While the lock is held, *lockctl* waits. It exits with status 75 when another host has run the job, even if that
	run outlasted _DURATION_. With *--try*, or when *--wait* ends, any holder makes it skip the job. There is no
	cooldown if the command cannot be started. *--shared* and *--permits* are refused.

	All hosts must use the same *--lock-delay*, because *lockctl* takes a delay of another length for a cooldown,
	and skips the job.

*--no-cooldown-on-failure*
	Start the cooldown of *--once-per* only if the command succeeds. After a failure, or a stop by *--max-hold* or a
	recall, the next host runs the job. A lost lock still starts the lock-delay.

## Options for leases

*--request-id* _ID_
	A string of 1 to 256 bytes that identifies one attempt to acquire a lease. The default for *lease acquire* is a
	random ID. An acquire with the same name and ID finds the same grant or queue position. Use a new ID for each
	attempt: two jobs with the same ID are both told that they hold the lock, and the cluster refuses an ID that was
	withdrawn recently, or whose shared lease was released recently. Beside a _TOKEN_, the ID must be that of the
	lease.

*--value* _VALUE_
	The new value for *lease renew* to publish.

*--cooldown* _DURATION_
	Keep the lock unavailable for this long after *lease release*.

## Output options

*--json*
	Print JSON. Supported by subcommands that print a table, by *show*, *why*, *health*, *watch*, *observe*,
	*backup*, *recall --to*, *lease acquire* and *lease renew*, and by *lock* and *campaign* without a command.
	*watch* and *observe* print one object per line. *rule test* has no JSON output.

	Tokens and revisions are strings, because a double may change their digits. Fields that end in _\_ms_ are
	durations in milliseconds. Missing text and unlimited durations are null. A field name has the same meaning in
	every subcommand, and consumers should ignore unknown fields. The JSON Schema is installed as
	_share/doc/lockd/lockctl.schema.json_.

*-o*, *--output* _COLUMNS_
	Print the given columns in the given order, such as "name,holder,token". The value "all" selects every column.
	Use the names shown by the subcommand's *--help*, or the JSON field names. Without this option, columns that do
	not fit the terminal are omitted, and a message lists them. Output to a pipe has no width limit.

	Supported by *ls*, *history*, *session ls*, *rule ls*, *status*, *leader*, *cluster members* and the sharding
	subcommands.

## Options for ls, show and session ls

With any of these options, a line on standard error gives the consistency level, node, revision and age of the result.
JSON output always includes this information, in the field "answer".

*--read* _LEVEL_
	The consistency level. A "linearizable" read, the default, reflects every acknowledged write. A "session" read
	reflects at least the revision given by *--at-least*, which allows monotonic reads. A "stale" read returns a
	node's local state immediately, however old it is, and works without a quorum.

*--at-least* _REVISION_
	Wait until the node has applied this revision. Requires *--read session*. Each Raft group has its own revisions,
	so this option is refused for a list that spans several groups.

*--partial*
	If a Raft group does not respond within *--timeout*, *ls --json* and *session ls --json* normally print no list.
	With this option, they print the rows of the other groups and add the field "missing_groups". Text output does
	not need this option: it shows the rows of the other groups, and names the missing group on standard error. In
	all cases, a missing group makes the exit status 69.

*--node* _ID_
	The node to read from. By default, linearizable reads use the leader, and other reads use any node, preferably a
	follower. *backup* also accepts this option.

## Options for watch, observe and history

*--count* _N_
	Exit after printing _N_ events.

*--resume* _CURSOR_
	For *watch*: resume after the event with this cursor.

*--since* _REVISION_
	For *observe*: resume after this revision.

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

## Options for cert and setup

*--dir* _DIR_
	The CA directory. The default is _lockd-certs_.

*--days* _N_
	The validity period in days. A holder or the CA keeps it in renewals and replacements. The default is 365, and
	3650 for the CA. In the first *setup hosts*, it also applies to _admin_.

*--also* _HOST,HOST_
	For *cert nodes*, *cert gateway* and *setup hosts*: additional host names and addresses that clients use, such as
	_127.0.0.1_ or the name of a load balancer. A certificate keeps these names in later commands.

*--drop* _HOST,HOST_
	For the same subcommands: names to remove from the certificates.

*--with* _FEATURES_
	Comma-separated features of *setup hosts* or *setup user* to enable.

*--without* _FEATURES_
	Features to disable.

# RUNNING A COMMAND

*lockctl* runs the command directly, without a shell. The command inherits standard input, output and error, and
receives the variables listed under *ENVIRONMENT*. When it exits, *lockctl* releases the lock and exits with the same
status.

The command's _workers_ are the processes that it starts, except daemons, which have left its session with *setsid*(2).
If the command fails or ends after a signal, *lockctl* keeps the lock until the workers have ended too, and lists them on
standard error. Meanwhile, a loss or a recall stops them, and SIGTERM or ^C sends them the stop signal. A command that
succeeds by itself can leave processes behind, which then run without the lock.

## Fencing

A process that was paused beyond its lease can still act when it resumes. Send *LOCKD_TOKEN* to the protected resource,
which must reject tokens lower than the highest it has seen; _share/doc/lockd/fencing_ has examples.

## Waiting during an outage

If the cluster is down for longer than the TTL, a waiting *lockctl* exits with status 69.

The option *--wait* changes this: *lockctl* keeps retrying until the given time is up. When the cluster returns,
*lockctl* still has its place in the queue. If the cluster kept running and has ended the session, as when only this
host was cut off, *lockctl* says so and goes to the back of the queue.

With *--wait forever*, the time is never up, and the wait also continues after *session end*.

When the time is up and the cluster does not respond, *lockctl* exits with status 69, usually within half a second. The
cluster gets at least one second to respond, however short the wait is. After the outage, the abandoned request leaves
the queue when the rest of its wait has passed. If it is granted before that, the lock is free again after the TTL.

An explicit *--timeout*, whatever its value, turns these retries off. The cluster then gets that long for each response,
even after the end of the wait. Only *--forever* retries in spite of *--timeout*. A certificate that is revoked, or that
most nodes reject, always ends the wait with status 69. A node with a wrong clock counts as an outage.

A restore or forced recovery counts as such an outage, after which *--wait* continues in the new cluster and systemd
restarts the companion unit of a singleton. *top*, *watch*, *observe* and a waiting *lease acquire* report the new
cluster and exit with status 69.

## An outage at the end of a job

The cooldown of *--once-per* is the cluster's only record that the job has run. If the cluster is unreachable when the
command ends, *lockctl* retries until the cooldown is confirmed or the period is over. If its session expires
meanwhile, it starts the cooldown in a new one. An explicit *--timeout* limits the retries to that time or the rest of
the lease, whichever is longer. A signal ends them.

*lockctl* prints a message if it gives up, or if another client has acquired the lock in the meantime. It then exits
with status 69, unless the command has failed. Another host can also repeat the job if *lockctl* is killed before the
cooldown is confirmed.

If skipping a run is better than repeating it, add *--try* and a *--lock-delay* as long as the period. The lock then
stays unavailable whenever a holder's session expires, even if the job did not finish:

```
lockctl lock invoices --once-per 20h --lock-delay 20h --try -- send-invoices
```

*lockctl* also gives up the cooldown if the cluster is replaced by a restore or forced recovery.

## Lease expiry

*lockctl* renews the lease in the background, independently of the command. A Raft leader election does not interrupt
the command. If the cluster stops responding, *lockctl* takes these steps:

. When about half of the TTL has passed without a renewal, it prints a warning.
. Shortly before the lease expires (2s by default; see *--kill-after*), it sends SIGTERM and SIGCONT to the command.
. When the lease expires, it sends SIGKILL.

These steps stop the command before the cluster can grant the lock to another client. Once SIGTERM has been sent, the
exit status is 79, even if a later renewal succeeds.

The _spare time_ is 0.65 times the TTL, less *--kill-after* and any *--cleanup-margin*. The command survives a node
failure or a network outage of 3s if the spare time is at least 4.5s, as with the defaults. With less, and a TTL of at
least 10s, *lockctl* warns once and names a sufficient TTL. A shorter TTL counts as a deliberate choice.

If the lease has already expired when *lockctl* runs again, as after a pause of the machine, the command receives only
SIGKILL. An orderly stop could write old data over that of the next holder. Until the signal arrives, only fencing
protects the resource.

## Stopping the command

*lockctl* stops the command in three steps. The _stop signal_ is SIGTERM, or the signal of *--signal*. *--kill-mode*
selects its recipients:

[[ *Step*
:< *Mode group*
:< *Mode mixed*
|  1. The stop begins
:  The process group receives the stop signal.
:  The main process receives the stop signal.
|  2. These recipients have exited
:  The other workers receive the stop signal. When they have exited, step 3 follows.
:  All processes receive the stop signal.
|  3. The time limit is reached
:  All processes receive SIGKILL.
:  All processes receive SIGKILL.

"All processes" are the command's descendants, including daemons. *lockctl* releases the lock only after all of them have
ended. Finding those outside the process group needs _/proc_, with or without *hidepid*, but no privileges.

The time limit counts from step 1, and depends on the cause of the stop. Step 3 comes earlier if the lease expires
first; see *Lease expiry*.

[[ *Cause*
:< *Time limit*
|  *recall*, *--max-hold*
:  *--stop-timeout*
|  *revoke*, which blocks renewal
:  *--stop-timeout* or the rest of the lease, whichever is shorter
|  *revoke --now*, *session end --now*, failed health checks
:  *--kill-after*
|  The lease is running out
:  *--kill-after*
|  SIGTERM, SIGINT, SIGQUIT to *lockctl*
:  *--stop-timeout* if it or *--forever* is given, otherwise none

For example, a server runs under *campaign --forever*, and thus in mixed mode. After a recall, its
main process receives SIGTERM. If that process exits 20s later, its remaining workers receive SIGTERM. Any worker that
still runs after another 70s receives SIGKILL.

Mixed mode lets the main process stop its helpers in order. Unlike *KillMode=mixed* in systemd, it gives the others the
rest of the time limit.

If the main process is a shell, as with a start script, mixed mode treats the programs that the shell is running as main
processes too. They receive the stop signal in step 1, so a script that forwards the signal sends a second one; prefer
*exec*. Two kinds of programs are left out of step 1:

- A job that the script has started with *&* is left to the script, provided that the job still ignores SIGQUIT and
  *lockctl* does not.
- A program that reads the output of another, such as *tee*, receives the signal only after the other has ended.

A signal that *lockctl* forwards goes to the recipients of step 1. A forwarded SIGINT or SIGQUIT takes the place of the
stop signal there. After a forwarded signal without a time limit, daemons keep running. In mixed mode and with
*--cleanup*, they are stopped too, and *--stop-timeout* counts from the exit of the main process.

With *--forever* or *--cleanup*, no process outlives a command that ends by itself. In mixed mode, the remaining
processes receive the stop signal and have *--kill-after* to exit. In group mode, they are killed at once.

A process can survive SIGKILL if it runs as another user (*sudo*(8)) or is blocked in the kernel. After 5s, *lockctl*
reports it and lets the lease expire instead of releasing the lock. With *--forever*, it campaigns again when that
process has ended.

## Health checks

The command of *--check* runs in _/bin/sh_, only on the leader, with *LOCKD_LOCK* and *LOCKD_TOKEN*. Exit status 0 means
healthy. *lockctl* reports each failure that counts, with the first line of its output, and kills any process that a
check leaves behind. A check delays neither a renewal nor a stop, and none runs during a stop.

An unhealthy leader fails the HTTP check, stops its command within *--kill-after*, and releases the lock. With the
defaults, that begins about 6s after a service starts to fail its checks, or 15s after it starts to hang. With
*--forever*, the candidate queues again after a pause, which doubles from 1s to 1m. The pause is 1s again after a minute
of good health, or after a term that has ended for another reason. Without *--forever*, the exit status is 79.

## Cleaning up after a term

The command of *--cleanup* undoes what a term leaves outside its processes, such as a promotion or an address. It runs in
_/bin/sh_ with its output on standard error, and must be safe to repeat. It runs:

- at startup, before the first campaign
- after each term, when all processes of the command have ended, and before the lock is released
- if either *lockctl* or its watchdog is killed, and if *lockctl* is frozen while its lease runs out

*LOCKD_TOKEN* is that of the term, or 0 at startup, in a repetition and after the death of the watchdog. When the lease is
running out, SIGTERM and SIGKILL come earlier by *--cleanup-margin*. The cleanup itself is never killed, so give it a
limit with *timeout*(1) if it can hang.

If the cleanup fails, or takes longer than the TTL and any explicit *--stop-timeout*, *lockctl* leaves the lease to expire, and
the lock-delay (*--lock-delay*) applies. A candidate with *--forever* repeats the cleanup, and campaigns only after it
has succeeded. If *lockctl* exits instead, status 70 replaces status 0.

The next leader can start before the cleanup has taken effect in three cases: the host is paused, the cleanup is late or
fails, or *lockctl* and its watchdog are killed together. A lock-delay adds time for each, but only fencing is a guarantee.
A late cleanup can also undo the next term of its own host if *lockctl* was restarted meanwhile; *--check* detects that.

## Signals

Signals, ^C and ^Z affect the command as if the shell had started it directly.

SIGINT (^C), SIGQUIT, SIGTERM, SIGHUP
	The signal is forwarded to the command. If it kills the command, *lockctl* waits for the workers, releases the
	lock and terminates by the same signal, so ^C also ends a calling script. If the command handles the signal, its
	exit status is used.
	If no command is running, *lockctl* releases the lock or leaves the queue, and terminates. If the cluster does
	not confirm that within *--timeout*, *lockctl* says so. The session then expires after its TTL, and can be
	granted the lock until then.

SIGTSTP (^Z)
	The command stops first, followed by *lockctl* and the rest of the shell job.

SIGCONT (*fg*, *bg*)
	*lockctl* checks the lease, then resumes the command, or kills it if the lock was lost. If *lockctl* was waiting
	for the lock and its session has expired, it goes to the back of the queue. It cannot tell that expiry from
	a *session end --now* if it was stopped for longer than its lease.

SIGUSR1, SIGUSR2
	The signal is forwarded to the command, or ignored if no command is running.

Signals that are ignored at startup stay ignored in both *lockctl* and the command. Under *nohup*(1), *lockctl*
therefore keeps its lock or queue position when the terminal closes.

A stopped *lockctl* does not renew its lease, so a job that is stopped for longer than the TTL loses the lock and is
killed. If only the command is stopped (*kill -STOP*), it keeps the lock.

## Blocked or closed output

A full pipe, a closed pipe or a terminal stopped by ^S does not delay signals, the release or the next campaign. *lockctl*
keeps its last 256 messages until standard error accepts them. Before it exits, it waits until they are written, but at
most one second if a signal has ended it or its command.

## Process group and terminal

The command runs in its own process group.

If standard input and output are a terminal and *lockctl* is in the foreground, the command's group becomes the
foreground group. In a pipeline and with *--forever*, this happens only when the command reads from the terminal or
changes its settings. From then on, ^C reaches only the command and does not start *--stop-timeout*.

## In a container

As process 1, *lockctl* reaps orphaned processes. Where it would terminate by a signal, it exits with 128 plus the
signal's number. Its end kills every process of the container, so no cleanup runs after SIGKILL, and a late one is killed.

Without _/bin/sh_, *--check* and *--cleanup* fail at startup with status 70. The command after *--* needs no shell.

## If lockctl is killed

The command's parent is a watchdog process, _lock-watchdog_. It kills all processes of the command if *lockctl* is
killed, or is stopped or hung when the lease expires. If the watchdog itself is killed, *lockctl* kills the command's
processes and terminates by SIGKILL. In all these cases, the lock becomes free when the lease expires. The watchdog
passes on to *lockctl* the signals that the command sends to its parent, except SIGSTOP.

These processes are not killed:

- those that run as another user, unless *lockctl* runs as root
- those that another program starts for the command, such as a Docker container or a systemd unit
- all but the main process, if *lockctl* and the watchdog are killed together

For the first and the last case, run *lockctl* as process 1 of a container or under *systemd-run --wait --pipe*, because
every process there is killed when *lockctl* ends.

# THE HTTP CHECK

With *campaign --listen*, keepalived, a load balancer or another container in the pod can ask whether this candidate
leads. Every method and path gets the same answer. The status is 200 for the leader and otherwise 503, and the body is
one line of JSON:

```
{"name":"web/vip","leading":true,"token":"42","leader":{"value":"host1","token":"42"}}
{"name":"web/vip","leading":false,"token":null,"leader":{"value":"host1","token":"42"}}
```

_token_ is this candidate's fencing token while it leads. _leader_ is the last leader that the candidate has heard of, or
null. During an outage it can be out of date.

*lockctl* answers from its own lease and does not ask the cluster, so a short stall changes nothing. The status becomes
503 when one of these happens:

- The lock is recalled or revoked, or *--max-hold* is reached.
- No more than *--kill-after* is left of the lease.
- The service is unhealthy (*--check*).
- The command exits, or *lockctl* begins to stop it.

*lockctl* then keeps the lock for at least *--kill-after*, unless the lease ends first. A poller that reacts within that
time has reacted before the next leader starts. This does not hold after *revoke --now* or *session end --now*. Pollers
must treat a refused connection or a timeout like 503, because *lockctl* may have been killed or frozen.

Status 200 does not mean that the command is ready to serve. The check has neither TLS nor authentication. It answers
one request per connection. If 256 requests are incomplete, a new one replaces the oldest.

# CERTIFICATES

_SECURITY.md_ shows how to create a CA and enable TLS. Keep all _.key_ files secret, above all _lockd-certs/ca.key_,
which can impersonate any node or user. Only *cert replace-ca* overwrites keys. The file _history_ records each change.

To use an existing CA, put its certificate and key in a directory as _ca.crt_ and _ca.key_, and pass that directory to
*--dir*. If it is an intermediate CA, add the CAs above it to _ca.crt_. Each issued certificate file then contains the
chain. *lockctl* cannot renew an intermediate CA; ask its issuer to do so.

With the files that *lockctl cert* generates, a node trusts only the issuing CA. To accept certificates from other CAs
under the same root, set the nodes' *tls-ca* to the root certificate.

If a trusted CA also serves other services, see *node-principal* in *lockd.conf*(5).

Alternatively, issue the certificates with another tool, such as *openssl*(1). A node certificate needs the
extended key usages _serverAuth_ and _clientAuth_. It must list every host name and address that *peer* lines or clients
use for the node:

```
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout node.key -out node.csr \
	-subj /CN=n1.example -addext subjectAltName=DNS:n1.example,IP:10.0.0.1 \
	-addext extendedKeyUsage=serverAuth,clientAuth
openssl x509 -req -in node.csr -copy_extensions copyall -CA ca.crt -CAkey ca.key -days 365 -out node.crt
```

A client certificate has only _clientAuth_. The client's principal is the first URI among the subject alternative names,
or the common name if there is no URI. Several common names are joined by slashes, as in _Users/Ann Admin_, and a slash
or backslash within them gets a backslash. The rest of the subject is ignored, so the CA must keep these texts unique. A
principal of more than 255 bytes is rejected. The URI can have any form; *lockctl cert* uses _user:NAME_:

```
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout user.key -out user.csr \
	-subj /CN=alice -addext subjectAltName=URI:user:alice -addext extendedKeyUsage=clientAuth
openssl x509 -req -in user.csr -copy_extensions copyall -CA ca.crt -CAkey ca.key -days 365 -out user.crt
```

# SINGLETONS

To run a systemd service on one host at a time, install the drop-in from *singleton* on every host, as
_recipes/singleton.md_ shows. The service _worker_, for example, then starts only on the host that holds the lock
_services/worker_. The drop-in does not change the service's command, type, user or sandbox, so it stays valid after a
package upgrade or *systemctl edit*. It is tested with systemd 252. The service receives the variables *LOCKD_LOCK*,
*LOCKD_TOKEN*, *LOCKD_TOKENS* and *LOCKD_SESSION*.

Each host publishes its name, as *hostname*(1) prints it, as the lock's value for *recall --to*. After you rename a
host, restart its service.

## Starting and stopping

Starting the service creates the companion unit _lockd-singleton-worker.service_, which acquires the lock. If the lock
is not granted within one second, systemd skips the start without an error, so booting and package upgrades continue.
On such a standby host, the service is inactive until the companion acquires the lock and starts it. *systemctl status
lockd-singleton-worker* shows the current holder, or the fencing token and the remaining lease.

The companion releases the lock when the service has stopped and its *ExecStopPost=* has ended. It first kills any
processes that remain in the service's control group, whatever *KillMode=* says. If the service had to be killed and
no process remains, the companion waits at most 25s for each answer from systemd before it releases the lock.

[[ *Event*
:< *Effect on this host*
|  systemd stops the service
:  The lock passes to the next host, and this host leaves the queue until the service is started again.
|  *systemctl restart*, *lockctl recall*
:  The service stops normally, the lock passes to the next host, and this host queues again.
|  The service exits or crashes
:  The lock passes to the next host. This host queues again if the service's *Restart=* restarts it.
|  The cluster is unreachable
:  With a TTL of 10s, the service is asked to stop 2s before the lease expires. If it is still running 0.5s before
   expiry, it is killed. These margins grow with the TTL, up to 5s and 1.25s.
|  The companion is frozen or killed
:  A watchdog in a separate unit kills the service's processes before the lease ends.

A standby host leaves the queue for the same reasons for which systemd stops a running service: *systemctl stop*, a stop
that *Requires=*, *Requisite=*, *BindsTo=*, *PartOf=*, *StopPropagatedFrom=* or *Conflicts=* passes on, *systemctl
isolate*, and shutdown. The unit _lockd-standby-worker.service_ receives these stops in place of the inactive service.
In three cases, the host leaves only when it gets the lock, and does not start the service:

- A unit in *BindsTo=* or *StopPropagatedFrom=* has ended by itself and is still inactive.
- A conflicting unit, such as a mount, has become active without systemd starting it.
- The service has *StopWhenUnneeded=yes*, and no active unit needs it.

## Cleanup

Put cleanup, such as the removal of a floating address, in *ExecStopPost=*. systemd runs it however the service ends,
but skips *ExecStop=* if the service is killed. The companion and the watchdog let *ExecStopPost=* finish. They kill it
only if they cannot tell it from the service's other processes in time, because systemd does not answer or these
processes fork faster than they can be killed.

*ExecStopPost=* is not protected by the lock. It can outlast a lease that was lost, and systemd also runs it on a standby
host after a skipped start. It should therefore change only its own host, and succeed if there is nothing to undo.

To turn a singleton back into an ordinary service, stop it, remove the drop-in, run *systemctl daemon-reload*, and start
it again.

## Timers and sockets

A service that a timer starts requires *--once-per*, so that only one host runs it. Give it
a duration slightly shorter than the timer's interval:

```
lockctl singleton report --once-per 20h
```

A socket unit listens on every host. A connection to a standby host waits until that host acquires the lock.

## Connection settings

The companion runs as root, outside the service's sandbox, so its TLS key need not be readable by the service. On a
Unix socket, its principal is _user:root_. It takes its settings from the options in the drop-in, then from
*LOCKD_ENDPOINTS* and the TLS variables in the service's environment, then from _/etc/lockd/lockctl.conf_. Changed
settings take effect when the service is restarted. It uses the service's *LOCKD_BEARER_TOKEN_FILE* only with URLs from
the drop-in or from _lockctl.conf_, because the service could otherwise make root send any file to any server.

## Limits

- On a standby host, *systemctl is-active* and *systemctl reload* fail.
- When systemd skips a start, it still starts the units that depend on the service.
- A stop with *systemctl --job-mode=ignore-dependencies* does not take a standby host out of the queue.
- Processes outside the service's control group are not killed. Examples are a container that the service starts
  through a daemon, and a session of *pam_systemd*(8), for which *PAMName=* is refused.
- A service with *RemainAfterExit=yes* keeps the lock after its processes have exited.
- The drop-in relies on *ExecCondition=* and *ExecStartPre=*. If another drop-in resets *ExecCondition=*, the service
  fails to start. If it resets both settings, the service runs without the lock.

*singleton* refuses a service that has any of these settings:

- both *Type=oneshot* and *RemainAfterExit=yes*
- *RootDirectory=* or *RootImage=*, unless it also has *RootDirectoryStartOnly=yes*
- *RefuseManualStart=yes* or *RefuseManualStop=yes*
- 199 in *SuccessExitStatus=*, because the drop-in uses this status to skip a start
- *TemporaryFileSystem=*, *BindPaths=*, *BindReadOnlyPaths=* or *MountImages=* that hides _/run/lockd-singleton_,
  _/run/systemd_, _/proc_, _/sys/fs/cgroup_, or lockd's helper programs or their libraries, or that makes
  _/run/lockd-singleton_ read-only. The error lists the bind mounts that make these paths available again.
- a direct or indirect ordering before _sysinit.target_, _basic.target_, _network.target_ or _lockd.service_, because
  the lock is acquired after these units have started
- an empty *ExecCondition=* in a drop-in whose name sorts after _lockd.conf_

# EXIT STATUS

When *lock*, *campaign* or *dev* runs a command, the exit status is normally the command's. If signal _N_ kills the command,
*lockctl* terminates by the same signal, which a shell reports as 128+N.

|[ *0*
:< Success.
|  *1*
:  The command worked, but its answer is "no". For example, the lock is not held, the token is not current, access would
   be denied, or the session or rule does not exist. For *lockctl health*, the cluster is degraded, or
   the node cannot be stopped. For *lockctl status*, nodes of different clusters respond.
|  *64*
:  The arguments or a configuration file are invalid, or a membership change is impossible, such as *cluster prefer* for
   a node that is not a member.
|  *65*
:  The backup is corrupt.
|  *69*
:  The cluster is unreachable or unavailable (no quorum, overload or a full disk), your certificate or token is
   rejected, the session expired or was ended during the wait, or the cooldown of *--once-per* was not confirmed in time.
|  *70*
:  Any other failure, including an invalid session ID or cursor, a TTL below the cluster's minimum, an exceeded
   limit or quota (which the message names), an unusable *--listen* address, a failed cleanup, and a command
   that daemonizes under *--forever*.
|  *75*
:  The lock was not acquired (*--try*, *--wait*, *--once-per*); *-E* selects a different status. For *cluster*: the
   change is not possible at present, or slots could not be moved.
|  *77*
:  The access rules deny the operation. The message shows your principal.
|  *79*
:  The command was stopped, or not started, because the lease was lost, the lock was recalled or revoked, *--max-hold* was reached,
   or the service was unhealthy. For *lease*: the lease has ended or was revoked.
|  *126*
:  The command could not be executed.
|  *127*
:  The command was not found.

*lockctl* writes its own messages to standard error, prefixed with _lockctl:_.

# ENVIRONMENT

*LOCKD_ENDPOINTS*
	The default for *--endpoints*. If endpoints are configured, *lockctl* sets this variable for the command, so
	that a nested *lockctl* uses the same cluster.

*LOCKD_TLS_CA*, *LOCKD_TLS_CERT*, *LOCKD_TLS_KEY*, *LOCKD_TLS_CRL*
	The defaults for the corresponding TLS options. Every program that uses the client library reads
	them. If the options are given, *lockctl* sets these variables for the command.

*LOCKD_BEARER_TOKEN_COMMAND*, *LOCKD_BEARER_TOKEN_FILE*, *LOCKD_BEARER_TOKEN*
	The token for URLs, from the first variable that is set. The command runs in _/bin/sh_, without input or a
	terminal, and prints a token. If its first run fails or takes over a minute, it is repeated for as long as
	*lockctl* would wait for the cluster, and then the exit status is 69. *lockctl* also repeats it in the
	background after a third of the token's remaining lifetime, and at least every minute. Such a run is killed
	after that interval or 10 s, whichever is longer. A failed run is repeated sooner, and the previous token stays
	in use. Only *lockctl* runs the command.

*LOCKD_ARGUMENT_WARNINGS*
	The value _off_ runs a command as written although it looks like a mistake, such as a rule without effect.

*CI*
	Unless it is empty, _0_ or _false_, a wait for a lock is explained every three minutes.

*XDG_CONFIG_HOME*, *HOME*
	Used to locate the user's configuration file.

*lockctl* also sets these variables for the command:

*LOCKD_LOCK*
	The name of the lock. With several locks, this is the first name on the command line.

*LOCKD_TOKEN*
	The fencing token of that lock, in decimal.

*LOCKD_TOKENS*
	One line for each lock held, with its name and fencing token.

*LOCKD_SESSION*
	The session ID, as shown by *session ls*. It is empty under *lease run*.

*LOCKD_CONTROL*
	The name and secret of the local socket through which *set-value* reaches *lockctl*. Every process in the same
	network namespace that knows this variable can change the value.

# FILES

_~/.config/lockd/lockctl.conf_, _/etc/lockd/lockctl.conf_
	If neither *--endpoints* nor *LOCKD_ENDPOINTS* is set, the endpoints come from the first of these files that
	lists any. The final default is 127.0.0.1:7600. C and Python programs use this key too; see
	*lockd_open*(3).

	```
	endpoints = 10.0.0.1:7600,10.0.0.2:7600,10.0.0.3:7600
	```

	Spaces around commas are ignored, and multiple *endpoints* lines are combined. A _#_ or _;_ starts a comment at
	the beginning of a line or after a space.

	The keys *tls-ca*, *tls-cert*, *tls-key* and *tls-crl* give the TLS files, relative to this file's directory.
	If both configuration files have one of these settings, the user's file takes precedence. However, *tls-cert*
	and *tls-key* are always taken as a pair from one file. Every program that uses the client library reads these
	keys, and must be able to read the files. Put *tls-cert* and *tls-key* in each user's own file, unless all users
	of the host are meant to share one identity.

	```
	tls-ca = ca.crt
	tls-cert = user.crt
	tls-key = user.key
	tls-crl = ca.crl
	```

# EXAMPLES

To run a backup once per night on only one host, schedule this command on every host:

```
lockctl lock nightly-backup --once-per 20h --quiet -E 0 -- backup.sh /srv
```

Skip a job if an earlier run is still in progress:

```
lockctl lock sync --try --quiet -E 0 -- rsync.sh
```

Keep one of several servers active, and follow the leader changes:

```
lockctl campaign db/primary 10.0.0.1:5432 --forever -- run-primary
lockctl observe db/primary --json
```

# SEE ALSO

*lockd*(8), *lockd.conf*(5), *lockd*(3)

_share/doc/lockd/recipes_ contains complete examples.
