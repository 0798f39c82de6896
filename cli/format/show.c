/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/show.h"

#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/answer.h"
#include "common/text/duration.h"

#include <stdio.h>

static int show_report_free(const struct arguments *arguments, const char *nobody, const struct lockd_views *views) {
	char left[16] = "";

	if (views && views->n > 0 && views->views[0]->rest_left_ms > 0)
		duration_format(views->views[0]->rest_left_ms, left, sizeof left);
	report("%s: %s: %s%s%s%s", arguments->verb->name, arguments->operands[0], nobody,
	       *left ? ", in cooldown for another " : "", left,
	       arguments->read.level == LOCKD_READ_STALE ? " (stale read)" : "");
	return EXIT_NOTHING;
}

int show_lock(struct lockd_client *client, const struct arguments *arguments, const char *nobody,
	      int (*print)(const struct arguments *arguments, const struct lockd_views *list)) {
	SCOPED(lockd_views, views);
	enum lockd_status status;
	int r;

	status = lockd_look(client, arguments->operands[0], &arguments->read, arguments->timeout_ms, &views);
	if (status && status != LOCKD_NOT_FOUND)
		return report_status(client, arguments->verb->name, status);
	if (status || views->n == 0 || views->views[0]->n_holders == 0)
		return show_report_free(arguments, nobody, views);
	r = print(arguments, views);
	answer_report(arguments, &views->answer);
	return r;
}
