/* SPDX-License-Identifier: Apache-2.0 */
/* Implements the sd_notify(3) protocol: a datagram to $NOTIFY_SOCKET. libsystemd would load five more libraries at
 * every start, and could block on an unresponsive service manager while the lease expires. */
#include "cli/run/systemd_notify.h"
#include "common/text/duration.h"
#include "common/text/escape.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { STATUS_BYTES_MAX = 2048 };

/* `before` holds additional protocol lines and may be empty. `status` is escaped to a single line. Returns whether the
 * queue of the manager's socket is full, which is the only error that another attempt can overcome. */
static bool send_status(const char *before, const char *status) {
	char shown[VISIBLE_GROWTH * STATUS_BYTES_MAX], state[sizeof shown + 32];
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const char *path = getenv("NOTIFY_SOCKET");
	size_t n = path ? strlen(path) : 0;
	bool is_full;
	int fd;

	if (n == 0 || n > sizeof address.sun_path)
		return false;
	memcpy(address.sun_path, path, n);
	if (*path == '@') /* an abstract address */
		address.sun_path[0] = '\0';
	visible_copy(status, shown);
	(void)snprintf(state, sizeof state, "%sSTATUS=%s", before, shown);
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	is_full = sendto(fd, state, strlen(state), MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)&address,
			 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n)) < 0 &&
		  errno == EAGAIN;
	(void)close(fd);
	return is_full;
}

int notice_ready(const char *name, struct signals *signals) {
	char status[STATUS_BYTES_MAX];
	int signal = 0;

	(void)snprintf(status, sizeof status, "waits for %s", name);
	while (!signal && send_status("READY=1\n", status)) {
		signals_wait(signals, -1, NOTICE_RETRY_MS);
		signal = signals_next_end(signals);
	}
	return signal;
}

static void on_event(void *user, const struct lockd_event *event) {
	struct notice *notice = user;

	(void)pthread_mutex_lock(&notice->mutex);
	notice->changed = event->kind != LOCKD_EVENT_GAP;
	notice->holder[0] = '\0';
	if (event->kind == LOCKD_EVENT_LEADER)
		(void)snprintf(notice->holder, sizeof notice->holder, ", held by %s on %s with token %" PRIu64,
			       event->owner, event->host, event->token);
	(void)pthread_mutex_unlock(&notice->mutex);
	notice->wake(notice->user);
}

void notice_begin(struct notice *notice, struct lockd_client *client) {
	notice->changed = notice->unsent = false;
	(void)pthread_mutex_init(&notice->mutex, NULL);
	/* If this fails, the status only lacks the current holder. */
	if (lockd_observe(client, notice->name, 0, on_event, notice, &notice->observation))
		notice->observation = NULL;
}

bool notice_waiting(struct notice *notice) {
	char status[STATUS_BYTES_MAX];
	bool changed;

	if (!notice->observation)
		return false;
	(void)pthread_mutex_lock(&notice->mutex);
	changed = notice->changed;
	notice->changed = false;
	(void)snprintf(status, sizeof status, "waits for %s%s", notice->name, notice->holder);
	(void)pthread_mutex_unlock(&notice->mutex);
	if (changed || notice->unsent)
		notice->unsent = send_status("", status);
	return notice->unsent;
}

void notice_end(struct notice *notice) {
	if (notice->observation)
		lockd_observe_stop(notice->observation);
	notice->observation = NULL;
}

void notice_holding(const char *name, uint64_t token, int64_t remaining_ms) {
	char status[STATUS_BYTES_MAX], left[16];

	duration_format((uint64_t)remaining_ms, left, sizeof left);
	(void)snprintf(status, sizeof status, "holds %s with token %" PRIu64 ", lease expires in %s", name, token,
		       left);
	(void)send_status("", status); /* The next update replaces a lost one. */
}
