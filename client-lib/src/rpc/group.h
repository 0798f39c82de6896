/* SPDX-License-Identifier: Apache-2.0 */
/* The client's view of a Raft group: its leader, the requests that wait for the leader, and the latest log position
 * seen. Each lock belongs to the group that owns its slot. A group without a leader does not block the other groups. */
#ifndef CLIENT_LIB_RPC_GROUP_H
#define CLIENT_LIB_RPC_GROUP_H

#include "client-lib/src/rpc/leader.h"
#include "client-lib/src/rpc/request.h"

#include "api/client.pb-c.h"

#include <lockd/groups.h>
#include <stdint.h>

struct lockd_client;

enum { LOCKD__GROUP_MEMBERS = 1 }; /* group 1, which stores the membership and serves requests that name no lock */

/* The slot of a request that concerns no lock, or locks in several slots. */
enum { LOCKD__NO_SLOT = LIMIT_SLOTS };

/* The slot map, according to the latest information from any node. */
struct lockd__map {
	uint32_t dealt;              /* number of groups among which the slots were divided at bootstrap */
	uint64_t changes;            /* counts the updates: slot moves and added groups */
	bool changing;               /* requests are being reassigned, and none may be sent */
	uint32_t stays[LIMIT_SLOTS]; /* slot generations; 0: the slot has never moved */
	uint8_t groups[LIMIT_SLOTS]; /* the slot's group, if it has moved */
};

struct lockd__group {
	struct lockd_client *client;
	uint32_t number;
	struct lockd__leader leader;
	struct lockd__waiting waiting;
	unsigned sent;       /* requests in flight; they are stored in client->sent */
	unsigned patient;    /* requests, sent or not, whose reply may take minutes */
	unsigned prompt;     /* requests in flight that wait only for the leader, not for a lock */
	unsigned prompt_max; /* limit on `prompt` after the leader has replied BUSY; UINT_MAX: none */
	unsigned answers;    /* replies since prompt_max last changed */
	unsigned observed;   /* observations of the group's locks */
	uint64_t seen;       /* highest revision in any reply */
	int64_t served_us;   /* when a request of a session last got its result */

	int64_t limited_until_us; /* when prompt_max returns to UINT_MAX */
};

/* All functions except the first require the client's mutex. */

void lockd__groups_init(struct lockd_client *client);

/* Updates the number of groups and the slot map from a node's report, and reassigns sessions, requests and observations
 * accordingly. */
void lockd__groups_learn(struct lockd_client *client, const Client__HelloReply *reply);

/* Resets the groups and the slot map when the client switches to another cluster. */
void lockd__groups_forget(struct lockd_client *client);
/* Waits until a node has reported the number of groups, or until the deadline. */
void lockd__groups_await(struct lockd_client *client, int64_t deadline_us);

/* Returns group 1 if `number` is 0 or unknown. */
struct lockd__group *lockd__group_find(struct lockd_client *client, uint32_t number);

struct lockd__group *lockd__group_of_slot(struct lockd_client *client, uint32_t slot);

/* Returns the highest generation among the group's slots. A listing of the group is complete only after the group has
 * imported that generation. */
uint32_t lockd__slot_generation(const struct lockd__group *group);
/* Returns the value for Request.group: 0 for group 1. */
uint32_t lockd__group_on_wire(const struct lockd__group *group);

#endif
