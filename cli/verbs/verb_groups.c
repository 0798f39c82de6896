/* SPDX-License-Identifier: Apache-2.0 */
/* cluster groups, grow, move, balance and copies. The shard controller only records a requested change, so the
 * subcommands then wait until it has taken effect. */
#include "cli/base/delayed_report.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/slot_table.h"
#include "common/system/clock.h"

#include <poll.h>

/* The polling interval backs off: a single move takes milliseconds, but each poll makes the leader count all locks. */
enum { PAUSE_MS_MIN = 5, PAUSE_MS_MAX = 320 };

static struct slots slots_named(const struct arguments *arguments) {
	struct slots slots = arguments->slots;

	for (size_t i = 0; i < arguments->n_names; i++)
		slots.has[lockd_slot_of(arguments->names[i])] = true;
	return slots;
}

int verb_cluster_groups(struct lockd_client *client, const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	SCOPED(lockd_layout, layout);
	struct slots one = {0};
	enum lockd_status status;
	int r;

	status = lockd_get_layout(client, arguments->timeout_ms, &layout);
	if (status)
		return report_status(client, arguments->verb->name, status);
	r = slot_table_print(layout, name, arguments);
	if (name)
		one.has[lockd_slot_of(name)] = true;
	if (!arguments_given(arguments, OPTION_JSON) &&
	    slot_table_report_hindered(layout, name ? &one : NULL, arguments->verb->name) > 0)
		report("%s: each reason is from the slot's last move and may no longer apply; to retry, repeat "
		       "'lockctl cluster balance' or 'lockctl cluster move'",
		       arguments->verb->name);
	return r;
}

/* Whether moves are pending and all of them are waiting for a group without a quorum. */
static bool is_stalled(const struct lockd_layout *layout) {
	bool pending = false;

	for (size_t i = 0; i < LOCKD_SLOTS; i++) {
		if (layout->slots[i]->aim && !layout->slots[i]->hindrance)
			return false;
		pending |= layout->slots[i]->aim > 0;
	}
	return pending;
}

/* A command for the slots in `named` does not wait for stalled moves of other slots. NULL stands for the cluster. */
static bool is_complete(const struct lockd_layout *layout, const struct slots *named) {
	if (layout->settled || !named)
		return layout->settled;
	for (size_t i = 0; i < LOCKD_SLOTS; i++)
		if (named->has[i] && layout->slots[i]->aim)
			return false;
	return is_stalled(layout);
}

/* Waits until the change is complete, or until no move has begun for `timeout_ms`. Retries do not count. */
static enum lockd_status await_layout(struct lockd_client *client, const struct slots *named, int timeout_ms,
				      struct lockd_layout **ret) {
	int64_t progress_ms = clock_ms();
	int pause_ms = PAUSE_MS_MIN;
	uint32_t moves = 0;

	for (;;) {
		struct lockd_layout *layout;
		enum lockd_status status = lockd_get_layout(client, timeout_ms, &layout);

		if (status)
			return status;
		if (layout->moves != moves && !is_stalled(layout))
			progress_ms = clock_ms();
		moves = layout->moves;
		if (is_complete(layout, named) || clock_ms() - progress_ms >= timeout_ms) {
			*ret = layout;
			return LOCKD_OK;
		}
		lockd_layout_free(layout);
		(void)poll(NULL, 0, pause_ms);
		if (pause_ms < PAUSE_MS_MAX)
			pause_ms *= 2;
	}
}

/* Waits for a change whose request has returned `status`. `judge`, if not NULL, derives the exit status from the final
 * layout. */
static int arrange(struct lockd_client *client, const struct arguments *arguments, const struct slots *named,
		   enum lockd_status status, int (*judge)(const struct lockd_layout *, const struct arguments *)) {
	struct delayed_report delayed;
	const char *verb = arguments->verb->name;
	SCOPED(lockd_layout, layout);
	int r;

	if (status) {
		r = report_refusal(client, verb, "cluster groups", status);
		/* An unavailable group gives the same exit status whether a move is refused or times out. */
		if (status == LOCKD_NOT_READY && (arguments->verb->run_with_client == verb_cluster_move ||
						  arguments->verb->run_with_client == verb_cluster_balance))
			r = EXIT_UNREACHABLE;
		return r;
	}

	delayed_report_begin(&delayed, verb, -1,
			     "the groups to finish the change; 'lockctl cluster groups' shows them");
	status = await_layout(client, named, arguments->timeout_ms, &layout);
	delayed_report_end(&delayed);
	if (status) {
		r = report_status(client, verb, status);
		report("%s: the change was accepted and continues in the background; see 'lockctl cluster groups'",
		       verb);
		return r;
	}

	r = slot_table_print(layout, NULL, arguments);
	if (!r && !is_complete(layout, named)) {
		size_t pending = 0; /* includes slots in transit, which already belong to their targets */

		for (size_t i = 0; i < LOCKD_SLOTS; i++)
			pending += layout->slots[i]->aim > 0;
		(void)slot_table_report_hindered(layout, named, verb);
		report("%s: timed out without progress (pending moves: %zu); the change continues in the background. "
		       "A large slot may need a longer --timeout, and every group needs a leader (see 'lockctl status')",
		       verb, pending);
		r = EXIT_UNREACHABLE;
	}
	return r || !judge ? r : judge(layout, arguments);
}

int verb_cluster_grow(struct lockd_client *client, const struct arguments *arguments) {
	enum lockd_status status = lockd_grow(client, arguments->numbers[0], arguments->timeout_ms);

	return arrange(client, arguments, NULL, status, NULL);
}

static int judge_move(const struct lockd_layout *layout, const struct arguments *arguments) {
	struct slots elsewhere = slots_named(arguments), unhindered;
	size_t hindered, n;
	char text[256];

	for (size_t i = 0; i < LOCKD_SLOTS; i++) {
		elsewhere.has[i] &= layout->slots[i]->group != arguments->to;
		unhindered.has[i] = elsewhere.has[i] && !layout->slots[i]->hindrance;
	}
	hindered = slot_table_report_hindered(layout, &elsewhere, arguments->verb->name);
	n = slots_format(&unhindered, text, sizeof text);
	if (n > 0)
		report("cluster move: slot%s %s ended up outside the target group, because of a concurrent move or "
		       "because a client without multi-group support forced a move to group 1; see 'lockctl cluster "
		       "groups'",
		       n > 1 ? "s" : "", text);
	return hindered + n > 0 ? EXIT_NOT_ACQUIRED : 0;
}

int verb_cluster_move(struct lockd_client *client, const struct arguments *arguments) {
	const struct slots named = slots_named(arguments);
	uint32_t slots[LOCKD_SLOTS];
	enum lockd_status status;
	size_t n = 0;

	for (uint32_t i = 0; i < LOCKD_SLOTS; i++)
		if (named.has[i])
			slots[n++] = i;
	if (arguments_given(arguments, OPTION_FORCE))
		status = lockd_force_move(client, slots, n, arguments->to, arguments->timeout_ms);
	else
		status = lockd_move(client, slots, n, arguments->to, arguments->timeout_ms);
	return arrange(client, arguments, &named, status, judge_move);
}

static int judge_balance(const struct lockd_layout *layout, const struct arguments *arguments) {
	return slot_table_report_hindered(layout, NULL, arguments->verb->name) > 0 ? EXIT_NOT_ACQUIRED : 0;
}

int verb_cluster_balance(struct lockd_client *client, const struct arguments *arguments) {
	enum lockd_status status = arguments_given(arguments, OPTION_FORCE)
					   ? lockd_force_balance(client, arguments->timeout_ms)
					   : lockd_balance(client, arguments->timeout_ms);

	return arrange(client, arguments, NULL, status, judge_balance);
}

static int judge_copies(const struct lockd_layout *layout, const struct arguments *arguments) {
	if (layout->groups == 1 && arguments->numbers[0] > 0)
		report("cluster copies: the setting has no effect yet, because it does not apply to group 1, the "
		       "only group; add groups with 'lockctl cluster grow'");
	return 0;
}

int verb_cluster_copies(struct lockd_client *client, const struct arguments *arguments) {
	enum lockd_status status = lockd_set_copies(client, arguments->numbers[0], arguments->timeout_ms);

	return arrange(client, arguments, NULL, status, judge_copies);
}
