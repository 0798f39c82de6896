/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"

#include "api/frame.h"
#include "api/text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { RETRY_US = 50 * 1000, DENIED_US = 1000 * 1000 /* rules change seldom */ };

static int compare_frames(const struct lockd_observation *a, const struct lockd_observation *b) {
	return (a->frame_id > b->frame_id) - (a->frame_id < b->frame_id);
}

static int compare_retries(const struct lockd_observation *a, const struct lockd_observation *b) {
	if (a->group != b->group)
		return a->group->number < b->group->number ? -1 : 1;
	if (a->retry_us != b->retry_us)
		return a->retry_us < b->retry_us ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

RB_GENERATE_INTERNAL(lockd__subscribed, lockd_observation, node, compare_frames, __attribute__((unused)) static)
RB_GENERATE_INTERNAL(lockd__unsubscribed, lockd_observation, node, compare_retries, __attribute__((unused)) static)

/* The connection, frame_id, group and retry_us of an observation may change only between unindex() and reindex(). */
static void unindex(struct lockd_client *client, struct lockd_observation *observation) {
	if (observation->connection)
		RB_REMOVE(lockd__subscribed, &client->subscribed, observation);
	else
		RB_REMOVE(lockd__unsubscribed, &client->unsubscribed, observation);
	observation->group->observed--;
}

static void reindex(struct lockd_client *client, struct lockd_observation *observation) {
	if (observation->connection)
		RB_INSERT(lockd__subscribed, &client->subscribed, observation);
	else
		RB_INSERT(lockd__unsubscribed, &client->unsubscribed, observation);
	observation->group->observed++;
}

static struct lockd_observation *find(struct lockd_client *client, uint64_t frame_id) {
	struct lockd_observation key = {.frame_id = frame_id};

	return RB_FIND(lockd__subscribed, &client->subscribed, &key);
}

/* ---- Subscriptions ---------------------------------------------------------------------------------------------- */

static void subscribe(struct lockd_client *client, struct lockd_observation *observation,
		      struct lockd__connection *leader) {
	Client__Observe observe = CLIENT__OBSERVE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	observe.name = (ProtobufCBinaryData){.len = strlen(observation->name), .data = (uint8_t *)observation->name};
	observe.after = observation->after;
	request.group = lockd__group_on_wire(observation->group);
	request.body_case = CLIENT__REQUEST__BODY_OBSERVE;
	request.observe = &observe;
	request.stay = observation->stay;
	unindex(client, observation);
	observation->connection = leader;
	observation->frame_id = client->handle.next_frame_id++;
	observation->retry_us = 0;
	reindex(client, observation);
	lockd__connection_send(leader, FRAME_REQUEST, observation->frame_id, &request.base);
}

/* Forgets the subscription, if there is one, without telling the node. */
static void retry_at(struct lockd_client *client, struct lockd_observation *observation, int64_t retry_us) {
	unindex(client, observation);
	observation->connection = NULL;
	observation->retry_us = retry_us;
	reindex(client, observation);
}

/* Nobody waits for the answer: events that come nevertheless belong to no observation. */
static void unsubscribe(struct lockd_client *client, struct lockd_observation *observation) {
	Client__Unobserve unobserve = CLIENT__UNOBSERVE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;

	if (!observation->connection)
		return;
	if (!observation->connection->dead) {
		unobserve.observation = observation->frame_id;
		request.group = lockd__group_on_wire(observation->group);
		request.body_case = CLIENT__REQUEST__BODY_UNOBSERVE;
		request.unobserve = &unobserve;
		lockd__connection_send(observation->connection, FRAME_REQUEST, client->handle.next_frame_id++,
				       &request.base);
	}
	retry_at(client, observation, 0);
}

/* Subscribes the group's observations that are due. Returns when the next one is. */
static int64_t flush_group(struct lockd__group *group, int64_t now_us) {
	struct lockd__connection *leader = group->observed > 0 ? lockd__leader_connection(group) : NULL;
	struct lockd_client *client = group->client;
	struct lockd_observation key, *observation, *next;

	if (!leader)
		return LOCKD__NEVER;
	key = (struct lockd_observation){.group = group};
	observation = RB_NFIND(lockd__unsubscribed, &client->unsubscribed, &key);
	for (; observation && observation->group == group; observation = next) {
		if (observation->retry_us > now_us)
			return observation->retry_us;
		next = RB_NEXT(lockd__unsubscribed, &client->unsubscribed, observation);
		if (observation->n_events <= LOCKD__EVENTS_MAX / 2)
			subscribe(client, observation, leader);
	}
	return LOCKD__NEVER;
}

int64_t lockd__observe_flush(struct lockd_client *client, int64_t now_us) {
	int64_t next_us = LOCKD__NEVER, group_us;

	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++) {
		group_us = flush_group(group, now_us);
		if (group_us < next_us)
			next_us = group_us;
	}
	return next_us;
}

void lockd__observe_put_back(struct lockd_client *client, const struct lockd__group *group,
			     const struct lockd__connection *connection) {
	struct lockd_observation *observation;

	TAILQ_FOREACH (observation, &client->observations, link)
		if (observation->connection && (!group || observation->group == group) &&
		    (!connection || observation->connection == connection))
			unsubscribe(client, observation);
}

bool lockd__observe_any(const struct lockd__group *group) {
	return group->observed > 0 || !TAILQ_EMPTY(&group->client->watches); /* a watch covers every group */
}

/* Of a revision that the program brings nobody knows the stay, so it counts only for a lock that has never moved. */
static void place(struct lockd_client *client, struct lockd_observation *observation) {
	uint32_t slot = lockd_slot_of(observation->name), stay = client->map.stays[slot];
	struct lockd__group *group = lockd__group_of_slot(client, slot);

	if (group != observation->group || stay != observation->stay)
		unsubscribe(client, observation);
	if (group != observation->group) {
		unindex(client, observation);
		observation->group = group;
		reindex(client, observation);
	}
	if (stay == observation->stay)
		return;
	observation->stay = stay;
	observation->after = 0;
	observation->moved = observation->begun;
}

void lockd__observe_place(struct lockd_client *client) {
	struct lockd_observation *observation;

	TAILQ_FOREACH (observation, &client->observations, link)
		place(client, observation);
}

static void push(struct lockd_client *client, struct lockd_observation *observation, struct lockd__event *event) {
	if (observation->n_events++ == 0)
		TAILQ_INSERT_TAIL(&client->eventful, observation, eventful);
	STAILQ_INSERT_TAIL(&observation->events, event, link);
	lockd__client_due(client);
}

/* false: nobody wants to hear it, or there is no memory to say it; then it is asked again. */
static bool refuse(struct lockd_client *client, struct lockd_observation *observation, const Client__Reply *reply) {
	struct lockd__event *refusal = observation->on_refused ? calloc(1, sizeof *refusal) : NULL;

	if (!refusal)
		return false;
	lockd__note_error(client, reply);
	refusal->refused = (enum lockd_status)reply->status;
	retry_at(client, observation, LOCKD__NEVER);
	push(client, observation, refusal);
	return true;
}

bool lockd__observe_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			     const Client__Reply *reply) {
	struct lockd_observation *observation = find(client, frame_id);
	int64_t retry_us;

	if (!observation || observation->connection != connection)
		return false;
	/* A revision that the cluster has not reached dates from before a restore or forced recovery. As after a move,
	 * the observation continues with a gap and the current state. */
	if (reply->status == LOCKD_OK && reply->revision > 0 && observation->after > reply->revision) {
		unsubscribe(client, observation);
		observation->after = 0;
		observation->moved = true;
		lockd__client_kick(client);
	}
	observation->accepted |= reply->status == LOCKD_OK;
	if (reply->status == LOCKD_OK)
		return true;
	retry_at(client, observation, 0);
	if ((reply->status == LOCKD_DENIED || (reply->status == LOCKD_LIMIT && !observation->accepted)) &&
	    refuse(client, observation, reply))
		return true;
	retry_us = reply->status == LOCKD_DENIED || reply->status == LOCKD_LIMIT ? DENIED_US : RETRY_US;
	if (reply->status == LOCKD_NOT_LEADER || reply->status == LOCKD_LEADER_CHANGED)
		lockd__leader_refused(observation->group, connection, reply);
	else
		retry_at(client, observation, lockd__clock_us() + retry_us + lockd__client_jitter_us(client, retry_us));
	lockd__client_kick(client);
	return true;
}

/* ---- Events ----------------------------------------------------------------------------------------------------- */

static char *put_text(char **at, const ProtobufCBinaryData *text) {
	char *copy = *at;

	if (text && text->len)
		memcpy(copy, text->data, text->len);
	copy[text ? text->len : 0] = '\0';
	*at += (text ? text->len : 0) + 1;
	return copy;
}

static struct lockd__event *event_new(const Client__Event *event) {
	const Client__Session *holder = event->holder;
	size_t bytes = event->value.len + (holder ? holder->owner.len + holder->host.len : 0) + 3;
	struct lockd__event *copy = malloc(sizeof *copy + bytes);
	char *at;

	if (!copy)
		return NULL;
	at = copy->text;
	copy->refused = LOCKD_OK;
	copy->event = (struct lockd_event){
		.kind = (enum lockd_event_kind)event->kind,
		.revision = event->revision,
		.token = event->token,
		.value = put_text(&at, &event->value),
		.owner = put_text(&at, holder ? &holder->owner : NULL),
		.host = put_text(&at, holder ? &holder->host : NULL),
		.pid = holder ? holder->pid : 0,
	};
	return copy;
}

_Static_assert((int)LOCKD_EVENT_LEADER == (int)CLIENT__EVENT__KIND__LEADER, "event kinds are those of the wire");
_Static_assert((int)LOCKD_EVENT_VACANT == (int)CLIENT__EVENT__KIND__VACANT, "event kinds are those of the wire");
_Static_assert((int)LOCKD_EVENT_GAP == (int)CLIENT__EVENT__KIND__GAP, "event kinds are those of the wire");

/* A subscription that was taken up again may repeat what came before. Behind a gap the state of affairs comes with the
 * revision of its own change, which may lie below the gap's. */
static bool is_repeated(const struct lockd_observation *observation, const Client__Event *event) {
	return observation->begun && !observation->after_gap && event->revision <= observation->after;
}

/* false: there is no room for it, and the subscription has ended. */
static bool keep(struct lockd_client *client, struct lockd_observation *observation, const Client__Event *event) {
	struct lockd__event *copy = observation->n_events < LOCKD__EVENTS_MAX ? event_new(event) : NULL;
	char *value = copy ? strdup(copy->event.value) : NULL;

	if (!value) {
		free(copy);
		unsubscribe(client, observation);
		retry_at(client, observation, lockd__clock_us() + RETRY_US);
		return false;
	}
	observation->begun = true;
	observation->after_gap = event->kind == CLIENT__EVENT__KIND__GAP;
	observation->token = event->token;
	free(observation->value);
	observation->value = value;
	push(client, observation, copy);
	return true;
}

/* Whether the event reports the same holder and value as the previous one. */
static bool is_unchanged(const struct lockd_observation *observation, const Client__Event *event) {
	return event->token > 0 && event->token == observation->token &&
	       strlen(observation->value) == event->value.len &&
	       (event->value.len == 0 || memcmp(observation->value, event->value.data, event->value.len) == 0);
}

void lockd__observe_event(struct lockd_client *client, uint64_t frame_id, const Client__Event *event) {
	struct lockd_observation *observation = find(client, frame_id);
	Client__Event gap = CLIENT__EVENT__INIT;
	bool kept;

	if (!observation || is_repeated(observation, event))
		return;
	gap.kind = CLIENT__EVENT__KIND__GAP;
	gap.revision = event->revision;
	if (!observation->moved)
		kept = keep(client, observation, event);
	else if (is_unchanged(observation, event))
		kept = true;
	else
		kept = keep(client, observation, &gap) && keep(client, observation, event);
	if (!kept)
		return;
	observation->moved = false;
	if (event->revision > observation->after)
		observation->after = event->revision;
}

struct lockd__event *lockd__observe_take(struct lockd_client *client, struct lockd_observation **ret_observation) {
	struct lockd_observation *observation = TAILQ_FIRST(&client->eventful);
	struct lockd__event *event;

	if (!observation)
		return NULL;
	event = STAILQ_FIRST(&observation->events);
	STAILQ_REMOVE_HEAD(&observation->events, link);
	TAILQ_REMOVE(&client->eventful, observation, eventful);
	if (--observation->n_events > 0)
		TAILQ_INSERT_TAIL(&client->eventful, observation, eventful);
	*ret_observation = observation;
	return event;
}

/* ---- Calls ------------------------------------------------------------------------------------------------------ */

static struct lockd_observation *observation_new(struct lockd_client *client, const char *name) {
	struct lockd_observation *observation = calloc(1, sizeof *observation);

	if (!observation)
		return NULL;
	observation->client = client;
	STAILQ_INIT(&observation->events);
	observation->name = strdup(name);
	if (!observation->name) {
		free(observation);
		return NULL;
	}
	return observation;
}

void lockd__observe_free(struct lockd_observation *observation) {
	struct lockd_client *client = observation->client;
	struct lockd__event *event;

	if (observation->n_events > 0)
		TAILQ_REMOVE(&client->eventful, observation, eventful);
	while ((event = STAILQ_FIRST(&observation->events))) {
		STAILQ_REMOVE_HEAD(&observation->events, link);
		free(event);
	}
	unindex(client, observation);
	TAILQ_REMOVE(&client->observations, observation, link);
	free(observation->value);
	free(observation->name);
	free(observation);
}

enum lockd_status lockd_observe_with(struct lockd_client *client, const struct lockd_observer *observer,
				     struct lockd_observation **ret) {
	bool begins = LOCKD__IS_SUPPORTED(observer, offsetof(struct lockd_observer, user) + sizeof observer->user);
	const char *election = begins ? observer->election : NULL;
	struct lockd_observation *observation;
	size_t n = election ? strlen(election) : 0;
	enum lockd_status status;

	if (!client || n == 0 || n > LIMIT_NAME_BYTES_MAX || !text_is_valid(election, n) || !observer->on_event || !ret)
		return LOCKD_MISUSE;
	status = lockd__client_enter(client);
	if (status != LOCKD_OK)
		return status;
	observation = observation_new(client, election);
	if (observation) {
		observation->on_event = observer->on_event;
		observation->on_refused = observer->on_refused;
		observation->user = observer->user;
		observation->after = observer->after_revision;
		observation->begun = observer->after_revision > 0;
		observation->order = client->next_order++;
		observation->group = client->groups;
		reindex(client, observation);
		place(client, observation);
		TAILQ_INSERT_TAIL(&client->observations, observation, link);
		*ret = observation;
		lockd__client_kick(client);
	}
	lockd__client_leave(client);
	return observation ? LOCKD_OK : LOCKD_NO_MEMORY;
}

enum lockd_status lockd_observe(struct lockd_client *client, const char *election, uint64_t after_revision,
				lockd_event_fn *on_event, void *user, struct lockd_observation **ret) {
	const struct lockd_observer observer = {.size = sizeof observer,
						.election = election,
						.after_revision = after_revision,
						.on_event = on_event,
						.user = user};

	return lockd_observe_with(client, &observer, ret);
}

void lockd_observe_stop(struct lockd_observation *observation) {
	struct lockd_client *client = observation ? observation->client : NULL;

	if (!observation || lockd__client_enter(client) != LOCKD_OK)
		return;
	client->handle.callers++;
	unsubscribe(client, observation);
	retry_at(client, observation, LOCKD__NEVER); /* prevents a new subscription during the wait */
	while (client->running == observation && !lockd__client_is_caller(client))
		lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
	lockd__observe_free(observation);
	lockd__client_leave_blocking(client);
}
