/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of <lockd/groups.h> that read the layout from the shard controller or request changes to it. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/rpc/page.h"

#include <lockd/groups.h>
#include <stdlib.h>

static_assert((int)LOCKD_SLOTS == (int)LIMIT_SLOTS, "slots are those of the cluster");
static_assert((int)LOCKD_GROUPS_MAX == (int)LIMIT_GROUPS_MAX, "groups are those of the cluster");
static_assert((int)LOCKD_COPIES_MIN == (int)LIMIT_COPIES_MIN, "copies are those of the cluster");
static_assert((int)LOCKD_COPIES_MAX == (int)LIMIT_NODES_MAX, "a node has one copy");

struct layout {
	struct lockd_layout seen; /* must be first: the caller gets a pointer to it */
	uint32_t leaders[LIMIT_GROUPS_MAX];
	const uint32_t *voters[LIMIT_GROUPS_MAX];
	uint32_t nodes[LIMIT_GROUPS_MAX][LIMIT_NODES_MAX + 1];
	const struct lockd_slot *pointers[LIMIT_SLOTS];
	struct lockd_slot slots[LIMIT_SLOTS];
};

/* Takes ownership of the command. The caller must deinitialise the page, whatever the result. */
static enum lockd_status ask(struct lockd_client *client, struct lockd__command command, int timeout_ms,
			     struct lockd__page *page) {
	enum lockd_status status =
		client && timeout_ms >= LOCKD_FOREVER ? lockd__client_enter_blocking(client) : LOCKD_MISUSE;

	*page = (struct lockd__page){0};
	if (status != LOCKD_OK) {
		free(command.body);
		return status;
	}
	client->error[0] = '\0';
	status =
		lockd__page_query(client, NULL, command, lockd__clock_deadline_us(lockd__clock_us(), timeout_ms), page);
	lockd__client_leave_blocking(client);
	return status;
}

static bool is_whole(const Client__Layout *from) {
	if (!from || from->n_leaders > LIMIT_GROUPS_MAX || from->n_groups != LIMIT_SLOTS ||
	    from->n_aims != LIMIT_SLOTS || from->n_hindrances != LIMIT_SLOTS || from->n_locks != LIMIT_SLOTS ||
	    from->n_loads != LIMIT_SLOTS)
		return false;
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		if (from->groups[slot] == 0 || from->groups[slot] > from->n_leaders ||
		    from->aims[slot] > from->n_leaders)
			return false;
	return true;
}

static enum lockd_status copy(const Client__Layout *from, struct lockd_layout **ret) {
	struct layout *layout = calloc(1, sizeof *layout);

	if (!layout)
		return LOCKD_NO_MEMORY;
	layout->seen = (struct lockd_layout){
		.groups = (uint32_t)from->n_leaders,
		.leaders = layout->leaders,
		.slots = layout->pointers,
		.moves = from->moves,
		.settled = from->settled,
		.copies = from->copies,
		.voters = layout->voters,
	};
	for (size_t i = 0; i < from->n_leaders; i++) {
		layout->leaders[i] = from->leaders[i];
		layout->voters[i] = layout->nodes[i];
		for (size_t k = 0; i < from->n_voters && k < from->voters[i]->n_nodes && k < LIMIT_NODES_MAX; k++)
			layout->nodes[i][k] = from->voters[i]->nodes[k];
	}
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		layout->pointers[slot] = &layout->slots[slot];
		layout->slots[slot] = (struct lockd_slot){
			.group = from->groups[slot],
			.aim = from->aims[slot],
			.hindrance = (enum lockd_hindrance)from->hindrances[slot],
			.locks = from->locks[slot],
			.load = from->loads[slot],
		};
	}
	*ret = &layout->seen;
	return LOCKD_OK;
}

enum lockd_status lockd_get_layout(struct lockd_client *client, int timeout_ms, struct lockd_layout **ret) {
	struct lockd__page page;
	enum lockd_status status;

	if (!ret)
		return LOCKD_MISUSE;
	status = ask(client, lockd__command_groups(), timeout_ms, &page);
	if (status == LOCKD_OK)
		status = is_whole(page.reply->layout) ? copy(page.reply->layout, ret) : LOCKD_PROTOCOL;
	lockd__page_deinit(&page);
	return status;
}

void lockd_layout_free(struct lockd_layout *layout) {
	free(layout);
}

static enum lockd_status arrange(struct lockd_client *client, struct lockd__command command, int timeout_ms) {
	struct lockd__page page;
	enum lockd_status status = ask(client, command, timeout_ms, &page);

	lockd__page_deinit(&page);
	return status;
}

enum lockd_status lockd_grow(struct lockd_client *client, uint32_t groups, int timeout_ms) {
	return arrange(client, lockd__command_arrange(CLIENT__ARRANGE__KIND__GROW, groups, NULL, 0), timeout_ms);
}

enum lockd_status lockd_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
			     int timeout_ms) {
	if (!slots || n == 0 || n > LIMIT_SLOTS)
		return LOCKD_MISUSE;
	return arrange(client, lockd__command_arrange(CLIENT__ARRANGE__KIND__MOVE, group, slots, n), timeout_ms);
}

enum lockd_status lockd_balance(struct lockd_client *client, int timeout_ms) {
	return arrange(client, lockd__command_arrange(CLIENT__ARRANGE__KIND__BALANCE, 0, NULL, 0), timeout_ms);
}

static struct lockd__command forced(struct lockd__command command) {
	if (command.body)
		((Client__Arrange *)command.body)->force = true;
	return command;
}

enum lockd_status lockd_force_move(struct lockd_client *client, const uint32_t *slots, size_t n, uint32_t group,
				   int timeout_ms) {
	if (!slots || n == 0 || n > LIMIT_SLOTS)
		return LOCKD_MISUSE;
	return arrange(client, forced(lockd__command_arrange(CLIENT__ARRANGE__KIND__MOVE, group, slots, n)),
		       timeout_ms);
}

enum lockd_status lockd_force_balance(struct lockd_client *client, int timeout_ms) {
	return arrange(client, forced(lockd__command_arrange(CLIENT__ARRANGE__KIND__BALANCE, 0, NULL, 0)), timeout_ms);
}

enum lockd_status lockd_set_copies(struct lockd_client *client, uint32_t copies, int timeout_ms) {
	return arrange(client, lockd__command_arrange(CLIENT__ARRANGE__KIND__COPIES, copies, NULL, 0), timeout_ms);
}

enum lockd_status lockd_recover_group(struct lockd_client *client, uint32_t group, int timeout_ms) {
	return arrange(client, lockd__command_recover(group, false), timeout_ms);
}

enum lockd_status lockd_resume_grants(struct lockd_client *client, uint32_t group, int timeout_ms) {
	return arrange(client, lockd__command_recover(group, true), timeout_ms);
}

uint32_t lockd_group_of(struct lockd_client *client, const char *name) {
	uint32_t group;

	if (!client || !name || lockd__client_enter(client) != LOCKD_OK)
		return 0;
	group = lockd__group_of_slot(client, lockd_slot_of(name))->number;
	lockd__client_leave(client);
	return group;
}
