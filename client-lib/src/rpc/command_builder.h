/* SPDX-License-Identifier: Apache-2.0 */
/* Builds requests whose body is logged unchanged (api/proto/command.proto). Each request owns one block with all its
 * data. */
#ifndef CLIENT_LIB_RPC_COMMAND_BUILDER_H
#define CLIENT_LIB_RPC_COMMAND_BUILDER_H

#include "api/client.pb-c.h"

#include <lockd/hold.h>

struct lockd_order;
struct lockd_rule;

/* The body of a client.Request and its oneof case. If `body` is NULL, the request's kind determines the body. */
struct lockd__command {
	Client__Request__BodyCase body_case;
	ProtobufCMessage *body;
};

/* All functions return a command with a NULL body if out of memory. `names` must be sorted. */
struct lockd__command lockd__command_take(const struct lockd_with *with, const char *const *names);
struct lockd__command lockd__command_release_hold(uint64_t target, uint32_t rest_ms);
struct lockd__command lockd__command_downgrade(uint64_t target);
struct lockd__command lockd__command_draw(uint64_t target);
struct lockd__command lockd__command_use(uint64_t target);
struct lockd__command lockd__command_set_value(const char *name, uint64_t token, uint64_t target, const char *value);
struct lockd__command lockd__command_entrust(const char *secret, uint32_t linger_ms);
struct lockd__command lockd__command_entrust_copy(const struct lockd__command *entrust);
struct lockd__command lockd__command_confirm(void); /* ends the provisional state of a successor */
/* `session` is the value for Order.session. */
struct lockd__command lockd__command_order(const struct lockd_order *order, uint64_t session);
/* A read-only request. */
struct lockd__command lockd__command_history(const char *name, uint32_t limit);
/* Requests that change, list and evaluate access rules. `after` is the last rule of the previous page, or NULL. */
struct lockd__command lockd__command_set_rule(const struct lockd_rule *rule, bool remove);
struct lockd__command lockd__command_rules(const struct lockd_rule *after);
struct lockd__command lockd__command_access(const char *principal, const char *name);
/* Requests to the shard controller. lockd__command_groups() is read-only. */
struct lockd__command lockd__command_arrange(Client__Arrange__Kind kind, uint32_t group, const uint32_t *slots,
					     size_t n);
struct lockd__command lockd__command_recover(uint32_t group, bool resume);
struct lockd__command lockd__command_groups(void);
/* The command's `open` field is filled in when it is sent. */
struct lockd__command lockd__command_inherit(const Command__Inherit *target, const char *secret);

#endif
