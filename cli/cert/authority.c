/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/authority.h"

#include "cli/base/report.h"
#include "cli/cert/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

static int trim(const char *directory, char ret[PATH_BYTES_MAX]) {
	size_t n = strlen(directory);

	while (n > 1 && directory[n - 1] == '/')
		n--;
	if (n == 0 || n > PATH_BYTES_MAX - 64) {
		errno = n ? ENAMETOOLONG : ENOENT;
		return files_fail(directory);
	}
	memcpy(ret, directory, n);
	ret[n] = '\0';
	return 0;
}

bool authority_exists(const char *directory) {
	return files_are_in(directory, "ca.crt");
}

int authority_load_cas(struct authority *authority) {
	char next[PATH_BYTES_MAX], previous[PATH_BYTES_MAX], aside[PATH_BYTES_MAX];
	int r;

	ca_close(&authority->ca);
	ca_close(&authority->next);
	ca_close(&authority->previous);
	if ((r = files_path(next, authority->directory, "next", NULL)) ||
	    (r = files_path(previous, authority->directory, "previous", NULL)))
		return r;
	/* The switch to the next CA takes effect with the creation of previous/, so that a crash cannot interrupt it. */
	if (authority_exists(next) && authority_exists(previous)) {
		if ((r = ca_copy(next, authority->directory)) ||
		    (r = directory_make_temporary(authority->directory, aside)))
			return r;
		if (rename(next, aside) < 0)
			return files_fail(next);
		directory_remove(aside);
	}
	r = ca_load(authority->directory, &authority->ca);
	if (r == 0 && authority_exists(next))
		r = ca_load(next, &authority->next);
	if (r == 0 && authority_exists(previous))
		r = ca_load(previous, &authority->previous);
	authority->ca.signer.replaced = authority->previous.signer.cert;
	return r;
}

int authority_open(const char *directory, struct authority *ret) {
	char history[PATH_BYTES_MAX];
	int r;

	*ret = (struct authority){.lock = -1};
	if ((r = trim(directory, ret->directory)))
		return r;
	if (!authority_exists(ret->directory)) {
		report("cert: %s contains no CA; create one with 'lockctl cert nodes FILE', or select another "
		       "directory with --dir",
		       ret->directory);
		return EXIT_USAGE;
	}
	ret->lock = open(ret->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (ret->lock < 0 || flock(ret->lock, LOCK_EX) < 0)
		r = files_fail(ret->directory);
	if (r || (r = authority_load_cas(ret)) || (r = files_path(history, ret->directory, HISTORY_FILE, NULL)) ||
	    (r = history_read(history, &ret->history)))
		authority_close(ret);
	return r;
}

int authority_create(const char *directory, const char *source) {
	char path[PATH_BYTES_MAX], next[PATH_BYTES_MAX + sizeof ".XXXXXX"];
	int r = trim(directory, path);

	if (r)
		return r;
	(void)snprintf(next, sizeof next, "%s.XXXXXX", path);
	if (!mkdtemp(next))
		return files_fail(path);
	r = source ? ca_copy(source, next) : ca_create(next);
	if (r == 0 && rename(next, path) < 0) {
		if (errno == ENOTEMPTY || errno == EEXIST) {
			report("cert: %s is not empty and contains no CA; select a new directory with --dir", path);
			r = EXIT_USAGE;
		} else {
			r = files_fail(path);
		}
	}
	if (r)
		directory_remove(next);
	return r;
}

void authority_close(struct authority *authority) {
	ca_close(&authority->ca);
	ca_close(&authority->next);
	ca_close(&authority->previous);
	history_free(&authority->history);
	if (authority->lock >= 0)
		(void)close(authority->lock);
	authority->lock = -1;
}

int authority_record(struct authority *authority, const char *subject, const char *property, const char *value) {
	if (history_is(&authority->history, subject, property, value))
		return 0;
	return history_add(&authority->history, authority->directory, subject, property, value);
}

/* ---- Issued certificates ---------------------------------------------------------------------------------------- */

static void name_in_issued(const X509 *cert, char ret[SERIAL_BYTES_MAX + 4]) {
	char serial[SERIAL_BYTES_MAX];

	certificate_serial(cert, serial);
	(void)snprintf(ret, SERIAL_BYTES_MAX + 4, "%s.crt", serial);
}

bool authority_has_kept(const struct authority *authority, const X509 *cert) {
	char name[SERIAL_BYTES_MAX + 4], path[PATH_BYTES_MAX];

	name_in_issued(cert, name);
	return files_path(path, authority->directory, "issued", name) == 0 && files_are_there(path);
}

int authority_keep(struct authority *authority, X509 *cert) {
	char name[SERIAL_BYTES_MAX + 4], directory[PATH_BYTES_MAX];
	int r = directory_enter(authority->directory, "issued", directory);

	name_in_issued(cert, name);
	return r || files_are_in(directory, name) ? r : files_replace_certificate(directory, name, cert, NULL);
}

static int take(STACK_OF(X509) * issued, const char *path, const char *who) {
	char holder[WHO_BYTES_MAX];
	X509 *cert;
	int r = files_read_certificate(path, &cert);

	if (r)
		return r;
	if (!certificate_who(cert, holder) || (who && strcmp(holder, who) != 0))
		X509_free(cert);
	else if (!issued || sk_X509_push(issued, cert) == 0)
		certificate_fail("cannot list the certificates");
	return 0;
}

int authority_issued(const struct authority *authority, const char *who, STACK_OF(X509) * *ret) {
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = files_path(directory, authority->directory, "issued", NULL);

	*ret = sk_X509_new_null();
	if (r == 0)
		r = directory_list(directory, &listing);
	for (size_t i = 0; r == 0 && i < listing.n; i++) {
		const char *name = listing.entries[i]->d_name;

		if (files_name_ends_with(name, ".crt") && (r = files_path(path, directory, name, NULL)) == 0)
			r = take(*ret, path, who);
	}
	return r;
}
