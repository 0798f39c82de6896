/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/holder_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool holder_process_parse(const struct lockd_person *holder, struct labelled_process *ret) {
	static const char before_pid[] = " (pid ", before_host[] = " on ";
	const char *label = holder->label, *last = NULL, *digits;
	unsigned long long pid;
	char *host;

	if (holder->pid > 0 || !label)
		return false;
	for (const char *at = label; (at = strstr(at, before_pid)); at++)
		last = at;
	if (!last || last == label)
		return false;
	digits = last + strlen(before_pid);
	pid = strtoull(digits, &host, 10);
	if (*digits < '1' || *digits > '9' || pid > UINT32_MAX || strncmp(host, before_host, strlen(before_host)) != 0)
		return false;
	host += strlen(before_host);
	if (strlen(host) < 2 || host[strlen(host) - 1] != ')')
		return false;
	(void)snprintf(ret->program, sizeof ret->program, "%.*s", (int)(last - label), label);
	(void)snprintf(ret->host, sizeof ret->host, "%.*s", (int)strlen(host) - 1, host);
	ret->pid = (uint32_t)pid;
	return true;
}

bool holder_process_is_same(const struct lockd_person *a, const struct lockd_person *b) {
	struct labelled_process process;

	/* Containers can have equal labels, so the address that a gateway reports as the host must match too. */
	if (a->pid != b->pid || strcmp(a->host, b->host) != 0 || strcmp(a->owner, b->owner) != 0 ||
	    strcmp(a->principal, b->principal) != 0)
		return false;
	return a->pid > 0 || strcmp(a->session, b->session) == 0 ||
	       (strcmp(a->label, b->label) == 0 && holder_process_parse(a, &process));
}

struct holder_process holder_process(const struct lockd_person *holder) {
	struct holder_process shown = {0};
	struct labelled_process process;
	const bool labelled = holder_process_parse(holder, &process);
	const char *workload = labelled ? strstr(holder->host, " [") : NULL; /* a gateway adds it to the address */
	char pid[sizeof "pid 4294967295"] = "lease";

	if (labelled || holder->pid > 0)
		(void)snprintf(pid, sizeof pid, "pid %" PRIu32, labelled ? process.pid : holder->pid);
	(void)snprintf(shown.text, sizeof shown.text, "%s on %s, %s", labelled ? process.program : holder->owner,
		       labelled ? process.host : holder->host, pid);
	if (labelled)
		(void)snprintf(shown.note, sizeof shown.note, "gateway user %s%s", holder->owner,
			       workload ? workload : "");
	else if (holder->label && strcmp(holder->label, pid) != 0) /* "lease" is the default label of lockctl lease */
		(void)snprintf(shown.note, sizeof shown.note, "%s", holder->label);
	(void)snprintf(shown.full, sizeof shown.full, "%s%s%s%s", shown.text, *shown.note ? " (" : "", shown.note,
		       *shown.note ? ")" : "");
	return shown;
}
