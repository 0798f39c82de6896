/* SPDX-License-Identifier: Apache-2.0 */
/* watch: prints one line for each event on a lock whose name begins with a prefix. */
#include "api/limits.h"
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/output/document.h"
#include "cli/output/line_queue.h"
#include "common/text/escape.h"
#include "common/views/event_name.h"
#include "common/views/lock_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A user cannot see when the watch starts. If that takes longer than this, the output reports a gap. */
enum { LATE_MS = 2000 };

struct watch {
	struct line_queue lines;
	bool json, terminal;
};

/* Programs rely on the number of fields, so only a terminal gets the details. */
static char *make_line(const struct lockd_news *news, bool terminal) {
	char *line, *shown, time[EVENT_TIME_BYTES], details[LIMIT_LABEL_BYTES_MAX + 96] = "";
	int n;

	if (terminal)
		(void)snprintf(details, sizeof details, " %s %s %s", event_time(news, false, time),
			       *news->cause ? news->cause : "-", *news->label ? news->label : "-");
	if (news->kind == LOCKD_NEWS_GAP)
		n = asprintf(&line, "%s gap", news->resume);
	else if (!*news->owner)
		n = asprintf(&line, "%s %s %s%s", news->resume, event_kind_name(news->kind), news->name, details);
	else
		n = asprintf(&line, "%s %s %s %" PRIu64 " %s %s %" PRIu32 "%s", news->resume,
			     event_kind_name(news->kind), news->name, news->token, news->owner, news->host, news->pid,
			     details);
	if (n < 0)
		return NULL;
	shown = visible_text(line);
	free(line);
	return shown;
}

static char *make_document(const struct lockd_news *news) {
	json_t *document = lock_json_event(news);
	char *line;

	(void)json_object_set_new(document, "resume", document_text(news->resume));
	line = json_dumps(document, JSON_COMPACT);
	json_decref(document);
	return line;
}

static void on_news(void *user, const struct lockd_news *news) {
	struct watch *watch = user;

	line_queue_add(&watch->lines, watch->json ? make_document(news) : make_line(news, watch->terminal),
		       news->resume);
}

static void on_refused(void *user, enum lockd_status status) {
	line_queue_fail(&((struct watch *)user)->lines, status);
}

static int follow(const struct arguments *arguments, struct watch *watch, struct signals *signals) {
	const struct lockd_watch_options options = {.size = sizeof options,
						    .prefix = arguments->operands[0],
						    .resume = arguments->resume,
						    .late_ms = LATE_MS,
						    .on_news = on_news,
						    .user = watch,
						    .on_refused = on_refused};
	struct lockd_client *client;
	struct lockd_watcher *watcher;
	SCOPED(lockd_views, views);
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	/* A watch retries forever, so check first that the cluster is reachable. */
	status = lockd_look(client, "-", NULL, arguments->timeout_ms, &views);
	if (!status || status == LOCKD_NOT_FOUND || status == LOCKD_DENIED)
		status = lockd_watch_with(client, &options, &watcher);
	if (status == LOCKD_MISUSE && arguments->resume) {
		report("watch: --resume '%s': invalid cursor; use a cursor that 'lockctl watch' printed",
		       arguments->resume);
		r = exit_status_of(status);
	} else if (status) {
		r = report_status(client, "watch", status);
	} else {
		r = line_queue_print(&watch->lines, client, signals, arguments->count, "watch", "--resume");
		lockd_watch_stop(watcher);
	}
	lockd_close(client);
	return r;
}

int verb_watch(const struct arguments *arguments) {
	static struct watch watch; /* too large for the stack */
	struct signals signals = {0};
	int r;

	watch.json = arguments_given(arguments, OPTION_JSON);
	watch.terminal = isatty(STDOUT_FILENO);
	r = line_queue_init(&watch.lines);
	if (r == 0) {
		r = signals_block(&signals);
		if (r == 0) {
			r = follow(arguments, &watch, &signals);
			signals_unblock(&signals);
		}
		line_queue_deinit(&watch.lines);
	}
	return r;
}
