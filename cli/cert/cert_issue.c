/* SPDX-License-Identifier: Apache-2.0 */
/* The subcommands that issue certificates to new holders. */
#include "cli/base/report.h"
#include "cli/cert/commands.h"
#include "cli/cert/issuing.h"
#include "cli/cert/name_choices.h"

#include <string.h>

/* A node that moves to another host keeps only the names that --also has chosen. */
static void drop_previous_host(const struct authority *authority, const char *who, struct hosts *names) {
	char subject[WHO_BYTES_MAX];

	holder_format(holder_kind_of(who), names->names[0], subject);
	names->n = 0;
	name_choices_apply(&authority->history, subject, names);
}

static int certify_server(struct authority *authority, const char *who, const struct hosts *required,
			  const struct issuing_choices *choices, bool *changed) {
	char subject[WHO_BYTES_MAX];
	struct hosts hosts;
	int r;

	holder_format(holder_kind_of(who), required->names[0], subject);
	if ((r = issuing_earlier_hosts(authority, who, required->names[0], &hosts)))
		return r;
	if (hosts.n > 0 && !hosts_have(&hosts, required->names[0]))
		drop_previous_host(authority, who, &hosts);
	if ((r = issuing_change_hosts(who, required, choices, &hosts)) ||
	    (r = issuing_ensure(authority, who, &hosts, choices->days, changed)))
		return r;
	return name_choices_record(authority, subject, &choices->also, &choices->drop);
}

/* ---- cert nodes ------------------------------------------------------------------------------------------------- */

static int say_where_nodes_go(const struct authority *authority, const struct nodes *nodes, const bool *changed) {
	char directory[PATH_BYTES_MAX], who[WHO_BYTES_MAX];
	int r;

	puts("\nCopy each node's files to its host:");
	for (size_t i = 0; i < nodes->n; i++) {
		const char *host = nodes->nodes[i].hosts.names[0];
		bool numbers = strchr(host, ':') != NULL;

		if (!changed[i])
			continue;
		(void)snprintf(who, sizeof who, "node:%u", nodes->nodes[i].id);
		if ((r = holder_directory(authority, who, directory)))
			return r;
		printf("  scp %s/* root@%s%s%s:/etc/lockd/\n", directory, numbers ? "[" : "", host, numbers ? "]" : "");
	}
	puts("On each host, give the key to lockd.service:\n"
	     "  install -D -m 600 /etc/lockd/node.key /etc/credstore/lockd.node.key\n"
	     "  rm /etc/lockd/node.key\n"
	     "Add to lockd.conf (without lockd.service, keep the key and add tls-key, too):\n"
	     "  tls-ca = ca.crt\n"
	     "  tls-cert = node.crt\n"
	     "  tls-crl = ca.crl\n"
	     "Then enable TLS as described in SECURITY.md in share/doc/lockd.");
	return 0;
}

int cert_nodes(const struct arguments *arguments) {
	struct issuing_choices choices;
	AUTHORITY_SCOPED(authority);
	bool changed[NODES_MAX] = {0}, any = false;
	struct nodes nodes;
	int r;

	if ((r = nodes_read(arguments->operands[0], &nodes)) || (r = issuing_parse_choices(arguments, &choices)) ||
	    (r = issuing_open(arguments->dir, &authority)))
		return r;
	for (size_t i = 0; r == 0 && i < nodes.n; i++) {
		char who[WHO_BYTES_MAX];

		(void)snprintf(who, sizeof who, "node:%u", nodes.nodes[i].id);
		r = certify_server(&authority, who, &nodes.nodes[i].hosts, &choices, &changed[i]);
		any = any || changed[i];
	}
	if (r == 0 && any)
		r = say_where_nodes_go(&authority, &nodes, changed);
	return r;
}

/* ---- cert user -------------------------------------------------------------------------------------------------- */

static int issue_user(struct authority *authority, const char *name, int days) {
	char who[WHO_BYTES_MAX];
	bool changed;

	holder_format(HOLDER_USER, name, who);
	if (!holder_exists(authority, who))
		return issuing_ensure(authority, who, NULL, days, &changed);
	report("cert: %s/users/%s already exists; use 'lockctl cert renew %s' or 'lockctl cert revoke %s'",
	       authority->directory, name, who, who);
	return EXIT_USAGE;
}

int cert_user(const struct arguments *arguments) {
	AUTHORITY_SCOPED(authority);
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = issuing_check_user(arguments, arguments->names[i]);
	if (r == 0)
		r = authority_open(arguments->dir, &authority);
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = issue_user(&authority, arguments->names[i], (int)arguments->days);
	if (r == 0)
		puts("\nCopy the files to the user's ~/.config/lockd, and keep user.key private.\n"
		     "Add to lockctl.conf in that directory:\n"
		     "  tls-ca = ca.crt\n"
		     "  tls-cert = user.crt\n"
		     "  tls-key = user.key\n"
		     "  tls-crl = ca.crl");
	return r;
}

/* ---- cert gateway ----------------------------------------------------------------------------------------------- */

int cert_gateway(const struct arguments *arguments) {
	struct issuing_choices choices;
	AUTHORITY_SCOPED(authority);
	struct hosts own;
	bool any = false;
	int r = issuing_parse_choices(arguments, &choices);

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = issuing_parse_host(arguments, arguments->names[i], &own);
	if (r == 0)
		r = issuing_open(arguments->dir, &authority);
	if (r)
		return r;
	issuing_warn_of_gateway_names(&choices.also);
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++) {
		char who[WHO_BYTES_MAX];

		(void)issuing_is_host(arguments->names[i], &own); /* checked above */
		issuing_warn_of_gateway_names(&own);
		holder_format(HOLDER_GATEWAY, own.names[0], who);
		r = certify_server(&authority, who, &own, &choices, &any);
	}
	if (r == 0 && any)
		puts("\nCopy each gateway's files to its host, and keep gateway.key private. Options:\n"
		     "  lockd-web:    --https-cert gateway.crt --https-key gateway.key --host HOST\n"
		     "  lockd-redis:  --server-cert gateway.crt --server-key gateway.key\n"
		     "                --announce HOST:7379\n"
		     "If the cluster uses TLS, add for both:\n"
		     "  --tls-ca ca.crt --tls-crl ca.crl\n"
		     "  --tls-cert gateway-client.crt --tls-key gateway.key");
	return r;
}
