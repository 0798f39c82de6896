/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/verb.h"
#include "cli/args/arguments.h"

#include <stdio.h>
#include <string.h>

#define OPTIONS_LOOKING OPTIONS_COMMON, [OPTION_JSON] = true
#define OPTIONS_TABLE OPTIONS_LOOKING, [OPTION_OUTPUT] = true
#define OPTIONS_READING [OPTION_READ] = true, [OPTION_AT_LEAST] = true, [OPTION_NODE] = true
#define OPTIONS_CHANGING OPTIONS_COMMON
/* No cluster is asked. */
#define OPTIONS_CERT [OPTION_DIR] = true, [OPTION_HELP] = true
#define OPTIONS_CERT_HOSTS OPTIONS_CERT, [OPTION_DAYS] = true, [OPTION_ALSO] = true, [OPTION_DROP] = true
#define OPTIONS_FEATURES [OPTION_WITH] = true, [OPTION_WITHOUT] = true
#define OPTIONS_STOPPING                                                                                               \
	[OPTION_STOP_TIMEOUT] = true, [OPTION_KILL_AFTER] = true, [OPTION_KILL_MODE] = true, [OPTION_SIGNAL] = true
#define OPTIONS_SERVICE                                                                                                \
	[OPTION_FOREVER] = true, [OPTION_LISTEN] = true, [OPTION_CHECK] = true, [OPTION_CHECK_INTERVAL] = true,        \
	[OPTION_CHECK_TIMEOUT] = true, [OPTION_CHECK_RETRIES] = true, [OPTION_CHECK_START_PERIOD] = true,              \
	[OPTION_CLEANUP] = true, [OPTION_CLEANUP_MARGIN] = true
#define OPTIONS_HOLDING                                                                                                \
	OPTIONS_LOOKING, [OPTION_TTL] = true, [OPTION_TRY] = true, [OPTION_WAIT] = true, [OPTION_LABEL] = true,        \
	[OPTION_CONFLICT_EXIT_CODE] = true, [OPTION_QUIET] = true, OPTIONS_STOPPING, [OPTION_DELAY] = true,            \
	[OPTION_MAX_HOLD] = true, [OPTION_NOTIFY] = true

#define OVERRIDES(...) ((const struct option_override[]){__VA_ARGS__, {0}})
#define OVERRIDE_JSON_GRANT {OPTION_JSON, "without COMMAND, print JSON; tokens and revisions are strings"}
#define OVERRIDE_TIMEOUT_WAITING                                                                                       \
	{OPTION_TIMEOUT, "maximum wait for the cluster to respond, not for the lock\n"                                 \
			 "(default 5s, or as long as --wait allows)"}
#define OVERRIDE_TIMEOUT_CHANGE {OPTION_TIMEOUT, "maximum wait for the change to finish"}
#define OVERRIDE_TIMEOUT_MOVES {OPTION_TIMEOUT, "maximum wait without progress"}

const struct verb verbs[] = {
	{
		.heading = "Locks",
		.name = "lock",
		.operands = {"NAME"},
		.operands_min = 1,
		.takes_names = true,
		.takes_command = true,
		.options = {OPTIONS_HOLDING, [OPTION_SHARED] = true, [OPTION_PERMITS] = true, [OPTION_ONCE_PER] = true,
			    [OPTION_NO_COOLDOWN_ON_FAILURE] = true},
		.summary = "hold a lock while a command runs, or until interrupted",
		.description = "With COMMAND, lockctl acquires the lock, runs the command, releases the lock\n"
			       "and exits with the command's status (128+N after signal N). The command's\n"
			       "environment contains LOCKD_LOCK, LOCKD_SESSION and the fencing token,\n"
			       "LOCKD_TOKEN. If several NAMEs are given, all are held together.\n"
			       "\n"
			       "If the lock is recalled or revoked, --max-hold is reached, or the lease cannot\n"
			       "be renewed and is about to expire, the command receives SIGTERM, then SIGKILL,\n"
			       "and lockctl exits with status 79.\n"
			       "\n"
			       "Without COMMAND, lockctl prints NAME and the fencing token, and holds the lock\n"
			       "until SIGINT, SIGTERM or SIGHUP (status 0), or until one of the events above\n"
			       "(status 79).\n"
			       "\n"
			       "The exit status is 75 if the lock is not acquired (--try, --wait, --once-per).\n"
			       "It is 69 if an outage of the cluster ends the wait; see --timeout and --wait.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl lock nightly-backup --try -- backup.sh /srv\n"
			       "  lockctl lock nightly-backup -n -q -E 0 -- backup.sh /srv  # silent if held\n"
			       "  lockctl lock deploy --wait 30s --ttl 20s -- make deploy\n"
			       "  lockctl lock nightly --once-per 20h -- backup.sh  # runs on only one host\n"
			       "  lockctl lock licence --permits 1/5 -- simulate\n"
			       "  lockctl lock db/a db/b -- migrate.sh\n"
			       "  lockctl lock maintenance\n",
		.overrides = OVERRIDES(
			OVERRIDE_JSON_GRANT,
			OVERRIDE_TIMEOUT_WAITING),
		.run = verb_lock,
	},
	{
		.name = "ls",
		.operands = {"PREFIX"},
		.options = {OPTIONS_TABLE, OPTIONS_READING, [OPTION_PARTIAL] = true},
		.sheet = &lock_sheet,
		.summary = "list the locks that are held",
		.description = "With PREFIX, only locks whose names begin with PREFIX are listed.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl ls\n"
			       "  lockctl ls batch/ --json\n"
			       "  lockctl ls --read stale --node 2\n",
		.run_with_client = verb_ls,
	},
	{
		.name = "show",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_LOOKING, OPTIONS_READING},
		.summary = "show a lock's holders and waiters",
		.description = "The exit status is 1 if the lock is not held.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl show deploy\n",
		.run_with_client = verb_show,
	},
	{
		.name = "why",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_LOOKING},
		.summary = "explain why a lock is not free",
		.description = "Shows the holders, the time left on their leases, the locks that they are\n"
			       "waiting for, the queue, and any remaining cooldown. The exit status is 1 if the\n"
			       "lock is free and can be granted.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl why deploy\n",
		.run_with_client = verb_why,
	},
	{
		.name = "check",
		.operands = {"NAME", "TOKEN"},
		.operands_min = 2,
		.options = {OPTIONS_COMMON},
		.summary = "check that a fencing token is still current",
		.description = "The exit status is 0 if the lock is held with TOKEN, 1 if it is not, and 69 if\n"
			       "the cluster is unavailable. The lock can be lost right after the check. For\n"
			       "safety, make the protected resource reject tokens lower than the highest it has\n"
			       "seen.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl check deploy \"$LOCKD_TOKEN\" && upload\n",
		.run_with_client = verb_check,
	},
	{
		.name = "singleton",
		.operands = {"SERVICE"},
		.operands_min = 1,
		.options = {OPTIONS_COMMON, [OPTION_TTL] = true, [OPTION_ONCE_PER] = true},
		.summary = "print a systemd drop-in that runs a service on one host",
		.description = "With the drop-in, the service runs on the host that holds the lock\n"
			       "services/SERVICE and stays inactive on all other hosts. The options given here\n"
			       "are copied into the drop-in. Use --once-per for a job that a timer starts.\n"
			       "\n"
			       "Example, as root on every host that has the service:\n"
			       "  mkdir -p /etc/systemd/system/worker.service.d\n"
			       "  lockctl singleton worker >/etc/systemd/system/worker.service.d/lockd.conf\n"
			       "  systemctl daemon-reload && systemctl restart worker\n",
		.overrides = OVERRIDES(
			{OPTION_ONCE_PER, "start the service at most once per DURATION, counting all hosts"}),
		.run = verb_singleton,
	},
	{
		.heading = "Monitoring",
		.name = "status",
		.options = {OPTIONS_TABLE},
		.sheet = &node_sheet,
		.summary = "show the status of every node",
		.description = "If a node does not respond, its row shows the reason. A DISK column appears if\n"
			       "a disk is full or a data directory was found corrupt. The exit status is 69 if\n"
			       "no node responds, and 1 if nodes of different clusters respond.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl status --endpoints 10.0.0.1,10.0.0.2,10.0.0.3\n",
		.run_with_client = verb_status,
	},
	{
		.name = "health",
		.options = {OPTIONS_LOOKING, [OPTION_CAN_STOP] = true, [OPTION_WAIT] = true},
		.summary = "check that the cluster grants locks and all nodes take part",
		.description = "Prints ok, degraded or unavailable, how many more nodes can fail, and each\n"
			       "problem with its remedy. The exit status is 0 if there is no problem, 1 if the\n"
			       "cluster grants locks but a member is down or has another problem, and 69 if a\n"
			       "Raft group cannot grant locks. The check also fails if nodes of different\n"
			       "clusters respond.\n"
			       "\n"
			       "With --can-stop, the exit status is 0 if every Raft group keeps a quorum without\n"
			       "NODE, and 1 if not, or if NODE reports that it cannot restart. With --wait, the\n"
			       "check is repeated until it succeeds.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl health --wait 1m\n"
			       "  lockctl health --can-stop 2 --wait 10m && systemctl restart lockd\n",
		.overrides = OVERRIDES(
			{OPTION_WAIT,
			 "repeat the check until it succeeds, for up to DURATION or 'forever'\n"
			 "(default: wait only briefly, as for an election)"}),
		.run_with_client = verb_health,
	},
	{
		.name = "top",
		.operands = {"PREFIX"},
		.options = {OPTIONS_COMMON},
		.summary = "show a live view of nodes and the most contended locks",
		.description = "With PREFIX, only locks whose names begin with PREFIX are shown.\n"
			       "\n"
			       "The arrow keys select a lock, Enter shows its details and Esc goes back. Press\n"
			       "s to change the sort order, / to search names and holders, and q to quit.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl top batch/\n",
		.run = verb_companion,
	},
	{
		.name = "watch",
		.operands = {"PREFIX"},
		.options = {OPTIONS_LOOKING, [OPTION_RESUME] = true, [OPTION_COUNT] = true},
		.summary = "print lock events as they happen",
		.description = "With PREFIX, only locks whose names begin with PREFIX are watched. Each line\n"
			       "has one of these forms:\n"
			       "\n"
			       "  CURSOR EVENT NAME TOKEN OWNER HOST PID\n"
			       "  CURSOR EVENT NAME\n"
			       "  CURSOR gap\n"
			       "\n"
			       "The second form marks the start or end of a cooldown or lock-delay. A gap means\n"
			       "that events were missed. To continue after a line, pass its CURSOR to --resume.\n"
			       "The watch runs until SIGINT, SIGTERM or SIGHUP, or until it has printed --count\n"
			       "lines. A terminal and --json also get each event's time, cause and label.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl watch\n"
			       "  lockctl watch batch/ --json\n",
		.run = verb_watch,
	},
	{
		.name = "history",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_TABLE, [OPTION_COUNT] = true},
		.sheet = &history_sheet,
		.summary = "show a lock's recent events, newest first",
		.description = "The history comes from the Raft leader's memory. An age that begins with > is a\n"
			       "minimum, because the event is from before that node started. CAUSE tells a\n"
			       "revocation from a recall or a crash. Without --json, the exit status is 1 if\n"
			       "there are no events.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl history nightly-backup --count 5\n",
		.overrides = OVERRIDES(
			{OPTION_COUNT, "print at most N events (default and maximum: 1000)"}),
		.run_with_client = verb_history,
	},
	{
		.heading = "Leases by name",
		.name = "lease acquire",
		.operands = {"NAME", "VALUE"},
		.operands_min = 1,
		.options = {OPTIONS_LOOKING, [OPTION_TTL] = true, [OPTION_TRY] = true, [OPTION_WAIT] = true,
			    [OPTION_LABEL] = true, [OPTION_CONFLICT_EXIT_CODE] = true, [OPTION_QUIET] = true,
			    [OPTION_DELAY] = true, [OPTION_MAX_HOLD] = true, [OPTION_REQUEST_ID] = true,
			    [OPTION_SHARED] = true, [OPTION_PERMITS] = true},
		.summary = "acquire a lock for a TTL and print its fencing token",
		.description = "The lock stays held after lockctl exits, until it is released or its TTL has\n"
			       "passed without a renewal. Use it for jobs whose steps are separate processes.\n"
			       "The exit status is 75 if the lock is not acquired (--try, --wait).\n"
			       "It is 69 if an outage of the cluster ends the wait; see --timeout and --wait.\n"
			       "If lockctl fails or is interrupted, it withdraws the request, or prints the\n"
			       "command that does so. It never withdraws the ID of --request-id itself.\n"
			       "Shared holders have the same token, so --shared requires --request-id, here and\n"
			       "in every later command for the lease.\n"
			       "\n"
			       "Example:\n"
			       "  token=$(lockctl lease acquire deploy --ttl 15m --wait 1h)\n",
		.overrides = OVERRIDES(
			{OPTION_TTL,
			 "TTL of the lease, 3s to 24h\n"
			 "(default: 10s, or the cluster's minimum if that is higher)"},
			{OPTION_LABEL, "label of the lease (default: lease)"},
			{OPTION_DELAY, "keep the lock unavailable for DURATION if the lease expires"},
			{OPTION_MAX_HOLD, "recall the lock after DURATION; renewals still succeed, with a warning"},
			{OPTION_REQUEST_ID,
			 "unique string that identifies this attempt\n"
			 "(default: a random ID)"},
			OVERRIDE_TIMEOUT_WAITING),
		.run = verb_lease_acquire,
	},
	{
		.name = "lease renew",
		.operands = {"NAME", "TOKEN"},
		.operands_min = 2,
		.options = {OPTIONS_LOOKING, [OPTION_TTL] = true, [OPTION_VALUE] = true, [OPTION_REQUEST_ID] = true},
		.summary = "restart the TTL of a lease, or change its TTL or value",
		.description = "Without --ttl and --value, the lease keeps its TTL and its value.\n"
			       "The exit status is 79 if the lease has ended or was revoked.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl lease renew deploy \"$token\" && make deploy\n",
		.overrides = OVERRIDES(
			{OPTION_TTL,
			 "new TTL, 3s to 24h\n"
			 "(default: the lease keeps its TTL)"}),
		.run = verb_lease_renew,
	},
	{
		.name = "lease run",
		.operands = {"NAME", "TOKEN"},
		.operands_min = 2,
		.takes_command = true,
		.options = {OPTIONS_COMMON, OPTIONS_STOPPING, [OPTION_REQUEST_ID] = true, [OPTION_QUIET] = true},
		.summary = "keep renewing a lease while a command runs",
		.description = "COMMAND is required. If the lease is lost, revoked or recalled, lockctl stops\n"
			       "the command and exits with status 79. Otherwise it exits with the command's\n"
			       "status. The lease stays held afterwards, so release it in a later step.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl lease run deploy \"$token\" -- make deploy\n",
		.overrides = OVERRIDES({OPTION_QUIET, "do not warn if the TTL is too short for --kill-after"}),
		.run = verb_lease_run,
	},
	{
		.name = "lease release",
		.operands = {"NAME", "TOKEN"},
		.operands_min = 1,
		.options = {OPTIONS_COMMON, [OPTION_COOLDOWN] = true, [OPTION_REQUEST_ID] = true},
		.summary = "release a lease, or withdraw a request",
		.description = "With TOKEN, the exit status is 79 if the lease had already ended.\n"
			       "A shared lease needs both TOKEN and --request-id.\n"
			       "With only --request-id, lockctl removes that request from the queue or\n"
			       "releases its lease, and also succeeds if there is neither.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl lease release deploy \"$token\"\n",
		.overrides = OVERRIDES(
			{OPTION_REQUEST_ID, "request ID of the lease, or of the request to withdraw"}),
		.run_with_client = verb_lease_release,
	},
	{
		.heading = "Elections",
		.name = "campaign",
		.operands = {"NAME", "VALUE"},
		.operands_min = 2,
		.takes_command = true,
		.options = {OPTIONS_HOLDING, OPTIONS_SERVICE},
		.summary = "lead an election while a command runs, or until interrupted",
		.description = "An election is a lock whose holder publishes a VALUE, such as its address.\n"
			       "lockctl waits until it is elected, and resigns when the command exits or lockctl\n"
			       "is interrupted. Signals and exit statuses are the same as for 'lockctl lock'.\n"
			       "After too many failed checks (--check), lockctl stops the command and exits with\n"
			       "status 79.\n"
			       "\n"
			       "For a service, use --forever: after a recall, a loss, an outage or failed\n"
			       "checks, lockctl stops the command and campaigns again. It exits when the command\n"
			       "ends by itself, or on SIGTERM, SIGINT or SIGQUIT. The command must not\n"
			       "daemonize.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl campaign db/primary 10.0.0.1:5432 --forever -- run-primary\n"
			       "  lockctl campaign cache a --forever --check 'redis-cli ping' -- redis-server\n"
			       "  lockctl campaign web/vip host1 --forever --listen 127.0.0.1:7690\n"
			       "  lockctl campaign db/primary 10.0.0.1:5432\n",
		.overrides = OVERRIDES(
			{OPTION_KILL_MODE,
			 "group: signal the command's process group\n"
			 "mixed: signal the main process first\n"
			 "(default: group, or mixed with --forever)"},
			{OPTION_TIMEOUT,
			 "maximum wait for the cluster to respond, not for the election\n"
			 "(default 5s, or as long as --wait or --forever allows)"},
			OVERRIDE_JSON_GRANT),
		.run = verb_campaign,
	},
	{
		.name = "leader",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_TABLE},
		.sheet = &leader_sheet,
		.summary = "show the leader of an election",
		.description = "The exit status is 1 if the election has no leader.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl leader db/primary --json\n",
		.run_with_client = verb_leader,
	},
	{
		.name = "observe",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_LOOKING, [OPTION_SINCE] = true, [OPTION_COUNT] = true},
		.summary = "print an election's leader changes as they happen",
		.description = "Each line has one of these forms:\n"
			       "\n"
			       "  REVISION TOKEN VALUE\n"
			       "  REVISION (vacant)\n"
			       "  REVISION gap\n"
			       "\n"
			       "A gap means that changes up to that revision were missed. The first line shows\n"
			       "the current leader, unless --since is given. lockctl runs until SIGINT, SIGTERM\n"
			       "or SIGHUP, or until it has printed --count lines.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl observe db/primary | while read -r revision token value; do …; done\n"
			       "  lockctl observe db/primary --since 7208960 --json\n",
		.run = verb_observe,
	},
	{
		.name = "set-value",
		.operands = {"VALUE"},
		.operands_min = 1,
		.options = {[OPTION_TIMEOUT] = true, [OPTION_HELP] = true},
		.summary = "change the value of the lock that a command runs under",
		.description = "Run this inside the command of 'lockctl campaign' or 'lockctl lock'. The lock\n"
			       "and its fencing token are kept, and observers receive the new value.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl campaign db/primary starting -- \\\n"
			       "      sh -c 'warm-up && lockctl set-value 10.0.0.1:5432 && exec serve'\n",
		.overrides = OVERRIDES(
			{OPTION_TIMEOUT, "maximum wait for the change, which then continues in the background"}),
		.run = verb_set_value,
	},
	{
		.name = "resign",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_COMMON},
		.summary = "make a 'lockctl campaign' on this host resign",
		.description = "Sends SIGTERM to the lockctl process that leads the election and waits for its\n"
			       "leadership to end. Fails if the leader runs on another host or is not lockctl.\n"
			       "The exit status is 1 if the election has no leader, and 70 if the leader has not\n"
			       "resigned within --timeout, or by default 2m.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl resign db/primary --timeout 5m\n",
		.overrides = OVERRIDES(
			{OPTION_TIMEOUT,
			 "maximum wait for the cluster to respond, and then for the leadership to end"}),
		.run_with_client = verb_resign,
	},
	{
		.heading = "Lock and session administration",
		.name = "recall",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_LOOKING, [OPTION_TO] = true, [OPTION_WAIT] = true},
		.summary = "ask the holder to release a lock",
		.description = "If the holder is lockctl, it stops its command and exits with status 79, or with\n"
			       "'campaign --forever' campaigns again. Other clients receive a callback and may\n"
			       "ignore it; the lock is not revoked. The exit status is 1 if the lock is not\n"
			       "held.\n"
			       "\n"
			       "With --to, the waiter with that value gets the lock next (a switchover). lockctl\n"
			       "waits until that waiter has the lock and has renewed its lease. The exit status\n"
			       "is 1 if it is absent, ambiguous or fails, and 75 if --wait ends first.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl recall deploy\n"
			       "  lockctl recall web --to host2 --wait 5m\n",
		.overrides = OVERRIDES(
			{OPTION_WAIT,
			 "with --to, maximum wait for the switchover, or 'forever', which also outlasts outages\n"
			 "(default: no limit)"},
			{OPTION_TO, "value of the waiter that gets the lock next"},
			{OPTION_JSON, "with --to, print the lock as JSON"}),
		.run_with_client = verb_recall,
	},
	{
		.name = "revoke",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_COMMON, [OPTION_NOW] = true},
		.summary = "revoke a lock from its holder",
		.description = "The holder is asked to release the lock, and cannot renew its lease until it\n"
			       "does. The lock is therefore free when the lease expires, if not earlier, and\n"
			       "mutual exclusion is preserved. The exit status is 1 if the lock is not held.\n"
			       "\n"
			       "With --now the lock is freed immediately, while the holder may still be\n"
			       "working. Two clients can then use the protected resource at the same time,\n"
			       "unless it checks fencing tokens.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl revoke deploy\n"
			       "  lockctl revoke deploy --now\n",
		.run_with_client = verb_break,
	},
	{
		.name = "wake",
		.operands = {"NAME"},
		.operands_min = 1,
		.options = {OPTIONS_COMMON},
		.summary = "end a lock's cooldown (--once-per) or lock-delay",
		.description = "The exit status is 1 if neither is in effect.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl wake nightly\n",
		.run_with_client = verb_wake,
	},
	{
		.name = "session end",
		.operands = {"SESSION"},
		.operands_min = 1,
		.options = {OPTIONS_COMMON, [OPTION_NOW] = true},
		.summary = "end a session and release its locks",
		.description = "Blocks renewal, so that the session ends when its lease expires. With --now the\n"
			       "session ends immediately; use that only if its client has stopped. To find the\n"
			       "session ID, run 'lockctl session ls'. The exit status is 1 if the session does\n"
			       "not exist.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl session end 241913.1.327681 --now\n",
		.overrides = OVERRIDES(
			{OPTION_NOW, "end the session immediately, without waiting for its lease to expire"}),
		.run_with_client = verb_session_end,
	},
	{
		.name = "session ls",
		.options = {OPTIONS_TABLE, OPTIONS_READING, [OPTION_PARTIAL] = true},
		.sheet = &session_sheet,
		.summary = "list the sessions",
		.description = "Example:\n"
			       "  lockctl session ls --json\n",
		.run_with_client = verb_session_ls,
	},
	{
		.heading = "Cluster administration",
		.name = "backup",
		.operands = {"FILE"},
		.operands_min = 1,
		.options = {OPTIONS_LOOKING, [OPTION_NODE] = true, [OPTION_FORCE] = true, [OPTION_VERIFY] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_BACKUP,
		.summary = "back up a running cluster to a file",
		.description = "The backup includes every write acknowledged before it started. FILE appears\n"
			       "only when it is complete and synced to disk; '-' means standard output. To\n"
			       "create a new cluster from the backup, run 'lockd restore'. The exit status is\n"
			       "65 if the backup is corrupt.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl backup /srv/backup/lockd-$(date +%F)\n"
			       "  lockctl backup --verify /srv/backup/lockd-2026-11-22\n",
		.overrides = OVERRIDES(
			{OPTION_NODE,
			 "node that makes the backup\n"
			 "(default: the leader)"},
			{OPTION_TIMEOUT, "time limit for the backup, including retries"}),
		.run = verb_backup,
	},
	{
		.name = "cluster members",
		.options = {OPTIONS_TABLE},
		.sheet = &member_sheet,
		.summary = "list the members and the nodes waiting to join",
		.description = "Shows the leader's view of each member: role, priority, addresses, replication\n"
			       "lag in log entries, heartbeat round-trip time, time since the last response, and\n"
			       "eligibility to lead. The role is leader, voter or learner; joining or\n"
			       "leaving during a membership change; or returning during a repair. A second table\n"
			       "lists nodes that have connected but are not members.\n"
			       "\n"
			       "If no leader responds, a follower's view is shown and the exit status is 69.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster members --json\n",
		.run_with_client = verb_cluster_members,
	},
	{
		.name = "cluster add",
		.operands = {"ID"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING, [OPTION_LEARNER] = true, [OPTION_PRIORITY] = true,
			    [OPTION_PEER_ADDRESS] = true, [OPTION_CLIENT_ADDRESS] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "add a node to the cluster",
		.description = "First start the node with an empty data directory and 'peer' settings for itself\n"
			       "and at least one running member. Wait until 'lockctl cluster members' lists it.\n"
			       "The node joins as a learner and becomes a voter when it has caught up. If the\n"
			       "node is already a member, its settings are updated from the options.\n"
			       "\n"
			       "To take the place of a failed voter, use 'lockctl cluster replace' instead.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster add 4\n"
			       "  lockctl cluster add 5 --learner --priority 0\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_set_role,
		.role = LOCKD_MEMBER_VOTER,
	},
	{
		.name = "cluster remove",
		.operands = {"ID"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "remove a node from the cluster",
		.description = "A leader that is being removed steps down when the change is complete. Stop the\n"
			       "node afterwards; it cannot rejoin with the same ID and data directory. Removing\n"
			       "a node that is not a member succeeds and has no effect.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster remove 1\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_set_role,
		.role = LOCKD_MEMBER_ABSENT,
	},
	{
		.name = "cluster promote",
		.operands = {"ID"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "make a learner a voter once it has caught up",
		.description = "A node that is not a member is added, as with 'lockctl cluster add'.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster promote 5\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_set_role,
		.role = LOCKD_MEMBER_VOTER,
	},
	{
		.name = "cluster demote",
		.operands = {"ID"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "make a voter a learner",
		.description = "A learner replicates the log but does not vote. A node that is not a member is\n"
			       "added as a learner.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster demote 2\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_set_role,
		.role = LOCKD_MEMBER_LEARNER,
	},
	{
		.name = "cluster spare",
		.operands = {"ID"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "let a learner replace a dead voter automatically",
		.description = "If no majority has reached a voter for spare-after-ms (5 minutes by default),\n"
			       "the leader makes a spare a voter, and the unreachable voter a spare. It swaps\n"
			       "them back when that voter has been healthy for as long, unless you change any\n"
			       "role first. To keep the new roles, run this command for the old voter.\n"
			       "\n"
			       "A node that is not a member is added as a spare. 'lockctl cluster demote' makes\n"
			       "a spare a plain learner.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster spare 4\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_set_role,
		.role = LOCKD_MEMBER_SPARE,
	},
	{
		.name = "cluster replace",
		.operands = {"OLD", "NEW"},
		.operands_min = 2,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "replace one node with another in a single change",
		.description = "NEW is added as with 'lockctl cluster add', and becomes a voter in the same\n"
			       "change that removes OLD. NEW is added even if OLD is not a member.\n"
			       "\n"
			       "NEW gets the priority of OLD, unless that is 0. If OLD is a spare, NEW becomes\n"
			       "a spare, or stays a voter if it is one.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster replace 2 4\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_replace,
	},
	{
		.name = "cluster change",
		.operands = {"CHANGE"},
		.operands_min = 1,
		.operand_repeats = true,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "add and remove several nodes in a single change",
		.description = "Each CHANGE is +ID to make a node a voter, or -ID to remove it. All changes\n"
			       "take effect together.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster change +4 +5 -1 -2\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_change,
	},
	{
		.name = "cluster address",
		.operands = {"ID"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING, [OPTION_PEER_ADDRESS] = true, [OPTION_CLIENT_ADDRESS] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "record a member's new addresses",
		.description = "Unlike 'lockctl cluster add', this keeps the member's role. Specify one of the\n"
			       "two addresses, or both.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster address 3 --peer-address 10.0.0.13:7601\n",
		.overrides = OVERRIDES(
			{OPTION_PEER_ADDRESS,
			 "address that other nodes connect to\n"
			 "(default: unchanged)"},
			{OPTION_CLIENT_ADDRESS,
			 "address that clients connect to\n"
			 "(default: unchanged)"},
			OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_address,
	},
	{
		.name = "cluster prefer",
		.operands = {"ID", "PRIORITY"},
		.operands_min = 2,
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "set a node's priority for Raft leadership",
		.description = "PRIORITY is 0 to 255. The eligible voter with the highest priority becomes the\n"
			       "leader.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster prefer 3 100\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_prefer,
	},
	{
		.name = "cluster transfer",
		.operands = {"ID"},
		.options = {OPTIONS_CHANGING},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "transfer Raft leadership to another node",
		.description = "Without ID, the leader chooses the voter that can take over soonest. Requests\n"
			       "wait during the transfer, usually for a few milliseconds; none are lost.\n"
			       "\n"
			       "With several Raft groups, this applies only to group 1, and the cluster then\n"
			       "rebalances the leaders.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster transfer\n"
			       "  lockctl cluster transfer 3\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run_with_client = verb_cluster_transfer,
	},
	{
		.heading = "Sharding across Raft groups",
		.name = "cluster groups",
		.operands = {"NAME"},
		.options = {OPTIONS_TABLE},
		.sheet = &group_sheet,
		.summary = "list the Raft groups, or show which one stores a lock",
		.description = "Lock names are hashed to 1024 slots, and each slot belongs to one Raft group.\n"
			       "Each row shows a group's leader, slots, locks, load (recent grants) and pending\n"
			       "slot moves. Blocked moves are reported with the reason.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster groups\n"
			       "  lockctl cluster groups jobs/import\n",
		.run_with_client = verb_cluster_groups,
	},
	{
		.name = "cluster grow",
		.operands = {"GROUPS"},
		.operands_min = 1,
		.options = {OPTIONS_TABLE},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.sheet = &group_sheet,
		.summary = "add Raft groups to spread leadership over more nodes",
		.description = "GROUPS is the new total, at most 64. Groups cannot be removed. New groups are\n"
			       "empty until 'lockctl cluster balance' or 'lockctl cluster move' assigns slots\n"
			       "to them.\n"
			       "\n"
			       "Lock limits, waiter limits and deadlock detection apply per Raft group.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster grow 3 && lockctl cluster balance\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run_with_client = verb_cluster_grow,
	},
	{
		.name = "cluster move",
		.operands = {"NAME"},
		.takes_names = true,
		.options = {OPTIONS_TABLE, [OPTION_SLOTS] = true, [OPTION_TO] = true, [OPTION_FORCE] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.sheet = &group_sheet,
		.summary = "move slots to another Raft group",
		.description = "Moves the slots of the named locks, and any given by --slots, together with\n"
			       "their holders and waiters. lockctl waits for the moves to finish; the timeout\n"
			       "restarts whenever a move begins. If a slot cannot be moved, lockctl reports the\n"
			       "reason and exits with status 75. The exit status is 69 if a group is unavailable\n"
			       "or the timeout expires.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster move jobs/import --to 2\n"
			       "  lockctl cluster move --slots 0-99,512 --to 3\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_MOVES,
				       {OPTION_FORCE, "move even if holders could lose their locks"}),
		.run_with_client = verb_cluster_move,
	},
	{
		.name = "cluster balance",
		.options = {OPTIONS_TABLE, [OPTION_FORCE] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.sheet = &group_sheet,
		.summary = "move slots to even out the load of the Raft groups",
		.description = "Distributes busy slots by lock count and load, then uses idle slots to even out\n"
			       "the number of slots per group. Waiting and exit statuses are the same as for\n"
			       "'lockctl cluster move'.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cluster balance\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_MOVES,
				       {OPTION_FORCE, "move even if holders could lose their locks"}),
		.run_with_client = verb_cluster_balance,
	},
	{
		.name = "cluster copies",
		.operands = {"COPIES"},
		.operands_min = 1,
		.options = {OPTIONS_TABLE},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.sheet = &group_sheet,
		.summary = "set the replication factor of the Raft groups",
		.description = "COPIES is the number of voters per group: 3 to 9, or 'all' (the initial\n"
			       "setting). Group 1 always uses all nodes. Fewer voters mean less work per node\n"
			       "but less fault tolerance: a group with 3 voters is unavailable when 2 of its\n"
			       "nodes fail, however large the cluster is.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster copies 3\n"
			       "  lockctl cluster copies all\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run_with_client = verb_cluster_copies,
	},
	{
		.name = "cluster recover",
		.operands = {"GROUP"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING, [OPTION_YES] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "recover a Raft group that has lost its quorum",
		.description = "Use this command when a majority of the group's nodes is lost permanently. The\n"
			       "other groups keep serving. All sessions that use the group expire, and it\n"
			       "grants no locks until the longest session TTL has passed. Afterwards, remove\n"
			       "the lost nodes. If group 1 has no quorum, use 'lockd recover' instead.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster recover 2 --yes\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_recover,
	},
	{
		.name = "cluster resume",
		.operands = {"GROUP"},
		.options = {OPTIONS_CHANGING, [OPTION_YES] = true},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_CHANGING,
		.summary = "end the waiting period after a recovery early",
		.description = "After a recovery or restore, no lock is granted until the longest session TTL\n"
			       "has passed, because holders of lost grants may still run. This command ends\n"
			       "that period for GROUP (default: all groups). It is safe only if all earlier\n"
			       "holders have stopped, or if every resource checks fencing tokens.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cluster resume --yes\n",
		.overrides = OVERRIDES(OVERRIDE_TIMEOUT_CHANGE),
		.run = verb_cluster_resume,
	},
	{
		.heading = "Access control",
		.name = "rule set",
		.operands = {"PRINCIPAL", "PERMISSIONS", "PREFIX"},
		.operands_min = 2,
		.options = {OPTIONS_CHANGING, [OPTION_LIMIT] = true, [OPTION_RECURSIVE] = true, [OPTION_LOG] = true,
			    [OPTION_MAX_HOLD] = true},
		.summary = "create or replace an access rule",
		.description = "PRINCIPAL is a client identity such as user:NAME, taken from its certificate or\n"
			       "its Unix socket connection. A trailing * matches any suffix, and 'anybody'\n"
			       "matches every client. PERMISSIONS is 'all', 'none', or a comma-separated list of\n"
			       "see, lock, revoke and admin.\n"
			       "\n"
			       "The rule covers lock names that begin with PREFIX (default: all names). For\n"
			       "each name, the permissions of the rules with the longest matching prefix are\n"
			       "combined with those of the recursive rules with shorter ones.\n"
			       "\n"
			       "The exit status is 77 if you lack permission or the change would lock you out.\n"
			       "Start with the first two examples, which restrict no client and keep ann as an\n"
			       "administrator when 'anybody' is restricted later.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl rule set anybody all\n"
			       "  lockctl rule set user:ann all --recursive\n"
			       "  lockctl rule set anybody see,lock --limit sessions=20,locks=200\n"
			       "  lockctl rule set 'user:pay-*' see,lock payroll/ --max-hold 1h\n",
		.overrides = OVERRIDES(
			{OPTION_MAX_HOLD, "revoke locks that are held for longer than DURATION"}),
		.run = verb_rule_set,
	},
	{
		.name = "rule remove",
		.operands = {"PRINCIPAL", "PREFIX"},
		.operands_min = 1,
		.options = {OPTIONS_CHANGING},
		.summary = "remove an access rule",
		.description = "The last rule cannot be removed; the rule 'anybody all' gives every client full\n"
			       "access. The exit status is 1 if the rule does not exist.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl rule remove 'user:pay-*' payroll/\n",
		.run = verb_rule_remove,
	},
	{
		.name = "rule ls",
		.options = {OPTIONS_TABLE},
		.sheet = &rule_sheet,
		.summary = "list the rules that apply to you or that you may change",
		.description = "The LOCKS and WAITERS limits apply per Raft group.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl rule ls\n",
		.run_with_client = verb_rule_ls,
	},
	{
		.name = "rule test",
		.operands = {"PRINCIPAL", "PERMISSIONS", "NAME"},
		.operands_min = 3,
		.options = {OPTIONS_COMMON},
		.summary = "check a principal's permissions on a lock",
		.description = "Prints the decision and the rules that it is based on. Use 'me' as PRINCIPAL to\n"
			       "test your own identity. The exit status is 1 if access is denied.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl rule test me lock deploy\n"
			       "  lockctl rule test user:bob see,lock payroll/june\n",
		.run = verb_rule_test,
	},
	{
		.heading = "Setting up a cluster",
		.name = "setup hosts",
		.operands = {"HOST"},
		.takes_names = true,
		.options = {OPTIONS_CERT_HOSTS, OPTIONS_FEATURES},
		.summary = "write the files for a cluster with TLS and gateways",
		.description = "Writes the configuration and the certificates of a node and both gateways to\n"
			       "DIR/hosts/HOST. The first run also creates a certificate authority (CA) and the\n"
			       "user 'admin'. A later run adds hosts, and overwrites no key or edited file.\n"
			       "Without HOST, the command applies to all present and future hosts. The form\n"
			       "ID=HOST chooses the node ID.\n"
			       "\n"
			       "Features, which always apply to all present and future hosts:\n"
			       "  metrics       serve metrics, and write DIR/prometheus.yml\n"
			       "  no-anonymous  make lockd-web require credentials from local clients too (the\n"
			       "                default)\n"
			       "  root-access   give root on each host the identity host:HOST, and take daily\n"
			       "                backups there (the default for a new cluster)\n"
			       "  tunnels       let lockctl and the library connect through lockd-web\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl setup hosts n1.example n2.example n3.example\n"
			       "  lockctl setup hosts --also locks.example --with metrics\n",
		.run = verb_companion,
	},
	{
		.name = "setup user",
		.operands = {"USER"},
		.operands_min = 1,
		.options = {OPTIONS_CERT, [OPTION_DAYS] = true, OPTIONS_FEATURES},
		.summary = "add a user with a certificate and a bearer token",
		.description = "Writes the client directory DIR/users/USER, adds the user to the gateways'\n"
			       "files, and prints the settings for each kind of client. An existing user keeps\n"
			       "the certificate and the bearer token.\n"
			       "\n"
			       "Feature:\n"
			       "  token  a bearer token, for which the gateways hold the user's key (the\n"
			       "         default, except for 'admin' and for a replaced user that had none)\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl setup user app\n"
			       "  lockctl setup user alice --without token\n",
		.run = verb_companion,
	},
	{
		.name = "setup install",
		.operands = {"DIRECTORY"},
		.operands_min = 1,
		.options = {[OPTION_FORCE] = true, [OPTION_HELP] = true},
		.summary = "install a host's files and enable its services",
		.description = "Run it as root on the host. DIRECTORY is a copy of the host's directory from\n"
			       "'lockctl setup hosts'. Services that already run are reloaded, not restarted.\n"
			       "A file that was edited on the host is kept. Files that a service would reject\n"
			       "are not installed. Without --force, neither are those from an older copy of the\n"
			       "CA directory.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl setup install n1.example\n",
		.overrides = OVERRIDES(
			{OPTION_FORCE, "also install files from an older copy of the CA directory"}),
		.run = verb_companion,
	},
	{
		.name = "setup merge",
		.operands = {"DIRECTORY"},
		.operands_min = 1,
		.takes_names = true,
		.options = {OPTIONS_CERT},
		.summary = "take over the changes in other copies of the CA directory",
		.description = "Adds the revocations, users, hosts and renewals of each DIRECTORY to DIR, which\n"
			       "is created if necessary. DIRECTORY is another copy of the CA directory, or the\n"
			       "result of 'lockctl setup export'. It is not changed.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl setup merge ../colleague/lockd-certs\n",
		.run = verb_companion,
	},
	{
		.name = "setup export",
		.operands = {"DIRECTORY"},
		.operands_min = 1,
		.options = {[OPTION_HELP] = true},
		.summary = "collect a host's installed files for 'setup merge'",
		.description = "Run it as root on the host, if the CA directory that was last installed there is\n"
			       "lost. DIRECTORY must not exist. It receives the keys that the host has.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl setup export n1.export\n",
		.run = verb_companion,
	},
	{
		.heading = "TLS certificates",
		.name = "cert nodes",
		.operands = {"FILE"},
		.operands_min = 1,
		.options = {OPTIONS_CERT_HOSTS},
		.summary = "issue certificates for the nodes in a configuration file",
		.description = "Creates a directory with a key and a certificate for each 'peer' line in FILE,\n"
			       "and prints installation instructions. Creates a certificate authority (CA)\n"
			       "first if DIR has none. A certificate that already covers its node's hosts is\n"
			       "left unchanged.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cert nodes lockd.conf\n"
			       "  lockctl cert nodes lockd.conf --also locks.example,127.0.0.1\n",
		.run = verb_companion,
	},
	{
		.name = "cert user",
		.operands = {"NAME"},
		.operands_min = 1,
		.takes_names = true,
		.options = {OPTIONS_CERT, [OPTION_DAYS] = true},
		.summary = "issue client certificates",
		.description = "A client that presents the certificate is authenticated as user:NAME. DIR must\n"
			       "already contain a certificate authority (CA), as after 'lockctl cert nodes'.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cert user alice backup --days 90\n",
		.run = verb_companion,
	},
	{
		.name = "cert gateway",
		.operands = {"HOST"},
		.operands_min = 1,
		.takes_names = true,
		.options = {OPTIONS_CERT_HOSTS},
		.summary = "issue certificates for lockd-web and lockd-redis",
		.description = "Creates a directory for each HOST, with a key, a server certificate, and a\n"
			       "client certificate for the principal gateway:HOST. Neither certificate can be\n"
			       "used for a node. Creates a certificate authority (CA) first if DIR has none.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cert gateway n1.example n2.example --also locks.example\n",
		.run = verb_companion,
	},
	{
		.name = "cert renew",
		.operands = {"HOLDER"},
		.takes_names = true,
		.options = {OPTIONS_CERT, [OPTION_DAYS] = true},
		.summary = "renew certificates without changing their keys",
		.description = "HOLDER is node:ID, gateway:HOST, host:HOST, user:NAME, or 'authority' for the\n"
			       "CA. Without HOLDER, all certificates in the last third of their validity period\n"
			       "are renewed, except the CA's.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl cert renew\n"
			       "  lockctl cert renew node:1 node:2 node:3\n",
		.overrides = OVERRIDES(
			{OPTION_DAYS,
			 "validity period in days\n"
			 "(default: the period chosen earlier, or 365; for the CA, its present period)"}),
		.run = verb_companion,
	},
	{
		.name = "cert revoke",
		.operands = {"HOLDER"},
		.operands_min = 1,
		.takes_names = true,
		.options = {OPTIONS_CERT},
		.summary = "revoke certificates",
		.description = "Revokes every certificate issued to HOLDER, which is node:ID, gateway:HOST,\n"
			       "host:HOST or user:NAME. The exit status is 1 if HOLDER has no certificate left\n"
			       "to revoke.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cert revoke user:alice\n",
		.run = verb_companion,
	},
	{
		.name = "cert reinstate",
		.operands = {"HOLDER"},
		.operands_min = 1,
		.takes_names = true,
		.options = {OPTIONS_CERT},
		.summary = "undo a mistaken revocation",
		.description = "Issues a new certificate for the key that HOLDER had, and restores a user's\n"
			       "bearer token. Do not use it for a key that may have been stolen. The exit status\n"
			       "is 1 if HOLDER is not revoked.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cert reinstate user:alice\n",
		.run = verb_companion,
	},
	{
		.name = "cert replace-ca",
		.operands = {"STEP"},
		.operands_min = 1,
		.options = {OPTIONS_CERT},
		.summary = "replace a lost or compromised CA in three steps",
		.description = "After each STEP, install the files on all hosts and clients. No step needs the\n"
			       "key of the old CA, which has access until the last step is installed.\n"
			       "\n"
			       "  begin   create the new CA, and trust both\n"
			       "  switch  give every holder a new key and a certificate of the new CA\n"
			       "  finish  trust only the new CA\n"
			       "  cancel  undo 'begin'\n"
			       "\n"
			       "Example:\n"
			       "  lockctl cert replace-ca begin\n",
		.run = verb_companion,
	},
	{
		.name = "cert ls",
		.options = {OPTIONS_CERT, [OPTION_JSON] = true},
		.summary = "list certificates and their expiry dates",
		.description = "Example:\n"
			       "  lockctl cert ls\n",
		.run = verb_companion,
	},
	{
		.heading = "Development and tests",
		.name = "dev",
		.takes_command = true,
		.options = {[OPTION_LISTEN] = true, [OPTION_HELP] = true},
		.summary = "run a temporary node with both gateways",
		.description = "Starts lockd, lockd-web and lockd-redis on 127.0.0.1. Every local user can take\n"
			       "locks. The data is removed at the end. The settings of other clusters are\n"
			       "ignored.\n"
			       "\n"
			       "Without COMMAND, lockctl uses the default ports 7600, 7680 and 7379, prints the\n"
			       "addresses, and runs until SIGINT, SIGTERM or SIGHUP.\n"
			       "\n"
			       "With COMMAND, lockctl uses free ports, runs the command and exits with its\n"
			       "status. The command's environment contains the addresses in LOCKD_ENDPOINTS,\n"
			       "LOCKD_GATEWAYS, LOCKD_REDIS_URL and LOCKD_REDIS_SENTINELS.\n"
			       "\n"
			       "Examples:\n"
			       "  lockctl dev\n"
			       "  lockctl dev -- make test\n"
			       "  lockctl dev -- bash\n",
		.overrides = OVERRIDES(
			{OPTION_LISTEN, "address of lockd-web; lockd-redis uses the same host\n"
					"(other hosts need the generated LOCKD_BEARER_TOKEN)"}),
		.run = verb_dev,
	},
	{
		.heading = "Shell integration",
		.name = "complete",
		.takes_command = true,
		.options = {OPTIONS_COMMON},
		.timeout_ms = ARGUMENT_TIMEOUT_MS_COMPLETING,
		.summary = "print completions for a partial command line",
		.description = "COMMAND is the words typed after 'lockctl'. The last word, which may be empty,\n"
			       "is completed. Each output line has a completion, optionally followed by a tab\n"
			       "and a description. The exit status is 1 if the shell should complete a command\n"
			       "or file name itself.\n"
			       "\n"
			       "Example:\n"
			       "  lockctl complete -- show jobs/\n",
		.run = verb_complete,
	},
};

const size_t n_verbs = sizeof verbs / sizeof *verbs;

const struct verb *verb_find(const char *const *words, size_t n, size_t *ret_n) {
	for (size_t i = 0; i < n_verbs; i++) {
		const char *name = verbs[i].name, *second = strchr(name, ' ');
		size_t first = second ? (size_t)(second - name) : strlen(name);

		if (n == 0 || strlen(words[0]) != first || strncmp(words[0], name, first))
			continue;
		if (second && (n < 2 || strcmp(words[1], second + 1)))
			continue;
		*ret_n = second ? 2 : 1;
		return &verbs[i];
	}
	return NULL;
}

bool verb_is_in_family(const struct verb *verb, const char *family) {
	size_t n = strlen(family);

	return !strncmp(verb->name, family, n) && verb->name[n] == ' ';
}

size_t verb_operands_max(const struct verb *verb) {
	size_t n = 0;

	while (n < OPERANDS_MAX && verb->operands[n])
		n++;
	return n;
}

void verb_synopsis(const struct verb *verb, char *text, size_t n) {
	size_t used = (size_t)snprintf(text, n, "lockctl %s", verb->name);

	for (size_t i = 0; i < verb_operands_max(verb) && used < n; i++)
		used += (size_t)snprintf(text + used, n - used, i < verb->operands_min ? " %s%s" : " [%s%s]",
					 verb->operands[i], verb->operand_repeats || verb->takes_names ? "…" : "");
	if (used < n)
		(void)snprintf(text + used, n - used, " [OPTION…]%s", verb->takes_command ? " [-- COMMAND…]" : "");
}
