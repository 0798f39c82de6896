/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/status/tls_status.h"

#include "cli/output/document.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static struct lockd_protection protection_of(const struct lockd_node_list *list, size_t i) {
	struct lockd_protection protection = {.size = sizeof protection, .tls = "", .plain = ""};

	(void)lockd_node_protection(list, i, &protection);
	return protection;
}

bool cover_is_plain(const struct lockd_node_list *list) {
	for (size_t i = 0; i < list->n; i++) {
		struct lockd_protection protection = protection_of(list, i);

		if (protection.open || (*protection.tls && strcmp(protection.tls, "off") != 0))
			return false;
	}
	return true;
}

void cover_put(struct table *table, const struct lockd_node_list *list, size_t i) {
	struct lockd_protection protection = protection_of(list, i);
	uint32_t nodes = protection.plain_nodes, clients = protection.plain_clients;
	char text[512];

	if (strcmp(protection.tls, "off") == 0)
		(void)snprintf(text, sizeof text, "off%s", protection.open ? ": open to unauthenticated clients" : "");
	else if (nodes + clients == 0)
		(void)snprintf(text, sizeof text, "%s", protection.tls);
	else
		(void)snprintf(text, sizeof text,
			       "%s; connected without TLS: %" PRIu32 " node%s, %" PRIu32 " client%s%s%s",
			       protection.tls, nodes, nodes == 1 ? "" : "s", clients, clients == 1 ? "" : "s",
			       clients ? ": " : "", protection.plain);
	table_put_text(table, *protection.tls ? text : NULL);
}

json_t *cover_document(const struct lockd_node_list *list, size_t i) {
	struct lockd_protection protection = protection_of(list, i);

	return json_pack("{s:o, s:b, s:I, s:I}", "tls", document_text(protection.tls), "open", protection.open,
			 "plain_nodes", (json_int_t)protection.plain_nodes, "plain_clients",
			 (json_int_t)protection.plain_clients);
}
