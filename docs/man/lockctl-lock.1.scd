lockctl-lock(1)

# NAME

lockctl-lock - take locks and run commands under them

# SYNOPSIS

*lockctl* *lock* _NAME_... [_OPTION_...] [-- _COMMAND_...]++
*lockctl* *campaign* _NAME_ _VALUE_ [_OPTION_...] [-- _COMMAND_...]++
*lockctl* *lease* *acquire*|*renew*|*run*|*release* _NAME_ [_ARGUMENT_...]

# DESCRIPTION

These subcommands hold a lock while a command runs, or across the steps of a job. *lockctl*(1) describes the common
options, the exit statuses, the environment and the configuration files.

# SUBCOMMANDS

## Locks

*lock* _NAME_... [-- _COMMAND_...]
	Acquires the lock, runs the command, and releases the lock; see *RUNNING A COMMAND*. Waiters are served first
	come, first served.

	Without a command, *lockctl* prints the name and the fencing token, and holds the lock until SIGINT, SIGTERM,
	SIGHUP or SIGQUIT. It then exits with status 0.

	If standard error is a terminal or *CI* is set, *lockctl* reports after a second why it waits. Otherwise it is
	silent, unless the cluster has not responded after 10s.

	With a command, you can give several names, of up to 4096 bytes in all. They are acquired in sorted order, so
	two such requests cannot deadlock with each other. Nested *lockctl lock* commands can, and this is not detected.

## Elections

An election is a lock whose holder, the election's leader, publishes a value such as its address. It is unrelated to
Raft leadership. To follow an election, see *leader* and *observe* in *lockctl*(1).

*campaign* _NAME_ _VALUE_ [-- _COMMAND_...]
	Waits to be elected, then leads while the command runs. Without a command, it leads until interrupted. Signals,
	exit statuses and most options are the same as for *lock*. A candidate leads at most once; for a service, add
	*--forever*.

	The command must stay in the foreground, because a daemon would run without the lock.

*set-value* _VALUE_
	Run inside the command of *campaign* or *lock*, this changes the value of each lock that the innermost *lockctl*
	holds. The locks must be exclusive, and keep their fencing tokens. Changes take effect in order, and continue in
	the background after *--timeout*.

*resign* _NAME_
	Sends SIGTERM to the election's leader, and waits up to *--timeout*, by default 2m, for the leadership to end.
	The leader must be a *lockctl* on the same host and in the same container, or the exit status is 70. It is 1 if
	there is no leader. SIGTERM also ends a candidate with *--forever*; to keep it as a standby, use *recall*.

## Leases by name

A lease by name is a lock that stays held after *lockctl* exits. Nothing renews it between commands, so choose a TTL
longer than the longest pause. _recipes/ci-pipeline.md_ shows the subcommands in order.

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

*lease acquire* _NAME_ [_VALUE_]
	Waits for the lock and prints the fencing token. _VALUE_ is published with the lock, as in an election. Its
	options work as for *lock*, except that *--max-hold* only recalls the lease. If the grant is already recalled or
	revoked, the exit status is 79.

	If *lockctl* fails, reaches the end of *--wait* or is interrupted by a signal, it withdraws the request. If the
	cluster does not confirm that within about a second, *lockctl* prints the command that releases the lock, and a
	wait that has ended gives status 69.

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
	Renews the lease while the command runs. The lease then stays held for its TTL. See *RUNNING A COMMAND*.
	*LOCKD_SESSION* and *LOCKD_CONTROL* are empty, and the command changes the value with *lease renew --value*.

	If the lease has ended, or was revoked or recalled (also by *--max-hold*), *lockctl* stops the command, or does
	not start it, and exits with status 79. It checks the lease at least once per second. It never releases the
	lease, because other steps may be using it.

	After the command exits, *lockctl* renews the lease once more, and exits with status 79 if the lease has ended
	or was revoked. The command must therefore not release the lease itself. If the cluster does not respond,
	*lockctl* only warns.

*lease release* _NAME_ [_TOKEN_]
	Releases the lock. Exits with status 79 if the lease had already ended. After status 69, repeat the command, or
	the lock can stay held until the TTL has passed.

	With *--request-id* in place of _TOKEN_, removes that request from the queue or releases its lease, and also
	succeeds if there is neither.

# OPTIONS

## Options for lock and campaign

*--ttl* _DURATION_
	The TTL of the session's lease, from 3s to 24h. The default is 10s. Long election timeouts, as with *profile =
	wan*, raise the cluster's minimum TTL. A minimum above 10s also becomes the default.

*-n*, *--try*
	Fail instead of waiting for the lock (a try lock).

*-w*, *--wait* _DURATION_
	The maximum wait for the lock. By default there is no limit. The value _forever_ also continues the wait through
	any outage; see *Waiting during an outage*.

*--label* _TEXT_
	A label shown with the session. The default is the command's name, without its arguments.

*-E*, *--conflict-exit-code* _N_
	The exit status to use if the lock is not acquired, from 0 to 255. The default is 75.

*-q*, *--quiet*
	Print no message about the wait, a lock that is not acquired, or the spare time.

*--kill-after* _DURATION_
	The time between SIGTERM and SIGKILL when the lock is being lost or the service is unhealthy, at most a third of
	the TTL. It is also the safety margin: the stop begins this long before the lease expires. The default is 5s or
	a fifth of the TTL, whichever is shorter.

*--stop-timeout* _DURATION_
	The time between SIGTERM and SIGKILL in a planned stop, such as a recall. The default is 90s or *--kill-after*,
	whichever is longer. It can exceed the TTL, because *lockctl* keeps renewing the lease.

*--kill-mode* _MODE_
	Which processes receive a signal first: _group_ or _mixed_; see *Stopping the command*. The default is _group_,
	or _mixed_ with *--forever*.

*--signal* _SIGNAL_
	The signal to send in place of SIGTERM, both when *lockctl* stops the command and when it forwards SIGTERM. Give
	a name such as _INT_ or _SIGQUIT_, or a number. The signal must not suspend or resume a process.

*--lock-delay* _DURATION_
	If the session expires, the lock stays unavailable for this long. Use it for resources that cannot check fencing
	tokens, to let the former holder's in-flight requests finish. Its older name is *--delay*.

*--max-hold* _DURATION_
	After holding the lock for this long, stop the command, release the lock and exit with status 79. With several
	locks, the time starts when all are held.

*--notify*
	Report the state to systemd, for a service with *Type=notify* and *NotifyAccess=all* that runs *lockctl* as its
	main process. The service counts as started while it waits. *systemctl status* shows the current holder, or the
	fencing token and the remaining lease.

## Options for campaign only

*--forever*
	Stay a candidate, like *lockd_lead*(3). *lockctl* waits without a limit, also through an outage, a restore or a
	forced recovery. After a recall, a revocation, *--max-hold* or the loss of the lease, it stops the command and
	queues again.

	If the command ends by itself, *lockctl* exits with its status. If that status is 0 but processes remain, the
	command has daemonized, and the exit status is 70.

	SIGTERM, SIGINT and SIGQUIT are forwarded to the command, which then has *--stop-timeout* to exit, and *lockctl*
	ends with it. SIGHUP is only forwarded, so that the command can reload. Any of the four ends a standby, and so
	does a permanent error, such as a denied permission or a certificate that the nodes reject. Other TLS errors
	count as an outage.

*--listen* _HOST:PORT_
	Serve *THE HTTP CHECK* on this address. Use _\*:PORT_ for all addresses of the host, and _[::1]:PORT_ for an
	IPv6 address.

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
	Run this shell command at startup and after each term; see *Cleaning up after a term*.

*--cleanup-margin* _DURATION_
	The time that is left for the cleanup when the lease is running out. The default is a tenth of the TTL. Together
	with *--kill-after*, it can be half of the TTL.

## Options for lock only

*--shared*
	Acquire the lock in shared mode. An exclusive request waits for all shared holders, and later shared requests
	queue behind it. Concurrent shared holders have the same fencing token.

	A command that waits for the same lock or semaphore again can deadlock as soon as another request queues between
	the two.

*--permits* _K/N_
	Use the lock as a semaphore of size _N_, and acquire _K_ permits. All clients must use the same _N_: a request
	with another size waits until the lock is free, and later requests queue behind it. Each holder receives a
	different token, so the tokens cannot be used for fencing. _recipes/workers.md_ shows how to change a limit
	while clients run.

*--once-per* _DURATION_
	Run the command once per _DURATION_, measured from the grant. The lock spends the rest of that time in
	*cooldown*, even if the command fails. "Once per period" in _LANGUAGES.md_ has the rules.

	While the lock is held, *lockctl* waits. It exits with status 75 when another host has run the job, even if that
	run outlasted _DURATION_. With *--try*, or when *--wait* ends, any holder makes it skip the job. There is no
	cooldown if the command cannot be started.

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
	withdrawn recently, or whose shared lease was released recently.

*--value* _VALUE_
	The new value for *lease renew* to publish.

*--cooldown* _DURATION_
	Keep the lock unavailable for this long after *lease release*.

# RUNNING A COMMAND

*lockctl* runs the command directly, without a shell. The command inherits standard input, output and error, and
receives the variables listed under *ENVIRONMENT*. *lockctl* exits with its status.

The command's _workers_ are the processes that it starts, except daemons, which have left its session with *setsid*(2).
If the command fails or ends after a signal, *lockctl* keeps the lock until the workers have ended too. Meanwhile, a
loss or a recall stops them, and SIGTERM or ^C sends them the stop signal. A command that succeeds by itself can leave
processes behind, which then run without the lock.

## Fencing

A process that was paused beyond its lease can still act when it resumes. Send *LOCKD_TOKEN* to the protected resource,
which must reject tokens lower than the highest it has seen; _share/doc/lockd/fencing_ has examples.

## Waiting during an outage

If the cluster is down for longer than the TTL, a waiting *lockctl* exits with status 69. With *--wait*, it retries
until that time is up, and keeps its place in the queue. If the cluster has ended the session meanwhile, as when only
this host was cut off, it goes to the back of the queue. *--wait forever* also continues after *session end*.

If the cluster does not respond when the time is up, the exit status is 69. The cluster gets at least one second,
however short the wait is. After the outage, the abandoned request stays queued for the rest of its wait. If it is
granted, the lock is free again after the TTL.

An explicit *--timeout* turns these retries off, except with *--forever*. The cluster then gets that long for each
response, even after the end of the wait. A certificate that is revoked, or that most nodes reject, always ends the wait
with status 69.

A restore or forced recovery counts as an outage, after which *--wait* continues in the new cluster. *top*, *watch*,
*observe* and a waiting *lease acquire* exit with status 69 instead.

## An outage at the end of a job

The cooldown of *--once-per* is the only record that the job has run. If the cluster is unreachable when the command
ends, *lockctl* retries until the cooldown is confirmed or the period is over. An explicit *--timeout* limits the
retries to that time or the rest of the lease, whichever is longer. A signal, a restore or a forced recovery ends them.

If *lockctl* gives up, or another client has acquired the lock meanwhile, the exit status is 69, unless the command has
failed. Another host can then repeat the job, as it can if *lockctl* is killed.

If skipping a run is better than repeating it, add *--try* and a *--lock-delay* as long as the period. The lock then
stays unavailable whenever a holder's session expires, even if the job did not finish:

```
lockctl lock invoices --once-per 20h --lock-delay 20h --try -- send-invoices
```

## Lease expiry

A Raft leader election does not interrupt the command. If the cluster stops responding, *lockctl* takes these steps:

. When about half of the TTL has passed without a renewal, it prints a warning.
. Shortly before the lease expires (2s by default; see *--kill-after*), it sends SIGTERM and SIGCONT to the command.
. When the lease expires, it sends SIGKILL.

These steps stop the command before the cluster can grant the lock to another client. Once SIGTERM has been sent, the
exit status is 79, even if a later renewal succeeds.

The _spare time_ is 0.65 times the TTL, less *--kill-after* and any *--cleanup-margin*. The command survives a node
failure or a network outage of 3s if the spare time is at least 4.5s, as with the defaults. With less, and a TTL of at
least 10s, *lockctl* warns once and names a sufficient TTL.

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

"All processes" are the command's descendants, including daemons. *lockctl* releases the lock only after all of them
have ended. It needs _/proc_ to find those outside the process group.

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

For example, a server runs under *campaign --forever*, and thus in mixed mode. After a recall, its main process receives
SIGTERM, and can stop its workers in order. If that process exits 20s later, its remaining workers receive SIGTERM. Any
worker that still runs after another 70s receives SIGKILL.

If the main process is a shell, the programs that it is running also receive the stop signal in step 1. A script that
forwards the signal thus sends a second one; prefer *exec*. A job that was started with *&* is left to the script, and a
program that reads another's output, such as *tee*, receives the signal after the other has ended.

A signal that *lockctl* forwards goes to the recipients of step 1. SIGINT or SIGQUIT takes the place of the stop signal
there. The first signal is not forwarded if a stop has already begun. After a forwarded signal without a time limit,
daemons keep running. In mixed mode and with *--cleanup*, they are stopped too, and *--stop-timeout* counts from the
exit of the main process.

With *--forever* or *--cleanup*, no process outlives a command that ends by itself. In mixed mode, the remaining
processes receive the stop signal and have *--kill-after* to exit. In group mode, they are killed at once.

A process can survive SIGKILL if it runs as another user (*sudo*(8)) or is blocked in the kernel. After 5s, *lockctl*
reports it and lets the lease expire instead of releasing the lock. With *--forever*, it campaigns again when that
process has ended.

## Health checks

The command of *--check* runs in _/bin/sh_, only on the leader, with *LOCKD_LOCK* and *LOCKD_TOKEN*. Exit status 0 means
healthy. *lockctl* kills any process that a check leaves behind. A check delays neither a renewal nor a stop.

An unhealthy leader fails the HTTP check, stops its command within *--kill-after*, and releases the lock. With the
defaults, that begins about 6s after a service starts to fail its checks, or 15s after it starts to hang. With
*--forever*, the candidate queues again after a pause, which doubles from 1s to 1m. A minute of good health resets it.
Without *--forever*, the exit status is 79.

## Cleaning up after a term

The command of *--cleanup* undoes what a term leaves outside its processes, such as a promotion or an address. It runs
in _/bin/sh_ with its output on standard error, and must be safe to repeat. It runs:

- at startup, before the first campaign
- after each term, when all processes of the command have ended, and before the lock is released
- if either *lockctl* or its watchdog is killed, and if *lockctl* is frozen while its lease runs out

*LOCKD_TOKEN* is that of the term, or 0 at startup, in a repetition and after the death of the watchdog. When the lease
is running out, SIGTERM and SIGKILL come earlier by *--cleanup-margin*. The cleanup itself is never killed, so give it a
limit with *timeout*(1) if it can hang.

If the cleanup fails, or takes longer than the TTL and any explicit *--stop-timeout*, *lockctl* leaves the lease to
expire, and *--lock-delay* applies. A candidate with *--forever* repeats the cleanup, and campaigns only after it has
succeeded. If *lockctl* exits instead, status 70 replaces status 0.

The next leader can start before the cleanup has taken effect in three cases: the host is paused, the cleanup is late or
fails, or *lockctl* and its watchdog are killed together. A lock-delay adds time for each, but only fencing is a
guarantee. A late cleanup can also undo the next term of its own host if *lockctl* was restarted meanwhile; *--check*
detects that.

## Signals

Signals, ^C and ^Z affect the command as if the shell had started it directly.

SIGINT (^C), SIGQUIT, SIGTERM, SIGHUP
	The signal is forwarded to the command. If it kills the command, *lockctl* waits for the workers, releases the
	lock and terminates by the same signal, so ^C also ends a calling script. If no command is running, *lockctl*
	releases the lock or leaves the queue, and terminates. Without a response within *--timeout*, the session is
	left to expire, and can be granted the lock until then.

SIGTSTP (^Z)
	The command stops first, followed by *lockctl* and the rest of the shell job.

SIGCONT (*fg*, *bg*)
	*lockctl* checks the lease, then resumes the command, or kills it if the lock was lost. If *lockctl* was waiting
	for the lock and its lease has run out, it goes to the back of the queue, even after *session end --now*.

SIGUSR1, SIGUSR2
	The signal is forwarded to the command, or ignored if no command is running.

Signals that are ignored at startup, as under *nohup*(1), stay ignored in both *lockctl* and the command.

A stopped *lockctl* does not renew its lease, so a job that is stopped for longer than the TTL loses the lock and is
killed. If only the command is stopped (*kill -STOP*), it keeps the lock.

## Terminal and output

The command runs in its own process group. If standard input and output are a terminal and *lockctl* is in the
foreground, that group becomes the foreground group. In a pipeline and with *--forever*, this happens only when the
command reads from the terminal or changes its settings. From then on, ^C reaches only the command and does not start
*--stop-timeout*.

Blocked output delays neither signals nor the release. *lockctl* keeps its last 256 messages, and waits to write them
before it exits, but for at most one second after a signal.

## In a container

As process 1, *lockctl* reaps orphaned processes. Where it would terminate by a signal, it exits with 128 plus the
signal's number. Its end kills every process of the container, so no cleanup runs after SIGKILL, and a late one is
killed.

Without _/bin/sh_, *--check* and *--cleanup* fail at startup with status 70. The command after *--* needs no shell.

## If lockctl is killed

The command's parent is a watchdog process, _lock-watchdog_. It kills all processes of the command if *lockctl* is
killed, or is stopped or hung when the lease expires. If the watchdog itself is killed, *lockctl* kills the command's
processes and terminates by SIGKILL. In all these cases, the lock becomes free when the lease expires.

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

_token_ is this candidate's fencing token while it leads. _leader_ is the last leader that the candidate has heard of,
or null. During an outage it can be out of date.

*lockctl* answers from its own lease, so a short stall changes nothing. The status becomes 503 when one of these
happens:

- The lock is recalled or revoked, or *--max-hold* is reached.
- No more than *--kill-after* is left of the lease.
- The service is unhealthy (*--check*).
- The command exits, or *lockctl* begins to stop it.

*lockctl* then keeps the lock for at least *--kill-after*, unless the lease ends first. A poller that reacts within that
time has reacted before the next leader starts. This does not hold after *revoke --now* or *session end --now*. Pollers
must treat a refused connection or a timeout like 503, because *lockctl* may have been killed or frozen.

Status 200 does not mean that the command is ready to serve. The check has neither TLS nor authentication.

# ENVIRONMENT

*lockctl* sets these variables for the command:

*LOCKD_LOCK*
	The name of the lock. With several locks, this is the first name on the command line.

*LOCKD_TOKEN*
	Its fencing token, in decimal.

*LOCKD_TOKENS*
	One line for each lock held, with its name and fencing token.

*LOCKD_SESSION*
	The session ID, as shown by *session ls*.

*LOCKD_CONTROL*
	The name and secret of the local socket through which *set-value* reaches *lockctl*. Every process in the same
	network namespace that knows this variable can change the value.

# EXAMPLES

To run a backup once per night on only one host, schedule this command on every host:

```
lockctl lock nightly-backup --once-per 20h --quiet -E 0 -- backup.sh /srv
```

Keep one of several servers active:

```
lockctl campaign db/primary 10.0.0.1:5432 --forever -- run-primary
```

# SEE ALSO

*lockctl*(1), *lockctl-singleton*(1), *lockd_run*(3)

_share/doc/lockd/recipes_ contains complete examples.
