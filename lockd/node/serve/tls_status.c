/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/tls_status.h"

#include "api/wire.h"
#include "lockd/node/replica.h"

#include <stdio.h>
#include <string.h>

enum { WORK_PER_CLIENT = 10, VALID_US = 1000 * 1000 };

static void fill_expiring(struct node *node, const struct client_expiry *clients, Client__TlsFiles *ret) {
	Client__ExpiringClient *rows = turn_alloc(&node->turn, CLIENT_EXPIRY_PRINCIPALS_MAX * sizeof *rows);

	ret->expiring = turn_alloc(&node->turn, CLIENT_EXPIRY_PRINCIPALS_MAX * sizeof(Client__ExpiringClient *));
	for (size_t i = 0; i < clients->n_expiring; i++) {
		client__expiring_client__init(&rows[i]);
		rows[i].principal = wire_text(clients->first[i].principal);
		rows[i].address = wire_text(clients->first[i].address);
		rows[i].end = (uint64_t)clients->first[i].end;
		ret->expiring[ret->n_expiring++] = &rows[i];
	}
}

/* All clients may ask for the status at once, so they share the result. Otherwise the work would be quadratic. */
static void examine_clients(struct node *node) {
	const struct node_tls_files *files = node->cover.files;
	const uint64_t replaced_ca = files ? files->replaced_ca : 0;
	struct cover_clients *found = &node->cover_clients;

	*found = (struct cover_clients){.valid_until = client_load_spread_ms(node) ? node->clocks.mono + VALID_US : 0};
	node->reads.examined += WORK_PER_CLIENT * HASH_COUNT(node->clients);
	for (const struct client *client = node->clients; client; client = client->hh.next) {
		const char *address = client->address ? client->address : "";

		if (client->plain && client->greeted && found->n_plain++ < COVER_ADDRESSES_MAX)
			(void)snprintf(found->plain[found->n_plain - 1], sizeof *found->plain, "%s", address);
		if (replaced_ca && client->certificate_issuer == replaced_ca && client->principal &&
		    found->n_old_ca++ == 0) {
			(void)snprintf(found->old_ca.principal, sizeof found->old_ca.principal, "%s",
				       client->principal);
			(void)snprintf(found->old_ca.address, sizeof found->old_ca.address, "%s", address);
		}
	}
	if (files)
		client_expiry_collect(node, files->now, &found->expiry);
}

static void fill_replacement(const struct node *node, bool names_clients, Client__TlsFiles *ret) {
	ret->trusts_old_ca = node->cover.files->replaced_ca != 0;
	ret->old_ca_connections = node->cover_clients.n_old_ca;
	if (names_clients) {
		ret->old_ca_client = wire_text(node->cover_clients.old_ca.principal);
		ret->old_ca_address = wire_text(node->cover_clients.old_ca.address);
	}
}

static Client__TlsFiles *describe_files(struct node *node, bool names_clients) {
	const struct node_tls_files *from = node->cover.files;
	const struct client_expiry *clients = &node->cover_clients.expiry;
	Client__TlsFiles *files = turn_alloc(&node->turn, sizeof *files);

	client__tls_files__init(files);
	files->now = (uint64_t)from->now;
	files->certificate_end = (uint64_t)from->certificate_end;
	files->ca_end = (uint64_t)from->ca_end;
	files->certificate_warning = (uint64_t)from->certificate_warning;
	files->ca_warning = (uint64_t)from->ca_warning;
	files->revoked = from->revoked;
	files->reload_failed = from->reload_failed;
	files->ca_mismatch = from->ca_mismatch;
	files->missing_revocations = from->missing_revocations;
	files->trusted_cas = from->trusted_cas;
	files->issuer = from->issuer;
	fill_replacement(node, names_clients, files);

	files->expiring_connections = clients->expiring_connections;
	files->client_end = clients->n > 0 ? (uint64_t)clients->first[0].end : 0;
	if (names_clients)
		fill_expiring(node, clients, files);
	return files;
}

void cover_fill(struct node *node, bool names_clients, Client__NodeStatus *ret) {
	Client__Cover *cover = turn_alloc(&node->turn, sizeof *cover);
	const struct cover_clients *clients = &node->cover_clients;

	if (!node->cover.tls)
		return;
	if (clients->valid_until <= node->clocks.mono)
		examine_clients(node);
	client__cover__init(cover);
	cover->tls = wire_text(node->cover.tls);
	cover->open = node->cover.open;
	cover->join_only = node->config.join_only && node_is_blank(node);
	cover->backup_failed = node->cover.backup_failed;
	cover->long_iteration_ms = node->cover.long_iteration_ms;
	if (cover->long_iteration_ms > 0)
		cover->long_iteration_work = wire_text(node->cover.long_iteration_work);
	cover->ignored_settings = wire_text(node->cover.ignored_settings);
	cover->plain_nodes = node->cover.plain_nodes;
	cover->plain_clients = clients->n_plain;
	cover->plain_addresses = turn_alloc(&node->turn, COVER_ADDRESSES_MAX * sizeof *cover->plain_addresses);
	for (uint32_t i = 0; i < clients->n_plain && i < COVER_ADDRESSES_MAX; i++)
		cover->plain_addresses[cover->n_plain_addresses++] = wire_text(clients->plain[i]);
	if (node->cover.files)
		cover->files = describe_files(node, names_clients);
	ret->cover = cover;
}
