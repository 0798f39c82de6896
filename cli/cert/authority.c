/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/authority.h"

#include "cli/base/report.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

static int fail(const char *path) {
	report("cert: %s: %s", path, strerror(errno));
	return EXIT_OTHER;
}

static const struct {
	const char *directory, *cert, *key;
} kinds[] = {
	[HOLDER_NODE] = {"nodes", "node.crt", "node.key"},
	[HOLDER_USER] = {"users", "user.crt", "user.key"},
	[HOLDER_GATEWAY] = {"gateways", "gateway.crt", "gateway.key"},
};

static bool is_node(const char *who) {
	return holder_kind_of(who) == HOLDER_NODE;
}

static const char *file_of(const char *who, bool key) {
	return key ? kinds[holder_kind_of(who)].key : kinds[holder_kind_of(who)].cert;
}

/* Succeeds if the directory already exists. */
static int make_directory(const struct authority *authority, const char *name) {
	char path[PATH_BYTES_MAX];
	int r = files_path(path, authority->directory, name, NULL);

	return r ? r : mkdir(path, 0700) == 0 || errno == EEXIST ? 0 : fail(path);
}

/* ---- Opening ---------------------------------------------------------------------------------------------------- */

static int check(const struct authority *authority) {
	const struct signer *signer = &authority->signer;

	if (X509_check_ca(signer->cert) == 0) {
		report("cert: %s/ca.crt: not a CA certificate (CA:TRUE is missing)", authority->directory);
		return EXIT_OTHER;
	}
	if (X509_check_private_key(signer->cert, signer->key) == 1)
		return 0;
	report("cert: %s: ca.key does not match ca.crt", authority->directory);
	return EXIT_OTHER;
}

static int set_directory(struct authority *authority, const char *directory) {
	size_t n = strlen(directory);

	*authority = (struct authority){.lock = -1};
	while (n > 1 && directory[n - 1] == '/')
		n--;
	if (n == 0 || n > PATH_BYTES_MAX - 64) {
		errno = n ? ENAMETOOLONG : ENOENT;
		return fail(directory);
	}
	memcpy(authority->directory, directory, n);
	return 0;
}

/* The signer is the certificate that matches the key, wherever it is in the file. */
static void find_signer(struct authority *authority) {
	int at = 0;

	for (int i = sk_X509_num(authority->others) - 1; i >= 0; i--)
		if (X509_check_private_key(sk_X509_value(authority->others, i), authority->signer.key) == 1)
			at = i;
	authority->signer.cert = sk_X509_delete(authority->others, at);
	if (X509_self_signed(authority->signer.cert, 0) == 1)
		return;
	authority->chain = sk_X509_dup(authority->others);
	if (!authority->chain || sk_X509_unshift(authority->chain, authority->signer.cert) == 0)
		certificate_fail("cannot store the CA's certificate chain");
}

static int load(struct authority *authority) {
	char cert[PATH_BYTES_MAX], key[PATH_BYTES_MAX], list[PATH_BYTES_MAX];
	int r;

	authority->lock = open(authority->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (authority->lock < 0 || flock(authority->lock, LOCK_EX) < 0)
		return fail(authority->directory);
	if ((r = files_path(cert, authority->directory, "ca.crt", NULL)) ||
	    (r = files_path(key, authority->directory, "ca.key", NULL)) ||
	    (r = files_path(list, authority->directory, "ca.crl", NULL)) ||
	    (r = files_read_certificates(cert, &authority->others)) ||
	    (r = files_read_key(key, &authority->signer.key)) || (r = files_read_list(list, &authority->list)))
		return r;
	find_signer(authority);
	r = check(authority);
	if (r || authority->list)
		return r;
	authority->list = certificate_revoke(NULL, NULL, 0, &authority->signer);
	return files_replace_list(authority->directory, "ca.crl", authority->list);
}

static bool is_there(const struct authority *authority) {
	char path[PATH_BYTES_MAX];

	return files_path(path, authority->directory, "ca.crt", NULL) == 0 && access(path, F_OK) == 0;
}

int authority_open(const char *directory, struct authority *ret) {
	int r = set_directory(ret, directory);

	if (r)
		return r;
	if (!is_there(ret)) {
		report("cert: %s contains no CA; create one with 'lockctl cert nodes FILE', or select another "
		       "directory with --dir",
		       ret->directory);
		return EXIT_USAGE;
	}
	r = load(ret);
	if (r)
		authority_close(ret);
	return r;
}

static int fill_new(struct authority *authority, const char *directory, int days) {
	struct signer *signer = &authority->signer;
	int r;

	signer->key = certificate_new_key();
	signer->cert = certificate_new_authority(signer->key, days);
	authority->list = certificate_revoke(NULL, NULL, 0, signer);
	if ((r = files_write_key(directory, "ca.key", signer->key)) ||
	    (r = files_write_certificate(directory, "ca.crt", signer->cert, NULL)))
		return r;
	return files_replace_list(directory, "ca.crl", authority->list);
}

/* Removes a temporary directory that was not renamed into place, with its files. */
static void remove_new(const char *directory) {
	static const char *const names[] = {"ca.key",   "ca.crt",   "ca.crl",      "node.key",    "node.crt",
					    "user.key", "user.crt", "gateway.key", "gateway.crt", "gateway-client.crt"};
	char path[PATH_BYTES_MAX];

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (files_path(path, directory, names[i], NULL) == 0)
			(void)unlink(path);
	(void)rmdir(directory);
}

int authority_open_or_make(const char *directory, int days, struct authority *ret, bool *ret_made) {
	char next[PATH_BYTES_MAX + sizeof ".XXXXXX"];
	int r = set_directory(ret, directory);

	if (r)
		return r;
	*ret_made = !is_there(ret);
	if (!*ret_made)
		return authority_open(directory, ret);
	(void)snprintf(next, sizeof next, "%s.XXXXXX", ret->directory);
	if (!mkdtemp(next))
		return fail(ret->directory);
	r = fill_new(ret, next, days);
	if (r == 0 && rename(next, ret->directory) < 0)
		r = errno == ENOTEMPTY || errno == EEXIST ? -1 : fail(ret->directory);
	if (r < 0)
		report("cert: %s is not empty and contains no CA; select a new directory with --dir", ret->directory);
	if (r)
		remove_new(next);
	authority_close(ret);
	return r < 0 ? EXIT_USAGE : r ? r : authority_open(directory, ret);
}

void authority_close(struct authority *authority) {
	X509_free(authority->signer.cert);
	EVP_PKEY_free(authority->signer.key);
	X509_CRL_free(authority->list);
	sk_X509_free(authority->chain);
	sk_X509_pop_free(authority->others, X509_free);
	authority->chain = authority->others = NULL;
	if (authority->lock >= 0)
		(void)close(authority->lock);
	authority->signer = (struct signer){0};
	authority->list = NULL;
	authority->lock = -1;
}

/* ---- Holders ---------------------------------------------------------------------------------------------------- */

int authority_directory_of(const struct authority *authority, const char *who, char ret[PATH_BYTES_MAX]) {
	return files_path(ret, authority->directory, kinds[holder_kind_of(who)].directory, holder_name_of(who));
}

bool authority_has_holder(const struct authority *authority, const char *who) {
	char directory[PATH_BYTES_MAX];

	return authority_directory_of(authority, who, directory) == 0 && files_are_there(directory);
}

int authority_certificate_of(const struct authority *authority, const char *who, X509 **ret) {
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	int r;

	if ((r = authority_directory_of(authority, who, directory)) ||
	    (r = files_path(path, directory, file_of(who, false), NULL)))
		return r;
	return files_read_certificate(path, ret);
}

static int keep(struct authority *authority, X509 *cert) {
	char serial[SERIAL_BYTES_MAX], name[SERIAL_BYTES_MAX + 4], directory[PATH_BYTES_MAX];
	int r;

	certificate_serial(cert, serial);
	(void)snprintf(name, sizeof name, "%s.crt", serial);
	if ((r = make_directory(authority, "issued")) ||
	    (r = files_path(directory, authority->directory, "issued", NULL)))
		return r;
	return files_write_certificate(directory, name, cert, NULL);
}

/* A node trusts only the signer: trusting the CAs above it would admit every certificate of the organisation. */
static int copy_trust(const struct authority *authority, const char *directory, bool to_node) {
	int r = files_replace_certificate(directory, "ca.crt", authority->signer.cert,
					  to_node ? NULL : authority->others);

	return r ? r : files_replace_list(directory, "ca.crl", authority->list);
}

/* Gives a gateway a client certificate with the key and the validity period of its server certificate. */
static int add_client_certificate(struct authority *authority, const char *directory, const char *who,
				  const X509 *server) {
	X509 *cert;
	int r;

	if (holder_kind_of(who) != HOLDER_GATEWAY)
		return 0;
	/* A certificate that ends with its CA can have less than a day left. */
	cert = certificate_new(who, NULL, X509_get0_pubkey(server), MAX(certificate_days(server), 1),
			       &authority->signer);
	r = keep(authority, cert);
	if (r == 0)
		r = files_replace_certificate(directory, "gateway-client.crt", cert, authority->chain);
	X509_free(cert);
	return r;
}

static int fill_holder(struct authority *authority, const char *directory, const char *who, EVP_PKEY *key, X509 *cert) {
	int r;

	if ((r = keep(authority, cert)) || (r = copy_trust(authority, directory, is_node(who))) ||
	    (r = add_client_certificate(authority, directory, who, cert)) ||
	    (r = files_write_key(directory, file_of(who, true), key)))
		return r;
	return files_write_certificate(directory, file_of(who, false), cert, authority->chain);
}

int authority_issue(struct authority *authority, const char *who, const struct hosts *hosts, int days, X509 **ret) {
	char directory[PATH_BYTES_MAX], next[PATH_BYTES_MAX];
	EVP_PKEY *key;
	X509 *cert;
	int r;

	if ((r = make_directory(authority, kinds[holder_kind_of(who)].directory)) ||
	    (r = authority_directory_of(authority, who, directory)) ||
	    (r = files_path(next, authority->directory, ".new-XXXXXX", NULL)))
		return r;
	if (!mkdtemp(next))
		return fail(next);
	key = certificate_new_key();
	cert = certificate_new(who, hosts, key, days, &authority->signer);
	r = fill_holder(authority, next, who, key, cert);
	EVP_PKEY_free(key);
	if (r == 0 && rename(next, directory) < 0) {
		if (errno == ENOTEMPTY || errno == EEXIST) {
			report("cert: %s already exists; use 'lockctl cert renew %s' or 'lockctl cert revoke %s'",
			       directory, who, who);
			r = EXIT_USAGE;
		} else {
			r = fail(directory);
		}
	}
	if (r) {
		remove_new(next);
		X509_free(cert);
	} else {
		*ret = cert;
	}
	return r;
}

int authority_replace(struct authority *authority, const char *who, X509 *cert) {
	char directory[PATH_BYTES_MAX];
	int r;

	if ((r = authority_directory_of(authority, who, directory)) || (r = keep(authority, cert)) ||
	    (r = copy_trust(authority, directory, is_node(who))) ||
	    (r = add_client_certificate(authority, directory, who, cert)))
		return r;
	return files_replace_certificate(directory, file_of(who, false), cert, authority->chain);
}

static int hand_out_to(const struct authority *authority, enum holder_kind kind) {
	char path[PATH_BYTES_MAX], directory[PATH_BYTES_MAX];
	const struct dirent *entry;
	DIR *stream;
	int r = files_path(path, authority->directory, kinds[kind].directory, NULL);

	if (r)
		return r;
	stream = opendir(path);
	if (!stream)
		return errno == ENOENT ? 0 : fail(path);
	while (r == 0 && (entry = readdir(stream))) {
		if (entry->d_name[0] == '.')
			continue;
		r = files_path(directory, path, entry->d_name, NULL);
		if (r == 0)
			r = copy_trust(authority, directory, kind == HOLDER_NODE);
	}
	(void)closedir(stream);
	return r;
}

/* Updates the copies of ca.crt and ca.crl in the holders' directories. */
static int hand_out(const struct authority *authority) {
	int r = 0;

	for (enum holder_kind kind = HOLDER_NODE; r == 0 && kind < HOLDER_INVALID; kind++)
		r = hand_out_to(authority, kind);
	return r;
}

int authority_renew(struct authority *authority, int days) {
	X509 *cert;
	int r;

	if (authority->chain) {
		report("cert renew: %s/ca.crt is an intermediate CA, which only its issuer can renew; replace that "
		       "file with the renewed CA certificate, then renew the node and user certificates",
		       authority->directory);
		return EXIT_USAGE;
	}
	cert = certificate_renew(authority->signer.cert, days, &(struct signer){.key = authority->signer.key});
	if ((r = keep(authority, authority->signer.cert)) ||
	    (r = files_replace_certificate(authority->directory, "ca.crt", cert, authority->others))) {
		X509_free(cert);
		return r;
	}
	X509_free(authority->signer.cert);
	authority->signer.cert = cert;
	return hand_out(authority);
}

/* ---- Issued certificates ---------------------------------------------------------------------------------------- */

static int take(struct issued *issued, const char *path, const char *who) {
	char holder[WHO_BYTES_MAX];
	X509 *cert, **more;
	int r = files_read_certificate(path, &cert);

	if (r)
		return r;
	if (!certificate_who(cert, holder) || (who && strcmp(holder, who) != 0)) {
		X509_free(cert);
		return 0;
	}
	more = realloc(issued->certs, (issued->n + 1) * sizeof *more);
	if (!more) {
		X509_free(cert);
		return fail(path);
	}
	issued->certs = more;
	issued->certs[issued->n++] = cert;
	return 0;
}

int authority_issued(const struct authority *authority, const char *who, struct issued *ret) {
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	const struct dirent *entry;
	DIR *stream;
	int r = files_path(directory, authority->directory, "issued", NULL);

	*ret = (struct issued){0};
	if (r)
		return r;
	stream = opendir(directory);
	if (!stream)
		return errno == ENOENT ? 0 : fail(directory);
	while (r == 0 && (entry = readdir(stream))) {
		if (entry->d_name[0] == '.')
			continue;
		r = files_path(path, directory, entry->d_name, NULL);
		if (r == 0)
			r = take(ret, path, who);
	}
	(void)closedir(stream);
	if (r)
		issued_free(ret);
	return r;
}

void issued_free(struct issued *issued) {
	for (size_t i = 0; i < issued->n; i++)
		X509_free(issued->certs[i]);
	free(issued->certs);
	*issued = (struct issued){0};
}

bool authority_has_revoked(const struct authority *authority, const X509 *cert) {
	X509_REVOKED *revoked;

	return X509_CRL_get0_by_serial(authority->list, &revoked, X509_get0_serialNumber(cert)) == 1;
}

/* ---- Revoking --------------------------------------------------------------------------------------------------- */

static int put_aside(struct authority *authority, const char *who, const X509 *cert) {
	char directory[PATH_BYTES_MAX], aside[PATH_BYTES_MAX], name[WHO_BYTES_MAX + 16], serial[SERIAL_BYTES_MAX];
	int r;

	certificate_serial(cert, serial);
	(void)snprintf(name, sizeof name, "%.*s-%s.%.8s", (int)strcspn(who, ":"), who, holder_name_of(who), serial);
	if ((r = make_directory(authority, "revoked")) || (r = authority_directory_of(authority, who, directory)) ||
	    (r = files_path(aside, authority->directory, "revoked", name)))
		return r;
	return rename(directory, aside) == 0 || errno == ENOENT ? 0 : fail(aside);
}

int authority_revoke(struct authority *authority, const char *who, size_t *ret_n) {
	struct issued issued;
	X509_CRL *list;
	size_t n = 0;
	int r = authority_issued(authority, who, &issued);

	if (r)
		return r;
	for (size_t i = 0; i < issued.n; i++) {
		X509 *cert = issued.certs[i];

		if (authority_has_revoked(authority, cert))
			continue;
		issued.certs[i] = issued.certs[n];
		issued.certs[n++] = cert;
	}
	*ret_n = n;
	if (n > 0) {
		list = certificate_revoke(authority->list, issued.certs, n, &authority->signer);
		r = files_replace_list(authority->directory, "ca.crl", list);
		X509_CRL_free(authority->list);
		authority->list = list;
		if (r == 0)
			r = put_aside(authority, who, issued.certs[0]);
		if (r == 0)
			r = hand_out(authority);
	}
	issued_free(&issued);
	return r;
}
