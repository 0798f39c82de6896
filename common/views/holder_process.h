/* SPDX-License-Identifier: Apache-2.0 */
/* The process behind a holder or waiter. A lease by name, and a session of a gateway's client, have pid 0. The Go, Java
 * and Node.js packages name their process in the default label instead: "PROGRAM (pid PID on HOST)". */
#ifndef COMMON_VIEWS_HOLDER_PROCESS_H
#define COMMON_VIEWS_HOLDER_PROCESS_H

#include "api/limits.h"

#include <lockd/lockd.h>

struct labelled_process {
	char program[LIMIT_LABEL_BYTES_MAX + 1], host[LIMIT_LABEL_BYTES_MAX + 1];
	uint32_t pid;
};

/* Returns false if the holder has a pid of its own, or if its label has another form. */
bool holder_process_parse(const struct lockd_person *holder, struct labelled_process *ret);

/* Whether both are known to belong to one process. */
bool holder_process_is_same(const struct lockd_person *a, const struct lockd_person *b);

/* The texts are not escaped. */
struct holder_process {
	char text[600]; /* "alice on build1, pid 4242", "alice on build1, lease" or "worker.js on build1, pid 4242" */
	char note[360]; /* the label, or "gateway user alice" if `text` comes from the label; may be empty */
	char full[964]; /* `text`, and `note` in parentheses */
};

struct holder_process holder_process(const struct lockd_person *holder);

/* Converts any struct that has these four members, such as an event, for use within the current block. */
#define HOLDER_OF(from)                                                                                                \
	(&(const struct lockd_person){                                                                                 \
		.owner = (from)->owner, .host = (from)->host, .label = (from)->label, .pid = (from)->pid})

#endif
