/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/option_table.h"

#include <string.h>

/* A subcommand in verb.c can override a text. help.c adds the default of --timeout. */
const bool options_without_verb[N_OPTIONS] = {OPTIONS_COMMON, [OPTION_VERSION] = true};

const struct option_row option_rows[N_OPTIONS] = {
	[OPTION_TTL] = {"ttl", 0, "DURATION",
			"session lease TTL, 3s to 24h (default: 10s, or the cluster's minimum if that is higher)"},
	[OPTION_TRY] = {"try", 'n', NULL, "fail instead of waiting for the lock"},
	[OPTION_WAIT] = {"wait", 'w', "DURATION",
			 "maximum wait for the lock, or 'forever', which also outlasts outages\n"
			 "(default: no limit while the cluster responds)"},
	[OPTION_LABEL] = {"label", 0, "TEXT", "session label (default: the command's name)"},
	[OPTION_CONFLICT_EXIT_CODE] = {"conflict-exit-code", 'E', "N", "exit status if not acquired (default 75)"},
	[OPTION_QUIET] = {"quiet", 'q', NULL, "print no message while waiting, or if the lock is not acquired"},
	[OPTION_FOREVER] = {"forever", 0, NULL, "campaign again after a recall, a loss or an outage"},
	[OPTION_LISTEN] = {"listen", 0, "HOST:PORT", "answer HTTP requests with 200 while leading, otherwise 503"},
	[OPTION_CHECK] = {"check", 0, "COMMAND", "shell command that checks the leader's health"},
	[OPTION_CHECK_INTERVAL] = {"check-interval", 0, "DURATION", "time between two checks (default 2s)"},
	[OPTION_CHECK_TIMEOUT] = {"check-timeout", 0, "DURATION", "time limit of one check (default 3s)"},
	[OPTION_CHECK_RETRIES] = {"check-retries", 0, "N", "failures in a row that stop the leader (default 3)"},
	[OPTION_CHECK_START_PERIOD] = {"check-start-period", 0, "DURATION",
				       "time for the service to pass its first check (default 1m)"},
	[OPTION_CLEANUP] = {"cleanup", 0, "COMMAND", "shell command to run at startup and after each term"},
	[OPTION_CLEANUP_MARGIN] = {"cleanup-margin", 0, "DURATION",
				   "time for the cleanup before the lease expires (default: a tenth of the TTL)"},
	[OPTION_STOP_TIMEOUT] = {"stop-timeout", 0, "DURATION",
				 "time to stop after a recall or a signal; may exceed the TTL\n"
				 "(default: the longer of 90s and --kill-after)"},
	[OPTION_KILL_AFTER] = {"kill-after", 0, "DURATION",
			       "time from SIGTERM to SIGKILL, and the lease margin\n"
			       "(at most TTL/3; default: the shorter of 5s and TTL/5)"},
	[OPTION_KILL_MODE] = {"kill-mode", 0, "MODE",
			      "group: signal the command's process group\n"
			      "mixed: signal the main process first\n"
			      "(default: group)"},
	[OPTION_SIGNAL] = {"signal", 0, "SIGNAL", "signal that stops the command, in place of TERM"},
	[OPTION_SHARED] = {"shared", 0, NULL, "acquire the lock in shared mode"},
	[OPTION_PERMITS] = {"permits", 0, "K/N", "acquire K permits of a semaphore of size N"},
	[OPTION_ONCE_PER] = {"once-per", 0, "DURATION",
			     "cooldown: grant each lock at most once per DURATION\n"
			     "(during the cooldown, exit without acquiring the lock)"},
	[OPTION_NO_COOLDOWN_ON_FAILURE] = {"no-cooldown-on-failure", 0, NULL,
					   "let another host retry a failed job of --once-per"},
	[OPTION_DELAY] = {"lock-delay", 0, "DURATION", "keep the lock unavailable for DURATION if the session expires"},
	[OPTION_MAX_HOLD] = {"max-hold", 0, "DURATION", "stop the command and release the lock after DURATION"},
	[OPTION_COOLDOWN] = {"cooldown", 0, "DURATION", "keep the lock unavailable for DURATION after the release"},
	[OPTION_REQUEST_ID] = {"request-id", 0, "ID", "request ID of the lease; required for a shared lease"},
	[OPTION_VALUE] = {"value", 0, "VALUE",
			  "new value to publish with the lock\n"
			  "(default: unchanged)"},
	[OPTION_NOTIFY] = {"notify", 0, NULL, "report the holder, token and lease to systemd"},
	[OPTION_SINCE] = {"since", 0, "REVISION",
			  "resume after this revision\n"
			  "(default: start with the current leader)"},
	[OPTION_COUNT] = {"count", 0, "N", "exit after N lines"},
	[OPTION_RESUME] = {"resume", 0, "CURSOR",
			   "resume after the event with this cursor\n"
			   "(default: print new events only)"},
	[OPTION_NOW] =
		{"now", 0, NULL,
		 "free the lock immediately, without waiting for the holder to release it or for its lease to expire"},
	[OPTION_LIMIT] =
		{"limit", 0, "LIST",
		 "limits per principal: sessions=N,locks=N,waiters=N\n"
		 "(only without PREFIX; locks=N counts both held and awaited locks; lock and waiter limits apply per Raft group)"},
	[OPTION_RECURSIVE] = {"recursive", 0, NULL, "also apply the rule where a longer prefix has rules"},
	[OPTION_LOG] = {"log", 0, NULL, "log every grant under PREFIX, and its end"},
	[OPTION_LEARNER] = {"learner", 0, NULL, "add the node as a non-voting member"},
	[OPTION_PRIORITY] = {"priority", 0, "N",
			     "leadership priority, 0 to 255\n"
			     "(default: 0; a member keeps its priority)"},
	[OPTION_PEER_ADDRESS] = {"peer-address", 0, "HOST:PORT",
				 "address that other nodes connect to\n"
				 "(default: as reported by the node; a member keeps its address)"},
	[OPTION_CLIENT_ADDRESS] = {"client-address", 0, "HOST:PORT",
				   "address that clients connect to\n"
				   "(default: as reported by the node; a member keeps its address)"},
	[OPTION_SLOTS] = {"slots", 0, "LIST", "slots to move (0 to 1023), such as 0-99,512"},
	[OPTION_TO] = {"to", 0, "TARGET", "target Raft group (required)"},
	[OPTION_CAN_STOP] = {"can-stop", 0, "NODE", "check that the node with this ID can be stopped"},
	[OPTION_YES] = {"yes", 0, NULL, "confirm the operation (required)"},
	[OPTION_READ] = {"read", 0, "LEVEL",
			 "read consistency\n"
			 "linearizable: up to date (default)\n"
			 "session: at least a given revision\n"
			 "stale: the node's local state, of any age"},
	[OPTION_AT_LEAST] = {"at-least", 0, "REVISION",
			     "wait until this revision is applied\n"
			     "(requires --read session)"},
	[OPTION_NODE] = {"node", 0, "ID",
			 "node to read from\n"
			 "(default: the leader; any node for session and stale reads)"},
	[OPTION_PARTIAL] = {"partial", 0, NULL, "with --json, print the list even if a Raft group is unavailable"},
	[OPTION_FORCE] = {"force", 0, NULL, "overwrite FILE if it exists"},
	[OPTION_VERIFY] = {"verify", 0, NULL, "check an existing backup FILE offline"},
	[OPTION_DIR] = {"dir", 0, "DIR", "CA directory (default lockd-certs)"},
	[OPTION_DAYS] = {"days", 0, "N",
			 "validity period in days\n"
			 "(default: the period chosen earlier, or 365)"},
	[OPTION_ALSO] = {"also", 0, "HOST,HOST",
			 "additional host names and addresses that clients use for these hosts"},
	[OPTION_DROP] = {"drop", 0, "HOST,HOST", "additional names to remove from the certificates"},
	[OPTION_WITH] = {"with", 0, "FEATURES", "comma-separated features to enable"},
	[OPTION_WITHOUT] = {"without", 0, "FEATURES", "comma-separated features to disable"},
	[OPTION_OUTPUT] = {"output", 'o', "COLUMNS", "comma-separated columns to print, or 'all'"},
	[OPTION_JSON] = {"json", 0, NULL, "print JSON; tokens and revisions are strings"},
	[OPTION_ENDPOINTS] = {"endpoints", 0, "LIST", "nodes (HOST:PORT,...) or gateways (https://...)"},
	[OPTION_TLS_CA] = {"tls-ca", 0, "FILE", "CA certificate; 'off': no TLS, except for URLs"},
	[OPTION_TLS_CERT] = {"tls-cert", 0, "FILE", "client certificate"},
	[OPTION_TLS_KEY] = {"tls-key", 0, "FILE", "private key of the client certificate"},
	[OPTION_TLS_CRL] = {"tls-crl", 0, "FILE", "certificate revocation lists, or 'off'"},
	[OPTION_TIMEOUT] = {"timeout", 0, "DURATION", "maximum wait for the cluster to respond"},
	[OPTION_HELP] = {"help", 'h', NULL, "show this help"},
	[OPTION_VERSION] = {"version", 'V', NULL, "print the version"},
};

int option_find(const char *text) {
	size_t n = strcspn(text, "=");

	for (int id = 0; id < N_OPTIONS; id++)
		if (strlen(option_rows[id].name) == n && strncmp(option_rows[id].name, text, n) == 0)
			return id;
	return n == strlen(OPTION_DELAY_OLDER_NAME) && strncmp(text, OPTION_DELAY_OLDER_NAME, n) == 0 ? OPTION_DELAY
												      : -1;
}
