/* SPDX-License-Identifier: Apache-2.0 */
/* cert ls: the latest certificate of each holder. */
#include "cli/base/report.h"
#include "cli/cert/commands.h"
#include "cli/cert/issuing.h"
#include "cli/cert/revocation.h"
#include "cli/output/table.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const struct column columns[] = {{"HOLDER", "holder", COLUMN_TEXT, 0},
					{"STATE", "state", COLUMN_TEXT, 0},
					{"UNTIL", "until", COLUMN_TEXT, 0},
					{"HOSTS", "hosts", COLUMN_TEXT, 0},
					{"SERIAL", "serial", COLUMN_TEXT, 0}};

static const struct sheet sheet = {"certificates", columns, sizeof columns / sizeof *columns};

struct row {
	char who[WHO_BYTES_MAX];
	X509 *cert;
};

static int compare(const void *a, const void *b) {
	const struct row *left = a, *right = b;
	int order = strverscmp(left->who, right->who);

	return order ? order : ASN1_TIME_compare(X509_get0_notAfter(right->cert), X509_get0_notAfter(left->cert));
}

/* `row` has the holder's certificate that expires last, which is shown only if the holder has no directory. */
static int put_row(struct table *table, const struct authority *authority, const struct row *row) {
	char end[DATE_BYTES_MAX], serial[SERIAL_BYTES_MAX], list[HOSTS_TEXT_BYTES_MAX], directory[PATH_BYTES_MAX];
	X509 *last, *cert;
	struct hosts hosts;
	int days, r;

	if ((r = holder_days(authority, row->who, &days)) ||
	    (r = holder_last_certificate(authority, row->who, directory, &last)))
		return r;
	cert = last ? last : row->cert;
	certificate_end(cert, end);
	certificate_serial(cert, serial);
	certificate_hosts(cert, &hosts);
	hosts_join(&hosts, list);
	table_begin_line(table);
	table_put_text(table, row->who);
	table_put_text(table, revocation_covers(authority, cert)                           ? "revoked"
			      : certificate_left_s(cert) <= 0                              ? "expired"
			      : issuing_is_due(cert, days ? days : certificate_days(cert)) ? "ends soon"
											   : "valid");
	table_put_text(table, end);
	table_put_text(table, list);
	table_put_text(table, serial);
	X509_free(last);
	return 0;
}

/* A gateway's client certificate is issued, renewed and revoked together with its server certificate. */
static bool is_gateway_client(const struct row *row) {
	struct hosts hosts;

	certificate_hosts(row->cert, &hosts);
	return holder_kind_of(row->who) == HOLDER_GATEWAY && hosts.n == 0;
}

static int print_rows(const struct authority *authority, const STACK_OF(X509) * issued, bool json) {
	struct row *rows = calloc((size_t)MAX(sk_X509_num(issued), 1), sizeof *rows);
	struct table table;
	size_t n = 0;
	int r = 0, printed;

	if (!rows)
		return report_resource_error("list the certificates", ENOMEM);
	for (int i = 0; i < sk_X509_num(issued); i++) {
		rows[n].cert = sk_X509_value(issued, i);
		n += certificate_who(rows[n].cert, rows[n].who) && !is_gateway_client(&rows[n]);
	}
	qsort(rows, n, sizeof *rows, compare);
	table_init(&table, &sheet, NULL, json);
	for (size_t i = 0; r == 0 && i < n; i++)
		if (i == 0 || strcmp(rows[i].who, rows[i - 1].who) != 0)
			r = put_row(&table, authority, &rows[i]);
	printed = table_print(&table);
	free(rows);
	return r ? r : printed;
}

int cert_ls(const struct arguments *arguments) {
	STACK_OF(X509) * issued;
	AUTHORITY_SCOPED(authority);
	int r = authority_open(arguments->dir, &authority);

	if (r)
		return r;
	r = authority_issued(&authority, NULL, &issued);
	if (r == 0)
		r = print_rows(&authority, issued, arguments_given(arguments, OPTION_JSON));
	if (issuing_is_due(authority.ca.signer.cert,
			   MIN(certificate_days(authority.ca.signer.cert), HOLDER_DAYS_DEFAULT)))
		issuing_warn_of_ca_expiry(&authority);
	if (authority.next.signer.cert || authority.previous.signer.cert)
		report("cert ls: warning: the old CA is still trusted; the next step is 'lockctl cert replace-ca %s'",
		       authority.next.signer.cert ? "switch" : "finish");
	sk_X509_pop_free(issued, X509_free);
	return r;
}
