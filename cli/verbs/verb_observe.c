/* SPDX-License-Identifier: Apache-2.0 */
/* observe: a line for every change of an election's leader. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/output/document.h"
#include "cli/output/line_queue.h"
#include "common/text/escape.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct observer {
	const struct arguments *arguments;
	struct signals signals;
	struct line_queue lines;
};

static char *make_line(const struct lockd_event *event) {
	char *line, *shown;
	int n;

	if (event->kind == LOCKD_EVENT_LEADER)
		n = asprintf(&line, "%" PRIu64 " %" PRIu64 " %s", event->revision, event->token, event->value);
	else
		n = asprintf(&line, "%" PRIu64 " %s", event->revision, event->kind == LOCKD_EVENT_GAP ? "gap" : "(vacant)");
	if (n < 0)
		return NULL;
	shown = visible_text(line);
	free(line);
	return shown;
}

static char *make_document(const struct lockd_event *event, const char *name) {
	static const char *const kinds[] = {
		[LOCKD_EVENT_LEADER] = "leader", [LOCKD_EVENT_VACANT] = "vacant", [LOCKD_EVENT_GAP] = "gap"};
	json_t *document = json_pack("{s:s, s:o}", "kind", kinds[event->kind], "revision", document_id(event->revision));
	char *line;

	if (event->kind == LOCKD_EVENT_LEADER)
		(void)json_object_update_new(
			document, json_pack("{s:o, s:o, s:o, s:o, s:I}", "token", document_id(event->token), "value",
					    document_text(event->value), "owner", document_text(event->owner), "host",
					    document_text(event->host), "pid", (json_int_t)event->pid));
	/* In the words of `lockctl watch`. */
	(void)json_object_update_new(document,
				     json_pack("{s:s, s:o}", "event", kinds[event->kind], "name", document_text(name)));
	line = json_dumps(document, JSON_COMPACT);
	json_decref(document);
	return line;
}

static void on_event(void *user, const struct lockd_event *event) {
	struct observer *observer = user;
	const struct arguments *arguments = observer->arguments;
	const bool json = arguments_given(arguments, OPTION_JSON);
	char revision[24];

	(void)snprintf(revision, sizeof revision, "%" PRIu64, event->revision);
	line_queue_add(&observer->lines, json ? make_document(event, arguments->operands[0]) : make_line(event), revision);
}

static void on_refused(void *user, enum lockd_status status) {
	line_queue_fail(&((struct observer *)user)->lines, status);
}

static int observe(struct observer *observer, struct lockd_client *client) {
	const char *name = observer->arguments->operands[0];
	const struct lockd_observer what = {.size = sizeof what,
					    .election = name,
					    .after_revision = observer->arguments->since,
					    .on_event = on_event,
					    .on_refused = on_refused,
					    .user = observer};
	struct lockd_observation *observation;
	SCOPED(lockd_lock_list, list);
	enum lockd_status status;
	int r;

	/* An observation outlasts any failure of the cluster. That there is one at all is asked first, so that a wrong
	 * address does not look like an election without changes. */
	status = lockd_show(client, name, NULL, observer->arguments->timeout_ms, &list);
	if (status && status != LOCKD_NOT_FOUND)
		return report_status(client, "observe", status);

	(void)snprintf(observer->lines.cursor, sizeof observer->lines.cursor, "%" PRIu64, what.after_revision);
	status = lockd_observe_with(client, &what, &observation);
	if (status)
		return report_status(client, "observe", status);
	r = line_queue_print(&observer->lines, client, &observer->signals, observer->arguments->count, "observe", "--since");
	lockd_observe_stop(observation);
	return r;
}

int verb_observe(const struct arguments *arguments) {
	struct observer observer = {.arguments = arguments};
	struct lockd_client *client;
	int r = signals_block(&observer.signals);

	if (r)
		return r;
	r = line_queue_init(&observer.lines);
	if (r == 0) {
		r = connection_open(arguments, &client);
		if (r == 0) {
			r = observe(&observer, client);
			lockd_close(client);
		}
		line_queue_deinit(&observer.lines);
	}
	signals_unblock(&observer.signals);
	return r;
}
