/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/holder.h"

#include "cli/base/report.h"
#include "cli/cert/directory.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const struct {
	const char *directory, *cert, *key;
} kinds[] = {
	[HOLDER_NODE] = {"nodes", "node.crt", "node.key"},
	[HOLDER_USER] = {"users", "user.crt", "user.key"},
	[HOLDER_GATEWAY] = {"gateways", "gateway.crt", "gateway.key"},
	[HOLDER_HOST] = {"root-access", "host.crt", "host.key"},
};

const char *holder_certificate_file(const char *who) {
	return kinds[holder_kind_of(who)].cert;
}

const char *holder_key_file(const char *who) {
	return kinds[holder_kind_of(who)].key;
}

int holder_directory(const struct authority *authority, const char *who, char ret[PATH_BYTES_MAX]) {
	return files_path(ret, authority->directory, kinds[holder_kind_of(who)].directory, holder_name_of(who));
}

bool holder_exists(const struct authority *authority, const char *who) {
	char directory[PATH_BYTES_MAX];

	return holder_directory(authority, who, directory) == 0 &&
	       files_are_in(directory, holder_certificate_file(who));
}

int holder_adopt(struct authority *authority, const char *who, const char *source) {
	char directory[PATH_BYTES_MAX];
	int r;

	if ((r = directory_enter(authority->directory, kinds[holder_kind_of(who)].directory, directory)) ||
	    (r = holder_directory(authority, who, directory)) || rename(source, directory) == 0)
		return r;
	if (errno != ENOTEMPTY && errno != EEXIST && errno != ENOTDIR)
		return files_fail(directory);
	report("cert: %s exists, but has no %s; move it away", directory, holder_certificate_file(who));
	return EXIT_USAGE;
}

/* ---- Reading ---------------------------------------------------------------------------------------------------- */

int holder_certificate(const struct authority *authority, const char *who, X509 **ret) {
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	int r;

	*ret = NULL;
	if ((r = holder_directory(authority, who, directory)) ||
	    (r = files_path(path, directory, holder_certificate_file(who), NULL)))
		return r;
	return files_read_certificate(path, ret);
}

/* Sets *ret to NULL if the directory has no certificate of this holder, like a copy of another holder's directory. */
static int read_own_certificate(const char *directory, const char *who, X509 **ret) {
	char path[PATH_BYTES_MAX], named[WHO_BYTES_MAX];
	int r = files_path(path, directory, holder_certificate_file(who), NULL);

	*ret = NULL;
	if (r || !files_are_there(path) || (r = files_read_certificate(path, ret)))
		return r;
	if (certificate_who(*ret, named) && strcmp(named, who) != 0) {
		X509_free(*ret);
		*ret = NULL;
	}
	return 0;
}

static int list_kind(const struct authority *authority, enum holder_kind kind, struct holder_list *list) {
	char path[PATH_BYTES_MAX], directory[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	void *more;
	int r;

	if ((r = files_path(path, authority->directory, kinds[kind].directory, NULL)) ||
	    (r = directory_list(path, &listing)))
		return r;
	more = realloc(list->who, (list->n + listing.n + 1) * sizeof *list->who);
	if (more)
		list->who = more;
	else
		r = report_resource_error("list the certificates", ENOMEM);
	for (size_t i = 0; more && r == 0 && i < listing.n; i++) {
		X509 *cert = NULL;

		holder_format(kind, listing.entries[i]->d_name, list->who[list->n]);
		if ((r = holder_directory(authority, list->who[list->n], directory)) == 0)
			r = read_own_certificate(directory, list->who[list->n], &cert);
		list->n += cert != NULL;
		X509_free(cert);
	}
	return r;
}

int holder_list_read(const struct authority *authority, struct holder_list *ret) {
	int r = 0;

	*ret = (struct holder_list){0};
	for (enum holder_kind kind = HOLDER_NODE; r == 0 && kind < HOLDER_INVALID; kind++)
		r = list_kind(authority, kind, ret);
	return r;
}

/* Certificates record their time only in seconds. */
bool holder_is_newer(const struct authority *authority, const char *who, const X509 *a, const X509 *b) {
	const int order = certificate_compare_age(a, b);
	char serial[SERIAL_BYTES_MAX];

	certificate_serial(a, serial);
	return order ? order > 0 : X509_cmp(a, b) != 0 && history_is(&authority->history, who, "issued", serial);
}

/* After a merge, the key that was issued last need not be the one that was in use last. The history decides, unless a
 * certificate is from 0.4.0. */
static bool was_revoked_later(const struct authority *authority, const char *who, const X509 *a, const X509 *b) {
	const struct history *history = &authority->history;
	char serial_a[SERIAL_BYTES_MAX], serial_b[SERIAL_BYTES_MAX];

	certificate_serial(a, serial_a);
	certificate_serial(b, serial_b);
	if (history_is(history, who, "revoked", serial_a) && history_has_had(history, who, "issued", serial_b))
		return true;
	if (history_is(history, who, "revoked", serial_b) && history_has_had(history, who, "issued", serial_a))
		return false;
	return holder_is_newer(authority, who, a, b);
}

/* The directories of user:alice are revoked/user-alice.SUFFIX. */
static int find_revoked(const struct authority *authority, const char *who, char ret_directory[PATH_BYTES_MAX],
			X509 **ret) {
	char revoked[PATH_BYTES_MAX], directory[PATH_BYTES_MAX], prefix[WHO_BYTES_MAX + 1];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = files_path(revoked, authority->directory, "revoked", NULL);

	(void)snprintf(prefix, sizeof prefix, "%s.", who);
	*strchr(prefix, ':') = '-';
	if (r == 0)
		r = directory_list(revoked, &listing);
	for (size_t i = 0; r == 0 && i < listing.n; i++) {
		X509 *cert = NULL;

		if (strncmp(listing.entries[i]->d_name, prefix, strlen(prefix)) == 0 &&
		    (r = files_path(directory, revoked, listing.entries[i]->d_name, NULL)) == 0)
			r = read_own_certificate(directory, who, &cert);
		if (cert && (!*ret || was_revoked_later(authority, who, cert, *ret))) {
			X509_free(*ret);
			*ret = cert;
			memcpy(ret_directory, directory, PATH_BYTES_MAX);
		} else {
			X509_free(cert);
		}
	}
	return r;
}

int holder_last_certificate(const struct authority *authority, const char *who, char ret_directory[PATH_BYTES_MAX],
			    X509 **ret) {
	int r = holder_directory(authority, who, ret_directory);

	*ret = NULL;
	if (r || holder_exists(authority, who))
		return r ? r : holder_certificate(authority, who, ret);
	r = find_revoked(authority, who, ret_directory, ret);
	if (r) {
		X509_free(*ret);
		*ret = NULL;
	}
	return r;
}

int holder_hosts(const struct authority *authority, const char *who, struct hosts *ret) {
	char directory[PATH_BYTES_MAX];
	X509 *cert;
	int r = holder_last_certificate(authority, who, directory, &cert);

	ret->n = 0;
	if (cert)
		certificate_hosts(cert, ret);
	X509_free(cert);
	return r;
}

/* Without a record, the period is that of the latest certificate which the CA's expiry has not shortened. */
int holder_days(const struct authority *authority, const char *who, int *ret) {
	const char *chosen = history_get(&authority->history, who, "days");
	char directory[PATH_BYTES_MAX];
	STACK_OF(X509) *issued = NULL;
	const X509 *full = NULL;
	X509 *last;
	int r;

	if (!chosen)
		chosen = history_get(&authority->history, who, "previous-days");
	*ret = chosen ? (int)strtol(chosen, NULL, 10) : 0;
	if (*ret > 0)
		return 0;
	r = holder_last_certificate(authority, who, directory, &last);
	if (last && certificate_has_full_period(last))
		full = last;
	else if (last)
		r = authority_issued(authority, who, &issued);
	for (int i = 0; i < sk_X509_num(issued); i++) {
		const X509 *cert = sk_X509_value(issued, i);
		struct hosts hosts;

		certificate_hosts(cert, &hosts);
		if (certificate_has_full_period(cert) && (hosts.n > 0 || holder_kind_of(who) != HOLDER_GATEWAY) &&
		    (!full || certificate_compare_age(cert, full) > 0))
			full = cert;
	}
	*ret = full ? certificate_days(full) : last ? MAX(certificate_days(last), HOLDER_DAYS_DEFAULT) : 0;
	sk_X509_pop_free(issued, X509_free);
	X509_free(last);
	return r;
}

/* ---- Writing ---------------------------------------------------------------------------------------------------- */

/* A node trusts only the signers: trusting the CAs above them would admit every certificate of the organisation. The
 * next CA has issued nothing yet, so its CRL is not needed. */
static int write_trust(const struct authority *authority, const char *directory, const char *who) {
	const struct ca *second = authority->next.signer.cert ? &authority->next : &authority->previous;
	STACK_OF(X509) *more = sk_X509_new_null();
	int r;

	if (!more || (second->signer.cert && sk_X509_push(more, second->signer.cert) == 0) ||
	    (holder_kind_of(who) != HOLDER_NODE &&
	     (X509_add_certs(more, authority->ca.others, X509_ADD_FLAG_DEFAULT) != 1 ||
	      X509_add_certs(more, second->others, X509_ADD_FLAG_NO_DUP) != 1)))
		certificate_fail("cannot list the CAs");
	r = files_replace_certificate(directory, "ca.crt", authority->ca.signer.cert, more);
	sk_X509_free(more);
	return r ? r : files_replace_list(directory, "ca.crl", authority->ca.list, authority->previous.list);
}

int holders_update_trust(const struct authority *authority) {
	char directory[PATH_BYTES_MAX];
	struct holder_list list;
	int r = holder_list_read(authority, &list);

	for (size_t i = 0; r == 0 && i < list.n; i++)
		if ((r = holder_directory(authority, list.who[i], directory)) == 0)
			r = write_trust(authority, directory, list.who[i]);
	free(list.who);
	return r;
}

/* Gives a gateway a client certificate with the key and the validity period of its server certificate. */
static int write_client_certificate(struct authority *authority, const char *directory, const char *who,
				    const X509 *server, int days) {
	X509 *cert;
	int r;

	if (holder_kind_of(who) != HOLDER_GATEWAY)
		return 0;
	cert = certificate_new(who, NULL, X509_get0_pubkey(server), days, &authority->ca.signer);
	r = authority_keep(authority, cert);
	if (r == 0)
		r = files_replace_certificate(directory, GATEWAY_CLIENT_FILE, cert, authority->ca.chain);
	X509_free(cert);
	return r;
}

/* `key` is NULL if the holder keeps its key. The certificate comes last, so that a repetition after a crash finds the
 * previous one. */
static int write_files(struct authority *authority, const char *directory, const char *who, EVP_PKEY *key, X509 *cert,
		       int days) {
	char serial[SERIAL_BYTES_MAX];
	int r;

	certificate_serial(cert, serial);
	if ((r = authority_keep(authority, cert)) || (r = authority_record(authority, who, "issued", serial)) ||
	    (r = write_trust(authority, directory, who)) ||
	    (r = write_client_certificate(authority, directory, who, cert, days)) ||
	    (key && (r = files_replace_key(directory, holder_key_file(who), key))))
		return r;
	return files_replace_certificate(directory, holder_certificate_file(who), cert, authority->ca.chain);
}

static int choose_days(struct authority *authority, const char *who, int *days) {
	char text[16];
	int earlier, r = holder_days(authority, who, &earlier);

	earlier = earlier ? earlier : HOLDER_DAYS_DEFAULT;
	*days = *days ? *days : earlier;
	(void)snprintf(text, sizeof text, "%d", *days);
	if (r || *days != earlier)
		return r ? r : authority_record(authority, who, "days", text);
	/* A certificate that ends with the CA does not show its period. In a merge, this must not override a choice. */
	if (certificate_left_s(authority->ca.signer.cert) > (long long)*days * DAY_S ||
	    history_get(&authority->history, who, "days"))
		return 0;
	return authority_record(authority, who, "previous-days", text);
}

int holder_issue(struct authority *authority, const char *who, const struct hosts *hosts, int days, X509 **ret) {
	char directory[PATH_BYTES_MAX];
	EVP_PKEY *key = NULL;
	X509 *old = NULL, *cert;
	int r;

	if ((r = ca_require_key(&authority->ca)) || (r = choose_days(authority, who, &days)) ||
	    (holder_exists(authority, who) && (r = holder_certificate(authority, who, &old))))
		return r;
	r = old ? holder_directory(authority, who, directory)
		: directory_make_temporary(authority->directory, directory);
	if (r) {
		X509_free(old);
		return r;
	}
	/* The keys were stored beside the key of the previous CA, and may have been stolen with it. */
	if (!old || !ca_has_issued(&authority->ca, old))
		key = certificate_new_key();
	cert = certificate_new(who, hosts, key ? key : X509_get0_pubkey(old), days, &authority->ca.signer);
	r = write_files(authority, directory, who, key, cert, days);
	if (!old && (r || (r = holder_adopt(authority, who, directory))))
		directory_remove(directory);
	EVP_PKEY_free(key);
	X509_free(old);
	if (r)
		X509_free(cert);
	else
		*ret = cert;
	return r;
}

int holder_renew(struct authority *authority, const char *who, int days, X509 **ret) {
	struct hosts hosts;
	int r = holder_hosts(authority, who, &hosts);

	return r ? r : holder_issue(authority, who, hosts.n > 0 ? &hosts : NULL, days, ret);
}
