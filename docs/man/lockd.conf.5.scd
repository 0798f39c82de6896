lockd.conf(5)

# NAME

lockd.conf - configuration of a lockd node

# DESCRIPTION

Lines of the form _KEY_ = _VALUE_, without sections, in UTF-8. _#_ and _;_ begin comments, at the
beginning of a line or behind a blank. Values stand without quotes. Each key may be given once,
*peer* once per node. A key that does not exist and a value out of range are errors
that name the line. The same keys are flags of *lockd*(8), which override the file.

Durations are in milliseconds.

# WHO AND WHERE

*node* (1 to 65535, default 1)
	Id of this node, unique in the cluster. It belongs to one data folder: never
	start that of another node with it.

*data* (default $STATE_DIRECTORY or ./lockd-data)
	Folder for log and state, on a disk of this node. Created when missing. The path is taken as it stands: quotes,
	backslashes, a leading _~_ and variables such as _$HOME_ are refused.

*listen-client* (default: this node's entry in *peer*, or 127.0.0.1:7600)
	_HOST:PORT_ for clients; port 0 takes a free one. Put an IPv6 address in
	brackets. Of a name's addresses the first is taken that this machine has; the log says
	which. A client whose machine has answered nothing for 30 s loses its connection;
	its sessions last until their TTL is over.

*listen-peer* (default: this node's entry in *peer*, or 127.0.0.1:7601)
	_HOST:PORT_ for the other nodes. Unless *tls* is *require*, neither this port nor that for clients asks who is there: let
	only machines that you trust reach them, see SECURITY in *lockd*(8).

*listen-local* (default $RUNTIME_DIRECTORY/socket or off)
	Path of a Unix socket for clients on this machine, beside the port, at most 107 bytes; *off*: none. Every user may open it,
	and the node knows who it is: the kernel says so, not the client. A program names the path where it would name a host:
	*LOCKD_ENDPOINTS=/run/lockd/socket*. Users that do not stand in _/etc/passwd_ go by their number.

*listen-metrics* (default: off)
	_HOST:PORT_ where *GET /metrics*, */healthz* and */readyz* are answered, see *lockd*(8); port 0 takes a free one; *off*:
	nowhere. There is no authentication: whoever reaches the port reads how many locks and sessions there are and how
	busy they are, and nobody's names, values or tokens. Choose *127.0.0.1:7602*, or an address of a network
	that only the monitoring can reach.

*peer* (default none: a cluster of this node alone)
	_ID PEER_ADDRESS CLIENT_ADDRESS_, once per node of the cluster, this one
	included; at most 9. Peer addresses are what nodes dial, client addresses what
	clients are told. The list counts when the cluster is founded, and for a node
	that is to join one, which lists itself and some members: see *lockd*(8). From
	then on the members and addresses that the cluster has agreed on count.

*groups* (1 to 64, default 1)
	Raft groups among which the locks are divided by their names. Each has a leader of its own, so that several nodes share the
	work of leading; all have the members of the cluster. Counts when the cluster is founded: give it on every node that is
	listed then. *lockctl cluster grow* adds more later. What programs notice stands under SEVERAL GROUPS in
	*lockd_session_open*(3).

# TLS

Connections are encrypted, and both ends show a certificate. SIGHUP takes over each of these keys and reads their files again;
if one has a fault, the node says which and goes on as it was. *lockctl cert* makes the files, see *lockctl*(1). How
a cluster gets from here to there while it serves stands under SECURITY in *lockd*(8).

*tls* (default off)
	*off*: none, and whoever reaches a port may use the cluster. *accept*: connections with TLS are taken beside those without.
	*dial*: this node also calls the other nodes with TLS, which have to accept it. *require*: connections without
	TLS are closed or refused. Change one step at a time, and on all nodes before the next. The Unix socket of *listen-local*
	stays as it is.

*tls-ca* (default $CREDENTIALS_DIRECTORY/lockd.ca.crt or none)
	Certificates of the authorities that have signed those of the nodes and users, in PEM format. None but these are trusted, not
	even those of the system.

*tls-cert* (default $CREDENTIALS_DIRECTORY/lockd.node.crt or none)
	This node's certificate in PEM format, and behind it those between it and the authority, if any. Among its alternative names
	it needs the host of this node's peer and client addresses: a DNS name or an IP address, without wildcards; the common
	name does not count. Its extended key usage must name serverAuth and clientAuth; that of users clientAuth alone.

*tls-key* (default $CREDENTIALS_DIRECTORY/lockd.node.key or none)
	The private key, in PEM format and without a passphrase. A file that everybody on the machine can read is refused.

*tls-crl* (default $CREDENTIALS_DIRECTORY/lockd.ca.crl or none)
	Lists of revoked certificates, in PEM format. After SIGHUP those who show one of them lose their connections. A list counts
	also when it is out of date; an authority without a list revokes nothing.

# TIME

The defaults are for nodes in one data centre; the profile *wan* has others. These
relations are checked at the start:

```
2 × heartbeat-ms ≤ promise-ms
promise-ms × (1 + drift) ≤ check-quorum-ms × (1 − drift)
check-quorum-ms ≤ election-ms-min < election-ms-max
5 × heartbeat-ms ≤ election-ms-min
```

*profile* (default lan)
	*lan*, or *wan* for round trips of 50 ms and more: heartbeat-ms 250, promise-ms
	1500, check-quorum-ms 3000, election-ms-min 3000, election-ms-max 6000. A key
	that is given overrides its profile.

*heartbeat-ms* (1 to 60000, default 50)
	How often a leader shows itself.

*promise-ms* (2 to 120000, default 200)
	How long a voter stands by its leader. A leader's lease, under which it
	answers reads alone, rests on it. Fixed when the cluster is founded.

*check-quorum-ms* (2 to 120000, default 400)
	A leader that hears no majority for so long steps down.

*election-ms-min* (2 to 120000, default 400)
	Shortest silence of a leader before an election.

*election-ms-max* (3 to 240000, default 800)
	Longest silence before an election; each node draws between the two.

*stall-ms* (0 to 240000, default 0)
	A leader whose disk takes longer than this for one write hands over to another
	node. 0: as long as election-ms-max.

*reserve-mib* (0 to 1024, default 16)
	Space kept in the data folder for the time when the disk is full, see *lockd*(8).
	It should be at least 8 MiB more than checkpoint-log-bytes. 0: none.

*leader-lease* (default yes)
	*yes* or *no*: whether a leader answers reads and keep-alives by its lease, without
	asking a majority each time. With *no* such answers are right whatever the
	clocks do, and take a round trip longer.

*repair* (default yes)
	*yes* or *no*: whether a node that finds its data folder damaged at the start sets the files aside and lets the other
	nodes restore it, see *lockd*(8). With *no* it does not start, and nothing is moved.

*drift-ppm* (0 to 300000, default 100000)
	By how much a clock may run fast or slow, in millionths: 100000 is 10 %.
	Deadlines of clients are shortened by it. Fixed when the cluster is
	founded.

# LOG

*checkpoint-log-bytes* (4096 to 33554432, default 8388608)
	A checkpoint is made after this much log.

*checkpoint-log-entries* (16 to 1048576, default 65536)
	Or after so many entries.

*trailing-log-bytes* (1 to 33554432, default 8388608)
	Log kept after a checkpoint for nodes that lag; a node that lags more gets a
	snapshot.

*trailing-log-entries* (1 to 1048576, default 65536)
	At most so many entries of it.

*log-level* (default info)
	*error*, *warning*, *info* or *debug*: what is written to standard error. SIGHUP changes it in a
	running node, and the keys under TLS; all others wait for a restart.

# EXAMPLE

The same file on three nodes, which differ in *--node*:

```
data = /var/lib/lockd
peer = 1 10.0.0.1:7601 10.0.0.1:7600
peer = 2 10.0.0.2:7601 10.0.0.2:7600
peer = 3 10.0.0.3:7601 10.0.0.3:7600
```

A fourth node that joins them:

```
node = 4
peer = 4 10.0.0.4:7601 10.0.0.4:7600
peer = 1 10.0.0.1:7601 10.0.0.1:7600
peer = 2 10.0.0.2:7601 10.0.0.2:7600
```

and, once it runs, *lockctl cluster add 4*.

Far apart, with round trips of 100 ms:

```
profile = wan
```

# SEE ALSO

*lockd*(8)
