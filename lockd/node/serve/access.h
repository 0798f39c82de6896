/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the access rules to a connection's principal: hides the names that it may not see, and restricts a session to
 * its owner. Without rules, only first_admin and local_admin restrict clients. */
#ifndef LOCKD_NODE_SERVE_ACCESS_H
#define LOCKD_NODE_SERVE_ACCESS_H

#include "api/client.pb-c.h"
#include "api/command.pb-c.h"
#include "lockd/node/node.h"
#include "lockd/state/state.h"

struct client;
struct replica;

/* After a restart, the state has the rules of the checkpoint until the node learns how much of its log is committed. */
bool access_rules_are_outdated(const struct replica *replica);

/* Returns the connection's principal. A closed connection is anonymous. */
struct state_text access_principal(const struct replica *replica, node_connection connection);
bool access_may_see(const struct replica *replica, node_connection connection, ProtobufCBinaryData name);
/* Whether the client may manage members, backups and the sessions of other principals. */
bool access_may_administer(const struct replica *replica, node_connection connection);
/* See first-admin in lockd.conf(5). While there is no rule, the clients of other principals must wait. */
bool access_awaits_rules(const struct replica *replica, node_connection connection);
/* An anonymous session is open to every client that knows its ID, as all sessions are when there are no rules. */
bool access_owns(const struct replica *replica, node_connection connection, state_session_id session);

/* Checks a command before it is proposed. Returns LOCKD_OK, or the status with which it is rejected. */
int access_check_command(struct replica *replica, const struct client *client, const Command__Command *command,
			 const char **ret_limit);
/* Like access_check_command(), for reads and other requests that the state machine does not check. It uses the rules in
 * force at the time of the reply. */
int access_check_read(const struct replica *replica, node_connection connection, const Client__Request *request);
/* Logs and refuses a request that has failed its check. If the group has yet to copy newer rules from group 1, the client
 * is told to repeat the request instead. */
void access_deny(struct replica *replica, node_connection connection, uint64_t id, const Client__Request *request);

/* Reply to the Rules and Access requests. */
struct query;
void access_list_rules(struct replica *replica, const struct query *query, const Client__Rules *rules);
void access_decide(struct replica *replica, const struct query *query, const Client__Request *request);

#endif
