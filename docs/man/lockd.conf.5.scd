lockd.conf(5)

# NAME

lockd.conf - configuration of a lockd node

# DESCRIPTION

The file consists of UTF-8 lines of the form _KEY_ = _VALUE_. It has no sections, and values are not quoted. A _#_ or
_;_ at the start of a line or after a space begins a comment.

Only *peer*, *node-principal* and *first-rule* may be repeated. An unknown key is an error. Every key is also a flag of
*lockd*(8) and an environment variable; see *ENVIRONMENT*.

SIGHUP reloads *log-level*, *share-revocations* and the TLS keys. All other keys require a restart.

After bootstrap, the replicated log overrides *drift-ppm*, *promise-ms*, *groups* and *peer*. If the file disagrees, the
node warns in its own log and in *lockctl health*.

A node warns that it *cannot restart* if it has reloaded an invalid configuration, invalid TLS files, another *node*, or
a *check-quorum-ms* that is too short for the cluster's *promise-ms*. *lockctl health --can-stop* refuses that node
until it has reloaded valid files. A reload does not test a new listening address or data directory.

# NODE AND CLUSTER

*node* (1 to 65535, default 1)
	The ID of this node, unique in the cluster. The ID is tied to one data directory: never use it with the
	directory of another node.

	The value *ordinal* derives the ID from the host name, which must end in _-N_ before its first dot. The ID is
	_N_ + 1, so the host _lockd-0_ is node 1.

*data* (default $STATE_DIRECTORY, or ~/.local/state/lockd)
	The directory for the Raft log and the state, on a local disk. It is created if necessary. Quotes, backslashes, a
	leading _~_ and variables are rejected, because the path is not expanded.

	Under _lockd.service_, the default is _/var/lib/lockd_. Elsewhere, it is _lockd_ in *XDG_STATE_HOME* or
	_~/.local/state_, so each further node of the same user needs its own *data*. An existing _./lockd-data_ takes
	precedence, and the default becomes a symbolic link to it.

*listen-client* (default: the address in this node's *peer* line, or 127.0.0.1:7600)
	The _HOST:PORT_ for client connections. Port 0 selects a free port. Enclose an IPv6 address in brackets. If a host
	name has several addresses, the node uses the first local one.

	Here, in *listen-peer* and in *listen-metrics*, _0.0.0.0_ and _\*_ mean all IPv4 addresses. _[::]_ adds all IPv6
	addresses, or means only those if the sysctl *net.ipv6.bindv6only* is set.

	The node closes a connection when the client's host has been unreachable for 30 s. The client's sessions last until
	they expire.

*listen-peer* (default: the address in this node's *peer* line, or 127.0.0.1:7601)
	The _HOST:PORT_ for connections from other nodes.

*listen-local* (default $RUNTIME_DIRECTORY/socket unless TLS is required, or off)
	The path of an additional Unix socket for local clients (at most 107 bytes), or *off*. Clients use the path as an
	endpoint. Every local user can connect, and is identified by its name in _/etc/passwd_, or else by its UID.

	The socket needs no certificate, so with *tls = require*, it is off unless this key is set. A node of
	_lockd.service_ that has run with the default socket must set the key before it can require TLS.

*listen-metrics* (default: off)
	The _HOST:PORT_ for the metrics and health checks of *lockd*(8), such as *127.0.0.1:7602*, or *off*. Port 0 selects
	a free port. The endpoints have no authentication, and expose counts and load, but no lock names, values or tokens.

*metrics-principals* (default no)
	Whether the *lockd_principal* metrics and the _client-cert_ series name their principals. Any client of
	*listen-metrics* can then read these names.

*max-connections* (16 to 131072, default 8192)
	The number of client connections that the node admits; see SHARED LIMITS in *lockd*(8). Every native client
	connects to every node, so give all nodes the same value. The limit on open files should be 1.75 times as high.

*peer* (default: none, for a single-node cluster)
	_ID PEER_ADDRESS CLIENT_ADDRESS_. Repeat the key for each node, including this one, up to 9 times. A joining node
	needs to list only itself and some members.

	Other nodes and clients connect to these addresses, so they cannot be wildcards such as 0.0.0.0. To listen on all
	interfaces, set *listen-peer* and *listen-client*.

	At startup, the node waits up to 60 s for its own host name to resolve to a local address. It looks up a peer's name
	for each connection, and uses the last good addresses if the lookup fails or takes more than 50 ms.

*groups* (1 to 64, default 1)
	The number of Raft groups at bootstrap; set it on all initial nodes. See _SHARDING.md_.

# TLS

lockd uses mutual TLS: both ends of a connection present a certificate. *lockctl cert* creates the files. A relative
path in this file is looked up in the working directory, and then in the directory of this file.

The files are reloaded about two seconds after they change. The node then closes the connections whose certificates it
no longer trusts. If a file is invalid, the node logs an error and keeps its mode, certificate and key. It still applies
a valid CRL, and a valid CA file that covers that certificate.

PEM files are UTF-8 text, and may have a byte order mark, CRLF line ends and comments. A block that is damaged, indented
or does not begin on a new line makes its file invalid.

*tls* (default require with TLS files; otherwise off, for loopback addresses only)
	The TLS mode. Change it one step at a time, and finish each step on all nodes before the next. In every mode but
	*require*, any host that reaches the ports can take locks and act as a node, and *lockctl health* warns.

	The node refuses to start without this key if it would listen outside loopback without TLS files, or if it has
	TLS files but has last run without *require*.

	- *off*: the node does not use TLS.
	- *accept*: the node accepts both TLS and plain connections.
	- *dial*: the node also uses TLS to connect to its peers, which must accept TLS.
	- *require*: the node also closes existing plain connections and rejects new ones.

*tls-ca* (default $CREDENTIALS_DIRECTORY/lockd.ca.crt or none)
	A PEM file with the certificate authorities (CAs) that sign node and client certificates. The system trust store
	is not used. A chain can have 10 certificates. It must satisfy its CAs' name constraints and key usages, and
	OpenSSL's security level. Constraints on URIs also apply to a principal in a common name, so such a CA cannot
	issue _CN=user:admin_.

*tls-cert* (default $CREDENTIALS_DIRECTORY/lockd.node.crt or none)
	A PEM file with this node's certificate, followed by any intermediate certificates. The subject alternative
	names must include the hosts of the node's peer and client addresses, as DNS names or IP addresses. Wildcards
	and the common name are not matched. The extended key usage must include serverAuth and clientAuth.

	A certificate that is for another host or outside its validity period never replaces a working one, and
	*lockd --check-config* rejects it. At startup, it causes a warning. Without *peer* lines, a new certificate must
	keep the hosts on which the node listens, or else at least one host of the previous certificate.

*tls-key* (default $CREDENTIALS_DIRECTORY/lockd.node.key or none)
	A PEM file with the private key, without a passphrase. A world-readable file is rejected.

*tls-crl* (default $CREDENTIALS_DIRECTORY/lockd.ca.crl or none)
	A PEM file with certificate revocation lists (CRLs), each signed by a CA in *tls-ca* or *tls-cert*. Every
	certificate in a peer's chain is checked. An expired CRL is still enforced. With several CAs, concatenate their
	CRLs. If a CA has no CRL, none of its certificates is considered revoked.

*node-principal* (default none)
	A principal that the certificates of nodes may have, such as _spiffe://corp/lockd_, or a prefix followed by
	_\*_. The principal is the first URI among the subject alternative names, or else the common names. Repeat
	the key for more, up to 4 KiB in all. The node refuses other certificates on connections to and from peers, and a
	reload closes the connections that no longer match.

	Without this key, a peer needs this node's own principal, or _node:ID_ if this node has that form, or a
	certificate for a host in the member list or the *peer* lines. Set the key if new nodes have other principals, or
	if other services on the nodes' hosts have certificates of the same CA.

	The key needs *tls = require*, and the node's own certificate must match.

*first-admin* (default user:admin if a cluster is bootstrapped with TLS)
	The administrator of a new cluster. A cluster that is bootstrapped with *tls = require*, this key or *first-rule*
	begins with the rule _PRINCIPAL all --recursive_, and denies everybody else until rules say more. Set the key on
	every node. A restore or recovery keeps the rules of its data, and adds none.

	If the key is set on a running cluster without rules, all other clients wait until that principal sets a rule, and
	holders lose their leases.

*first-rule* (default none)
	A further access rule of a new cluster, as the arguments of *lockctl rule set* without quotes:
	_user:app see,lock app/ --max-hold 1h_. Repeat the key for more, up to 15 KiB in all. It has no effect after the
	bootstrap. _anybody all_ opens the cluster to every client that can connect.

*share-revocations* (default yes)
	With *yes*, the nodes exchange, store and enforce each other's CRLs. With *no*, the node enforces only *tls-crl*,
	deletes the stored CRLs, and neither sends nor accepts any. Use *no* if your CA suspends certificates
	(certificateHold), or removes expired ones from its CRL.

	To make a revoked certificate valid again, install a CRL without it on every node, and reload every node with *no*.
	When all have done so, including stopped ones, return to *yes*.

	A node sends its peers at most 1,000 KiB of CRLs, and keeps the latest 256, up to 16 MiB. It warns if it leaves one
	out. Its own *tls-crl* always applies in full.

# TIME

A plain number is milliseconds. A duration with units, such as _1.5s_ or _1m30s_, is also accepted.

The defaults suit nodes in one data centre. The node checks these constraints at startup:

```
2 × heartbeat-ms ≤ promise-ms
promise-ms × (1 + drift) ≤ check-quorum-ms × (1 − drift)
check-quorum-ms ≤ election-ms-min < election-ms-max
5 × heartbeat-ms ≤ election-ms-min
```

*profile* (default lan)
	The set of defaults for the timing keys: *lan*, or *wan* for round-trip times of 50 ms or more. *wan* sets
	heartbeat-ms to 250, promise-ms to 1500, check-quorum-ms and election-ms-min to 3000, and election-ms-max to
	6000. An explicit key overrides the profile.

	A running cluster can change from *lan* to *wan*, one node at a time. It keeps its promise-ms, so heartbeats
	come every 100 ms. Clients need a TTL that covers the longer elections. A cluster that was bootstrapped with
	*wan* cannot change to *lan*.

*heartbeat-ms* (1 to 60000, default 50)
	The interval between the leader's heartbeats. It is limited to half of the cluster's promise-ms.

*promise-ms* (2 to 120000, default 200)
	The leader stickiness period. After hearing from the leader, a voter does not vote for another node during this
	time. The leader lease depends on it. The value cannot be changed after bootstrap.

	With a reduced replication factor, a group's leader steps down if it cannot reach group 1 for 25 times this
	period, but at least 5 seconds.

*check-quorum-ms* (2 to 120000, default 400)
	A leader steps down if it has not heard from a majority within this time.

*election-ms-min* (2 to 120000, default 400)
	The minimum election timeout.

*election-ms-max* (3 to 240000, default 800)
	The maximum election timeout. Each node chooses a random timeout between the minimum and the maximum. A node waits
	longer if its disk is slow.

*stall-ms* (0 to 240000, default 0)
	A leader transfers leadership if one disk write takes longer than this, and a majority can write faster. 0
	selects the value of election-ms-max.

*spare-after-ms* (1000 to 86400000, default 300000)
	A spare replaces a voter that no majority has reached for this long; see "Spares" in _OPERATIONS.md_. Choose a
	time that is longer than a reboot, and set it on every node.

*leader-lease* (default yes)
	With *yes*, the leader answers reads and keep-alives locally while its leader lease is valid. With *no*, it
	confirms its leadership with a majority each time, which adds a round trip but does not depend on clocks.

*drift-ppm* (0 to 300000, default 100000)
	The maximum error in the rate of any clock, in parts per million; 100000 is 10%. Clients shorten their lease
	deadlines to allow for it. The value cannot be changed after bootstrap.

# STORAGE

*checkpoint-log-bytes* (4096 to 33554432, default 8388608)
	The node writes a checkpoint when the Raft log has grown by this many bytes.

*checkpoint-log-entries* (16 to 1048576, default 65536)
	The node also writes a checkpoint when the Raft log has grown by this many entries, and after a change of the
	access rules.

*trailing-log-bytes* (1 to 33554432, default 8388608)
	The maximum size of the log that is retained after a checkpoint, for lagging followers. A follower that lags
	further receives a snapshot.

*trailing-log-entries* (1 to 1048576, default 65536)
	The maximum number of log entries that are retained after a checkpoint.

*reserve-mib* (0 to 1024, default 16)
	The space reserved in the data directory for use when the disk is full; see *lockd*(8). It should exceed
	checkpoint-log-bytes by at least 8 MiB. 0 disables the reserve.

*repair* (default yes)
	With *yes*, a node that finds its data directory corrupt at startup sets the files aside and is repaired from
	the other nodes; see *lockd*(8). With *no*, it leaves the files in place and exits.

# LOGGING

*log-level* (default info)
	The minimum severity that is written to standard error: *error*, *warning*, *info* or *debug*.

*log-format* (default text)
	*text* begins each line with the time and the level, except in the systemd journal, which records both itself.
	*plain* omits them. *json* writes one object per line. See LOGGING in *lockd*(8).

# ENVIRONMENT

To set a key in the environment, write its name in upper case with underscores, after the prefix *LOCKD_CONF\_*. For
example, *LOCKD_CONF_LOG_LEVEL=debug* sets *log-level*. Variables override the file, and flags override both. An empty
value or an unknown variable with this prefix is an error. The variables that Kubernetes injects for Services are
ignored.

Comments and whitespace are not removed from a variable or a flag. A new path is therefore refused if it includes a
comment or a newline, or begins or ends with whitespace, such as the carriage return of a CRLF file.

*LOCKD_CONF_PEER* contains all entries, separated by commas or newlines, and replaces the file's entire peer list:

```
LOCKD_CONF_PEER='1 a:7601 a:7600, 2 b:7601 b:7600, 3 c:7601 c:7600'
```

*LOCKD_CONF_NODE_PRINCIPAL* is such a list too, so it cannot hold a principal that contains a comma.
*LOCKD_CONF_FIRST_RULE* has one rule on each line.

# EXAMPLE

*lockctl setup hosts* writes the files of a secured cluster. For three nodes that are open to a trusted network, use
this file on every node and pass a different *--node* to each:

```
tls = off
data = /var/lib/lockd
peer = 1 10.0.0.1:7601 10.0.0.1:7600
peer = 2 10.0.0.2:7601 10.0.0.2:7600
peer = 3 10.0.0.3:7601 10.0.0.3:7600
```

# SEE ALSO

*lockd*(8)
