/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/document.h"
#include "cli/base/report.h"

#include <errno.h>
#include <inttypes.h>
#include <lockd/lockd.h>
#include <stdio.h>
#include <string.h>

json_t *document_text(const char *text) {
	return text && *text ? json_string(text) : json_null();
}

json_t *document_id(uint64_t id) {
	char text[24];

	(void)snprintf(text, sizeof text, "%" PRIu64, id);
	return json_string(text);
}

json_t *document_lock(const struct lockd_view *lock) {
	const struct lockd_person *holder = lock->holders[0];

	return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:I, s:o, s:o, s:I, s:I, s:b}", "name", document_text(lock->name),
			 "value", document_text(lock->value), "token", document_id(lock->token), "revision",
			 document_id(lock->revision), "owner", document_text(holder->owner), "host",
			 document_text(holder->host), "pid", (json_int_t)holder->pid, "session",
			 document_text(holder->session), "label", document_text(holder->label), "held_ms",
			 (json_int_t)lock->held_ms, "waiting", (json_int_t)lock->waiting, "held_is_minimum",
			 lock->held_is_minimum);
}

int document_print(json_t *document, enum document_form form) {
	size_t flags = form == DOCUMENT_LINE ? JSON_COMPACT : JSON_INDENT(2);

	if (!document)
		return report_resource_error("format the JSON output", ENOMEM);
	/* A failed write shows in the stream, where report_stdout() finds it. */
	(void)json_dumpf(document, stdout, flags | JSON_PRESERVE_ORDER);
	(void)putchar('\n');
	json_decref(document);
	return 0;
}
