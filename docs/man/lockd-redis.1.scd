lockd-redis(1)

# NAME

lockd-redis - serve the locks of a lockd cluster to Redis lock libraries

# SYNOPSIS

*lockd-redis* [_OPTION_...]

# DESCRIPTION

*lockd-redis* implements the part of the Redis protocol (RESP2 and RESP3, with pipelining) that lock libraries use:
*SET* with *NX* and a TTL, and short Lua scripts that release or extend a lock. It is not a key-value store.

It is an ordinary client of the cluster and stores no data. Several instances can run at once, and each serves every
lock. By default, it listens on 127.0.0.1:7379 and serves only clients on its own host. If it has a certificate for the
cluster, it also needs users; see *USERS*.

_REDIS.md_ in _share/doc/lockd_ lists the libraries that work and explains how to move a program.

# OPTIONS

*--listen* _HOST:PORT_
	As in *lockd-web*(1). Remote clients must authenticate unless *--open* is given.

*--open*
	Lets anonymous clients on any host acquire and release locks, with the permissions of *lockd-redis*'s own
	certificate. Unlike in *lockd-web*(1), this includes writes.

*--users* _FILE_
	The user file. Clients must then authenticate, also on this host. See *USERS*.
	Use it behind a proxy or a service mesh's sidecar on this host, whose clients all appear to be local. Its older
	name is *--visitors*.

*--prefix* _TEXT_
	The prefix of the lock names, of at most 256 bytes. Default: _redis/_. Instances with different prefixes serve
	different locks, so give all instances of an application the same one.

*--drift-allowance* _PERCENT_
	How much longer than its TTL a key lasts, from 1 to 100. Default: 1. Give all instances the same value. See
	*KEYS*.

*--master-name* _NAME_
	The name that *SENTINEL MASTERS* reports. Default: _mymaster_.

*--announce* _HOST:PORT_
	The address in Sentinel's answers. The default is the local address of the client's connection. Set it behind NAT
	or a published container port, or to the host name in the server certificate.

*--server-cert* _FILE_, *--server-key* _FILE_
	Requires TLS from clients (_rediss://_), with this certificate and private key.

*--server-ca* _FILE_, *--server-crl* _FILE_
	The certificate authority (CA) and the revocation lists for users' client certificates.

These options are the same as in *lockd-web*(1): *--endpoints*, *--tls-ca*, *--tls-cert*, *--tls-key*, *--tls-crl*,
*--timeout*, *--log-format*, *--listen-metrics*, *--check-config*, *--help* and *--version*.

# KEYS

The key _KEY_ in database _N_ is the lock _redis/N/KEY_. It is held as a lease by name (*lockd_lease_acquire*(3)), whose
value is the key's value. In both, control characters, invalid UTF-8 and the percent sign are written as _%XX_.

A lease lasts at least 3 seconds. It also lasts longer than the requested TTL, to allow for clock drift. This allowance
is *--drift-allowance* plus 2 ms, so a TTL of 30 s gives a lease of 30.302 s by default. If _drift-ppm_ is above its
default and the cluster's own allowance is larger, that one applies. The allowance is at most half of the difference
between the TTL and 24 hours. *TTL* and *PTTL* subtract it.

A lock that a session holds, that is held in shared mode or as a semaphore, or that is in cooldown, exists as a key, but
Redis clients cannot change it. A lock that a session has only cached is recalled by an attempt to acquire it.

Each command, script or transaction on one key is atomic and linearizable.

Up to 64 commands of one connection run at once. Their replies keep their order, and so do the commands on one key.
Unlike in Redis, commands on different keys can take effect in any order. A command that has several keys or changes the
connection's state, such as *SELECT* or *EXEC*, runs after all earlier ones and before all later ones.

# COMMANDS

## Locks

*SET* _key_ _value_ [*NX* | *XX* | *IFEQ* _old_ | *IFNE* _old_] [*GET*] *EX* _seconds_ | *PX* _milliseconds_ | *KEEPTTL*
	Acquires a free lock, or changes the TTL of a held lock that has the same value. It never waits.

*SETEX*, *PSETEX*
	Like *SET* without a condition.

*SETNX*, *MSET*, *MSETNX*
	Work for one key, in a script or transaction that goes on to set a TTL. The same applies to *SET* without a TTL.

*GET*, *MGET*, *GETRANGE*, *STRLEN*, *EXISTS*, *TYPE*, *TTL*, *PTTL*
	Read locks. Several keys are not read at one instant.

*EXPIRE*, *PEXPIRE* _key_ _time_ [*NX* | *XX* | *GT* | *LT*]
	Lengthen or shorten the TTL. A TTL of 0 or less releases the lock.

*DEL*, *UNLINK*, *GETDEL*
	Release one lock. As in Redis, they do not check who holds it.

*DELEX* _key_ [*IFEQ* _value_ | *IFNE* _value_], *DELIFEQ* _key_ _value_
	Release a lock if its value meets the condition.

*LOCKD.TOKEN* _key_ _value_
	Returns the fencing token as a decimal string if the key has this value. Returns nil otherwise, and if the lock has
	been revoked. A script cannot get the token of a lock that it is acquiring.

## Scripts and transactions

*EVAL*, *EVALSHA*, *SCRIPT LOAD*, *SCRIPT EXISTS*
	See *SCRIPTS*.

*MULTI*, *EXEC*, *DISCARD*
	Run commands and scripts on one key as one step. A transaction can also contain *PING* and *ECHO*. If *EXEC* is
	refused or the cluster does not confirm it, the connection is closed after the error.

*WATCH*, *UNWATCH*
	Make *EXEC* fail if the transaction's key has changed. If the key exists neither at *WATCH* nor at *EXEC*, the
	transaction is refused, because the cluster cannot tell whether it has existed in between.

## Connections

*AUTH*, *HELLO*, *SELECT*, *ECHO*, *QUIT*
	As in Redis. See *USERS*.

*PING*
	Fails while the instance is cut off from the cluster; see *FAILOVER*.

*CLIENT ID*, *CLIENT SETNAME*, *CLIENT SETINFO*
	The name becomes the label of the connection's locks. *SETINFO* has no effect.

*INFO*, *ROLE*
	Report a Redis 7.0.0 master without replicas. *INFO* always returns all sections.

## Sentinel

*SENTINEL* *GET-MASTER-ADDR-BY-NAME* | *MASTER* | *MASTERS*
	Name this instance as the master. The first two accept any name.

*SENTINEL* *SENTINELS* | *REPLICAS* | *SLAVES*
	Return an empty list.

*SUBSCRIBE*, *UNSUBSCRIBE*, *PSUBSCRIBE*, *PUNSUBSCRIBE*
	Accept only Sentinel's channels, whose names begin with + or -, and the patterns that node-redis uses for them.
	While the instance cannot reach the cluster, the pattern _[-+]sdown_ receives _+sdown_ about every 2 seconds.
	Nothing else is published.

Any other command gets an error, and the connection stays open.

# SCRIPTS

Scripts are Lua 5.1 source text. They can call *SELECT* and the commands under *Locks*, on one key. The environment is
read-only and has only these names:

[[ *Table*
:< *Members*
|  globals
:  KEYS, ARGV, assert, error, ipairs, next, pairs, pcall, select, tonumber, tostring, type, unpack (without a range)
|  redis
:  call, pcall, error_reply, status_reply, replicate_commands
|  math
:  abs, ceil, floor, huge, max, min
|  string
:  byte, char, format, len, lower, sub, upper
|  table
:  concat, getn, insert (without a position)

A script that uses anything else, or that causes any other refusal, ends with _REFUSED_ and changes nothing. It cannot
catch that error. As in Redis, a script that fails by its own error keeps the changes that it has made.

A script is slow if it needs more than 2000 instructions or about 2 ms; those of lock libraries are not. Slow scripts
run one at a time, user by user, in at most half of the instance's time. A command that has waited for its turn for four
fifths of *--timeout* gets _TRYAGAIN_.

# FAILOVER

An instance is cut off while its reads get no answer from the cluster within *--timeout*. An idle instance reads every 2
seconds, or once a minute if the access rules deny it. A cut-off instance names no working master, fails *PING*, and
closes each connection whose command gets no answer, so that clients move to another instance.

A client that has closed its connection, or only its sending side, may have continued on another instance. Its
unanswered commands therefore acquire a lock only within half a second. They change a lock only if it was last acquired
or extended on that connection, or clearly before the command was sent.

A lock that was granted stays held for its TTL, even if its client never got the reply.

An acquire takes two steps if its lease exceeds 75 seconds, and sometimes with several Raft groups. If an outage delays
the second step beyond the claim period (2 seconds by default), the lock becomes free, and the reply is _UNCERTAIN_.

# UNKNOWN OUTCOMES

A command that gets no reply, or the error _UNCERTAIN_, takes effect at most once, but can do so after later commands.
It never affects a lock that was acquired or extended after one of these events:

- The command has returned _UNCERTAIN_.
- The instance's host has learned that the command's connection is closed. A network or a proxy can delay this.

"At most once" has one exception. A delayed copy of an acquire can take a free lock again once the leader has forgotten
the original: after a minute, 32,768 changes or a restart.

If the cluster does not confirm a release, the instance repeats it for the same fencing token, so it never frees a later
holder's lock. The release thus takes effect if the cluster returns within *--timeout* and the client waits for the
reply. The exception is a key that was released and acquired again with the same value, through another instance, in the
100 ms since this connection acquired or extended it. That key can stay held, and the reply is _UNCERTAIN_.

# USERS

The user file has the format that *lockd-web*(1) describes under USERS. A client sends its bearer token as the password,
with no user name, the name _default_ or its own. With *--server-ca*, it can instead present a certificate that has
the listed key or matches a _certificate_ line. The gateway closes the connection when that certificate expires. It
ignores _subject_, _issuer_ and _jwt_ lines, and logs failed sign-ins like *lockd-web*.

A user needs the permissions *see* and *lock* for the prefix. With access rules, only the principal that acquired a lock
can extend or release it, so give each user a certificate for the same principal on all instances.

CHANGES OF FILES AND RULES in *lockd-web*(1) applies here too. *HELLO*, *CLIENT*, *QUIT* and the Sentinel commands need
no credentials.

Anonymous clients have the gateway's own permissions. A gateway with users or a certificate for the cluster therefore
serves them only with *--open*, or on its own host with _LOCKD_REDIS_ANONYMOUS=local_. With a certificate but without
users and these settings, it refuses to start.

Outside loopback, *--users* needs *--server-cert* or _LOCKD_ALLOW_PLAINTEXT=1_, as under SECURITY in *lockd-web*(1).

# ERRORS

An error reply begins with one of these codes, and names the cause and the remedy.

*REFUSED*
	Redis would have executed the command, but *lockd-redis* does not, for example because a lock has no TTL or
	exceeds a limit. Nothing was changed.

*UNCERTAIN*
	The cluster did not confirm a change, which may or may not have taken effect. Do not rely on the lock. An unknown
	outcome is never reported as nil. See *UNKNOWN OUTCOMES*.

*ERR*
	Redis would reject the command too, or the command, subcommand or option is unknown to *lockd-redis*.

*CLUSTERDOWN*
	The cluster is unreachable or has no quorum. Nothing was changed.

*IDONTKNOW*
	The instance is cut off from the cluster, so the client should ask the next Sentinel for the master.

*TRYAGAIN*
	The lock kept changing while the command ran, the cluster is in the waiting period after a recovery, too many
	slow scripts are waiting, or the instance is closing the connection. Nothing was changed.

*DENIED*
	The client is on another host, and neither *--users* nor *--open* is given.

*NOAUTH*, *WRONGPASS*
	The credentials are missing or invalid.

*NOPERM*
	The cluster's access rules forbid the command.

*NOSCRIPT*
	The script is not in this instance's cache, which is empty after a restart. Libraries then send it again.

*EXECABORT*, *NOPROTO*, *OOM*
	A transaction with an earlier error, a protocol version other than 2 or 3, or a lack of memory.

A malformed or oversized request gets _ERR Protocol error_, and its connection is closed.

Errors that Redis would not have given are logged, at most one of each kind in 10 seconds.

# LIMITS

[[ *Item*
:< *Limit*
|  Lock name
:  512 bytes, including the prefix and the database number; an escaped byte counts as 3
|  Value
:  4096 bytes, counted in the same way
|  TTL
:  24 hours
|  Databases
:  0 to 65535
|  Keys in a command
:  64 in *MGET* and *EXISTS*, otherwise 1
|  Request
:  128 KiB and 255 arguments; 4 KiB for an inline command
|  Unfinished requests above 32 KiB (_buffered_kib_)
:  256 MiB in all, and a reserve for light users; a connection that needs more gets an error and is closed
|  Transaction
:  16 commands and 128 KiB
|  Script
:  16 KiB of source text
|  One run of a script
:  100000 instructions, 50 ms of CPU time (shared by the scripts of a transaction) and about 1 MiB of allocations
|  Result of a script or transaction
:  256 KiB and 16 levels
|  Script cache
:  1024 scripts; the user with the most loses the least recently used one
|  Users
:  256
|  Connections
:  8192

With *--users*, 1024 further connections are reserved for light users, and other users get _ERR max number of clients
reached_. A new connection can replace one that has not logged in, but never a user's.

The limit needs 9216 open files; with less, it shrinks and a warning is logged. The full reserve needs 12288. A TLS
handshake may take 10 seconds.

# SERVICE

The service _lockd-redis_ has its own account of that name, and reads _/etc/default/lockd-redis_. Set it up as under
SERVICE in *lockd-web*(1).

# METRICS

*--listen-metrics* serves the metrics that *lockd-web*(1) describes, with these labels:

_request_
	The command in lowercase, or _other_ for an unknown one.

_code_
	_OK_, or the code of the error; see *ERRORS*. Other codes that a script returns count as _ERR_.

_limit_
	_connections_, _buffered_kib_, _script_cache_ or _slow_scripts_. The other limits cause _REFUSED_ or _ERR_.

# SIGNALS

*SIGHUP*, *systemctl reload lockd-redis*
	Reloads the user file and all certificates. The connections of a removed user are closed. Its locks last until they
	expire. Commands wait during the reload.

*SIGTERM*, *SIGINT*
	Finishes the running commands and exits. Locks stay held.

# ENVIRONMENT, FILES, EXIT STATUS

The variables and files are those of *lockctl*(1) and of *USERS*. The exit statuses are those of *lockd-web*(1).

# EXAMPLES

```
lockd-redis &
redis-cli -p 7379 SET nightly my-value NX PX 30000
redis-cli -p 7379 LOCKD.TOKEN nightly my-value
lockctl why redis/0/nightly
```

# SEE ALSO

*lockctl*(1), *lockd-web*(1), *lockd*(8), *lockd_lease_acquire*(3)
