/* SPDX-License-Identifier: Apache-2.0 */
/* The record of --also and --drop in the history. Each line adds ("+NAME") or drops ("-NAME") one name, either for all
 * hosts or for one server's certificate, and the latest line about a name holds. A choice thereby also reaches a host
 * that was retired at the time, or that only another copy had.
 *
 * `subject` is HISTORY_CLUSTER, "gateway:HOST" or "node:HOST". A node's names belong to its host, because its ID can
 * go to another host. */
#ifndef CLI_CERT_NAME_CHOICES_H
#define CLI_CERT_NAME_CHOICES_H

#include "cli/cert/authority.h"

/* Applies the choices for all hosts and for the subject. */
void name_choices_apply(const struct history *history, const char *subject, struct hosts *names);
/* Whether any line is about the name. */
bool name_choices_mention(const struct history *history, const char *name);
/* Records the choices that change something. Returns 0, or prints an error and returns an exit status. */
int name_choices_record(struct authority *authority, const char *subject, const struct hosts *also,
			const struct hosts *drop);

#endif
