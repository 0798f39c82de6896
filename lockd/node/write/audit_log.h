/* SPDX-License-Identifier: Apache-2.0 */
/* Audit records for changes to members, groups and access rules, and for admin operations on locks. The leader logs one
 * line for each operation that takes effect: principal, address, operation and revision. The principal and address come
 * from the transport (NODE_CLIENT_MET), never from the request. */
#ifndef LOCKD_NODE_WRITE_AUDIT_LOG_H
#define LOCKD_NODE_WRITE_AUDIT_LOG_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"
#include "lockd/state/state.h"

struct client;
struct replica;

/* Fits into one log line. It has room for a lock name and a holder in which every byte is escaped. */
enum { AUDIT_LOG_BYTES_MAX = 3584 };

struct deed {
	char text[AUDIT_LOG_BYTES_MAX];
	size_t n;
};

/* Appends to the record, and truncates what does not fit. */
void audit_log_add(struct deed *record, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Quotes the text. Omits it if it is empty or does not fit. */
void audit_log_add_field(struct deed *record, const char *key, struct state_text text);
void audit_log_add_holder(const struct replica *replica, struct deed *record, const struct state_session *session);

/* Logs an authorized request that writes no log entry, before its result is known. */
void audit_log_action(struct replica *replica, const struct client *client, const char *action);
/* Formats the audit record of a request that writes one. */
void deed_write(const struct replica *replica, const struct client *client, const Client__Request *request,
		struct deed *ret);
/* Logs the record if the operation took effect at `revision`, or may have (LEADER_CHANGED). */
void deed_tell(struct replica *replica, struct node_bytes text, state_revision revision, int status);

struct state_rule;
/* Logs a rule that is added to or removed from the group because it differed from group 1. */
void audit_log_reconciled_rule(struct replica *replica, const char *action, const struct state_rule *rule);

#endif
