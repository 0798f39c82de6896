/* SPDX-License-Identifier: Apache-2.0 */
/* resign: only the session that leads can resign, and its handle lives in the process that opened it. So that process
 * is asked, by SIGTERM, if it is a lockctl on this host; then the election is observed until somebody else or nobody
 * leads.
 *
 * The process is held by a pidfd while it is looked at, so that the signal cannot hit another one that got its number.
 */
#include "cli/args/arguments.h"
#include "cli/base/delayed_report.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/run/descendants.h"
#include "common/system/clock.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

struct resignation {
	uint64_t token; /* of the leadership that is to end */
	int over_fd;    /* written by the callback when it has */
};

static void on_event(void *user, const struct lockd_event *event) {
	const struct resignation *resignation = user;
	uint64_t one = 1;
	bool leads = event->kind == LOCKD_EVENT_LEADER && event->token == resignation->token;

	/* A gap says nothing about who leads; the state of affairs follows. */
	if (!leads && event->kind != LOCKD_EVENT_GAP)
		(void)!write(resignation->over_fd, &one, sizeof one);
}

static bool is_this_host(const char *host) {
	char here[HOST_NAME_MAX + 1];

	return host && gethostname(here, sizeof here) == 0 && !strcmp(host, here);
}

/* Containers can share a host name, so the leader's process ID can be that of an unrelated lockctl here. */
static bool is_candidate(pid_t pid, const char *election) {
	char name[32], words[1 << 16] = "";
	const char *word = words, *end = words + sizeof words - 1;

	descendants_read_file(pid, "comm", name, sizeof name);
	descendants_read_file(pid, "cmdline", words, sizeof words);
	while (word < end && strcmp(word, election) != 0)
		word += strlen(word) + 1;
	return !strcmp(name, "lockctl\n") && word < end && pid != getpid();
}

/* 0 and a pidfd of the leading process; or an exit status after a message that names it. */
static int find_process(const char *election, const struct lockd_session_info *holder, int *ret_fd) {
	int fd;

	if (holder->pid == 0) {
		report("resign: %s: the leader has no process to signal, because it holds a lease by name; use "
		       "'lockctl recall' or 'lockctl revoke'",
		       election);
		return EXIT_OTHER;
	}
	if (!is_this_host(holder->host)) {
		report("resign: %s: the leader runs on host %s, pid %" PRIu32 "; run 'lockctl resign' on that host",
		       election, holder->host, holder->pid);
		return EXIT_OTHER;
	}
	fd = (int)syscall(SYS_pidfd_open, (pid_t)holder->pid, 0); /* glibc before 2.36 and musl have no wrapper. */
	if (fd < 0) {
		report("resign: %s: cannot signal the leader's local process (pid %" PRIu32 "): %s", election,
		       holder->pid, strerror(errno));
		return EXIT_OTHER;
	}
	if (!is_candidate((pid_t)holder->pid, election)) {
		report("resign: %s: the leader runs on this host (pid %" PRIu32
		       ") but is not lockctl, or is in another container; stop that program or make it resign",
		       election, holder->pid);
		(void)close(fd);
		return EXIT_OTHER;
	}
	*ret_fd = fd;
	return 0;
}

enum { STOP_MS = 2 * 60 * 1000 }; /* outlasts the default of --stop-timeout */

static bool wait_over(const struct resignation *resignation, int timeout_ms) {
	struct pollfd fd = {.fd = resignation->over_fd, .events = POLLIN};
	int64_t deadline = clock_read_ms(CLOCK_MONOTONIC) + timeout_ms, left;
	struct delayed_report delayed;
	int r;

	delayed_report_begin(&delayed, "resign", timeout_ms, "the leader's command to exit");
	do {
		left = deadline - clock_read_ms(CLOCK_MONOTONIC);
		r = poll(&fd, 1, left > 0 ? (int)left : 0);
	} while (r < 0 && errno == EINTR);
	delayed_report_end(&delayed);
	return r > 0;
}

static int ask(const struct arguments *arguments, struct lockd_client *client, const struct lockd_lock_info *lock,
	       int process_fd) {
	struct resignation resignation = {.token = lock->token, .over_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
	const char *election = arguments->operands[0];
	struct lockd_observation *observation;
	enum lockd_status status;
	int r = 0;

	if (resignation.over_fd < 0)
		return report_resource_error("create a file descriptor to wait for the leader to resign", errno);
	status = lockd_observe(client, election, 0, on_event, &resignation, &observation);
	if (status) {
		(void)close(resignation.over_fd);
		return report_status(client, "resign", status);
	}

	if (syscall(SYS_pidfd_send_signal, process_fd, SIGTERM, NULL, 0) < 0 && errno != ESRCH) {
		report("resign: %s: cannot send SIGTERM to pid %" PRIu32 ": %s", election, lock->holder.pid,
		       strerror(errno));
		r = EXIT_OTHER;
	} else if (!wait_over(&resignation, arguments_given(arguments, OPTION_TIMEOUT) ? arguments->timeout_ms : STOP_MS)) {
		report("resign: %s: pid %" PRIu32
		       " is still the leader after SIGTERM; 'lockctl observe' shows when its command has stopped",
		       election, lock->holder.pid);
		r = EXIT_OTHER;
	}
	lockd_observe_stop(observation);
	(void)close(resignation.over_fd);
	return r;
}

int verb_resign(struct lockd_client *client, const struct arguments *arguments) {
	SCOPED(lockd_lock_list, list);
	enum lockd_status status;
	int process_fd, r;

	status = lockd_show(client, arguments->operands[0], NULL, arguments->timeout_ms, &list);
	if (status == LOCKD_NOT_FOUND) {
		report("resign: %s: the election has no leader", arguments->operands[0]);
		return EXIT_NOTHING;
	}
	if (status)
		return report_status(client, "resign", status);
	assert(list->n == 1);
	r = find_process(arguments->operands[0], &list->locks->holder, &process_fd);
	if (r)
		return r;
	r = ask(arguments, client, list->locks, process_fd);
	(void)close(process_fd);
	return r;
}
