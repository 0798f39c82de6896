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
/* The last reply, or NULL if none arrived. */
extern Client__Reply *reply;

void two_groups_begin(void);
/* Until they restart, the nodes support only that state machine version. 0: the latest. */
void two_groups_begin_at(uint32_t version);
void two_groups_end(void);
/* Restarts the nodes one at a time. */
void two_groups_restart(void);

/* Both functions wait for a leader if the group has none. */
uint32_t leader_of(uint32_t group);
const struct state *state_of(uint32_t group);
/* Returns one of two lock names (`lock` is 0 or 1) in a slot that initially belongs to `group`. */
const char *name_in(uint32_t group, int lock);
uint32_t group_of(const char *name);

/* These functions return the status of the reply, or -1 if no reply arrives without advancing the clock. poll_reply()
 * checks again for the reply to the last request. */
int send_request(uint32_t group, Client__Request *request);
int send_in_session(struct test_session *session, Client__Request *request);
int poll_reply(void);
int open_session(uint32_t group, uint32_t ttl_ms, uint64_t parent, struct test_session *ret);
/* Acquires one or two locks. `second` may be NULL. */
int acquire(struct test_session *session, const char *first, const char *second, Command__Take options);
int release(struct test_session *session, uint64_t target, uint32_t cooldown_ms);
int admin_operation(uint32_t group, Command__Order__Kind kind, const char *name, uint64_t session);
int set_rule(uint32_t group, const char *prefix, Record__Rule values);

/* Sends a keep-alive, and returns the session's status in the reply. */
uint32_t renew_session(struct test_session *session);
/* Enables session handover with the secret "s". */
void enable_handover(struct test_session *session, uint32_t linger_ms);
void detach(struct test_session *session);
/* Moves the lock's slot to the other group. */
void move(const char *name);
/* All fields are 0 if the lock is free. */
struct state_lock lock_of(const char *name);
/* Counts the log lines of all nodes that match the shell pattern. */
void expect_lines(int expected, const char *pattern);

#endif
