/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster with health reports, in which a spare replaces a voter after DELAY. */
#ifndef TESTS_UNIT_NODE_HARNESS_SPARE_CLUSTER_H
#define TESTS_UNIT_NODE_HARNESS_SPARE_CLUSTER_H

#include "tests/unit/node/harness/cluster.h"

enum { SECOND = 1000 * CLUSTER_MS, DELAY = 10 * SECOND };

struct fixture {
	struct cluster cluster;
	uint64_t id;    /* of the last request */
	char text[400]; /* of its reply */
};

/* Node 1 leads, and the nodes after the voters are plain learners. */
void begin(struct fixture *f, uint32_t voters, uint32_t n);
/* The same with several groups, whose leaders may be any voters. */
void begin_groups(struct fixture *f, uint32_t voters, uint32_t n, uint32_t groups);

/* Returns a new connection, and sets f->id for its request. */
node_connection connect_to_leader(struct fixture *f);
/* These return the status of the reply. A negative priority is not set. */
int await_reply(struct fixture *f, node_connection connection);
int change(struct fixture *f, Client__MemberChange__Kind kind, uint32_t node, int priority);
int mark(struct fixture *f, uint32_t node);
int set_copies(struct fixture *f, uint32_t copies);

void transfer(struct fixture *f, uint32_t node);
void break_link(struct fixture *f, uint32_t a, uint32_t b);

/* One letter for each member in the order of joining: voter, learner, spare or replaced voter. */
void assert_roles(struct fixture *f, const char *expected);
/* Returns the number of replaced voters that the node has counted. */
uint64_t count_on(struct fixture *f, uint32_t node);

#endif
