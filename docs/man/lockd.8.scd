lockd(8)

# NAME

lockd - node of a replicated lock and lease service

# SYNOPSIS

*lockd* [*--config* _FILE_] [*--*_KEY_ _VALUE_]...++
*lockd* *--check-config* [*--config* _FILE_] [*--*_KEY_ _VALUE_]...++
*lockd* *recover* [*--config* _FILE_] [*--*_KEY_ _VALUE_]... [*--epoch* _E_] *--yes*++
*lockd* *restore* _BACKUP_ [*--config* _FILE_] [*--*_KEY_ _VALUE_]... [*--epoch* _E_] *--yes*++
*lockd* *check* [*--json*] _DIR_++
*lockd* *--version*++
*lockd* *--help*

# DESCRIPTION

*lockd* is one node of a cluster that grants locks to sessions. Nodes replicate
every grant through Raft: with 2f+1 nodes the cluster serves while any f of
them are down. Programs use it through *lockd*(3), people through *lockctl*(1).

Without arguments it is a cluster of one node on the loopback interface, port 7600.

Unless it is told to use TLS, anybody who reaches its ports may use and change the cluster, see *SECURITY*.

# OPTIONS

*--config* _FILE_
	Reads _FILE_, see *lockd.conf*(5).

*--*_KEY_ _VALUE_
	Any key of *lockd.conf*(5). It overrides the file; *--peer* flags replace the
	file's list of peers as a whole.

*--check-config*
	Checks file and flags, says what is wrong, and does not start.

*--version*
	Prints the version.

*--help*
	Lists every key with its range and default.

# FOUNDING A CLUSTER

Give every node the same list of *peer* lines and its own *node*; *lockd.conf*(5) has such a file under EXAMPLE. The node with
the lowest id waits until it has met all the others, all of them without a
data folder, then writes the first configuration. Until then clients are told that there
is no leader. A node that already belongs to a cluster never founds another one:
to start over, remove the data folders of all nodes.

# JOINING A CLUSTER

Give the new node an empty data folder, an id that the cluster never had, and a
*peer* list of itself and some of the members. It calls them, logs once that it
has to be added, and waits. *lockctl cluster add* _ID_ then makes it a member;
*lockctl*(1) also removes, replaces and promotes.

From the founding on, the members that the cluster has agreed on count, with the
addresses that they were added with. When a member moves, *lockctl cluster add* _ID_ with *--peer-address* and
*--client-address* tells the others. The *peer* list matters to a node without a cluster, and where
nobody answers at an agreed address for 3 seconds: then the one in the list is tried as well, so that a cluster whose
machines all got other addresses while they were down comes back. Change the lists of all nodes before you start them; each
node logs what is to be recorded. A node that was removed is refused and says so: stop it, and delete
its data folder before its machine is used for another node.

# FORCED RECOVERY

When the majority of the nodes is lost for good, the others cannot agree on
anything. *lockd recover* makes the data folder of *one* that is left a cluster of
its own:

```
lockd recover --data /var/lib/lockd --node 3 --listen-peer 10.0.0.3:7601 --listen-client 10.0.0.3:7600
```

Without *--yes* it says what the folder holds and what would become of it, changes
nothing, and ends with status 64. Of several folders take the one with the highest
last entry in the highest term. The addresses are those under which the node is
reached; with a *peer* list, its own entry.

- Every entry in the folder counts as committed. What only the others had is
  lost: a lock that they had granted last may be granted again.
- After *lockctl cluster copies* a voter does not know the holders in groups that lived
  on other nodes; the command names them. Take the folder of a learner from before the loss,
  or stop all nodes and wait for
  the longest TTL and rest before you start this one. Afterwards groups live on all voters.
- The cluster begins a new incarnation. Nodes and clients of the old one are
  refused. Sessions end after their TTL.
- Tokens go on above _E_ × 2^40. The default for _E_ is the next epoch, at least the
  number of 256-second units since 2025 began, in UTC.
- *The other members must never be started again with their old folders.* Two of
  them that can reach each other may be the old cluster, with the same locks.
  Remove their folders and add them as new nodes.

No process may have the folder. An interrupted recovery can be run again; until then
the node does not start.

# BACKUP AND RESTORE

*lockctl backup* copies all that the cluster knows into a file while it serves. When no data folder is left, or none that
should be used, *lockd restore* makes a new cluster of the file:

```
lockd restore /srv/backup/lockd-2026-11-22 --data /var/lib/lockd --node 1 --listen-peer 10.0.0.1:7601 --listen-client 10.0.0.1:7600
```

The data folder must be empty or missing. The file is checked to its last byte first; without *--yes* nothing is written,
and the status is 64. The node is alone in the new cluster: start it, start the others with empty folders, and add
them with *lockctl cluster add*.

- The cluster begins a new incarnation. Nodes and clients of the old one are refused.
- Every session has ended and every lock is free: the backup does not know who still runs. Stop who may still hold
  a lock of the old cluster, or let the resource check tokens.
- Tokens are larger than all that were ever given, those given after the backup and by an earlier restore of it
  included: _E_ is the next epoch, at least the number of 256-second units since 2025 began, in UTC, and counters
  go on from the time within it. So *the clock must be right*; a restore refuses one that is behind the backup. An *--epoch*
  that is smaller is refused. Give one, above the largest that was ever shown, if one was given before, if a clock was ahead
  then, or if the cluster was recovered or restored several times within minutes: the backup does not know of that.
- What was done after the backup is lost.
- The cluster has the Raft groups of the backup, each on all voters, whatever *groups* says. A version that knows of one group only refuses a
  backup of several.
- *The old members must never be started again with their old folders*, not even one: those that can reach each other
  are the old cluster still, with the same locks, and hand out tokens of their own.

So first stop all old nodes, and move every old data folder to where no service starts it, the one of the machine that
is restored on too. The others begin with empty folders: one that was found damaged and set aside
has a file _past_, which keeps its node from joining any cluster but the old one. Nodes and clients
of the old cluster are refused by the new one, the clients with WRONG_CLUSTER, but nothing stops them. Delete the old
folders when the new cluster serves and nothing is missed.

An interrupted restore is run again with the same command; until then nothing opens the folder, which has a file
_restoring_ in it.

# UPGRADING

Replace the program of one node after the other, and wait until each follows again. No
request is lost; a leader that is stopped hands over first. What a new program brings
to the log is used once every member, learners too, runs a program that knows it: the
leader then raises the version of the state machine, and each node logs
_event=machine-version_. While members differ, *lockctl status* shows what each uses
(MACHINE) and knows (KNOWN).

Until then a node may go back to the older program. Afterwards there is no way back: an
older program refuses log and checkpoints and stops with a reason that names both
versions. A node that is added must be at least as new as the others. A member that is
gone for good holds the version up until it is removed.

The nodes compare their states from time to time. One whose state differs from the
majority's stops and says so; if it does so again after a restart, its data folder is
damaged: remove the member and install it again. If no majority agrees, the leader logs
_event=states-differ_ and nothing else happens.

# WHEN THE DISK FAILS

*Full.* The node logs it once, empties the file _reserve_, and uses that space to write what it had
accepted. From then on it does not lead, refuses changes with DISK_FULL and votes for nobody; *lockctl
status* shows it, and a client that finds no leader for that reason is told so. It follows another leader as long as the space lasts, and answers stale reads. It goes on without your help when there is
room again, for the reserve too. On a full disk a node starts if its reserve is
whole; a new one does not. A quota that is exceeded counts as an error.

*An error.* A write or sync of the data folder that fails for any other reason, once, ends the process with status 70: what the
disk has then, nobody knows. It is never tried again, and nothing is acknowledged any more. The last line of the log names the file, what
was attempted, and the error. Repair the disk and start the node again.

*Slow.* A leader whose disk takes longer than *stall-ms* for one write hands over. A slow follower holds up nobody, as long as the
others are a majority.

# SIGNALS

*SIGTERM*, *SIGINT*
	Stop gracefully: a leader hands over first. The exit status is 0.

*SIGHUP*
	Read the configuration again, file and flags. *log-level* and the keys of TLS count at once, and certificates are read
	again. Other keys that have changed are named in
	the log and wait for a restart. A configuration with a fault is reported and changes nothing.

# THE DATA FOLDER

|[ _superblock_
:< the node's identity, term and vote
|  _raft.db_
:  the log
|  _state.db_
:  the last checkpoint of locks and sessions
|  _lock_
:  the pid of the process that has the folder
|  _reserve_
:  nothing: it is space for a full disk
|  _past_
:  which damaged folders this one stands in for, and why
|  _damaged-1_, ...
:  their files
|  _found-damaged_
:  what the running node found damaged; the next start sets the folder aside
|  _old-copy_
:  what the other nodes said of a folder that was put back to an older copy; it is not opened again
|  _restoring_
:  a restore has begun and did not end

Everything that is read from it is checked. A folder that has lost or changed something (a flipped
bit, a file that was cut or is missing, a sector that the disk does not give back, entries that were acknowledged and
are gone) is never used again, since its node may have forgotten a vote. What happens is logged:

*damaged:*
	What was found, and where.

*set aside:*
	The files are now in the folder _damaged-1_ within the data folder, the next time _damaged-2_, and so on; an empty
	folder with an identity of its own has taken their place. Nobody opens them again: they are evidence, and may be
	deleted. The node calls the others, without a vote. The leader finds the lost folder among the members,
	waits until it has been silent for a while, and puts the new one in its place by a change of members, which asks
	every majority without the node.

*restored: caught up by node* _N_
	It has what the cluster knows, and votes again. Nobody has to do anything. *lockctl status* shows that it happened.

This needs a majority of sound nodes; *repair = no* in *lockd.conf*(5) forbids it. Nothing is moved, and the node does not
start, when it knows no others, or when nothing that can be read says which folder it was; the message says what to do. If
more than that is damaged no majority is left: the nodes wait for the cluster that they belonged to, join no other and
found none, and log that *lockd restore* is needed. A change of members needs a majority of the future voters while it is being
made: if there is none without the damaged node (the second of two, say), nothing can be written, not even to take the change
back, and only *lockd recover* helps (FORCED RECOVERY). A node that finds damage while it runs stops with status 70, and goes
the same way at its next start. A lack of memory, descriptors or permission does not count as damage: it ends the start, and the
folder stays as it is. A folder with eight folders _damaged-_ is not set aside either: the disk seems to lose whatever is written to it.
Replace the disk, or delete them. An empty folder under the number of a member is not let in: only an operator knows that
the other one is gone (*lockctl cluster remove*, then *add*).

After *lockd recover* or *lockd restore* there is another cluster. A node whose damaged folder belonged to the one before goes on
waiting for that, and logs that the others are not of it: stop it, delete its folder, and add it as any new node.

A disk that is not mounted looks like an empty folder. Its node is refused by the others, and works again after a restart with
the disk; but when no node finds its disk they found a new, empty cluster. Let *data* be a folder two levels below the mount point:
*lockd* creates the last one alone, and then ends with an error instead.

A folder that was put back to an older copy of itself, as by a restored snapshot of
a virtual machine, has forgotten votes and entries that its node acknowledged. The
other nodes remember while they run. They refuse such a node and tell it; it stops with status 70,
leaves a file _old-copy_ in the folder, and neither *lockd* nor *lockd recover* opens
that again. Delete the folder, *lockctl cluster remove* the node, start it with an empty
one, and *lockctl cluster add* it. When the latest folder is still there, put
that one back instead.

A copy of a folder that is in use, on a cloned machine for instance, is refused too: the node that answers at the member's address is the
member, and the copy stops with status 70. Delete its folder there. To add that machine to the cluster, give it an id of its own.

Do not rely on it. Nodes that were started since remember nothing, a running
machine that is rewound is not recognised, and neither is the folder of a node that
led the cluster when it was copied and has led it since. A copy is good for one thing: when the folders of
all nodes are lost, *lockd recover* can begin with it. If it has an _old-copy_ and is all
that is left, delete that file first; what happened since the copy is lost.

# EXAMINING A FOLDER

*lockd check* _DIR_ says what the data folder of a stopped node holds, everything that is wrong with it, and what a node
would do with it. It changes nothing, not a byte and not a time, and takes folders that a node refuses: damaged ones, a
_damaged-1_ that was set aside, copies, folders that can only be read. A folder that a process has is refused; the message
names the process.

It does not stop at the first finding. *damage* lists what a node does not accept: which part, which entry or row, and
which parts contradict each other. *worth knowing* lists what a crash may leave behind and what is harmless: an
older slot of the superblock without a valid checksum, the rest of a transaction that was never acknowledged. The last
lines say what happens at the next start, which has been tried on a stand-in for the folder, and what there is to do.

The stand-in needs a few hundred KiB in _TMPDIR_, or _/tmp_, and as much memory as a start needs. *--json* prints the same for
programs; _verdict_ is _starts_, _starts-blank_, _set-aside_ or _refused_. Ctrl-C and SIGTERM wait until the stand-in is
removed; SIGKILL leaves _lockd-check-_\* there, which can be deleted.

# WHAT IS PROMISED

A lock has one holder at a time, its tokens only grow, and what was acknowledged survives a power cut of all nodes, as long as
at most f of 2f+1 nodes fail at once and an fsync that succeeded is durable. Leases also need clocks whose rates are right
within *drift-ppm*. _GUARANTEES.md_ has the promises one by one, and what is not promised; it is installed in
_share/doc/lockd_.

# SECURITY

Without TLS, whoever reaches the client port may take any lock, read all names and values and change the members; whoever reaches
the peer port may speak as a node. A node that listens beyond its own machine says so in its log when it starts. Keep both ports inside a
trusted network, or use TLS: then only programs and nodes get in that show a certificate of your authority.

A running cluster gets there without a stop. Make certificates (*lockctl cert*, see *lockctl*(1)), name them in _lockd.conf_, and
take these steps one after the other, each on all nodes, with *kill -HUP* or *systemctl reload*:

|[ *tls = accept*
:< Everything goes on as before. Programs can be moved to TLS one by one.
|  *tls = dial*
:  Nodes speak TLS with each other.
|  *tls = require*
:  Nobody gets in without.

A node is who it says it is only if its certificate names the host under which the others know it: in the cluster's members or in
their own *peer* lines. To renew certificates put the new files in the place of the old ones, then send SIGHUP: connections
that stand are kept. The log warns when a node's own certificate has less than 14 days left.

_lockd.service_ has a user of its own, which cannot read a key that is root's. So put copies into _/etc/credstore_, where systemd finds them:
they are the defaults of the keys of TLS, and renewed ones count after *systemctl restart lockd*, one node at a time.

```
install -d -m 700 /etc/credstore
install -m 600 ca.crt /etc/credstore/lockd.ca.crt
install -m 600 node.crt /etc/credstore/lockd.node.crt
install -m 600 node.key /etc/credstore/lockd.node.key
```

Rules say who may do what with which locks: *rule set* in *lockctl*(1). They know programs by the certificate that they show, and
the users of a node's own machine by its Unix socket: *listen-local* in *lockd.conf*(5). Over TCP without TLS everybody is anybody.

What the port for metrics tells is said under *listen-metrics* in *lockd.conf*(5).

# EXIT STATUS

|[ *0*
:< Stopped as asked.
|  *1*
:  The node could not start. The message says why.
|  *64*
:  A wrong flag or configuration. The message names key, value and what is allowed. A recovery or restore without *--yes*.
|  *65*, *66*, *74*
:  *lockd check* alone: the folder is damaged, or a node refuses it for another reason; there is no data folder to be read; a process has it, it could not be read, or _TMPDIR_ is full.
|  *65*, *66*, *73*, *74*
:  *lockd restore* alone: the file is damaged or not a backup; it cannot be read; the data folder is not empty; it could not be written.
|  *65*, *74*
:  *lockd recover* alone: the folder is damaged, foreign or empty; it could not be read or written, or a process has it.
|  *70*
:  The node could not go on safely: a write failed, stored data is damaged, memory ran out. The last line of the log names the reason. A full disk does not end it.

A failed assertion ends it by SIGABRT.

# LOGGING

Lines of a few words and _key=value_ pairs on standard error, with the levels of
the journal if that is where they go. A healthy node in steady state is silent.

Who changes members or rules, or recalls, breaks, wakes or ends what belongs to others, has a line in the log of the node that led
then, at the levels *info* and *debug*: who by the node's own knowledge, from where, what, and at which revision.

```
event=audit who="user:ann" from=pid:4711 did=break lock="deploy" token=265983 revision=7208960
event=audit who=anybody from=10.0.0.7:50112 did=change-members members=4:voter,1:absent revision=7536639
```

The line is written before the answer is sent. *outcome=unknown* stands behind one whose leader was replaced before it could tell.

# METRICS

With *listen-metrics* (*lockd.conf*(5)) a node answers HTTP on a port of its own:

*GET /metrics*
	The figures below, as Prometheus reads them (text format 0.0.4).

*GET /healthz*
	200 and _ok_, or 503 and what is wrong with the node: it has not responded for 10 s, its disk is full, or its data folder was
	found damaged and the other nodes have not caught it up yet. It stays 200 while other nodes are away. Use it for
	alerts and not to restart the node, which helps only against the first and prolongs the last.
	The service manager notices a node that does not respond (*WATCHDOG_USEC*).

*GET /readyz*
	200 and _ok_ when requests are served here or by the leader that this node knows; otherwise 503 and the
	reason: one of the above, no leader is known (so it is without a majority), the node belongs to no cluster, or it stops.

Anything else is answered 404, other methods than GET and HEAD 405. A node keeps 64 such connections, the oldest of
which gives way to the newest, and closes those that say nothing for 5 s; the lock service does not notice them. Figures
are up to 100 ms old.

Alert rules for Prometheus and a dashboard for Grafana are installed in _share/doc/lockd/monitoring_. They look for the nodes in a job
named _lockd_.

Counters begin at 0 with the process, unless said otherwise. Those of requests, replies and sessions can be added up over
the nodes; sessions, locks and waiters are the same on all of them.

In a cluster of several Raft groups the figures of log, leader, sessions and locks are those of the first group; those of the
others stand beside them with a label _group_. Of a group that does not live on it (*lockctl cluster copies*) a node has only term and leader.

*lockd_build_info* (gauge)
	Always 1; the label _version_ says which program runs.

*lockd_node_id* (gauge)
	Id of this node.

*lockd_ready* (gauge)
	1 while _/readyz_ answers 200.

*lockd_raft_is_leader* (gauge)
	1 if this node leads.

*lockd_raft_term* (gauge)
	Latest term that it knows.

*lockd_raft_leader_id* (gauge)
	Leader of that term, 0 if none is known.

*lockd_raft_leader_changes_total* (counter)
	Times that a leader became known: another one, or the same one in another term.

*lockd_raft_commit_index* (gauge)
	Highest log index known to be committed.

*lockd_raft_applied_index* (gauge)
	Highest log index applied.

*lockd_raft_last_index* (gauge)
	Last index of the log.

*lockd_raft_log_memory_bytes* (gauge)
	What the retained log takes in memory.

*lockd_peer_connected* (gauge)
	By _peer_: 1 if both connections with that node stand.

*lockd_peer_lag_entries* (gauge)
	Leader only, by _peer_: log entries not known to be on its disk.

*lockd_peer_contact_seconds* (gauge)
	Leader only, by _peer_: time since its last answer in this term.

*lockd_peer_rtt_seconds* (gauge)
	Leader only, by _peer_: round trip of heartbeats, smoothed.

*lockd_sessions* (gauge)
	Live sessions.

*lockd_locks* (gauge)
	Held locks.

*lockd_waiters* (gauge)
	Seats in the queues of locks.

*lockd_pending_requests* (gauge)
	Requests that this node has admitted and not answered yet.

*lockd_client_connections* (gauge)
	Connections of clients.

*lockd_requests_total* (counter)
	By _verb_: requests of clients, whatever became of them. A request that is redirected counts where it is asked again, too.

*lockd_replies_total* (counter)
	By _status_, as in *lockd*(3): replies to clients, of all verbs together. Which verb got which status is not counted;
	_BUSY_, _DISK_FULL_ and _NOT_READY_ tell that this node turned something away.

*lockd_acquire_seconds* (histogram)
	Leader only: from the arrival of a request for free locks until they were granted.

*lockd_wait_seconds* (histogram)
	Leader only: time in the queue before a lock was granted.

*lockd_hold_seconds* (histogram)
	Leader only: from the grant of a lock until it was given back or lost.

*lockd_commit_seconds* (histogram)
	Leader only: from the proposal of a log entry until a majority had it and it was applied.

*lockd_sessions_kept_alive_total* (counter)
	Sessions that this node, as leader, kept alive, each as often as it was. One request may name many.

*lockd_sessions_expired_total* (counter)
	Sessions that this node, as leader, gave up because nobody kept them alive.

*lockd_received_bytes_total* (counter)
	Bytes received, _with_ clients or peers.

*lockd_sent_bytes_total* (counter)
	Bytes sent, _with_ clients or peers.

*lockd_snapshots_sent_total* (counter)
	Snapshots that nodes which lagged have taken from this one.

*lockd_snapshots_received_total* (counter)
	Snapshots that have come whole.

*lockd_old_copies_refused_total* (counter)
	Times that another node was refused since its data folder is an older copy of itself, or a copy of one in use.

*lockd_store_write_seconds* (histogram)
	Duration of a durable transaction of the log, fsync included; its count is the number of commits.

*lockd_store_entries_total* (counter)
	Log entries made durable.

*lockd_store_refused_total* (counter)
	Transactions of the log that found the disk full.

*lockd_store_waiting_seconds* (gauge)
	For how long the log's disk has owed an answer; 0 if it owes none. Beyond *stall-ms* a leader hands over.

*lockd_checkpoint_seconds* (histogram)
	Duration of the transaction that writes a checkpoint.

*lockd_checkpoint_index* (gauge)
	Log index of the last durable checkpoint.

*lockd_log_file_bytes* (gauge)
	Size of _raft.db_ with its WAL.

*lockd_state_file_bytes* (gauge)
	Size of _state.db_ with its WAL.

*lockd_disk_free_bytes* (gauge)
	Space that is left for the data folder.

*lockd_disk_reserve_bytes* (gauge)
	Space that is kept for the end of a full disk; 0 while it is in use, and always with *reserve-mib* 0.

*lockd_disk_full* (gauge)
	1 while nothing is admitted for want of space.

*lockd_restoring* (gauge)
	1 after the data folder was found damaged, until the other nodes have caught this one up.

*lockd_repairs_total* (counter)
	Times that the data folder was found damaged; kept in the folder, so it goes on over restarts.

*process_cpu_seconds_total* (counter)
	Processor time used.

*process_resident_memory_bytes* (gauge)
	Resident memory.

*process_virtual_memory_bytes* (gauge)
	Virtual memory.

*process_open_fds* (gauge)
	Open file descriptors.

*process_max_fds* (gauge)
	File descriptors that the process may open.

*process_start_time_seconds* (gauge)
	Start of the process since 1970, UTC.

# ENVIRONMENT

*STATE_DIRECTORY*
	Data folder when *data* is not given; set by *systemd.exec*(5).

*RUNTIME_DIRECTORY*
	Folder of the socket for clients on this machine when *listen-local* is not given; set by *systemd.exec*(5).

*CREDENTIALS_DIRECTORY*
	Folder of _lockd.ca.crt_, _lockd.node.crt_, _lockd.node.key_ and _lockd.ca.crl_ when the keys of TLS do not name files; set by
	*systemd.exec*(5).

*TMPDIR*
	Where *lockd check* keeps its stand-in for a folder.

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Where and how often the service manager is told that the node is alive, see
	*sd_notify*(3): four times within *WATCHDOG_USEC*. It is told nothing more once one write to the disk has taken that
	long, and then ends the node. A disk that answers within one and a half times *WATCHDOG_USEC* does not cost the node, and a full one
	is waited for.

# FILES

_/usr/local/etc/lockd/lockd.conf_, or _/etc/lockd/lockd.conf_ where *lockd* is installed in _/usr_
	What the systemd unit _lockd.service_ reads. *lockd* itself reads a file only with *--config*.

_/var/lib/lockd_
	The data folder under that unit.

_/run/lockd/socket_
	Where programs on this machine reach the node under that unit, by *LOCKD_ENDPOINTS=/run/lockd/socket*.

# EXAMPLES

Three nodes, each with the same file and its own id:

```
lockd --config /etc/lockd/lockd.conf --node 2
```

# SEE ALSO

*lockd.conf*(5), *lockctl*(1), *lockd*(3)

_OPERATIONS.md_, _SECURITY.md_ and _ACCESS.md_ in _share/doc/lockd_ show step by step how to run a cluster, turn TLS on and set rules.
