lockctl-lock(1)

# NAME

lockctl-lock - take locks and run commands under them

# SYNOPSIS

*lockctl* *lock* _NAME_... [_OPTION_...] [-- _COMMAND_...]++
*lockctl* *campaign* _NAME_ _VALUE_ [_OPTION_...] [-- _COMMAND_...]++
*lockctl* *lease* *acquire*|*renew*|*run*|*release* _NAME_ [_ARGUMENT_...]

# DESCRIPTION

These subcommands hold a lock while a command runs, or across the steps of a job.
*lockctl*(1) describes the common options, the exit statuses, the environment and the configuration files.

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

# OPTIONS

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

# ENVIRONMENT

*lockctl* sets these variables for the command:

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

*lockctl*(1), *lockctl-singleton*(1), *lockd_run*(3)

_share/doc/lockd/recipes_ contains complete examples.
