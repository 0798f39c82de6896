/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/reply_fields.h"

#include "lockd/node/base/client.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

#include <lockd/status.h>
#include <stdio.h>

ProtobufCBinaryData read_text(struct state_text text) {
	return (ProtobufCBinaryData){.len = text.n, .data = (uint8_t *)text.bytes};
}

Record__Terms *read_fill_terms(const struct state_terms *terms, Record__Terms *ret) {
	if (terms->of == 0 && terms->delay_ms == 0 && terms->hold_ms == 0 && !terms->keep && !terms->recalled)
		return NULL;
	record__terms__init(ret);
	ret->permits = terms->permits;
	ret->of = terms->of;
	ret->delay_ms = terms->delay_ms;
	ret->hold_ms = terms->hold_ms;
	ret->keep = terms->keep;
	ret->used = terms->used;
	ret->recalled = terms->recalled;
	ret->seized = terms->seized;
	ret->staged = terms->staged;
	return ret;
}

Record__Rule *reply_fill_rule(const struct state_rule *from, Record__Rule *ret) {
	record__rule__init(ret);
	ret->prefix = read_text(from->prefix);
	ret->principal = read_text(from->principal);
	ret->rights = from->rights;
	ret->sessions = from->sessions;
	ret->locks = from->locks;
	ret->waiters = from->waiters;
	ret->hold_ms = from->hold_ms;
	return ret;
}

void reply_denied(struct node *node, node_connection connection, uint64_t id) {
	const struct client *client = client_find(node, connection);
	struct replica *first = node->replicas[0];
	const char *principal = client ? client->principal : NULL;
	char text[160 + 2 * LIMIT_PRINCIPAL_BYTES_MAX];
	int n = snprintf(text, sizeof text, "the client is identified as %s", principal ? principal : "anybody");
	struct node_bytes admin = {0};

	/* Version 1 lasts until the first change of the rules. An anonymous client learns no user's name. */
	if (principal && state_get_group(first->state)->rules_version == 1)
		admin = configuration_get_first_admin(node, replica_get_founding(first));
	if (admin.n > 0)
		(void)snprintf(text + n, sizeof text - (size_t)n,
			       "; ask %.*s, the cluster's first-admin, to run 'lockctl rule set'", (int)admin.n,
			       (const char *)admin.bytes);
	else if (!state_has_rules(first->state) && *node->config.local_admin)
		(void)snprintf(text + n, sizeof text - (size_t)n,
			       "; only root may administer this node, on its Unix socket: use sudo, without endpoints");
	client_reply_status(node, connection, id, LOCKD_DENIED, text);
}
