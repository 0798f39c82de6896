/* SPDX-License-Identifier: Apache-2.0 */
/* Builds requests whose body is logged unchanged (api/proto/command.proto). Each request owns one block with all its
 * data. */
#ifndef CLIENT_LIB_RPC_COMMAND_H
#define CLIENT_LIB_RPC_COMMAND_H

#include "api/client.pb-c.h"

#include <lockd/hold.h>
#include <stdbool.h>

struct lockd_order;
struct lockd_rule;

/* A body of client.Request and its number there. NULL body: the body of the request's own kind. */
struct lockd__command {
	Client__Request__BodyCase body_case;
	ProtobufCMessage *body;
};

/* All return one with a NULL body when out of memory. `names` in their order. */
struct lockd__command lockd__command_take(const struct lockd_with *with, const char *const *names);
struct lockd__command lockd__command_give(uint64_t target, uint32_t rest_ms);
struct lockd__command lockd__command_downgrade(uint64_t target);
struct lockd__command lockd__command_draw(uint64_t target);
struct lockd__command lockd__command_use(uint64_t target);
struct lockd__command lockd__command_entrust(const char *secret, uint32_t linger_ms);
struct lockd__command lockd__command_entrust_copy(const struct lockd__command *entrust);
struct lockd__command lockd__command_confirm(void); /* ends the provisional state of a successor */
struct lockd__command lockd__command_detach(void);
/* `session`: Order.session. */
struct lockd__command lockd__command_order(const struct lockd_order *order, uint64_t session);
/* A read. */
struct lockd__command lockd__command_history(const char *name, uint32_t limit);
/* Rules: a change, and two reads. `after`: the last one of the page before, or NULL. */
struct lockd__command lockd__command_set_rule(const struct lockd_rule *rule, bool remove);
struct lockd__command lockd__command_rules(const struct lockd_rule *after);
struct lockd__command lockd__command_access(const char *principal, const char *name);
/* For the controller: a change, and a read. */
struct lockd__command lockd__command_arrange(Client__Arrange__Kind kind, uint32_t group, const uint32_t *slots,
					     size_t n);
struct lockd__command lockd__command_recover(uint32_t group, bool resume);
struct lockd__command lockd__command_groups(void);
/* Its `open` is filled in when it is sent. */
struct lockd__command lockd__command_inherit(const Command__Inherit *target, const char *secret);

#endif
