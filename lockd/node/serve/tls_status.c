/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/tls_status.h"

#include "lockd/node/replica.h"
#include "lockd/node/serve/client_expiry.h"

#include <string.h>

enum { ADDRESSES_MAX = 8 }; /* a sample is enough to identify the clients */

static ProtobufCBinaryData text_of(const char *text) {
	return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
}

static void fill_expiring(struct node *node, const struct client_expiry *clients, Client__TlsFiles *ret) {
	Client__ExpiringClient *rows = turn_alloc(&node->turn, CLIENT_EXPIRY_PRINCIPALS_MAX * sizeof *rows);

	ret->expiring = turn_alloc(&node->turn, CLIENT_EXPIRY_PRINCIPALS_MAX * sizeof(Client__ExpiringClient *));
	for (size_t i = 0; i < clients->n_expiring; i++) {
		client__expiring_client__init(&rows[i]);
		rows[i].principal = text_of(clients->first[i].principal);
		rows[i].address = text_of(clients->first[i].address);
		rows[i].end = (uint64_t)clients->first[i].end;
		ret->expiring[ret->n_expiring++] = &rows[i];
	}
}

static void fill_replacement(const struct node *node, bool names_clients, Client__TlsFiles *ret) {
	const uint64_t replaced_ca = node->cover.files->replaced_ca;

	ret->trusts_old_ca = replaced_ca != 0;
	for (const struct client *client = node->clients; replaced_ca && client; client = client->hh.next) {
		if (client->certificate_issuer != replaced_ca || !client->principal)
			continue;
		ret->old_ca_connections++;
		if (names_clients) {
			ret->old_ca_client = text_of(client->principal);
			ret->old_ca_address = text_of(client->address ? client->address : "");
		}
	}
}

static Client__TlsFiles *describe_files(struct node *node, bool names_clients) {
	const struct node_tls_files *from = node->cover.files;
	struct client_expiry *clients = turn_alloc(&node->turn, sizeof *clients);
	Client__TlsFiles *files = turn_alloc(&node->turn, sizeof *files);

	client__tls_files__init(files);
	files->now = (uint64_t)from->now;
	files->certificate_end = (uint64_t)from->certificate_end;
	files->ca_end = (uint64_t)from->ca_end;
	files->certificate_warning = (uint64_t)from->certificate_warning;
	files->ca_warning = (uint64_t)from->ca_warning;
	files->revoked = from->revoked;
	files->reload_failed = from->reload_failed;
	files->missing_revocations = from->missing_revocations;
	files->trusted_cas = from->trusted_cas;
	files->issuer = from->issuer;
	fill_replacement(node, names_clients, files);

	client_expiry_collect(node, from->now, clients);
	files->expiring_connections = clients->expiring_connections;
	files->client_end = clients->n > 0 ? (uint64_t)clients->first[0].end : 0;
	if (names_clients)
		fill_expiring(node, clients, files);
	return files;
}

void cover_fill(struct node *node, bool names_clients, Client__NodeStatus *ret) {
	Client__Cover *cover = turn_alloc(&node->turn, sizeof *cover);
	const struct client *client, *next;

	if (!node->cover.tls)
		return;
	client__cover__init(cover);
	cover->tls = text_of(node->cover.tls);
	cover->open = node->cover.open;
	cover->backup_failed = node->cover.backup_failed;
	cover->long_iteration_ms = node->cover.long_iteration_ms;
	if (cover->long_iteration_ms > 0)
		cover->long_iteration_work = text_of(node->cover.long_iteration_work);
	if (node->cover.ignored_settings)
		cover->ignored_settings = text_of(node->cover.ignored_settings);
	cover->plain_nodes = node->cover.plain_nodes;
	cover->plain_addresses = turn_alloc(&node->turn, ADDRESSES_MAX * sizeof *cover->plain_addresses);
	HASH_ITER (hh, node->clients, client, next) {
		if (!client->plain || !client->greeted)
			continue;
		if (cover->n_plain_addresses < ADDRESSES_MAX)
			cover->plain_addresses[cover->n_plain_addresses++] = text_of(client->address);
		cover->plain_clients++;
	}
	if (node->cover.files)
		cover->files = describe_files(node, names_clients);
	ret->cover = cover;
}
