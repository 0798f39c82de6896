lockd(8)

# NAME

lockd - node of a replicated lock and lease service

# SYNOPSIS

*lockd* [*--config* _FILE_] [*--*_KEY_ _VALUE_]...++
*lockd* *--check-config* [*--config* _FILE_] [*--*_KEY_ _VALUE_]...++
*lockd* *recover* [*--config* _FILE_] [*--*_KEY_ _VALUE_]... [*--epoch* _E_] [*--drill* | *--supersede*] *--yes*++
*lockd* *restore* _BACKUP_ [*--config* _FILE_] [*--*_KEY_ _VALUE_]... [*--epoch* _E_] [*--drill* | *--supersede*] *--yes*++
*lockd* *reset* [*--config* _FILE_] [*--*_KEY_ _VALUE_]... [*--start-over*] *--yes*++
*lockd* *check* [*--json*] _DIR_ | *--config* _FILE_++
*lockd* *--version*++
*lockd* *--help*

# DESCRIPTION

*lockd* runs one node of a distributed lock service. The nodes replicate every grant with Raft, so a cluster of 2f+1
nodes remains available while any f of them are down. Without arguments, it runs a single-node cluster on
127.0.0.1:7600.

The guides that this page names are in _share/doc/lockd_.

# OPTIONS

*--config* _FILE_
	Reads _FILE_; see *lockd.conf*(5). By default, *lockd* reads no file.

*--*_KEY_ _VALUE_
	Sets any key of *lockd.conf*(5), overriding the file and the environment. *--peer* flags replace the entire
	peer list.

*--check-config*
	Validates the configuration and exits. The node may be running. If the data directory is readable, the timing keys
	are also checked against the cluster's *promise-ms*. Run it as root, so that it finds the service's TLS files in
	_/etc/credstore_.

*--version*
	Prints the release and the commit, in the form RELEASE+gCOMMIT.

*--help*
	Lists every key with its range and default.

# OFFLINE COMMANDS

*check*, *recover*, *reset* and *restore* work on the data directory of a stopped node. Run them as root with the
service's own configuration file, not a copy, and repeat any flag or variable that you have added to the unit. They then
use the service's data directory, and otherwise the user's (see *data* in *lockd.conf*(5)). If either could be meant,
they ask for *--data*. New files belong to the directory's owner.

Without *--yes*, *recover*, *reset* and *restore* only print their plan. If one of them is interrupted, run it again;
the node does not start until it has completed.

# BOOTSTRAPPING A CLUSTER

Give every node the same *peer* list and a unique *node* ID (see EXAMPLE in *lockd.conf*(5)), and start it:

```
systemctl enable --now lockd
```

The node with the lowest ID waits until it has contacted all the others and found them uninitialised. It then writes the
initial membership. There is no bootstrap while a listed node belongs to a cluster, or has no data because of a reset, a
repair or a failed restore: an empty cluster would grant locks that clients still hold.

To start over with an empty cluster, which knows none of the old locks and rules, stop the clients. Then run this on all
nodes before you start any of them:

```
systemctl stop lockd
lockd reset --config /etc/lockd/lockd.conf --start-over --yes
```

## Changing addresses

After bootstrap, nodes use the addresses in the replicated membership rather than those in the *peer* list. To change a
member's addresses, update its *peer* line, restart it, and record the change:

```
lockctl cluster address 3 --peer-address 10.0.0.13:7601 --client-address 10.0.0.13:7600
```

Nodes also try a member's address in the *peer* list after the recorded one has failed for 3 seconds. To change all
addresses at once, update the list on every node, start them, and record the changes that they log.

# RESETTING A NODE

*lockd reset* moves a node's files to the subdirectory _previous-1_ (next time, _previous-2_), and deletes no data:

```
systemctl stop lockd
lockd reset --config /etc/lockd/lockd.conf --yes
```

The node can then be added to a cluster, or receive a backup. It takes part in a bootstrap only after a reset with
*--start-over*. A member must rejoin; see _OPERATIONS.md_.

Do not move or delete the data directory instead. Under _lockd.service_, that removes only a symbolic link.

To undo a reset, set *data* to the subdirectory before you start the node. Never do so after the cluster has been
recovered or restored.

# FORCED RECOVERY

If a majority of the nodes is lost permanently, *lockd recover* converts the data directory of one surviving node into a
new single-node cluster. Follow the steps in _RECOVERY.md_, or the old and the new cluster can grant the same locks.

- Every log entry in the directory is treated as committed. Entries that existed only on other nodes are lost.
- The cluster gets a new cluster ID (_incarnation_). Existing sessions keep their locks until they expire.
- The node advertises the addresses in its own *peer* line, or else *listen-peer* and *listen-client*.
- New fencing tokens are greater than _E_ × 2^40, where _E_ is the epoch. By default, _E_ is the previous epoch plus
  one, or the number of 256-second intervals since 2025-01-01 UTC if that is greater.

The command also accepts, with a warning, a log that may lack its last entries, with which a node refuses to start. This
happens if the directory was copied while the node ran, or if *sqlite3*(1) has removed _raft.db-wal_ after a crash. Use
*lockctl backup* for backups, and *sqlite3* only on a copy.

# BACKUP AND RESTORE

*lockd restore* verifies a file of *lockctl backup*, and creates a new single-node cluster with its Raft groups and
access rules, and no sessions. The data directory must be empty, absent or reset. _RECOVERY.md_ has the steps.

New fencing tokens exceed all earlier ones, including those issued after the backup, *if the system clock is correct*.
The epoch is chosen as in *FORCED RECOVERY*. The command fails if the clock is earlier than the backup, or if *--epoch*
is less than the default.

The default can be too low if an earlier recovery or restore used *--epoch*, had a clock that was ahead, or ran within
the last few minutes. Then pass an *--epoch* greater than any that the cluster has used, and than its latest token
divided by 2^40.

# WAITING PERIOD

After *lockd recover*, *lockd restore* and *lockctl cluster recover*, the recovered groups grant no locks for the
longest TTL or handover period on record. The record includes every open session and every lease by name that has ever
held a lock. For a restore, it also includes every session that has ever held a lock.

Meanwhile, try-locks fail, other acquires wait in order, sessions cannot be handed over, and these groups move no slots.
The period runs only while the group has a leader, and each restart or leader change adds up to one second. Cooldowns
and lock-delays continue with the time that was left in the surviving data.

# SUPERSEDED CLUSTER

A recovered or restored cluster is the _successor_ of the old cluster, and of all clusters that the old one had
replaced. An old node that finds its successor keeps its data, but refuses all clients and peers, also after a restart.
Reset it and add it to the new cluster, or follow "Undo a recovery" in _RECOVERY.md_.

The node must find the successor at a member's peer address. The successor's node must announce that address, or be the
recovered member itself. With *tls = dial* or *require*, it also needs a valid node certificate for the address.

A cluster created with *--drill* is no successor, and never stops a node. It cannot use a member's client address.

## Protection of a running cluster

*lockd recover* and *lockd restore* first ask the recorded members and the *peer* lines for a leader. They wait 3
seconds, or twice *election-ms-max* if that is longer. They refuse to continue if the old cluster has a leader, or if a
majority runs but cannot be asked for lack of valid TLS files. *A missing answer does not prove that the old cluster has
stopped.*

*--supersede* skips the check, so the new cluster can stop a healthy one. The check is also skipped with *--drill*, and
for a copy whose addresses and *peer* lines name no old member. For a restore, a new peer address is enough.

# DAILY BACKUPS

_lockd-backup.timer_ writes a file such as _lockd-20270131T001500Z.backup_ each night, or after the next boot if the
host was down. Each of its four attempts waits up to 10 minutes for the cluster. _/etc/default/lockd-backup_ (below
_/usr/local_ for that prefix) can set these variables:

*BACKUP_DIRECTORY*
	An absolute path, by default _/var/backups/lockd_. Below _/usr_, _/boot_ or _/etc_, the service also needs
	*ReadWritePaths=*.

*BACKUP_KEEP*
	The number of backups to keep in the directory, by default 14. Hosts that share a directory share this number. Only
	a successful run deletes older ones, and only those with the same cluster ID.

# FAILURE TOLERANCE

The failure tolerance is the number of nodes that can still fail before some Raft group loses its quorum. It is the
minimum over all groups and, during a membership change, over the old and the new voters. A voter does not count while
it is in one of these conditions:

_unreachable_
	Its connection to the leader has closed, or it has not answered for *election-ms-max*.

_stopping_
	It is shutting down.

_disk-stalled_
	A write has been pending for 4 s, or for *election-ms-max* if that is longer, or an idle node's test write fails.

_disk-full_
	Its disk has no room for the log, a checkpoint or a snapshot.

_data-missing_
	Its files were deleted, replaced or hidden.

_snapshot_
	It needs a snapshot, or is receiving one.

_catching-up_
	It has just begun to follow the leader, and still lacks entries.

_lagging_
	It takes longer to store new entries than the limit for _disk-stalled_.

_disconnected_
	It follows the leader, but cannot exchange messages with another voter. Only one of the two counts.

# FAILOVER TIMES

For a new cluster in one data centre, *promise-ms = 100* in *lockd.conf*(5) safely halves the pause after a crash of the
leader's process. It does not help if the leader's host freezes or loses its network.

The leader lease then lapses when a heartbeat is 32 ms late, instead of 114 ms, so more reads and keep-alives need a
round trip to a majority. The value cannot be changed later, even with *profile = wan*.

# UPGRADING

Features that change the log are enabled only when every member, including learners, supports them. The leader then
raises the state machine version, and each node logs _event=machine-version_. A permanently failed member blocks the
version change until you remove it.

After that change, an older *lockd* rejects the data directory. A joining node must be at least as new as the members.
_OPERATIONS.md_ has the steps of an upgrade.

Nodes periodically compare hashes of their state. A node whose state differs from the majority's logs this and stops. If
it stops again after a restart, its data directory is corrupt: let the node rejoin. If no majority
agrees, the leader logs _event=states-differ_ and takes no other action.

# DISK FAILURES

## Full disk

The node uses the space of its _reserve_ file to finish the writes that it has accepted. It then neither leads nor
votes, and rejects writes with DISK_FULL, but still serves stale reads. It resumes when there is space to restore the
reserve. An existing node can start on a full disk if its reserve is intact. An exceeded disk quota is an I/O error.

## Failed snapshot

A snapshot for another node or for a backup is a temporary file in the data directory. A node that cannot write it
builds the snapshot in memory, and is _disk-full_ until it has the space. It hands its groups to a healthy voter, but
still votes and accepts writes.

## Missing data

A node whose open files were deleted, replaced or hidden logs an error within a second, and is _data-missing_ until the
same files return. It hands over its groups, but continues to vote and to replicate, so that holders keep their locks
and a backup is possible. *Its data is lost when it stops*; see _RECOVERY.md_.

A node that has the directory as a bind mount does not notice a rename on the host. A file that is overwritten in place
counts as corruption.

## I/O error

If a write or fsync fails for any other reason, the contents of the disk are unknown, so the node exits with status 70.
Repair the disk and restart the node.

## Slow disk

If one write takes longer than *stall-ms*, a leader transfers leadership as soon as a majority shows that it can write
faster. If all disks stall, the leader stays: writes wait, but reads and keep-alives continue.

A voter is slow once its writes have taken at least 100 ms for 10 s, while a quorum of the others has been four times as
fast. It logs _event=disk-speed slow=1_ and hands over its groups, but still counts towards a quorum.

Other leaders avoid such a node, whatever its priority, until a minute after it was last slow. This period doubles each
time that its disk is slow or stalls while it leads, up to 64 minutes. *lockctl cluster transfer* makes a repaired node
the leader at once.

A write that takes 150 ms or more causes the warning _the disk is slow_, at most once a minute.

# SHARED LIMITS

Each limit below has a reserve of a further eighth for principals that use little. Each such principal can use two
thirds of what the earlier ones have left of the reserve: of 1024 connections, the first gets about 680 and the next
about 230. After a reconnect or a leader change, a principal that uses much may have to wait for room.

At a limit, the node refuses with _BUSY_, and logs at most one line in 10 s for each resource:

```
event=limit-reached resource=connections limit=8192 who="user:app" largest="user:app" largest_count=8192
```

_who_ is the refused principal, and _largest_ the principal that uses the most. The resources are:

_connections_
	*max-connections* (8192), or 384 less than the hard limit on open files if that is lower. A connection that the node
	proxies to another node counts twice.

_requests_, _request-bytes_
	131072 reads and commands in progress, with 16 MiB. Waiters in lock queues do not count.

_releases_
	A further 1024 releases, cancellations and lease renewals, for use when the limits on requests are reached.

_keep-alives_
	1048576 sessions for each Raft group in queued keep-alives. A keep-alive is never refused, but replaces the oldest
	one of the same principal.

_watches_, _observers_
	1024 subscriptions to a prefix and 65536 to one lock, in each Raft group. A watch subscribes in every group. The
	refusal is _LIMIT_.

_backups_
	4 backups in progress.

# SIGNALS

*SIGTERM*, *SIGINT*
	The node shuts down gracefully and exits with status 0. A leader transfers leadership first.

*SIGHUP*
	The node reloads its certificates and some keys (see *lockd.conf*(5)), and logs the changed keys that need a
	restart. An invalid configuration is logged and ignored.

# DATA DIRECTORY

The data contains session secrets, so *lockd* makes its files accessible only to their owner. The mode of an existing
directory does not change.

_superblock_
	The node's identity, Raft term and vote.

_raft.db_
	The Raft log.

_state.db_
	The latest checkpoint of locks and sessions.

_lock_
	The PID of the process that is using the directory.

_reserve_
	Space reserved for use when the disk is full.

_damaged-1_, _damaged-2_, ..., _past_
	The files of corrupt directories that this one replaces, and a record of the corruption.

_write-time_
	The time of the last log write, which lets timers count the downtime of a restart.

_revocations_
	The certificate revocation lists (CRLs) that the node enforces, in PEM format.

_tls-required_
	The node has last run with *tls = require*.

_found-damaged_
	Corruption that the node detected while running. The next start begins a repair.

_old-copy_
	Other nodes have reported that this directory was rolled back.

_superseded_
	A recovery or restore has replaced the node's cluster.

_successors_
	The successors for which the node has stopped. Keep this file when you undo a stop.

_restoring_, _resetting_, _incomplete_
	A restore, a reset, or a recovery without _raft.db-wal_ has not completed.

_join-only_
	Left by a reset or restore. While the node has no data, it takes part in no bootstrap.

_previous-1_, _previous-2_, ...
	The node's files from before each *lockd reset*.

## Corruption and automatic repair

The node detects flipped bits, truncated or missing files, unreadable sectors and the loss of acknowledged entries. It
never uses corrupt files again, because they may have lost a vote. A running node that finds corruption exits with
status 70.

At startup, a node with a corrupt directory is repaired automatically. It logs *damaged:* with the cause, *set aside:*
when it has moved its files to _damaged-1_, and *restored: caught up by node* _N_ when it votes again. You can then
delete that subdirectory. The node exits instead if *repair = no* is set, if it knows no peers, if the directory's
identity is unreadable, or if eight _damaged-_ subdirectories suggest a failing disk.

Repair requires a healthy majority, during a membership change also of the new voters. Without one, the affected nodes
wait for their original cluster, and join no other until you reset them.

If the majority is lost and there is no backup, look for a subdirectory that *lockd check* accepts, or for which it
names *lockd recover* as the remedy of every problem:

```
systemctl stop lockd
lockd check /var/lib/lockd/damaged-1
```

Set *data* to that subdirectory, and follow *FORCED RECOVERY*.

## Empty directory

The cluster rejects a node that has a member's ID but an empty data directory, because the original directory might
still exist. If the disk is only unmounted, mount it and restart the node. If the directory is lost, let the node
rejoin.

If the disks of *all* nodes are unmounted, the nodes bootstrap a new, empty cluster. To prevent this, put *data* two
levels below the mount point, because *lockd* creates only the last path component.

## Rolled-back or cloned directory

A directory that is rolled back, for example to a virtual machine's snapshot, loses votes and entries that the node has
acknowledged. Running peers reject the node, which creates the file _old-copy_ and exits with status 70. Start it with
its current data, or let it rejoin.

A clone of a running member also exits with status 70. The process that responds at the member's recorded address
remains the member. To add the cloned machine, reset its node and give it a new ID.

Do not rely on rollback detection. It fails if the peers have restarted since, if a machine is rolled back together with
its memory, or if the node has been the leader ever since the copy was made.

Use an old copy only as the input to *lockd recover*, when the directories of all nodes are lost. The changes made after
the copy are lost. Remove the file _old-copy_, and then follow *FORCED RECOVERY*:

```
systemctl stop lockd
rm -f /var/lib/lockd/old-copy
```

# CHECKING A DATA DIRECTORY

*lockd check* reports the contents of a stopped node's data directory, or of a copy, and all problems in it. It changes
nothing, and accepts corrupt and read-only directories:

```
systemctl stop lockd
lockd check --config /etc/lockd/lockd.conf
```

The report names the administrators (_admins_), and ends with the result of a trial start and the recommended action.
With *--json*, _verdict_ is _starts_, _starts-blank_ (starts uninitialised), _set-aside_ (starts a repair) or _refused_.
The trial needs as much memory as a normal start, and a few hundred KiB in *TMPDIR* or _/tmp_.

# SECURITY

Without required TLS, any process that reaches the ports can acquire locks, read all names and values, and impersonate a
node. See *tls* and *first-admin* in *lockd.conf*(5) for the defaults that prevent this.

On the default node of _lockd.service_, which has neither TLS nor rules, every local account can lock and read. Only
root and the node's own account can revoke locks, take backups, and change rules or members, and only on the Unix
socket. The rule _anybody all_ lifts that.

_lockd.service_ cannot read a key that belongs to root, so it takes its default TLS files from _/etc/credstore_ (see
*CREDENTIALS_DIRECTORY*). Run *systemctl reload lockd* after you change a file there. A credential from another source,
such as *LoadCredentialEncrypted=*, changes only with a restart.

Nodes and gateways warn daily of outdated CRLs and expiring certificates. The warnings begin in the last sixth of a
certificate's lifetime, and at most 28 days before its expiry. For a lifetime under a week, they begin in the last
twentieth, and an unused CA causes none.

# EXIT STATUS

*0*
	The node shut down on request, or the command succeeded.

*1*
	The node could not start.

*64*
	A flag or the configuration is invalid, a command lacks *--yes*, or the *--node* of *recover* names the wrong
	member.

*65*
	*check*: the directory is corrupt, or a node would reject it for another reason.++
*restore*: the file is corrupt or is not a backup.++
*recover*: the directory is corrupt, empty or superseded, or does not belong to a member.

*66*
	*check*: there is no readable data directory.++
*reset*: the directory has never contained a node's data.++
*restore*: the file cannot be read.

*69*
	*recover*, *restore*: the old cluster has a leader, or enough nodes for a majority run but cannot be asked.

*70*
	The node could not continue safely because of a failed write, corrupt data or lack of memory. The last log line
	gives the reason.

*73*
	*restore*: the data directory is not empty.

*74*
	*check*: the directory is in use, a read failed, or *TMPDIR* is full.++
*restore*: a write failed.++
*recover*, *reset*: the directory is in use, or a read or write failed.

A failed assertion terminates the process with SIGABRT.

# LOGGING

The node logs to standard error. Each line has the time in UTC, the level, a short message and _key=value_ pairs. A
healthy node in a steady state logs nothing. Line separators and bidirectional controls in a user's text appear as
escapes, such as \\u2028.

With *log-format = json*, each line is an object with _time_, _level_, _message_ and one string for each pair:

```
2025-03-01T09:30:00.125Z info peer reached: peer=2 address=db2:7601
{"time":"2025-03-01T09:30:00.125Z","level":"info","message":"peer reached","peer":"2","address":"db2:7601"}
```

At the levels *info* and *debug*, the leader writes an audit record for each change of members, groups or rules and each
admin operation (*recall*, *revoke*, *wake*, *session end*):

```
event=audit who="user:ann" from=pid:4711 did=break lock="deploy" token=265983 revision=7208960
event=audit who=anybody from=10.0.0.7:50112 did=change-members members=4:voter,1:absent revision=7536639
```

*lockctl revoke* is logged as _seize_, and with *--now* as _break_. *lockctl session end* is logged as _evict_, and with
*--now* as _end_. A recall with a target is logged as _switchover_, with up to 256 bytes of the target's value in *to*.

If the leader loses leadership before the result is known, the record ends with *outcome=unknown*.

A node logs _backup_ and _transfer-leader_ for each Raft group when it authorizes the request, whatever the result. It
logs _read-rules_ when a connection first reads the rules or permissions of another principal. A refused certificate
appears as *closed a client connection*. Repeated refusals for one reason are logged once a minute for each host.

At the same levels, each node logs the requests that the access rules deny: in 10 s, at most 3 for one connection and 20
in all. _unreported_ counts the denials that were omitted since the previous line:

```
event=denied who="user:bob" from=10.0.0.7:50112 verb=acquire lock="payroll/june" unreported=0
```

A blocked log stops neither the node nor an admin operation. The node queues up to 1 MiB of lines, of which a quarter is
reserved for errors and audit records. It drops further lines, and reports their number when it can write again:

```
log lines were dropped, because standard error was blocked or failed: lines=1520 audit_records=0
```

Before it exits, the node waits up to 5 s for the queue to be written. Audit records that are still queued are then
lost.

## Long iterations

A node sends no heartbeats and answers no requests during an iteration of its event loop. It logs an iteration that
takes more than 25 ms of CPU time or 250 ms in all.

```
long event loop iteration: cpu_ms=61 wall_ms=64 work=apply unreported=0
```

_work_ is the largest part, estimated from counts: _reads_, _requests_, _replies_, _connections_, _apply_ (committed
entries), _replication_, _snapshot_ or _other_. _waiting_ means that the process hardly ran. If the work was long enough
to cause an election, *lockctl health* reports the node as overloaded for a minute.

A node or gateway whose timer fires at least 250 ms late logs *this process was paused or starved*, with the delay in
_paused_ms_. Look for a CPU limit, swapping or a suspended machine.

## Grants

At every log level, the leader of a Raft group logs each grant under the prefix of a rule with *--log*, and its end.
These audit records have no rate limit:

```
event=grant lock="deploy" token=266240 session=7.1.196608 who="user:deploy" owner="ci"
  host="10.0.0.7 [repo:acme/app]" pid=4711 label="run 7" number=41 revision=524288 age_ms=0
event=grant-end lock="deploy" token=266240 cause=revoked released=yes session=7.1.196608 ...
```

_cause_, _released_
	_released_, _expired_, _handover_, or a cause of *history* in *lockctl*(1); and whether the holder gave the lock up
	itself. A downgrade or handover ends one grant and begins another. A slot move can change the _session_ of a lease
	by name. A cached lock is one grant however often it is used, and can end with a higher token.

_session_, _who_, _owner_, _host_, _pid_, _label_
	The holder, as in *Expired holders*. A gateway adds the workload to _host_.

_age_ms_, _min_age_ms_
	How long before the line the event happened. It is a minimum if the event precedes this leader's term.

_number_, _repeated_
	Each group numbers its records consecutively. A new leader writes those that its predecessor may not have written,
	with _repeated=yes_.

Each node keeps the latest 16,384 records of a group in memory. Requests never wait for these lines. A leader that lacks
a record that may be unwritten reports the numbers:

```
event=grant-gap first=1 last=40 cause=restart-or-snapshot
```

This is normal after all nodes have restarted; look for these numbers in the earlier logs. With _cause=overflow_, the
log was read too slowly. With _cause=recovery_, a recovery or restore may have lost grants from _first_ on, and their
numbers are used again. Grants that a recovery discards have no _grant-end_.

## Expired holders

At the levels *info* and *debug*, the leader of a Raft group logs one line when a session or lease expires while it
holds locks in that group. Search the logs of all nodes for the lock's name:

```
event=expired lock="nightly" token=265983 locks=1 kind=session session=7.1.196608 owner="ann" host="app1" pid=4711
  ttl_ms=10000 renewed_ms_ago=10002 connection=closed from=10.0.0.7:50112 idle_ms=10002
  closed_ms_ago=9120 revision=524288
```

_lock_, _token_, _locks_, _lock2_ to _lock5_
	The first lock with its fencing token, the number of locks, and up to four more names if they fit into the line.

_kind_, _session_, _who_, _owner_, _host_, _pid_, _label_
	The holder, which is a _session_ or a _lease_. _who_ is its authenticated principal. Values are never logged.

_ttl_ms_, _renewed_ms_ago_
	The TTL, and the age of the last accepted renewal. The age is _unknown_ if this leader has accepted none, as after
	an election or a slot move. _observed_ms_ is then the time for which it has waited for one.

_connection_, _from_, _idle_ms_, _closed_ms_ago_
	The connection of that renewal: _open_, _closed_ or _unknown_, its address, and the times since its last request and
	since it closed. For a client of a gateway, this is the gateway's connection.

_node_paused_ms_
	This node itself did not run for that long since the renewal.

_renewal=blocked_
	A revocation, *lockctl session end*, the max-hold of an access rule or a recovery has blocked renewals.

_grant=unclaimed_, _claim_period_ms_
	No caller has collected the grant of the lease, so no caller relies on it. If the line has _claim_period_ms_, that
	limit applied instead of the TTL.

_handover=enabled_, _handover=expired_
	The locks may stay reserved for a successor; or no successor has taken them within _linger_ms_.

A request that reaches its max-hold is recalled, and is logged as _event=max-hold_ with its locks, its holder and
_max_hold_ms_. A leader change can repeat a line, with the same _revision_, and a crash can lose one.

A node logs at most 100 lines a minute for each of the classes _session_, _lease_ and _lease-or-key_ (a lease with a
value, after a leader change), and 10 for each of _redis-key_ (any at-most-once lease), _unclaimed_ and _max-hold_.
These limits, and that on denials, have a reserve as in *SHARED LIMITS*. After that minute, the node reports what it has
omitted:

```
event=expiries-omitted class=redis-key unreported=4210 largest="user:app" largest_count=4208
```

# METRICS

If *listen-metrics* is set in *lockd.conf*(5), the node serves these HTTP endpoints:

*GET /metrics*
	Returns the metrics listed below, in Prometheus text format 0.0.4.

*GET /healthz*
	Returns 200 and _ok_ if this node is healthy. Returns 503 and the reason if it has been unresponsive for 10 s, has a
	full or stalled disk, or is being repaired. Use it for alerts, not to trigger restarts, which free no disk space and
	delay a repair.

*GET /readyz*
	Returns 200 if the node is a healthy voter, knows the leader, has a valid certificate chain, and counts towards the
	quorum of every group in which it votes (see *FAILURE TOLERANCE*). Returns 503 and the reason otherwise. Missing
	data, a failed snapshot and a broken link between two followers affect neither this endpoint nor _/healthz_, because
	the node still serves.

*GET /memberz*
	Like _/readyz_, but a spare or another learner also returns 200 if it has caught up with the leader of every group.
	Use it for rolling updates and evictions, and allow only one node to be down at a time.

A new cluster has no leader until all nodes run, so starting a node or publishing its name must not depend on _/readyz_
or _/memberz_.

The node keeps at most 64 HTTP connections, and closes those that are idle for 5 s. Values can be up to 100 ms old.

You can sum the request, reply and session counters across nodes. Do not sum the gauges for sessions, locks and waiters:
every node reports the same replicated state.

With several Raft groups, the log, leader, session and lock metrics are reported per group. Series without a _group_
label describe group 1. A standby replica (see *lockctl cluster copies*) reports only the group's term and leader.

*lockd_build_info* (gauge)
	Always 1. The _version_ label is the version of *lockd*.

*lockd_node_id* (gauge)
	ID of this node.

*lockd_ready* (gauge)
	1 while _/readyz_ returns 200.

*lockd_learner* (gauge)
	1 if this node is a member that does not vote.

*lockd_failure_tolerance* (gauge)
	Leader only: how many more voters of the group can fail, or -1 if the group cannot commit.

*lockd_voter_excluded* (gauge)
	Leader only, by _peer_ and _cause_: 1 for each voter that does not count towards the quorum of a group that this
	node leads. *FAILURE TOLERANCE* lists the causes.

*lockd_raft_is_leader* (gauge)
	1 if this node is the leader.

*lockd_raft_term* (gauge)
	Current Raft term.

*lockd_raft_leader_id* (gauge)
	ID of the current leader, or 0 if none is known.

*lockd_raft_leader_changes_total* (counter)
	Leader changes seen by this node, including the re-election of the same leader.

*lockd_raft_failovers_total* (counter)
	Unplanned leader changes: elections that this node has won without a leadership transfer, and transfers that its
	stalled disk has caused. Sum it across nodes.

*lockd_voters_replaced_total* (counter)
	Replacements of a voter by a spare that this node has seen. Take the maximum across nodes. A swap back is not
	counted.

*lockd_raft_commit_index* (gauge)
	Highest log index known to be committed.

*lockd_raft_applied_index* (gauge)
	Highest log index applied.

*lockd_raft_last_index* (gauge)
	Index of the last log entry.

*lockd_raft_log_memory_bytes* (gauge)
	Memory used by the retained log.

*lockd_peer_connected* (gauge)
	By _peer_: 1 if both connections to the peer are established.

*lockd_peer_lag_entries* (gauge)
	Leader only, by _peer_: log entries that the peer has not acknowledged as durable.

*lockd_peer_contact_seconds* (gauge)
	Leader only, by _peer_: time since the peer's last response in this term.

*lockd_peer_rtt_seconds* (gauge)
	Leader only, by _peer_: smoothed round-trip time of heartbeats.

*lockd_sessions* (gauge)
	Open sessions.

*lockd_locks* (gauge)
	Held locks.

*lockd_waiters* (gauge)
	Waiters in all lock queues.

*lockd_cooldowns* (gauge)
	Locks in a cooldown or lock-delay, summed over the Raft groups that this node replicates. Each takes memory, and
	no quota counts it.

*lockd_waiting_period_seconds* (gauge)
	The longest time left of the waiting period after a restore or recovery, in the groups that this node leads.

*lockd_pending_requests* (gauge)
	Requests that this node has accepted and not yet answered.

*lockd_client_connections* (gauge)
	Open client connections.

*lockd_principal_connections* (gauge)
	By _principal_: admitted client connections. The first 256 principals have their own series, and later ones share
	_others_. Anonymous clients are _anybody_. Without *metrics-principals*, any other label is a number that the node
	logs once, as _event=metric-label principal=2 who="user:app"_.

*lockd_principal_requests_total* (counter)
	By _principal_: client requests received.

*lockd_principal_refusals_total* (counter)
	By _principal_: replies with _BUSY_, _LIMIT_ or _DENIED_, and connections refused at the limit.

*lockd_requests_total* (counter)
	By _verb_: client requests received. A redirected request is counted on each node that receives it.

*lockd_replies_total* (counter)
	By _status_, as listed in *lockd*(3): replies to clients.

*lockd_acquire_seconds* (histogram)
	Leader only: latency of an uncontended acquire, from arrival to grant.

*lockd_wait_seconds* (histogram)
	Leader only: time spent in the queue before a grant.

*lockd_hold_seconds* (histogram)
	Leader only: time from a grant until the lock was released or lost.

*lockd_commit_seconds* (histogram)
	Leader only: time from the proposal of a log entry until it was committed and applied.

*lockd_loop_iteration_seconds* (histogram)
	Elapsed time of an iteration of the event loop.

*lockd_commands_total* (counter)
	Commands that this node, as leader, added to the log: the clients' writes and its own, such as expiries.

*lockd_sessions_kept_alive_total* (counter)
	Lease renewals by this node as leader.

*lockd_sessions_expired_total* (counter)
	Sessions that this node, as leader, expired because they were not renewed.

*lockd_holders_expired_total* (counter)
	Sessions and leases that expired while they held a lock, counted by the leader of each group concerned. Redis
	keys and unclaimed grants do not count.

*lockd_received_bytes_total* (counter)
	By _with_: bytes received from clients or peers.

*lockd_sent_bytes_total* (counter)
	By _with_: bytes sent to clients or peers.

*lockd_snapshots_sent_total* (counter)
	Snapshots sent to lagging nodes.

*lockd_snapshots_received_total* (counter)
	Complete snapshots received.

*lockd_old_copies_refused_total* (counter)
	Times that this node rejected a peer with a rolled-back or cloned data directory.

*lockd_ca_mismatches_total* (counter)
	TLS handshakes with clients that failed because one side did not trust the other's CA.

*lockd_log_lines_dropped_total* (counter)
	Log lines that were dropped because standard error was blocked or failed.

*lockd_audit_records_dropped_total* (counter)
	Audit records among those lines.

*lockd_config_reload_failed* (gauge)
	1 if the last SIGHUP has rejected the configuration.

*lockd_tls_reload_failed* (gauge)
	1 while the node rejects changed TLS settings or files and uses the previous ones.

*lockd_tls_expiry_timestamp_seconds* (gauge)
	By _file_, as Unix time: the earliest expiry in the node's chain (_tls-cert_), among the trusted CAs that may be in
	use (_tls-ca_), or of a CRL (_tls-crl_). _client-cert_ is the most urgent certificate of a connected client. With
	*metrics-principals*, the 8 most urgent principals each have such a series, with their name in _user_.

*lockd_tls_warning_timestamp_seconds* (gauge)
	The time from which each of these certificates needs a warning.

*lockd_tls_missing_revocations* (gauge)
	Revocations that the node enforces although its *tls-crl* file lacks them.

*lockd_store_write_seconds* (histogram)
	Duration of a log transaction, including fsync.

*lockd_store_entries_total* (counter)
	Log entries written durably.

*lockd_store_refused_total* (counter)
	Log transactions that failed because the disk was full.

*lockd_store_waiting_seconds* (gauge)
	Age of the pending log write, or 0 if there is none.

*lockd_checkpoint_seconds* (histogram)
	Duration of a checkpoint transaction.

*lockd_checkpoint_index* (gauge)
	Log index of the last durable checkpoint.

*lockd_log_file_bytes* (gauge)
	Size of _raft.db_ and its WAL.

*lockd_state_file_bytes* (gauge)
	Size of _state.db_ and its WAL.

*lockd_disk_free_bytes* (gauge)
	Free space on the file system of the data directory.

*lockd_disk_reserve_bytes* (gauge)
	Space reserved for a full disk, or 0 while it is in use.

*lockd_disk_full* (gauge)
	1 while the disk has no room for the log, a checkpoint or a snapshot.

*lockd_data_missing* (gauge)
	1 while the node runs on files that were deleted, replaced or hidden.

*lockd_backup_failed* (gauge)
	1 if the last scheduled backup on this host has failed. See *LOCKD_BACKUP_FAILURE_FILE*.

*lockd_restoring* (gauge)
	1 while the node is catching up after its data directory was found corrupt.

*lockd_repairs_total* (counter)
	Times that the data directory was found corrupt. This counter persists across restarts.

*process_cpu_seconds_total* (counter)
	CPU time used.

*process_resident_memory_bytes* (gauge)
	Resident memory.

*process_virtual_memory_bytes* (gauge)
	Virtual memory.

*process_open_fds* (gauge)
	Open file descriptors.

*process_max_fds* (gauge)
	Limit on open file descriptors.

*process_start_time_seconds* (gauge)
	Start time of the process, in seconds since the Unix epoch.

# ENVIRONMENT

*LOCKD_CONF_NODE*, *LOCKD_CONF_PEER*, ...
	Each configuration key has a variable. See ENVIRONMENT in *lockd.conf*(5).

*LOCKD_BACKUP_FAILURE_FILE*
	While this file exists, the node reports a failed backup. Use a file system in memory, because the node checks
	it every second. _lockd.service_ sets _/run/lockd-backup.failed_, which _lockd-backup.service_ maintains.

*STATE_DIRECTORY*, *XDG_STATE_HOME*, *HOME*, *RUNTIME_DIRECTORY*
	The defaults of *data* and *listen-local*; see *lockd.conf*(5).

*CREDENTIALS_DIRECTORY*
	The directory of the default TLS files: _lockd.ca.crt_, _lockd.node.crt_, _lockd.node.key_ and _lockd.ca.crl_. Files
	with these names in *RUNTIME_DIRECTORY* take precedence. _lockd.service_ copies them there from _/etc/credstore_ on
	each reload.

*TMPDIR*
	The directory for the temporary files of *lockd check*.

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	The socket and the timeout of the systemd watchdog; see *sd_notify*(3). systemd terminates a node that hangs, or
	whose disk write takes much longer than the timeout. Neither a full disk nor a write that finishes within 1.5 times
	the timeout triggers the watchdog.

# FILES

_/usr/local/etc/lockd/lockd.conf_, or _/etc/lockd/lockd.conf_ if *lockd* is installed in _/usr_
	The configuration file of _lockd.service_.

_/var/lib/lockd_
	The data directory of _lockd.service_. systemd makes it a symbolic link to _/var/lib/private/lockd_.

_/run/lockd/socket_
	The Unix socket of _lockd.service_.

# EXAMPLES

Start node 2 of a cluster whose nodes all use the same configuration file:

```
lockd --config /etc/lockd/lockd.conf --node 2
```

# SEE ALSO

*lockd.conf*(5), *lockctl*(1), *lockd*(3)

_OPERATIONS.md_, _RECOVERY.md_, _GUARANTEES.md_
