/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/tls_warnings.h"
#include "common/views/expiry.h"

#include <inttypes.h>
#include <lockd/admin.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	REPORTS_MAX = 32,
	CLIENTS_MAX = 8, /* a node names no more */
};

struct report {
	const struct lockd_node_info *node;
	struct lockd_protection tls;
};

/* A set of nodes, in the order of their IDs. */
struct reports {
	size_t n;
	const struct report *all[REPORTS_MAX];
};

/* Nodes with the same key share a warning. The key 0 needs none. */
typedef uint64_t key_fn(const struct lockd_protection *tls);
typedef void write_fn(char *text, const struct reports *nodes);

/* ---- Text ------------------------------------------------------------------------------------------------------- */

static void append_nodes(char *text, const struct reports *nodes) {
	warnings_append(text, nodes->n == 1 ? "node " : "nodes ");
	for (size_t i = 0; i < nodes->n; i++)
		warnings_append(text, "%s%" PRIu32, warnings_separator(i, nodes->n), nodes->all[i]->node->node);
}

static void append_address_without_port(char *text, const char *address) {
	const char *port = strrchr(address, ':');

	warnings_append(text, "%.*s", (int)(port ? (size_t)(port - address) : strlen(address)), address);
}

/* The endpoint may be a load balancer or a Unix socket, so the member's own address is preferred. */
static void append_hosts(char *text, const struct reports *nodes) {
	for (size_t i = 0; i < nodes->n; i++) {
		const struct lockd_node_info *node = nodes->all[i]->node;
		const char *address = node->endpoint;

		for (size_t j = 0; j < node->n_peers; j++)
			if (node->peers[j].node == node->node && *node->peers[j].client_address)
				address = node->peers[j].client_address;
		warnings_append(text, "%s", warnings_separator(i, nodes->n));
		append_address_without_port(text, address);
	}
}

/* ---- Nodes ------------------------------------------------------------------------------------------------------ */

/* Returns false unless node i is the first with its key, and that key is not 0. */
static bool find_group(const struct reports *nodes, size_t i, key_fn *key_of, struct reports *ret) {
	const uint64_t key = key_of(&nodes->all[i]->tls);

	ret->n = 0;
	for (size_t j = 0; j < nodes->n; j++)
		if (key_of(&nodes->all[j]->tls) == key)
			ret->all[ret->n++] = nodes->all[j];
	return key != 0 && ret->n > 0 && ret->all[0] == nodes->all[i];
}

static void warn_of_groups(struct warnings *warnings, const struct reports *nodes, key_fn *key_of, write_fn *write) {
	struct reports group;

	for (size_t i = 0; i < nodes->n; i++)
		if (find_group(nodes, i, key_of, &group))
			write(warnings_begin(warnings), &group);
}

static uint64_t revoked_key(const struct lockd_protection *tls) {
	return tls->revoked != 0;
}

static void write_revoked(char *text, const struct reports *nodes) {
	warnings_append(text, "the certificate of ");
	append_nodes(text, nodes);
	warnings_append(text,
			" is revoked; issue and install a new one, or remove the node with 'lockctl cluster remove'");
}

static uint64_t reload_key(const struct lockd_protection *tls) {
	return tls->reload_failed != 0;
}

static void write_reload(char *text, const struct reports *nodes) {
	warnings_append(text, "the changed TLS files of ");
	append_nodes(text, nodes);
	warnings_append(text, " are rejected, and a restart may fail; see the node's log, and correct the files on ");
	append_hosts(text, nodes);
}

static uint64_t mismatch_key(const struct lockd_protection *tls) {
	return tls->ca_mismatch != 0;
}

static void write_mismatch(char *text, const struct reports *nodes) {
	warnings_append(text, "client connections to ");
	append_nodes(text, nodes);
	warnings_append(text, " fail because one side does not trust the other's CA; the node's log has the addresses; "
			      "give your gateways and clients the current CA, and renew their certificates");
}

static uint64_t revocations_key(const struct lockd_protection *tls) {
	return tls->missing_revocations;
}

static void write_revocations(char *text, const struct reports *nodes) {
	const uint32_t n = nodes->all[0]->tls.missing_revocations;

	warnings_append(text, "the CRL of ");
	append_nodes(text, nodes);
	warnings_append(text, " lacks %" PRIu32 " revocation%s, which the node%s anyway; ", n, n == 1 ? "" : "s",
			nodes->n == 1 ? " enforces" : "s enforce");
	warnings_append(text, "install the current files on ");
	append_hosts(text, nodes);
	warnings_append(text,
			" (if they come from an outdated copy of the CA, repeat the revocations there first); or, "
			"if the CA has only dropped expired certificates, set 'share-revocations = no' in "
			"lockd.conf on every node and reload");
}

/* Certificates that were issued together expire some seconds apart, so only the date counts. */
static uint64_t expiry_key(int64_t warning, int64_t end, int64_t now) {
	return expiry_is_near(warning, end, now) ? 2 * (uint64_t)(end / EXPIRY_DAY_S) + 1 + (end <= now) : 0;
}

static uint64_t ca_key(const struct lockd_protection *tls) {
	return expiry_key(tls->ca_warning, tls->ca_end, tls->now);
}

static void write_ca(char *text, const struct reports *nodes) {
	const struct lockd_protection *first = &nodes->all[0]->tls;

	for (size_t i = 1; i < nodes->n; i++)
		if (nodes->all[i]->tls.ca_end < first->ca_end)
			first = &nodes->all[i]->tls;
	warnings_append(text, "a CA trusted by ");
	append_nodes(text, nodes);
	warnings_append(
		text, " %s; run 'lockctl cert renew authority' and install the files, or remove the CA if it is unused",
		expiry_describe(first->ca_end, first->now).text);
}

/* The expiry of a node's certificate includes its chain. A CA that expires has its own warning. */
static uint64_t certificate_key(const struct lockd_protection *tls) {
	return tls->certificate_end != tls->ca_end
		       ? expiry_key(tls->certificate_warning, tls->certificate_end, tls->now)
		       : 0;
}

static void write_certificate(char *text, const struct reports *nodes) {
	const struct lockd_protection *first = &nodes->all[0]->tls;

	for (size_t i = 1; i < nodes->n; i++)
		if (nodes->all[i]->tls.certificate_end < first->certificate_end)
			first = &nodes->all[i]->tls;
	warnings_append(text, "the certificate of ");
	append_nodes(text, nodes);
	warnings_append(text, " %s; run 'lockctl cert renew", expiry_describe(first->certificate_end, first->now).text);
	for (size_t i = 0; i < nodes->n; i++)
		warnings_append(text, " node:%" PRIu32, nodes->all[i]->node->node);
	warnings_append(text, "' and install the files");
}

static uint64_t trust_key(const struct lockd_protection *tls) {
	return tls->trusted_cas;
}

static uint64_t issuer_key(const struct lockd_protection *tls) {
	return tls->issuer;
}

/* Returns whether a node trusts exactly the CAs that have issued the nodes' certificates. It does not if they are
 * intermediate CAs, which may differ permanently. */
static bool trusts_the_issuers(const struct reports *nodes) {
	struct reports group;
	uint64_t sum = 0;

	for (size_t i = 0; i < nodes->n; i++)
		if (find_group(nodes, i, issuer_key, &group))
			sum += nodes->all[i]->tls.issuer;
	for (size_t i = 0; i < nodes->n; i++)
		if (nodes->all[i]->tls.trusted_cas == sum)
			return true;
	return false;
}

static void warn_of_difference(struct warnings *warnings, const struct reports *nodes, key_fn *key_of,
			       const char *difference) {
	char sides[WARNING_BYTES_MAX] = "";
	struct reports group;
	size_t n = 0;

	for (size_t i = 0; i < nodes->n; i++) {
		if (!find_group(nodes, i, key_of, &group))
			continue;
		warnings_append(sides, "%s", n++ ? " versus " : "");
		append_nodes(sides, &group);
	}
	if (n > 1)
		warnings_append(
			warnings_begin(warnings),
			"%s (%s); install the current files on every host before the next step of a CA replacement",
			difference, sides);
}

/* ---- Clients ---------------------------------------------------------------------------------------------------- */

struct client {
	const struct lockd_expiring_client *certificate;
	int64_t now;
};

static bool is_among(const struct client *clients, size_t n, const char *principal) {
	for (size_t i = 0; i < n; i++)
		if (strcmp(clients[i].certificate->principal, principal) == 0)
			return true;
	return false;
}

/* Stores in clients[n] the client that expires first, of those that are not stored yet. Returns false if none is. */
static bool find_next_client(const struct reports *nodes, struct client *clients, size_t n) {
	struct client first = {0};

	for (size_t i = 0; i < nodes->n; i++) {
		const struct lockd_protection *tls = &nodes->all[i]->tls;

		for (size_t j = 0; j < tls->n_expiring; j++)
			if ((!first.certificate || tls->expiring[j]->end < first.certificate->end) &&
			    !is_among(clients, n, tls->expiring[j]->principal))
				first = (struct client){tls->expiring[j], tls->now};
	}
	clients[n] = first;
	return first.certificate != NULL;
}

/* Returns whether lockctl may have issued the certificate, and a shell needs no quotes for its principal. */
static bool is_renewable(const char *principal) {
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:@_-";
	static const char *const kinds[] = {"user:", "gateway:", "host:"};

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strncmp(principal, kinds[i], strlen(kinds[i])) == 0)
			return principal[strspn(principal, plain)] == '\0';
	return false;
}

static void write_client(char *text, const struct client *client) {
	const struct lockd_expiring_client *certificate = client->certificate;

	warnings_append(text, "the certificate of %s", *certificate->principal ? certificate->principal : "a client");
	if (*certificate->address) {
		warnings_append(text, ", connected from ");
		append_address_without_port(text, certificate->address);
		warnings_append(text, ",");
	}
	warnings_append(text, " %s; ", expiry_describe(certificate->end, client->now).text);
	if (is_renewable(certificate->principal))
		warnings_append(text, "run 'lockctl cert renew %s'", certificate->principal);
	else
		warnings_append(text, "renew it");
	warnings_append(text, " and copy the files");
}

static void warn_of_named_clients(struct warnings *warnings, const struct reports *nodes) {
	struct client clients[CLIENTS_MAX];
	size_t n = 0;

	while (n < CLIENTS_MAX && find_next_client(nodes, clients, n))
		write_client(warnings_begin(warnings), &clients[n++]);
	if (n == CLIENTS_MAX)
		warnings_append(warnings_begin(warnings),
				"the certificates of more clients may expire soon; see 'lockctl cert ls'");
}

static void warn_of_unnamed_clients(struct warnings *warnings, const struct reports *nodes, enum client_naming naming) {
	const struct lockd_protection *first = NULL;

	for (size_t i = 0; i < nodes->n; i++) {
		const struct lockd_protection *tls = &nodes->all[i]->tls;

		if ((naming == CLIENTS_UNNAMED || tls->n_expiring == 0) && tls->expiring_connections > 0 &&
		    (!first || tls->client_end < first->client_end))
			first = tls;
	}
	warnings->omits_names = first != NULL;
	if (first)
		warnings_append(
			warnings_begin(warnings),
			"the certificate of a connected client or gateway %s; run 'lockctl health' as an administrator "
			"for the names, then run 'lockctl cert renew' and copy the files",
			expiry_describe(first->client_end, first->now).text);
}

/* The last step is advised only when every node has taken the one before. */
static void warn_of_old_ca(struct warnings *warnings, const struct reports *nodes, enum client_naming naming) {
	const struct lockd_protection *named = NULL;
	uint32_t connections = 0;
	size_t n_switched = 0;

	for (size_t i = 0; i < nodes->n; i++) {
		const struct lockd_protection *tls = &nodes->all[i]->tls;

		n_switched += tls->trusts_old_ca != 0;
		connections += tls->old_ca_connections;
		if (naming == CLIENTS_NAMED && tls->old_ca_connections > 0 && *tls->old_ca_client)
			named = tls;
	}
	warnings->omits_names = warnings->omits_names || (connections > 0 && !named);
	if (connections > 0)
		warnings_append(
			warnings_begin(warnings),
			"%s%s%s is connected with a certificate of the old CA, as on %" PRIu32
			" connection%s in all; copy the new files to the clients before 'lockctl cert replace-ca finish'",
			named ? named->old_ca_client : "a client", named ? " at " : "",
			named ? named->old_ca_address : "", connections, connections == 1 ? "" : "s");
	else if (n_switched > 0 && n_switched == nodes->n)
		warnings_append(warnings_begin(warnings),
				"the old CA still has full access, although no connected client needs it; "
				"run 'lockctl cert replace-ca finish' and install the files");
}

/* ---- Collecting ------------------------------------------------------------------------------------------------- */

static int compare_reports(const void *a, const void *b) {
	const uint32_t x = ((const struct report *)a)->node->node, y = ((const struct report *)b)->node->node;

	return (x > y) - (x < y);
}

void tls_warnings_collect(const struct lockd_node_list *list, enum client_naming naming, struct warnings *ret) {
	struct report reports[REPORTS_MAX];
	struct reports nodes = {0};

	for (size_t row = 0; row < list->n && nodes.n < REPORTS_MAX; row++) {
		struct report *report = &reports[nodes.n];

		*report = (struct report){.node = &list->nodes[row], .tls.size = sizeof report->tls};
		if (lockd_node_protection(list, row, &report->tls) == LOCKD_OK && report->tls.now != 0)
			nodes.all[nodes.n++] = report;
	}
	qsort(reports, nodes.n, sizeof *reports, compare_reports);

	ret->n = 0;
	warn_of_groups(ret, &nodes, revoked_key, write_revoked);
	warn_of_groups(ret, &nodes, reload_key, write_reload);
	warn_of_groups(ret, &nodes, mismatch_key, write_mismatch);
	warn_of_groups(ret, &nodes, ca_key, write_ca);
	warn_of_groups(ret, &nodes, certificate_key, write_certificate);
	warn_of_groups(ret, &nodes, revocations_key, write_revocations);
	warn_of_difference(ret, &nodes, trust_key, "the nodes trust different sets of CAs");
	if (trusts_the_issuers(&nodes))
		warn_of_difference(ret, &nodes, issuer_key, "the nodes have certificates from different CAs");
	if (naming == CLIENTS_NAMED)
		warn_of_named_clients(ret, &nodes);
	warn_of_unnamed_clients(ret, &nodes, naming);
	warn_of_old_ca(ret, &nodes, naming);
}
