/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/refusal.h"

#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/status/recovery_status.h"
#include "common/text/duration.h"
#include "common/views/holder_process.h"

#include <inttypes.h>
#include <stdio.h>

enum { LOOK_MS = 1000 };

/* Each text is empty if it does not apply or is not known. */
struct reason {
	char cooldown_left[16];
	char holder[1024];
	char size_conflict[SIZE_CONFLICT_BYTES];
};

const char *refusal_size_conflict(const struct arguments *arguments, const struct lockd_view *lock,
				  char ret[SIZE_CONFLICT_BYTES]) {
	*ret = '\0';
	if (arguments_given(arguments, OPTION_PERMITS) && lock->of > 0 && !lock->shared &&
	    lock->of != arguments->permits_of)
		(void)snprintf(ret, SIZE_CONFLICT_BYTES,
			       "; the semaphore has size %" PRIu32 ", not %" PRIu32
			       ", and all clients must use the same size in --permits",
			       lock->of, arguments->permits_of);
	return ret;
}

/* Writes " (held by alice on build1, pid 4242, make, for 3m12s)". Every version of the cluster supports this read. */
static void describe_holder(struct lockd_client *client, const char *name, bool is_minimum, char *text, size_t n) {
	SCOPED(lockd_lock_list, list);

	if (lockd_show(client, name, NULL, LOOK_MS, &list))
		return;
	if (list->n > 0) {
		const struct holder_process holder = holder_process(HOLDER_OF(&list->locks->holder));

		(void)snprintf(text, n, " (held by %s%s%s, for %s%s)", holder.text, *holder.note ? ", " : "",
			       holder.note, duration_qualifier(is_minimum),
			       duration_describe(list->locks->held_ms).text);
	}
}

static void find_reason(const struct arguments *arguments, struct lockd_client *client, const char *name,
			struct reason *reason) {
	SCOPED(lockd_views, views);
	enum lockd_status status = lockd_look(client, name, NULL, LOOK_MS, &views);
	const struct lockd_view *lock = status == LOCKD_OK && views->n > 0 ? views->views[0] : NULL;

	if (lock && lock->rest_ms > 0)
		duration_format(lock->rest_left_ms, reason->cooldown_left, sizeof reason->cooldown_left);
	if (lock)
		(void)refusal_size_conflict(arguments, lock, reason->size_conflict);
	if (!*reason->cooldown_left && exit_status_of(status) != EXIT_UNREACHABLE)
		describe_holder(client, name, lock && lock->held_is_minimum, reason->holder, sizeof reason->holder);
}

void refusal_report(const struct arguments *arguments, struct lockd_client *client, const char *name,
		    enum lockd_status status) {
	const char *const *names = arguments->n_names > 0 ? arguments->names : arguments->operands;
	const char *verb = arguments->verb->name;
	bool expired = status == LOCKD_WAIT_EXPIRED;
	struct reason reason = {0};

	if (name)
		find_reason(arguments, client, name, &reason);
	if (*reason.cooldown_left)
		report("%s: %s: %sthe lock is in cooldown or lock-delay for another %s; 'lockctl wake' ends it", verb,
		       name, expired ? "the wait ended, and " : "", reason.cooldown_left);
	else if (*reason.holder || status == LOCKD_COOLDOWN ||
		 !recovery_status_explain(client, verb, names, arguments->n_names > 0 ? arguments->n_names : 1))
		report("%s: %s: %s%s%s%s", verb, name ? name : "one of the requested locks", lockd_status_text(status),
		       reason.holder, reason.size_conflict, expired ? "; see 'lockctl why'" : "");
}
