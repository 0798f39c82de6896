/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/answer.h"
#include "cli/output/document.h"
#include "common/text/duration.h"
#include "cli/base/report.h"

#include <inttypes.h>
#include <stdio.h>

static const char *level_name(enum lockd_read_level level) {
	switch (level) {
	case LOCKD_READ_LINEARIZABLE: return "linearizable";
	case LOCKD_READ_SESSION: return "session";
	case LOCKD_READ_STALE: return "stale";
	}
	return "unknown"; /* of a newer cluster */
}

json_t *answer_document(const struct lockd_answer *answer) {
	return json_pack("{s:s, s:I, s:o, s:o}", "read", level_name(answer->level), "node", (json_int_t)answer->node,
			 "revision", document_id(answer->revision), "age_ms",
			 answer->age_ms < 0 ? json_null() : json_integer(answer->age_ms));
}

void answer_report(const struct arguments *arguments, const struct lockd_answer *answer) {
	const bool *given = arguments->given;
	char age[64] = "", revision[32] = "";

	if (!(given[OPTION_READ] || given[OPTION_AT_LEAST] || given[OPTION_NODE]) || given[OPTION_JSON])
		return;
	if (answer->level == LOCKD_READ_STALE && answer->age_ms < 0) {
		(void)snprintf(age, sizeof age, ", no contact with a leader yet");
	} else if (answer->level == LOCKD_READ_STALE) {
		(void)snprintf(age, sizeof age, ", last leader contact %s ago",
			       duration_describe((uint64_t)answer->age_ms).text);
	}
	if (answer->revision > 0)
		(void)snprintf(revision, sizeof revision, ", revision %" PRIu64, answer->revision);
	report("%s: %s, node %" PRIu32 "%s%s", arguments->verb->name, level_name(answer->level), answer->node, revision, age);
}

bool answer_may_be_partial(const struct arguments *arguments) {
	return !arguments_given(arguments, OPTION_JSON) || arguments_given(arguments, OPTION_PARTIAL);
}
