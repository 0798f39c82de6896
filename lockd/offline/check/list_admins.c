/* SPDX-License-Identifier: Apache-2.0 */
#include "list_admins.h"

#include "lockd/state/state.h"

#include <stdlib.h>

char *administrators_list(const struct node *node) {
	const struct state *state = node_state(node, NODE_GROUP_MEMBERS);
	const char *separator = "";
	struct state_rule rule;
	char *text = NULL;
	size_t n;
	FILE *stream = state_has_rules(state) ? open_memstream(&text, &n) : NULL;

	if (!stream)
		return NULL;
	for (bool more = state_next_rule(state, NULL, &rule); more && rule.prefix.n == 0;
	     more = state_next_rule(state, &rule, &rule)) {
		if (!(rule.rights & STATE_MAY_ADMINISTER))
			continue;
		fprintf(stream, "%s%.*s", separator, (int)rule.principal.n, (const char *)rule.principal.bytes);
		separator = ", ";
	}
	if (fclose(stream) == 0)
		return text;
	free(text);
	return NULL;
}

void administrators_describe(const struct node *node, FILE *out) {
	char *principals = administrators_list(node);

	if (principals)
		fprintf(out,
			"The access rules stay in force. Adding nodes and changing rules requires a\n"
			"certificate or a local user for an administrator: %s\n",
			principals);
	free(principals);
}
