/* SPDX-License-Identifier: Apache-2.0 */
/* The health reports in a result of lockd_nodes(). */
#ifndef CLIENT_LIB_READ_QUORUM_H
#define CLIENT_LIB_READ_QUORUM_H

#include "api/client.pb-c.h"
#include "api/quorum.h"
#include "client-lib/src/base/pool.h"

#include <lockd/lockd.h>

struct lockd__node_health {
	struct lockd__led_group {
		uint32_t group;
		struct quorum quorum;
	} *groups;
	size_t n_groups;
};

void lockd__node_health_fill(struct lockd__pool *pool, const Client__NodeStatus *status,
			     struct lockd__node_health *ret);
/* `row` must exist. */
const struct lockd__node_health *lockd__node_health_of(const struct lockd_node_list *list, size_t row);

#endif
