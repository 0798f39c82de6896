lockctl(1)

# NAME

lockctl - run commands under distributed locks and administer a lockd cluster

# SYNOPSIS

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
lock name begins with a dash, put another *--* before the names, as in *lockctl lock -- -x -- make*.

If a valid command line is probably a mistake, such as *--once-per 20 h*, *lockctl* suggests a correction on standard
error. If the mistake would change the effect, it exits with status 64; see *LOCKD_ARGUMENT_WARNINGS*.

Lock names are 1 to 512 bytes long, values at most 4096 bytes, and labels at most 256 bytes. All must be UTF-8 without
control characters. Text output escapes invisible and direction-changing characters as _\\xNN_, and JSON has the
original text.

The guides that these pages name, such as _ACCESS.md_, are installed in _share/doc/lockd_.

# LIST OF SUBCOMMANDS

*lockctl*(1)
	Inspecting locks: *ls*, *show*, *why*, *check*, *top*, *watch*, *history*, *session ls*, *leader* and *observe*.
	Shell integration: *complete*.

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
	Lists the held locks whose names begin with _PREFIX_, sorted by name.

	The column _HOW_ reads "shared by 3" for a shared lock (the first holder is shown), "2 of 5 permits" for a
	semaphore, and "cached" for a lock that its client caches between uses ("kept" with *--json* or *--output*).

	A long list is printed as it is read, and *--timeout* applies to each page. If the cluster fails partway
	through, the exit status is 69 and JSON output is left unterminated.

*show* _NAME_
	Shows a lock's holders and waiters. Exits with status 1 if the lock is not held.

*why* _NAME_
	Explains why a lock is not free. It shows the holders and the time left on their leases, any cooldown, and the
	queue. Exits with status 1 if the lock is free. No lock is free during a cooldown, a lock-delay or the waiting
	period after a recovery.

	A lasting mark "connection closed" means that a holder or waiter has ended or is cut off from the leader. There
	is no mark for a lease by name, for a host that fails without closing its connections, or for a process that
	ended before the leader was elected.

	*why* also follows each holder's process to the locks for which it is waiting, and reports a cycle that has
	lasted a second as a "possible deadlock". It is not certain, because threads can be independent, and another
	holder of a semaphore can release its permits. The search covers 64 locks and the oldest few thousand waiters,
	and takes at most 4 seconds.

	A process is identified by its user, host and process ID, or over HTTP by the default label "_PROGRAM_ (pid
	_PID_ on _HOST_)". The search therefore misses leases with your own label, Redis clients and nested *lockctl*
	commands, as well as locks that the access rules hide.

*check* _NAME_ _TOKEN_
	Exits with status 0 if the lock is held with this fencing token, and 1 otherwise. The lock can be lost right
	after the check; see "Fencing" in *lockctl-lock*(1) for a safe method.

	Only the first 1000 holders of a semaphore can be checked. The tokens of a cached lock (*LOCKD_CACHE*) give
	status 1, because its client issues them without telling the cluster.

*session ls*
	Lists the sessions, with the numbers of locks that each holds and waits for. A lease by name can be missing
	while its slot moves to another Raft group.

## Events

*top* [_PREFIX_]
	Shows a live view of the nodes and locks. Locks are sorted by the number of waiters, then by how often the
	holder changes. *top --help* lists the keys, and *NO_COLOR* disables colour.

*watch* [_PREFIX_]
	Prints a line for each event on a lock whose name begins with _PREFIX_. It survives node failures. The forms
	are:

	```
	CURSOR EVENT NAME TOKEN OWNER HOST PID
	CURSOR EVENT NAME
	CURSOR gap
	```

	The events are those of *history*, with "broken" for "revoked", "resting" for "cooldown", and "woken" for
	"cooldown-end". On a terminal and with *--json*, the time, cause and label follow.

	A "gap" line means that events before this cursor were missed. To continue after a line, pass its cursor to
	*--resume*. If the reader falls more than 1024 events behind, *lockctl* reports the cursor to resume from and
	exits with status 70.

	Without *--resume*, the watch starts once it is registered with every Raft group, and first prints a "gap" line
	if that takes 2 seconds or more. Resuming from a line that precedes the start also reports a gap.

*history* _NAME_
	Shows a lock's recent events, newest first. The events are "granted", "released", "lost" (the session expired),
	"revoked" (*revoke --now* or *session end --now*), "recalled", "cooldown" (a cooldown or lock-delay began) and
	"cooldown-end". With *--json* or *--output*, three events have the names that *watch* prints. Times are in UTC,
	by this host's clock.

	CAUSE explains a recall or the end of a grant: "recalled", "revoked", "max-hold", "session-closed",
	"session-ended" (*session end*, or a lease by name after a recovery), "renewal-blocked" (another lock of the
	session was revoked) or "downgrade". For example, a plain *revoke* appears as "recalled" and then "released" or
	"lost", both with the cause "revoked".

	The history comes from the Raft leader's memory, which holds the latest 65536 changes of all locks in the group,
	and the details of 8192 ended sessions and leases. *lockctl* says so if older events may be missing.

	After a node's restart, its loss of contact or a slot move, earlier times are unknown. All subcommands then show
	a minimum age, such as ">2m05s", or the latest possible time after "<".

## Elections

*leader* _NAME_
	Shows an election leader's value, fencing token, owner, host and process ID. Exits with status 1 if there is no
	leader.

*observe* _NAME_
	Prints a line whenever the leader or its value changes. It survives node failures. The forms are:

	```
	REVISION TOKEN VALUE
	REVISION (vacant)
	REVISION gap
	```

	_REVISION_ is an increasing number that identifies the change within its Raft group. The first line shows the
	current leader, unless *--since* is given. A "gap" line means that changes up to this revision were missed; the
	next line shows the current leader. A reader that falls behind causes status 70, as for *watch*. Both exit with
	status 69 if your certificate is rejected, and *observe* with 77 if you may not see the election.

## Shell integration

*complete* -- _WORD_...
	Completes the last _WORD_ for the installed *bash*(1), *zsh*(1) and *fish*(1) scripts. It prints up to about 500
	completions, one per line, and optionally a tab and a description. Over 100 lock names are completed up to the
	next slash. Status 1 tells the shell to complete a command or file name itself.

# OPTIONS

A _DURATION_ is one or more numbers with the units *d*, *h*, *m*, *s* and *ms*, in that order, such as _1.5s_ or
_1h30m_. Units may be spelled out, as in _15min_. A plain number is seconds. *--once-per*, *--cooldown*, *--lock-delay*
and *--max-hold* must be shorter than 31 days. *--wait* and *--timeout* can be up to _24d20h_.

*-h*, *--help*
	Show the subcommand's description, options and examples. Without a subcommand, list all subcommands.

*-V*, *--version*
	Print the version.

## Connection options

*cert*, *setup* and *dev* accept none of these options, and *set-value* only *--timeout*.

*--endpoints* _LIST_
	The nodes to connect to, as a comma-separated list of _HOST:PORT_. The default port is 7600. An entry can also
	be the absolute path of a local node's Unix socket. If a host name has several addresses, all are tried. The
	list can instead have _https://_ URLs of *lockd-web*(1); see TUNNELS in *lockd_open*(3).

	Without any endpoints or certificate, root and the node's account use _/run/lockd/socket_, if it exists, for
	*backup*, *cluster*, *recall*, *resign*, *revoke*, *rule*, *session* and *wake*.

*--tls-ca* _FILE_
	The CA certificate that verifies the nodes or gateways, in PEM format. The value "off" overrides the environment
	and the configuration files. It disables TLS for nodes, but an _https://_ URL is then verified with the system's
	CAs.

*--tls-cert* _FILE_
	The client certificate.

*--tls-key* _FILE_
	The private key of the client certificate.

*--tls-crl* _FILE_
	Certificate revocation lists, in PEM format. Nodes whose certificate chain is revoked are refused. The value
	"off" disables this check.

*--timeout* _DURATION_
	The maximum wait for the cluster to respond. The default is 60s for changes to membership, leadership or groups,
	10m for a backup, 1s for *complete*, and 5s otherwise. To limit the wait for a lock, use *--wait*.

## Output options

*--json*
	Print JSON, if the subcommand's *--help* lists this option. *watch* and *observe* print one object per line.

	Tokens and revisions are strings, because a double may change their digits. Ignore unknown fields. The JSON
	Schema _share/doc/lockd/lockctl.schema.json_ describes every field.

*-o*, *--output* _COLUMNS_
	Print these columns of a table, such as "name,holder,token", or "all". Use the names from the subcommand's
	*--help*, or the JSON field names. Without this option, columns that do not fit the terminal are omitted.

## Options for ls, show and session ls

With any of these options, a line on standard error gives the consistency level, node, revision and age of the result.

*--read* _LEVEL_
	The consistency level. A "linearizable" read, the default, reflects every acknowledged write. A "session" read
	reflects at least the revision given by *--at-least*, which allows monotonic reads. A "stale" read returns a
	node's local state immediately, however old it is, and works without a quorum.

*--at-least* _REVISION_
	Wait until the node has applied this revision. Requires *--read session*. Each Raft group has its own revisions,
	so this option is refused for a list that spans several groups.

*--partial*
	With *--json*, print a list even if a Raft group does not respond, and name that group in "missing_groups". Text
	output always shows the rows of the other groups. In both cases, the exit status is 69.

*--node* _ID_
	The node to read from. By default, linearizable reads use the leader, and other reads use any node, preferably a
	follower.

## Options for watch, observe and history

*--count* _N_
	Exit after printing _N_ events.

*--resume* _CURSOR_
	For *watch*: resume after the event with this cursor.

*--since* _REVISION_
	For *observe*: resume after this revision.

# EXIT STATUS

When *lock*, *campaign* or *dev* runs a command, the exit status is normally the command's. If signal _N_ kills the
command, *lockctl* terminates by the same signal, which a shell reports as 128+N.

|[ *0*
:< Success.
|  *1*
:  The command worked, but its answer is "no". For example, the lock is not held, the session does not exist, or the
   cluster is degraded.
|  *64*
:  The arguments or a configuration file are invalid, or a membership change is impossible.
|  *65*
:  The backup is corrupt.
|  *69*
:  The cluster is unreachable or unavailable (no quorum, overload or a full disk), your certificate or token is
   rejected, the session expired or was ended during the wait, or the cooldown of *--once-per* was not confirmed in
   time.
|  *70*
:  Any other failure, such as a TTL below the cluster's minimum, an exceeded limit or quota, or a failed cleanup.
|  *75*
:  The lock was not acquired (*--try*, *--wait*, *--once-per*); *-E* selects a different status. For *cluster*: the
   change is not possible at present, or slots could not be moved.
|  *77*
:  The access rules deny the operation. The message shows your principal.
|  *79*
:  The command was stopped, or not started, because the lease was lost, the lock was recalled or revoked, *--max-hold*
   was reached, or the service was unhealthy. For *lease*: the lease has ended or was revoked.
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
	The defaults for the corresponding TLS options. If the options are given, *lockctl* sets these variables for the
	command.

*LOCKD_BEARER_TOKEN_COMMAND*, *LOCKD_BEARER_TOKEN_FILE*, *LOCKD_BEARER_TOKEN*
	The token for URLs, from the first variable that is set. The command runs in _/bin/sh_, without input or a
	terminal, and prints a token. Only *lockctl* runs it. If its first run fails or takes over a minute, it is
	repeated for as long as *lockctl* would wait for the cluster.

	*lockctl* then repeats it after a third of the token's remaining lifetime, and at least every minute. Such a run
	is killed after that interval or 10 s, whichever is longer. After a failure, the previous token stays in use.

*LOCKD_ARGUMENT_WARNINGS*
	The value _off_ runs a command as written although it looks like a mistake, such as a rule without effect.

*CI*
	Unless it is empty, _0_ or _false_, a wait for a lock is explained every three minutes.

*XDG_CONFIG_HOME*, *HOME*
	These locate the user's configuration file.

For the variables that a command receives, see ENVIRONMENT in *lockctl-lock*(1).

# FILES

_~/.config/lockd/lockctl.conf_, _/etc/lockd/lockctl.conf_
	The defaults for *lockctl* and for every program that uses the client library. Options and variables take
	precedence, and then the user's file. The final default for the endpoints is 127.0.0.1:7600.

	```
	endpoints = 10.0.0.1:7600,10.0.0.2:7600,10.0.0.3:7600
	tls-ca = ca.crt
	tls-cert = user.crt
	tls-key = user.key
	tls-crl = ca.crl
	```

	Several *endpoints* lines in one file are combined. A _#_ or _;_ starts a comment at the beginning of a line or
	after a space. Paths are relative to the file's directory, and every client must be able to read them.

	*tls-cert* and *tls-key* are always taken as a pair from one file. Put them in each user's own file, unless all
	users of the host are meant to share one identity.

# SEE ALSO

*lockctl-lock*(1), *lockctl-singleton*(1), *lockctl-cluster*(1), *lockctl-setup*(1), *lockd*(8), *lockd.conf*(5),
*lockd*(3)
