/* SPDX-License-Identifier: Apache-2.0 */
/* The thread of a program that reads, watches and observes, with the checks of what it receives (P6, P11). */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <lockd/groups.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct seen_grant {
	uint32_t lock;
	uint64_t token;
};

struct subscriber {
	struct program *program;
	struct lockd_watcher *watch;
	sim_usec watching_since; /* every later grant must be reported; 0: the watch has not started */
	sim_usec gap_at;         /* of the latest gap, which excuses the grants before it */
	char cursor[512];
	struct seen_grant *grants;
	size_t n_grants, grants_size;

	struct lockd_observation *observation;
	uint32_t observed;
	bool has_event;
	uint64_t observed_token, observed_value;
	uint64_t observed_prefix; /* of the last changed value that was reported (values.c) */
	uint32_t observed_change;
};

static struct sim *sim_of(const struct subscriber *subscriber) {
	return subscriber->program->library->sim;
}

/* ---- Watching and observing ------------------------------------------------------------------------------------- */

static void on_start(void *user, const char *resume) {
	struct subscriber *subscriber = user;

	(void)snprintf(subscriber->cursor, sizeof subscriber->cursor, "%s", resume);
	if (!subscriber->watching_since)
		subscriber->watching_since = sim_of(subscriber)->now;
}

static void on_news(void *user, const struct lockd_news *news) {
	struct subscriber *subscriber = user;

	(void)snprintf(subscriber->cursor, sizeof subscriber->cursor, "%s", news->resume);
	if (news->kind == LOCKD_NEWS_GAP)
		subscriber->gap_at = sim_of(subscriber)->now;
	if (news->kind != LOCKD_NEWS_GRANTED)
		return;
	sim_of(subscriber)->totals.library_watched++;
	subscriber->grants = memory_fit(subscriber->grants, &subscriber->grants_size, subscriber->n_grants + 1,
					sizeof *subscriber->grants);
	subscriber->grants[subscriber->n_grants++] =
		(struct seen_grant){model_lock_of(news->name, strlen(news->name)), news->token};
}

/* Starts a new watch, or resumes the previous one from its cursor. */
static void watch(struct subscriber *subscriber) {
	struct program *program = subscriber->program;
	struct lockd_watch_options options = {.size = sizeof options,
					      .prefix = "lock-",
					      .on_news = on_news,
					      .on_start = on_start,
					      .user = subscriber};
	enum lockd_status status;

	lockd_watch_stop(subscriber->watch);
	subscriber->watch = NULL;
	if (program->exiting)
		return;
	if (subscriber->cursor[0] && subscriber->watching_since && program_chance(program, 60)) {
		options.resume = subscriber->cursor;
	} else {
		subscriber->watching_since = 0;
		subscriber->cursor[0] = '\0';
	}
	TRACE("p%u watches from '%s'", program->process.id, subscriber->cursor);
	if (program_chance(program, 30)) {
		status = lockd_watch_with(program->process.client, &options, &subscriber->watch);
	} else {
		status = lockd_watch(program->process.client, "lock-", options.resume, on_news, subscriber,
				     &subscriber->watch);
		if (!subscriber->watching_since)
			subscriber->watching_since = sim_of(subscriber)->now;
	}
	checker_status(program, "watch", status, 0);
}

static void on_event(void *user, const struct lockd_event *event) {
	struct subscriber *subscriber = user;
	char *end;
	uint64_t prefix = strtoull(event->value, &end, 10);
	uint32_t change = prefix > 0 && *end == '-' ? (uint32_t)strtoul(end + 1, NULL, 10) : 0;

	/* After a gap or a handover, or with a new token, an observer may receive the same value again. */
	if (change > 0 && prefix == subscriber->observed_prefix && change < subscriber->observed_change)
		verdict_fail(VERDICT_SAFETY, "P11 value-out-of-order",
			     "p%u observes value %s of lock-%u after change %u", subscriber->program->process.id,
			     event->value, subscriber->observed, subscriber->observed_change);
	if (change > 0) {
		subscriber->observed_prefix = prefix;
		subscriber->observed_change = change;
	}
	subscriber->observed_value = model_value(event->value, strlen(event->value));
	subscriber->has_event = event->kind != LOCKD_EVENT_GAP;
	subscriber->observed_token = event->token;
}

static void observe(struct subscriber *subscriber) {
	struct program *program = subscriber->program;
	struct lockd_observer observer = {.size = sizeof observer, .on_event = on_event, .user = subscriber};
	struct lockd_client *client = program->process.client;

	lockd_observe_stop(subscriber->observation);
	subscriber->observation = NULL;
	if (program->exiting)
		return;
	subscriber->has_event = false;
	subscriber->observed_prefix = 0;
	subscriber->observed = program_draw(program, 0, sim_of(subscriber)->plan.locks - 1);
	observer.election = program->library->names[subscriber->observed];
	checker_status(program, "observe",
		       program_chance(program, 50) ? lockd_observe_with(client, &observer, &subscriber->observation)
						   : lockd_observe(client, observer.election, 0, on_event, subscriber,
								   &subscriber->observation),
		       0);
}

static bool has_seen(const struct subscriber *subscriber, uint32_t lock, uint64_t token) {
	for (size_t i = 0; i < subscriber->n_grants; i++)
		if (subscriber->grants[i].lock == lock && subscriber->grants[i].token == token)
			return true;
	return false;
}

const char *reads_look(const struct program *program) {
	const struct subscriber *subscriber = program->subscriber;
	const struct claim *claim;

	if (!subscriber || program->exiting)
		return NULL;
	if (subscriber->observation &&
	    (!subscriber->has_event ||
	     subscriber->observed_token != checker_model_lock(sim_of(subscriber), subscriber->observed)->token))
		return "an observer misses the current holder";
	if (subscriber->observation && subscriber->observed_token > 0 &&
	    subscriber->observed_value != checker_model_lock(sim_of(subscriber), subscriber->observed)->value)
		return "an observer misses the current value";
	if (!subscriber->watch || sim_of(subscriber)->model.version < STATE_MACHINE_VERSION_TERMS)
		return NULL;
	if (!subscriber->watching_since)
		return "a watch does not start";
	LIST_FOREACH (claim, &program->library->claims, link) {
		uint32_t lock = (uint32_t)__builtin_ctz(claim->locks);

		if (claim->plain && claim->tokens[lock] && claim->begun > subscriber->watching_since &&
		    claim->begun > subscriber->gap_at && !has_seen(subscriber, lock, claim->tokens[lock]) &&
		    !model_was_denied(sim_of(subscriber), STATE_MAY_SEE, claim->locks, claim->begun))
			return "a watch misses a grant without reporting a gap";
	}
	return NULL;
}

void reads_free(struct subscriber *subscriber) {
	if (subscriber)
		free(subscriber->grants);
	free(subscriber);
}

/* ---- Reading ---------------------------------------------------------------------------------------------------- */

static const struct claim *find_plain_claim(const struct program *program) {
	const struct claim *claim;

	TAILQ_FOREACH (claim, &program->library->live, live)
		if (claim->plain && claim->state == CLAIM_HELD && checker_is_valid(claim->session))
			return claim;
	return NULL;
}

/* Returns the token and the value of the lock in a linearizable read of one of the four kinds; 0 if it is not held. */
static enum lockd_status read_token(struct program *program, const char *name, uint64_t *ret_token,
				    uint64_t *ret_value) {
	struct lockd_client *client = program->process.client;
	int timeout_ms = program_draw_timeout_ms(program);
	struct lockd_lock_list *list = NULL;
	struct lockd_views *views = NULL;
	enum lockd_status status;

	switch (program_draw(program, 0, 3)) {
	case 0: status = lockd_show(client, name, NULL, timeout_ms, &list); break;
	case 1: status = lockd_list(client, "lock-", NULL, timeout_ms, &list); break;
	case 2: status = lockd_look(client, name, NULL, timeout_ms, &views); break;
	default: status = lockd_look_below(client, "lock-", NULL, timeout_ms, &views); break;
	}
	*ret_token = *ret_value = 0;
	for (size_t i = 0; list && i < list->n; i++)
		if (strcmp(list->locks[i].name, name) == 0) {
			*ret_token = list->locks[i].token;
			*ret_value = model_value(list->locks[i].value, strlen(list->locks[i].value));
		}
	for (size_t i = 0; views && i < views->n; i++)
		if (strcmp(views->views[i]->name, name) == 0) {
			*ret_token = views->views[i]->token;
			*ret_value = model_value(views->views[i]->value, strlen(views->views[i]->value));
		}
	lockd_lock_list_free(list);
	lockd_views_free(views);
	return status;
}

/* A lock that some program holds from before the read until after it must be in the result. */
static void read_held(struct program *program) {
	const struct claim *claim = find_plain_claim(program);
	uint32_t lock = claim ? (uint32_t)__builtin_ctz(claim->locks) : 0;
	uint32_t confirmed_change = claim ? claim->confirmed_change : 0;
	sim_usec begun = program->library->sim->now;
	uint64_t token, value;
	enum lockd_status status = read_token(program, program->library->names[lock], &token, &value);
	uint64_t denied = checker_rule_statuses(program, STATE_MAY_SEE, 1U << lock, begun);

	checker_status(program, "read", status, STATUS_NO_REPLY | STATUS(NOT_FOUND) | denied);
	if ((status != LOCKD_OK && status != LOCKD_NOT_FOUND) || !claim || claim->state != CLAIM_HELD ||
	    !checker_is_valid(claim->session) || checker_is_revoked(claim) || (denied && token == 0))
		return;
	program->library->sim->totals.library_reads++;
	if (token != claim->tokens[lock])
		verdict_fail(VERDICT_SAFETY, "P6 held-but-not-read",
			     "p%u reads token %" PRIx64 " for lock-%u, which s%u holds", program->process.id, token,
			     lock, claim->session->number);
	values_check(claim, confirmed_change, value, "a read returns");
}

static void read_other(struct program *program) {
	struct lockd_client *client = program->process.client;
	const struct lockd_read read = {.level = (enum lockd_read_level)program_draw(program, 0, LOCKD_READ_STALE)};
	int timeout_ms = program_draw_timeout_ms(program);
	struct lockd_session_list *sessions = NULL;
	struct lockd_history *history = NULL;
	struct lockd_views *views = NULL;
	enum lockd_status status;
	sim_usec begun = program->library->sim->now;
	uint64_t missing;
	char error[256];

	switch (program_draw(program, 0, 3)) {
	case 0: status = lockd_sessions(client, &read, timeout_ms, &sessions); break;
	case 1: status = lockd_sessions_partial(client, &read, 200, timeout_ms, &sessions, &missing); break;
	case 2: status = lockd_look_below_partial(client, "lock-", &read, 200, timeout_ms, &views, &missing); break;
	default: status = lockd_get_history(client, program->library->names[0], 0, timeout_ms, &history); break;
	}
	checker_status(program, "read", status,
		       STATUS_NO_REPLY | checker_rule_statuses(program, STATE_MAY_SEE, 1 | MODEL_ALL_NAMES, begun));
	if (status != LOCKD_OK && !program->exiting)
		lockd_last_error(client, error, sizeof error);
	lockd_session_list_free(sessions);
	lockd_history_free(history);
	lockd_views_free(views);
}

void reads_run(void *argument) {
	struct program *program = argument;
	struct subscriber *subscriber = program->subscriber = memory_new(sizeof *subscriber);

	subscriber->program = program;
	while (program_is_working(program)) {
		uint32_t kind = program_draw(program, 0, 19);

		if (kind < 2)
			watch(subscriber);
		else if (kind < 3)
			observe(subscriber);
		else if (kind < 14)
			read_held(program);
		else
			read_other(program);
		process_sleep(program_draw(program, 1, 400000));
	}
}
