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

# LIST OF SUBCOMMANDS

*lockctl*(1)
	This page describes the subcommands that inspect locks: *ls*, *show*, *why*, *check*, *top*, *watch*, *history*,
	*session ls*, *leader* and *observe*. It also describes *complete*.

*lockctl-lock*(1)
	Taking locks and running commands under them: *lock*, *campaign*, *set-value*, *resign*, *lease acquire*,
	*lease renew*, *lease run* and *lease release*.

*lockctl-singleton*(1)
	Running a systemd service on one host at a time: *singleton*.

*lockctl-cluster*(1)
	Monitoring and backups: *status*, *health* and *backup*.

	Other clients' locks: *recall*, *revoke*, *wake* and *session end*.

	Membership: *cluster members*, *cluster add*, *cluster remove*, *cluster promote*, *cluster demote*,
	*cluster spare*, *cluster replace*, *cluster change*, *cluster address*, *cluster prefer* and
	*cluster transfer*.

	Raft groups: *cluster groups*, *cluster grow*, *cluster move*, *cluster balance*, *cluster copies*,
	*cluster recover* and *cluster resume*.

	Access rules: *rule set*, *rule remove*, *rule ls* and *rule test*.

*lockctl-setup*(1)
	Setting up a cluster: *setup hosts*, *setup user*, *setup install*, *setup merge* and *setup export*.

	Certificates: *cert nodes*, *cert user*, *cert gateway*, *cert renew*, *cert revoke*, *cert reinstate*,
	*cert replace-ca* and *cert ls*.

	A temporary cluster for development and tests: *dev*.

# SUBCOMMANDS

## Locks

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

*session ls*
	Lists the sessions, with the numbers of locks that each holds and waits for.

	A lease by name can be missing while its slot moves to another Raft group; *ls* always shows its lock.

## Events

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

## Elections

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

# SEE ALSO

*lockctl-lock*(1), *lockctl-singleton*(1), *lockctl-cluster*(1), *lockctl-setup*(1), *lockd*(8), *lockd.conf*(5),
*lockd*(3)
