/* SPDX-License-Identifier: Apache-2.0 */
/* Polls the status of all nodes from a background thread, so that the load on the cluster does not depend on the number
 * of HTTP clients. It also records leader changes, which the nodes do not. */
#ifndef GATEWAYS_HTTP_CACHE_NODE_POLLER_H
#define GATEWAYS_HTTP_CACHE_NODE_POLLER_H

#include <jansson.h>
#include <lockd/lockd.h>

struct user;

/* Polls with the user's client handle, and takes the reference. It can also fill member_table.h. Returns false if
 * the thread cannot be started. */
bool node_poller_start(struct user *user, bool updates_members);
/* Continues with this user, and takes the reference. Forgets the leader changes if the cluster was replaced. */
void node_poller_use(struct user *user);
void node_poller_stop(void);

/* Waits until the first poll has ended, which takes up to 2 seconds if nodes are silent. */
void node_poller_await_result(void);
/* Returns the latest result, waiting for the first poll if necessary. The poller runs four times per second while this
 * is being called, and once per second otherwise. An anonymous `reader` does not get a result that was obtained with a
 * user's certificate. While a client's certificate is about to expire, the warnings come from user_warnings.h. */
json_t *node_poller_nodes(const struct user *reader);
/* Returns the observed leader changes of the Raft group that stores lock `name` (NULL: group 1), newest first. */
json_t *node_poller_terms(const char *name);
/* Returns the node that led the group of lock `name` at the last poll, or 0 if there was no leader. */
uint32_t node_poller_leader(const char *name);
/* Returns the time left of the group's waiting period after a recovery, or 0. Does not wait for a poll. */
uint32_t node_poller_waiting_period_ms(uint32_t group);
/* Returns whether the polls have found no leader for `ms` in the group of lock `name`, or in some group if `name` is
 * NULL. Does not wait for a poll. */
bool node_poller_is_leaderless(const char *name, int64_t ms);
/* Returns why the last poll has found no leader for the group of lock `name`, or NULL if it has found one. */
const char *node_poller_outage(const char *name);
/* Returns whether a recent poll has reached a majority of the voters, or a leader that does. Does not wait for a
 * poll, but selects the same polling rate as node_poller_nodes(). */
bool node_poller_reaches_cluster(void);

#endif
