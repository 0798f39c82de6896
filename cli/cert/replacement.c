/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/replacement.h"

#include "cli/base/report.h"
#include "cli/cert/directory.h"
#include "cli/cert/holder.h"
#include "cli/cert/issuing.h"

#include <stdlib.h>

enum { STEP_BYTES_MAX = 16 + SERIAL_BYTES_MAX };

static int refuse(const char *step, const char *why) {
	report("cert replace-ca %s: %s", step, why);
	return EXIT_USAGE;
}

/* The serial number tells the next CAs of two copies apart. */
static void describe_beginning(const struct ca *next, char ret[STEP_BYTES_MAX]) {
	char serial[SERIAL_BYTES_MAX];

	certificate_serial(next->signer.cert, serial);
	(void)snprintf(ret, STEP_BYTES_MAX, "begin %s", serial);
}

/* Creates the subdirectory `name` with a copy of the CA in `source`, or with a new CA if that is NULL. */
static int add_ca(struct authority *authority, const char *name, const char *source) {
	char path[PATH_BYTES_MAX];
	int r;

	if ((r = files_path(path, authority->directory, name, NULL)) || (r = authority_create(path, source)))
		return r;
	return authority_load_cas(authority);
}

/* The key is kept, because it may be the only copy of a CA that has other uses. */
static int set_aside(struct authority *authority, const struct ca *ca) {
	char revoked[PATH_BYTES_MAX], aside[PATH_BYTES_MAX];
	int r;

	if ((r = directory_enter(authority->directory, "revoked", revoked)) ||
	    (r = files_path(aside, revoked, AUTHORITY ".XXXXXX", NULL)))
		return r;
	if (!mkdtemp(aside) || rename(ca->directory, aside) < 0)
		return files_fail(aside);
	return authority_load_cas(authority);
}

static int complete(struct authority *authority, const char *step) {
	int r = authority_record(authority, AUTHORITY, REPLACEMENT, step);

	return r ? r : holders_update_trust(authority);
}

int replacement_begin(struct authority *authority) {
	char step[STEP_BYTES_MAX];
	int r;

	if (authority->previous.signer.cert)
		return refuse("begin", "the holders have switched to a new CA already; take the step 'finish' first");
	if ((!authority->next.signer.cert && (r = add_ca(authority, "next", NULL))) ||
	    (r = ca_require_key(&authority->next)))
		return r;
	if (certificate_has_same_key(authority->next.signer.cert, authority->ca.signer.cert))
		return refuse("begin", "the subdirectory next has the present CA; remove it, or put another CA there");
	ca_warn_of_strict_clients(&authority->next);
	describe_beginning(&authority->next, step);
	return complete(authority, step);
}

int replacement_cancel(struct authority *authority) {
	int r = 0;

	if (authority->previous.signer.cert)
		return refuse("cancel", "the holders have switched to the new CA already; take the step 'finish'");
	if (authority->next.signer.cert)
		r = set_aside(authority, &authority->next);
	else if (!history_is(&authority->history, AUTHORITY, REPLACEMENT, "cancel"))
		return refuse("cancel", "no replacement has begun");
	return r ? r : complete(authority, "cancel");
}

/* Calls `found` for each holder whose certificate is from the previous CA, until a call fails. */
static int visit_unswitched(struct authority *authority, int (*found)(struct authority *, const char *who)) {
	struct holder_list list;
	int r = holder_list_read(authority, &list);

	for (size_t i = 0; r == 0 && i < list.n; i++) {
		X509 *cert;

		r = holder_certificate(authority, list.who[i], &cert);
		if (r == 0 && ca_has_issued(&authority->previous, cert))
			r = found(authority, list.who[i]);
		X509_free(cert);
	}
	free(list.who);
	return r;
}

static int switch_holder(struct authority *authority, const char *who) {
	return issuing_renew(authority, who, 0);
}

int replacement_switch(struct authority *authority) {
	char step[STEP_BYTES_MAX] = "";
	int r = 0;

	if (authority->next.signer.cert)
		describe_beginning(&authority->next, step);
	if (!authority->previous.signer.cert && !history_is(&authority->history, AUTHORITY, REPLACEMENT, step))
		return refuse("switch", "no replacement has begun; take the step 'begin' first, and install its files");
	if (!authority->previous.signer.cert)
		r = add_ca(authority, "previous", authority->directory);
	if (r == 0)
		r = complete(authority, "switch");
	return r ? r : visit_unswitched(authority, switch_holder);
}

static int refuse_unswitched(struct authority *authority, const char *who) {
	(void)authority;
	report("cert replace-ca finish: %s still has a certificate of the previous CA; repeat the step 'switch', and "
	       "install its files",
	       who);
	return EXIT_USAGE;
}

int replacement_finish(struct authority *authority) {
	int r = 0;

	if (authority->next.signer.cert)
		return refuse("finish", "the holders still use the old CA; take the step 'switch' first");
	if (authority->previous.signer.cert) {
		if ((r = visit_unswitched(authority, refuse_unswitched)) == 0)
			r = set_aside(authority, &authority->previous);
	} else if (!history_is(&authority->history, AUTHORITY, REPLACEMENT, "switch") &&
		   !history_is(&authority->history, AUTHORITY, REPLACEMENT, "finish")) {
		return refuse("finish", "no replacement has begun; the steps are 'begin', 'switch' and 'finish'");
	}
	return r ? r : complete(authority, "finish");
}

static bool is_latest_beginning(const struct authority *authority, const struct ca *next) {
	char step[STEP_BYTES_MAX];

	if (!next->signer.cert)
		return false;
	describe_beginning(next, step);
	return history_is(&authority->history, AUTHORITY, REPLACEMENT, step);
}

int replacement_follow(struct authority *authority, const struct authority *other) {
	const struct history *history = &authority->history;
	const bool is_switched = history_is(history, AUTHORITY, REPLACEMENT, "switch");
	int r = 0;

	if (!history_get(history, AUTHORITY, REPLACEMENT))
		return 0;
	if (authority->previous.signer.cert && !is_switched)
		r = set_aside(authority, &authority->previous);
	if (r == 0 && authority->next.signer.cert && !is_latest_beginning(authority, &authority->next))
		r = set_aside(authority, &authority->next);
	if (r || authority->next.signer.cert || authority->previous.signer.cert)
		return r;
	if (is_latest_beginning(authority, &other->next))
		return add_ca(authority, "next", other->next.directory);
	return is_switched && other->previous.signer.cert ? add_ca(authority, "previous", other->previous.directory)
							  : 0;
}
