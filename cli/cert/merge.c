/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/merge.h"

#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "cli/cert/directory.h"
#include "cli/cert/holder.h"
#include "cli/cert/replacement.h"
#include "cli/cert/revocation.h"

#include <stdlib.h>
#include <string.h>

struct merge {
	struct authority *own;
	const struct authority *other;
	struct history own_history; /* before the merge */
	STACK_OF(X509) * issued;    /* in either copy */
	STACK_OF(X509) * renewals;  /* borrowed: issued in one copy, for a key that the other copy has revoked */
	struct holder_list holders; /* of the other copy */
};

static int check_ca(const struct authority *own, const struct authority *other) {
	if (certificate_has_same_key(own->ca.signer.cert, other->ca.signer.cert))
		return 0;
	report("setup merge: %s and %s have different CAs, so nothing was merged; if one CA has replaced the other, "
	       "continue in the copy with the new CA, and repeat there the changes that it lacks",
	       own->directory, other->directory);
	if (history_count_missing(&own->history, &other->history) < other->history.n) {
		const bool is_own_newer = certificate_compare_age(own->ca.signer.cert, other->ca.signer.cert) >= 0;

		history_print_missing(is_own_newer ? &own->history : &other->history,
				      is_own_newer ? &other->history : &own->history);
	}
	return EXIT_USAGE;
}

/* ---- Revocations ------------------------------------------------------------------------------------------------ */

static int list_issued(struct merge *merge) {
	STACK_OF(X509) *more = NULL;
	int r = authority_issued(merge->own, NULL, &merge->issued);

	if (r == 0)
		r = authority_issued(merge->other, NULL, &more);
	for (int i = 0; r == 0 && i < sk_X509_num(more); i++)
		if (!authority_has_kept(merge->own, sk_X509_value(more, i)) &&
		    X509_add_cert(merge->issued, sk_X509_value(more, i), X509_ADD_FLAG_UP_REF) != 1)
			certificate_fail("cannot list the certificates");
	sk_X509_pop_free(more, X509_free);
	return r;
}

static bool is_revoked(const struct merge *merge, X509 *cert) {
	for (int i = 0; i < sk_X509_num(merge->renewals); i++)
		if (X509_cmp(sk_X509_value(merge->renewals, i), cert) == 0)
			return true;
	return crl_revokes(merge->own->ca.list, cert) || crl_revokes(merge->other->ca.list, cert);
}

/* A copy that has revoked the certificate itself, and has then reinstated its holder, can still lack a revocation. */
static bool lacks_revocation(const struct authority *informed, const struct authority *uninformed, X509 *cert) {
	char who[WHO_BYTES_MAX], serial[SERIAL_BYTES_MAX];

	if (!crl_revokes(informed->ca.list, cert) || !certificate_who(cert, who))
		return false;
	certificate_serial(cert, serial);
	for (size_t i = 0; i < informed->history.n; i++) {
		const char *line = informed->history.lines[i], *revoked = history_value_in(line, who, "revoked");

		if (revoked && strcmp(revoked, serial) == 0 && !history_has_line(&uninformed->history, line))
			return true;
	}
	return !crl_revokes(uninformed->ca.list, cert);
}

/* A revocation must also cover what the uninformed copy has issued for the same key. A reinstatement is not affected,
 * because the copy that has issued it knows the revocation. */
static void find_renewals(struct merge *merge, const struct authority *informed, const struct authority *uninformed) {
	for (int i = 0; i < sk_X509_num(merge->issued); i++) {
		X509 *revoked = sk_X509_value(merge->issued, i);

		if (!lacks_revocation(informed, uninformed, revoked))
			continue;
		for (int k = 0; k < sk_X509_num(merge->issued); k++) {
			X509 *cert = sk_X509_value(merge->issued, k);

			if (certificate_has_same_key(cert, revoked) && !authority_has_kept(informed, cert) &&
			    !is_revoked(merge, cert) && (!merge->renewals || sk_X509_push(merge->renewals, cert) == 0))
				certificate_fail("cannot list the certificates");
		}
	}
}

/* A list that includes the other one needs no signature. */
static bool needs_signature(const struct ca *own, const struct ca *other) {
	return crl_count_missing(own->list, other->list) > 0 && crl_count_missing(other->list, own->list) > 0;
}

static int merge_ca(struct ca *own, const struct ca *other, const STACK_OF(X509) * certs) {
	int r = 0;

	if (!own->signer.key && other->signer.key) {
		r = files_replace_key(own->directory, "ca.key", other->signer.key);
		own->signer.key = EVP_PKEY_up_ref(other->signer.key) == 1 ? other->signer.key : NULL;
	}
	if (r == 0 && (sk_X509_num(certs) > 0 || needs_signature(own, other))) {
		r = ca_revoke(own, other->list, certs);
	} else if (r == 0 && crl_count_missing(own->list, other->list) > 0 && X509_CRL_up_ref(other->list) == 1) {
		X509_CRL_free(own->list);
		own->list = other->list;
		r = files_replace_list(own->directory, "ca.crl", own->list, NULL);
	}
	return r;
}

static int merge_cas(struct merge *merge) {
	struct authority *own = merge->own;
	const struct authority *other = merge->other;
	int r = merge_ca(&own->ca, &other->ca, merge->renewals);

	if (r == 0 && own->previous.signer.cert && other->previous.signer.cert)
		r = merge_ca(&own->previous, &other->previous, NULL);
	for (int i = 0; r == 0 && i < sk_X509_num(merge->issued); i++)
		r = authority_keep(own, sk_X509_value(merge->issued, i));
	return r;
}

/* ---- Holders ---------------------------------------------------------------------------------------------------- */

/* Sets *ret to NULL if the holder has no certificate that stays valid. */
static int read_valid(const struct merge *merge, const struct authority *copy, const char *who, X509 **ret) {
	int r = 0;

	*ret = NULL;
	if (holder_exists(copy, who) && (r = holder_certificate(copy, who, ret)) == 0 && is_revoked(merge, *ret)) {
		X509_free(*ret);
		*ret = NULL;
	}
	return r;
}

typedef int holder_fn(struct merge *merge, const char *who, X509 *own, X509 *theirs);

/* Visits the other copy's valid holders. `own` is NULL if this copy has no valid certificate for the holder. */
static int visit_holders(struct merge *merge, holder_fn *visit) {
	int r = 0;

	for (size_t i = 0; r == 0 && i < merge->holders.n; i++) {
		const char *who = merge->holders.who[i];
		X509 *own = NULL, *theirs = NULL;

		if ((r = read_valid(merge, merge->own, who, &own)) == 0 &&
		    (r = read_valid(merge, merge->other, who, &theirs)) == 0 && theirs)
			r = visit(merge, who, own, theirs);
		X509_free(own);
		X509_free(theirs);
	}
	return r;
}

static int check_key(struct merge *merge, const char *who, X509 *own, X509 *theirs) {
	if (!own || certificate_has_same_key(own, theirs))
		return 0;
	report("setup merge: %s and %s have each issued a key for %s, so nothing was merged; run 'lockctl cert revoke "
	       "%s' in the copy whose key is not in use, and repeat the command",
	       merge->own->directory, merge->other->directory, who, who);
	return EXIT_USAGE;
}

/* Copies the files that exist. */
static int copy_files(const struct merge *merge, const char *who, const char *const *names, const char *directory) {
	char source[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	int r = holder_directory(merge->other, who, source);

	for (; r == 0 && *names; names++)
		if ((r = files_path(path, source, *names, NULL)) == 0 && files_are_there(path))
			r = files_copy(path, directory, *names);
	return r;
}

static int add_holder(struct merge *merge, const char *who) {
	const char *const names[] = {holder_key_file(who), holder_certificate_file(who), GATEWAY_CLIENT_FILE, "token",
				     NULL};
	char directory[PATH_BYTES_MAX];
	int r;

	if ((r = revocation_set_aside(merge->own, who)) ||
	    (r = directory_make_temporary(merge->own->directory, directory)))
		return r;
	if ((r = copy_files(merge, who, names, directory)) || (r = holder_adopt(merge->own, who, directory)))
		directory_remove(directory);
	return r;
}

/* Whether only the first history has recorded the issue of the certificate. */
static bool is_unshared(const struct history *history, const struct history *other, const char *who, const X509 *cert) {
	char serial[SERIAL_BYTES_MAX];

	certificate_serial(cert, serial);
	return history_has_had(history, who, "issued", serial) && !history_has_had(other, who, "issued", serial);
}

/* Gets the names in the last certificate that both histories have, or none. */
static void find_common_hosts(const struct merge *merge, const char *who, struct hosts *ret) {
	const struct history *history = &merge->own_history;
	const char *common = NULL;
	char serial[SERIAL_BYTES_MAX];

	for (size_t i = history->n; !common && i > 0; i--)
		if (history_has_line(&merge->other->history, history->lines[i - 1]))
			common = history_value_in(history->lines[i - 1], who, "issued");
	ret->n = 0;
	for (int i = 0; common && i < sk_X509_num(merge->issued); i++) {
		certificate_serial(sk_X509_value(merge->issued, i), serial);
		if (strcmp(serial, common) == 0)
			certificate_hosts(sk_X509_value(merge->issued, i), ret);
	}
}

/* Issues a certificate with the names that either copy has added, and without those that either has dropped. */
static int join_hosts(struct merge *merge, const char *who, const struct hosts *own, const struct hosts *theirs) {
	struct hosts joined = *own, added = *theirs, dropped;
	X509 *cert = NULL;
	int r;

	find_common_hosts(merge, who, &dropped);
	hosts_remove_all(&added, &dropped);
	hosts_remove_all(&dropped, theirs);
	hosts_remove_all(&joined, &dropped);
	(void)hosts_add_all(&joined, &added); /* Beyond the limit, the certificate keeps this copy's names. */
	r = holder_issue(merge->own, who, &joined, 0, &cert);
	X509_free(cert);
	return r;
}

static int merge_holder(struct merge *merge, const char *who, X509 *own, X509 *theirs) {
	const char *const names[] = {GATEWAY_CLIENT_FILE, holder_certificate_file(who), NULL};
	char directory[PATH_BYTES_MAX];
	struct hosts hosts, more;
	bool only_own, only_theirs;
	int r;

	if (!own)
		return add_holder(merge, who);
	only_own = is_unshared(&merge->own_history, &merge->other->history, who, own);
	only_theirs = is_unshared(&merge->other->history, &merge->own_history, who, theirs);
	certificate_hosts(own, &hosts);
	certificate_hosts(theirs, &more);
	if (only_own && only_theirs && !(hosts_have_all(&hosts, &more) && hosts_have_all(&more, &hosts)))
		return join_hosts(merge, who, &hosts, &more);
	if (!holder_is_newer(merge->own, who, theirs, own))
		return 0;
	r = holder_directory(merge->own, who, directory);
	return r ? r : copy_files(merge, who, names, directory);
}

static int set_revoked_aside(struct merge *merge) {
	struct holder_list list;
	int r = holder_list_read(merge->own, &list);

	for (size_t i = 0; r == 0 && i < list.n; i++) {
		X509 *cert;

		r = read_valid(merge, merge->own, list.who[i], &cert);
		if (r == 0 && !cert)
			r = revocation_set_aside(merge->own, list.who[i]);
		X509_free(cert);
	}
	free(list.who);
	return r;
}

/* Copies what a reinstatement needs. The directories of replaced CAs stay where they are. */
static int copy_revoked(const char *source, const char *revoked, const char *name) {
	char from[PATH_BYTES_MAX], to[PATH_BYTES_MAX], temporary[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	struct listing files __attribute__((cleanup(listing_free))) = {};
	int r;

	if ((r = files_path(from, source, name, NULL)) || (r = files_path(to, revoked, name, NULL)) ||
	    files_are_there(to) || strncmp(name, AUTHORITY, strlen(AUTHORITY)) == 0 || !files_are_in(from, ".") ||
	    (r = directory_make_temporary(revoked, temporary)))
		return r;
	r = directory_list(from, &files);
	for (size_t i = 0; r == 0 && i < files.n; i++)
		if (files.entries[i]->d_type != DT_DIR &&
		    (r = files_path(path, from, files.entries[i]->d_name, NULL)) == 0)
			r = files_copy(path, temporary, files.entries[i]->d_name);
	if (r == 0 && rename(temporary, to) < 0)
		r = files_fail(to);
	if (r)
		directory_remove(temporary);
	return r;
}

static int merge_revoked(const struct merge *merge) {
	char source[PATH_BYTES_MAX], revoked[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = files_path(source, merge->other->directory, "revoked", NULL);

	if (r == 0 && (r = directory_list(source, &listing)) == 0 && listing.n > 0)
		r = directory_enter(merge->own->directory, "revoked", revoked);
	for (size_t i = 0; r == 0 && i < listing.n; i++)
		r = copy_revoked(source, revoked, listing.entries[i]->d_name);
	return r;
}

static int run(struct merge *merge) {
	struct authority *own = merge->own;
	X509 *their_ca = merge->other->ca.signer.cert;
	int r;

	if ((r = check_ca(own, merge->other)) || (r = list_issued(merge)) ||
	    (r = holder_list_read(merge->other, &merge->holders)))
		return r;
	find_renewals(merge, own, merge->other);
	find_renewals(merge, merge->other, own);
	if ((r = visit_holders(merge, check_key)) || (r = merge_cas(merge)) ||
	    (r = history_merge(&own->history, own->directory, &merge->other->history)))
		return r;
	if (holder_is_newer(own, AUTHORITY, their_ca, own->ca.signer.cert) && X509_up_ref(their_ca) == 1)
		r = ca_replace_certificate(&own->ca, their_ca);
	if (r || (r = replacement_follow(own, merge->other)) || (r = visit_holders(merge, merge_holder)) ||
	    (r = set_revoked_aside(merge)) || (r = merge_revoked(merge)))
		return r;
	return holders_update_trust(own);
}

int merge_authority(struct authority *authority, const struct authority *other) {
	struct merge merge = {.own = authority, .other = other, .renewals = sk_X509_new_null()};
	char history[PATH_BYTES_MAX];
	int r = files_path(history, authority->directory, HISTORY_FILE, NULL);

	if (r == 0 && (r = history_read(history, &merge.own_history)) == 0)
		r = run(&merge);
	history_free(&merge.own_history);
	sk_X509_free(merge.renewals);
	sk_X509_pop_free(merge.issued, X509_free);
	free(merge.holders.who);
	return r;
}
