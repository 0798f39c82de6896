/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl-cert implements the `lockctl cert` and `lockctl setup` subcommands. lockctl runs this program and passes on
 * its command line, so that lockctl itself does not need OpenSSL. */
#include "cli/args/arguments.h"
#include "cli/base/escape.h"
#include "cli/base/report.h"
#include "cli/cert/authority.h"
#include "cli/cert/issuing.h"
#include "cli/cert/setup/commands.h"
#include "cli/cert/setup/host_list.h"
#include "cli/cert/setup/install.h"
#include "cli/output/table.h"

#include <errno.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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
		if ((r = authority_directory_of(authority, who, directory)))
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

static int cert_nodes(const struct arguments *arguments) {
	struct authority authority;
	bool changed[NODES_MAX] = {0}, any = false;
	struct nodes nodes;
	int r = nodes_read(arguments->operands[0], &nodes);

	for (size_t i = 0; r == 0 && arguments->also && i < nodes.n; i++)
		r = hosts_add_list(&nodes.nodes[i].hosts, arguments->also);
	if (r == 0)
		r = issuing_open(arguments->dir, &authority);
	if (r)
		return r;
	for (size_t i = 0; r == 0 && i < nodes.n; i++) {
		char who[WHO_BYTES_MAX];

		(void)snprintf(who, sizeof who, "node:%u", nodes.nodes[i].id);
		r = issuing_ensure(&authority, who, &nodes.nodes[i].hosts, issuing_days(arguments), &changed[i]);
		any = any || changed[i];
	}
	if (r == 0 && any)
		r = say_where_nodes_go(&authority, &nodes, changed);
	authority_close(&authority);
	return r;
}

/* ---- cert user -------------------------------------------------------------------------------------------------- */

static int issue_user(struct authority *authority, const char *name, int days) {
	char who[WHO_BYTES_MAX];
	X509 *cert;
	int r;

	(void)snprintf(who, sizeof who, "user:%s", name);
	r = authority_issue(authority, who, NULL, days, &cert);
	if (r)
		return r;
	r = issuing_print(authority, who, cert, "");
	X509_free(cert);
	return r;
}

static int cert_user(const struct arguments *arguments) {
	struct authority authority;
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = issuing_check_user(arguments, arguments->names[i]);
	if (r == 0)
		r = authority_open(arguments->dir, &authority);
	if (r)
		return r;
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = issue_user(&authority, arguments->names[i], issuing_days(arguments));
	authority_close(&authority);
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

static int hosts_of_gateway(const struct arguments *arguments, size_t i, struct hosts *ret) {
	int r = issuing_parse_host(arguments, arguments->names[i], ret);

	return r || !arguments->also ? r : hosts_add_list(ret, arguments->also);
}

static int cert_gateway(const struct arguments *arguments) {
	struct authority authority;
	struct hosts hosts;
	bool changed, any = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = hosts_of_gateway(arguments, i, &hosts);
	if (r == 0)
		r = issuing_open(arguments->dir, &authority);
	if (r)
		return r;
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++) {
		char who[WHO_BYTES_MAX];

		(void)hosts_of_gateway(arguments, i, &hosts); /* checked above */
		(void)snprintf(who, sizeof who, "gateway:%s", hosts.names[0]);
		r = issuing_ensure(&authority, who, &hosts, issuing_days(arguments), &changed);
		any = any || changed;
	}
	authority_close(&authority);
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

/* ---- cert renew ------------------------------------------------------------------------------------------------- */

static int check_who(const struct arguments *arguments, const char *who, bool authority_too) {
	const char *name = holder_kind_of(who) == HOLDER_INVALID ? "" : holder_name_of(who);

	if (*name && *name != '.' && !strchr(name, '/') && strlen(who) < WHO_BYTES_MAX)
		return 0;
	if (authority_too && strcmp(who, "authority") == 0)
		return 0;
	report("%s: '%s': expected node:ID, gateway:HOST%s user:NAME%s; see 'lockctl cert ls'", arguments->verb->name,
	       who, authority_too ? "," : " or", authority_too ? " or authority" : "");
	return EXIT_USAGE;
}

static int renew_authority(struct authority *authority, int days) {
	char end[DATE_BYTES_MAX];
	int r = authority_renew(authority, days);

	if (r)
		return r;
	certificate_end(authority->signer.cert, end);
	printf("authority  %s  until %s: replace ca.crt on every host\n", authority->directory, end);
	return 0;
}

/* If `days` is 0, a holder keeps its previous validity period, and the CA gets the default. */
static int renew(struct authority *authority, const char *who, int days) {
	X509 *old, *cert;
	int r;

	if (strcmp(who, "authority") == 0)
		return renew_authority(authority, days ? days : AUTHORITY_DAYS);
	r = authority_certificate_of(authority, who, &old);
	if (r)
		return r;
	cert = certificate_renew(old, days ? days : certificate_days(old), &authority->signer);
	X509_free(old);
	r = authority_replace(authority, who, cert);
	if (r == 0)
		r = issuing_print(authority, who, cert, "");
	X509_free(cert);
	return r;
}

static bool ends_soon(const X509 *cert) {
	return certificate_left_s(cert) < certificate_days(cert) * 24LL * 3600 / 3;
}

/* Renews each current certificate that is in the last third of its validity period. Sets *ret_n to their number. */
static int renew_due(struct authority *authority, int days, size_t *ret_n) {
	struct issued issued;
	int r = authority_issued(authority, NULL, &issued);

	*ret_n = 0;
	for (size_t i = 0; r == 0 && i < issued.n; i++) {
		char who[WHO_BYTES_MAX], directory[PATH_BYTES_MAX];
		X509 *latest;

		if (!certificate_who(issued.certs[i], who) || (r = authority_directory_of(authority, who, directory)) ||
		    !files_are_there(directory) || (r = authority_certificate_of(authority, who, &latest)))
			continue;
		if (X509_cmp(latest, issued.certs[i]) == 0 && ends_soon(latest)) {
			r = renew(authority, who, days);
			++*ret_n;
		}
		X509_free(latest);
	}
	issued_free(&issued);
	return r;
}

static int cert_renew(const struct arguments *arguments) {
	struct authority authority;
	size_t n = arguments->n_names;
	int r = 0;

	for (size_t i = 0; r == 0 && i < n; i++)
		r = check_who(arguments, arguments->names[i], true);
	if (r == 0)
		r = authority_open(arguments->dir, &authority);
	if (r)
		return r;
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = renew(&authority, arguments->names[i], (int)arguments->days);
	if (r == 0 && n == 0)
		r = renew_due(&authority, (int)arguments->days, &n);
	authority_close(&authority);
	if (r == 0 && n > 0 && !host_list_exists(arguments->dir)) /* setup_refresh() has its own instructions */
		puts("\nThe keys are unchanged, so copy only the .crt files.\n"
		     "Nodes and clients reload changed files within seconds.");
	return r;
}

/* ---- cert revoke ------------------------------------------------------------------------------------------------ */

static int revoke(struct authority *authority, const char *who, size_t *ret_n) {
	int r = authority_revoke(authority, who, ret_n);

	if (r)
		return r;
	if (*ret_n == 0) {
		report("cert revoke: %s has no certificate left to revoke", who);
		return EXIT_NOTHING;
	}
	printf("%s  %zu certificate%s revoked\n", who, *ret_n, *ret_n == 1 ? "" : "s");
	return 0;
}

static int cert_revoke(const struct arguments *arguments) {
	struct authority authority;
	size_t n_revoked = 0;
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = check_who(arguments, arguments->names[i], false);
	if (r == 0)
		r = authority_open(arguments->dir, &authority);
	if (r)
		return r;
	/* A holder without a certificate must not leave the certificates of the following holders valid. */
	for (size_t i = 0; (r == 0 || r == EXIT_NOTHING) && i < arguments->n_names; i++) {
		size_t n = 0;
		int status = revoke(&authority, arguments->names[i], &n);

		r = status ? status : r;
		n_revoked += status ? 0 : n;
	}
	if (n_revoked > 0 && !host_list_exists(arguments->dir))
		printf("\nTo apply the revocation, copy %s/ca.crl to every node.\n"
		       "If a node was revoked, also copy it to the clients.\n",
		       authority.directory);
	authority_close(&authority);
	return r;
}

/* ---- cert ls ---------------------------------------------------------------------------------------------------- */

static const struct column columns[] = {{"HOLDER", "holder", COLUMN_TEXT, 0},
					{"STATE", "state", COLUMN_TEXT, 0},
					{"UNTIL", "until", COLUMN_TEXT, 0},
					{"HOSTS", "hosts", COLUMN_TEXT, 0},
					{"SERIAL", "serial", COLUMN_TEXT, 0}};

static const struct sheet sheet = {"certificates", columns, sizeof columns / sizeof *columns};

struct row {
	char who[WHO_BYTES_MAX];
	const X509 *cert;
};

static int compare(const void *a, const void *b) {
	const struct row *left = a, *right = b;
	int order = strverscmp(left->who, right->who);

	return order ? order : ASN1_TIME_compare(X509_get0_notAfter(right->cert), X509_get0_notAfter(left->cert));
}

static void put_row(struct table *table, const struct authority *authority, const struct row *row) {
	char end[DATE_BYTES_MAX], serial[SERIAL_BYTES_MAX], list[HOSTS_TEXT_BYTES_MAX];
	struct hosts hosts;

	certificate_end(row->cert, end);
	certificate_serial(row->cert, serial);
	certificate_hosts(row->cert, &hosts);
	hosts_join(&hosts, list);
	table_begin_line(table);
	table_put_text(table, row->who);
	table_put_text(table, authority_has_revoked(authority, row->cert) ? "revoked"
			      : certificate_left_s(row->cert) <= 0        ? "expired"
			      : ends_soon(row->cert)                      ? "ends soon"
									  : "valid");
	table_put_text(table, end);
	table_put_text(table, list);
	table_put_text(table, serial);
}

/* A gateway's client certificate is issued, renewed and revoked together with its server certificate. */
static bool is_gateway_client(const struct row *row) {
	struct hosts hosts;

	certificate_hosts(row->cert, &hosts);
	return holder_kind_of(row->who) == HOLDER_GATEWAY && hosts.n == 0;
}

/* Lists, for each holder, the certificate that expires last. */
static int cert_ls(const struct arguments *arguments) {
	struct authority authority;
	struct issued issued;
	struct table table;
	struct row *rows;
	size_t n = 0;
	int r = authority_open(arguments->dir, &authority);

	if (r)
		return r;
	r = authority_issued(&authority, NULL, &issued);
	rows = r ? NULL : calloc(issued.n + 1, sizeof *rows);
	if (rows) {
		for (size_t i = 0; i < issued.n; i++) {
			rows[n].cert = issued.certs[i];
			n += certificate_who(issued.certs[i], rows[n].who) && !is_gateway_client(&rows[n]);
		}
		qsort(rows, n, sizeof *rows, compare);
		table_init(&table, &sheet, NULL, arguments_given(arguments, OPTION_JSON));
		for (size_t i = 0; i < n; i++)
			if (i == 0 || strcmp(rows[i].who, rows[i - 1].who) != 0)
				put_row(&table, &authority, &rows[i]);
		r = table_print(&table);
		free(rows);
	} else if (r == 0) {
		r = report_resource_error("list the certificates", ENOMEM);
	}
	issued_free(&issued);
	authority_close(&authority);
	return r;
}

/* ----------------------------------------------------------------------------------------------------------------- */

static const struct {
	const char *verb;
	int (*run)(const struct arguments *);
	bool outdates_copies; /* it can change files that `lockctl setup` has copied to the hosts' directories */
} own[] = {
	{"cert nodes", cert_nodes, true},        {"cert user", cert_user, false},
	{"cert gateway", cert_gateway, true},    {"cert renew", cert_renew, true},
	{"cert revoke", cert_revoke, true},      {"cert ls", cert_ls, false},
	{"setup hosts", setup_hosts, false},     {"setup user", setup_user, false},
	{"setup install", setup_install, false},
};

int main(int argc, char **argv) {
	struct arguments arguments;
	int r;

	(void)setlocale(LC_ALL, "");
	r = arguments_parse(argc, argv, &arguments);
	if (r)
		return r;
	for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
		if (!arguments.verb || strcmp(arguments.verb->name, own[i].verb) != 0)
			continue;
		r = own[i].run(&arguments);
		/* A subcommand that has failed for one holder may have succeeded for others. */
		if (own[i].outdates_copies && r != EXIT_USAGE && setup_refresh(arguments.dir) != 0)
			r = EXIT_OTHER;
		return r ? r : report_stdout();
	}
	report("do not run this helper program directly; use 'lockctl cert'");
	return EXIT_USAGE;
}
