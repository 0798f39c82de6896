lockctl-singleton(1)

# NAME

lockctl-singleton - run a systemd service on one host at a time

# SYNOPSIS

*lockctl* *singleton* _SERVICE_ [_OPTION_...]

# DESCRIPTION

A singleton is a systemd service that runs only on the host that holds its lock. *lockctl*(1) describes the connection
options and the exit statuses.

# SUBCOMMANDS

*singleton* _SERVICE_
	Prints the drop-in that makes the service a singleton. The connection options, *--ttl* and *--once-per* are
	copied into it; see *lockctl-lock*(1). The exit status is 70 if the service cannot be a singleton. The command
	reads the service's settings from the running systemd, so it does not work during an image build.

# SINGLETONS

Install the drop-in on every host, as _recipes/singleton.md_ shows. The service _worker_, for example, then starts only
on the host that holds the lock _services/worker_. The drop-in does not change the service's command, type, user or
sandbox, so it stays valid after a package upgrade or *systemctl edit*. It is tested with systemd 252. The service
receives the variables *LOCKD_LOCK*, *LOCKD_TOKEN*, *LOCKD_TOKENS* and *LOCKD_SESSION*.

Each host publishes its name, as *hostname*(1) prints it, as the lock's value for *recall --to*. After you rename a
host, restart its service.

## Starting and stopping

Starting the service creates the companion unit _lockd-singleton-worker.service_, which acquires the lock. If the lock
is not granted within one second, systemd skips the start without an error, so booting and package upgrades continue. On
such a standby host, the service is inactive until the companion acquires the lock and starts it. *systemctl status
lockd-singleton-worker* shows the current holder, or the fencing token and the remaining lease.

The companion releases the lock when the service has stopped and its *ExecStopPost=* has ended. It first kills any
processes that remain in the service's control group, whatever *KillMode=* says. After a kill, it waits at most 25s for
each answer from systemd.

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

A standby host leaves the queue whenever systemd would stop the running service, including through a dependency such as
*PartOf=* or *Conflicts=*. The unit _lockd-standby-worker.service_ receives these stops. If the cause involves no job,
as when a unit in *BindsTo=* ends by itself or with *StopWhenUnneeded=yes*, the host leaves only when it gets the lock,
and does not start the service.

## Cleanup

Put cleanup, such as the removal of a floating address, in *ExecStopPost=*. systemd runs it however the service ends,
but skips *ExecStop=* if the service is killed. The companion and the watchdog let *ExecStopPost=* finish. They kill it
only if they cannot tell it from the service's other processes in time, as when systemd does not answer.

*ExecStopPost=* is not protected by the lock. It can outlast a lease that was lost, and systemd also runs it on a
standby host after a skipped start. It should therefore change only its own host, and succeed if there is nothing to
undo.

To turn a singleton back into an ordinary service, stop it, remove the drop-in, run *systemctl daemon-reload*, and start
it again.

## Timers and sockets

A service that a timer starts requires *--once-per*, so that only one host runs it. Give it a duration slightly shorter
than the timer's interval:

```
lockctl singleton report --once-per 20h
```

A socket unit listens on every host. A connection to a standby host waits until that host acquires the lock.

## Connection settings

The companion runs as root, outside the service's sandbox, so its TLS key need not be readable by the service. On a Unix
socket, its principal is _user:root_. It takes its settings from the options in the drop-in, then from *LOCKD_ENDPOINTS*
and the TLS variables in the service's environment, then from _/etc/lockd/lockctl.conf_. Changed settings take effect
when the service is restarted. It uses the service's *LOCKD_BEARER_TOKEN_FILE* only with URLs from the drop-in or from
_lockctl.conf_, because the service could otherwise make root send any file to any server.

## Limits

- On a standby host, *systemctl is-active* and *systemctl reload* fail.
- When systemd skips a start, it still starts the units that depend on the service.
- A stop with *systemctl --job-mode=ignore-dependencies* does not take a standby host out of the queue.
- Processes outside the service's control group are not killed. Examples are a container that the service starts through
  a daemon, and a session of *pam_systemd*(8), for which *PAMName=* is refused.
- A service with *RemainAfterExit=yes* keeps the lock after its processes have exited.
- The drop-in relies on *ExecCondition=* and *ExecStartPre=*. If another drop-in resets *ExecCondition=*, the service
  fails to start. If it resets both settings, the service runs without the lock.

*singleton* refuses a service whose settings would defeat the drop-in, and the error names the setting. Examples are
*Type=oneshot* with *RemainAfterExit=yes*, *RootDirectory=* without *RootDirectoryStartOnly=yes*, a mount that hides
_/run/lockd-singleton_, and an ordering before _network.target_.

# SEE ALSO

*lockctl*(1), *lockctl-lock*(1), *systemd.service*(5)
