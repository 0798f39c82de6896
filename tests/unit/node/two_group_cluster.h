/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster of three nodes and two groups, with a client that sends each request to the leader of its group. */
#ifndef TESTS_UNIT_NODE_TWO_GROUP_CLUSTER_H
#define TESTS_UNIT_NODE_TWO_GROUP_CLUSTER_H

#include "cluster.h"

enum { SECOND = 1000 * CLUSTER_MS };

struct test_session {
	uint32_t group;
	uint64_t id, sequence;
	uint8_t nonce[LIMIT_NONCE_BYTES];
};

extern struct cluster cluster;
/* The last reply, or NULL if none came. */
extern Client__Reply *reply;

/* `version` is the highest state machine version that the nodes support; 0: the current one. */
void two_groups_begin(uint32_t version);
void two_groups_end(void);
/* Restarts the nodes one at a time with the current version. */
void two_groups_upgrade(void);

/* Both wait for a leader if the group has none. */
uint32_t leader_of(uint32_t group);
const struct state *state_of(uint32_t group);
/* The name of lock 0 or 1 of a slot that is initially in `group`. */
const char *name_in(uint32_t group, int lock);
uint32_t group_of(const char *name);

/* These return the status, or -1 if no reply comes without time passing. poll_reply() looks for it again. */
int ask(uint32_t group, Client__Request *request);
int ask_in(struct test_session *session, Client__Request *request);
int poll_reply(void);
int open_session(uint32_t group, uint32_t ttl_ms, uint64_t parent, struct test_session *ret);
/* `second` may be NULL. */
int take(struct test_session *session, const char *first, const char *second, Command__Take options);
int give(struct test_session *session, uint64_t target, uint32_t cooldown_ms);
int order(uint32_t group, Command__Order__Kind kind, const char *name, uint64_t session);
int set_rule(uint32_t group, const char *prefix, Record__Rule values);

/* The secret is "s". */
void entrust(struct test_session *session, uint32_t linger_ms);
void detach(struct test_session *session);
/* Moves the lock's slot to the other group. */
void move(const char *name);
/* All fields are 0 if the lock is free. */
struct state_lock lock_of(const char *name);

#endif
