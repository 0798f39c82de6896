/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/pem_files.h"

#include "cli/base/report.h"
#include "cli/cert/certificate.h"
#include "tls/pem.h"
#include "tls/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MODE_SECRET = 0600, MODE_PUBLIC = 0644 };

int files_fail(const char *path) {
	report("cert: %s: %s", path, strerror(errno));
	return EXIT_OTHER;
}

int files_path(char ret[PATH_BYTES_MAX], const char *directory, const char *a, const char *b) {
	int n = snprintf(ret, PATH_BYTES_MAX, "%s/%s%s%s", directory, a, b ? "/" : "", b ? b : "");

	if (n > 0 && n < PATH_BYTES_MAX)
		return 0;
	errno = ENAMETOOLONG;
	return files_fail(directory);
}

bool files_are_there(const char *path) {
	return access(path, F_OK) == 0;
}

bool files_are_in(const char *directory, const char *name) {
	char path[PATH_BYTES_MAX];

	return files_path(path, directory, name, NULL) == 0 && files_are_there(path);
}

bool files_name_ends_with(const char *name, const char *end) {
	return strlen(name) >= strlen(end) && strcmp(name + strlen(name) - strlen(end), end) == 0;
}

/* ---- Writing ---------------------------------------------------------------------------------------------------- */

static BIO *memory(void) {
	BIO *bio = BIO_new(BIO_s_mem());

	if (!bio)
		certificate_fail("cannot allocate an output buffer");
	return bio;
}

/* Writes the contents of `bio` to a new file and syncs it. Removes the file if writing fails. Always frees `bio`. */
static int write_new(const char *path, mode_t mode, BIO *bio) {
	char *bytes;
	long n = BIO_get_mem_data(bio, &bytes);
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode), r = 0;

	if (fd < 0) {
		r = files_fail(path);
	} else if (fchmod(fd, mode) < 0 || write(fd, bytes, (size_t)n) != n || fsync(fd) < 0) {
		r = files_fail(path);
		(void)unlink(path);
	}
	if (fd >= 0)
		(void)close(fd);
	BIO_free(bio);
	return r;
}

static int replace(const char *directory, const char *name, mode_t mode, BIO *bio) {
	char path[PATH_BYTES_MAX], next[PATH_BYTES_MAX], other[128];
	int r;

	(void)snprintf(other, sizeof other, ".%s.%d", name, (int)getpid());
	r = files_path(path, directory, name, NULL);
	if (r == 0)
		r = files_path(next, directory, other, NULL);
	if (r) {
		BIO_free(bio);
		return r;
	}
	r = write_new(next, mode, bio);
	if (r == 0 && rename(next, path) < 0) {
		r = files_fail(path);
		(void)unlink(next);
	}
	return r;
}

int files_replace_certificate(const char *directory, const char *name, X509 *cert, const STACK_OF(X509) * chain) {
	BIO *bio = memory();

	if (PEM_write_bio_X509(bio, cert) != 1)
		certificate_fail("cannot encode a certificate");
	for (int i = 0; i < sk_X509_num(chain); i++)
		if (PEM_write_bio_X509(bio, sk_X509_value(chain, i)) != 1)
			certificate_fail("cannot encode a certificate");
	return replace(directory, name, MODE_PUBLIC, bio);
}

int files_replace_list(const char *directory, const char *name, X509_CRL *list, X509_CRL *second) {
	BIO *bio = memory();

	if (PEM_write_bio_X509_CRL(bio, list) != 1 || (second && PEM_write_bio_X509_CRL(bio, second) != 1))
		certificate_fail("cannot encode a revocation list");
	return replace(directory, name, MODE_PUBLIC, bio);
}

int files_replace_key(const char *directory, const char *name, EVP_PKEY *key) {
	BIO *bio = memory();

	if (PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) != 1)
		certificate_fail("cannot encode a key");
	return replace(directory, name, MODE_SECRET, bio);
}

static void append(BIO *bio, const char *text, size_t n) {
	size_t written;

	if (n > 0 && BIO_write_ex(bio, text, n, &written) != 1)
		certificate_fail("cannot allocate an output buffer");
}

int files_replace_text(const char *directory, const char *name, const char *text, size_t n) {
	BIO *bio = memory();

	append(bio, text, n);
	return replace(directory, name, MODE_SECRET, bio);
}

int files_copy(const char *source, const char *directory, const char *name) {
	FILE *stream = fopen(source, "re");
	char block[4096];
	size_t n;
	BIO *bio;
	int r;

	if (!stream)
		return files_fail(source);
	bio = memory();
	while ((n = fread(block, 1, sizeof block, stream)) > 0)
		append(bio, block, n);
	r = ferror(stream) ? files_fail(source) : 0;
	(void)fclose(stream);
	if (r == 0) {
		const bool is_public = files_name_ends_with(name, ".crt") || files_name_ends_with(name, ".crl");

		return replace(directory, name, is_public ? MODE_PUBLIC : MODE_SECRET, bio);
	}
	BIO_free(bio);
	return r;
}

/* ---- Reading ---------------------------------------------------------------------------------------------------- */

enum what { KEY, CERTIFICATE, LIST };

/* Returns NULL after printing an error. With `may_lack`, a missing file returns NULL without a message. */
static void *read_pem(const char *path, enum what what, bool may_lack) {
	static const char *const names[] = {[KEY] = "key", [CERTIFICATE] = "certificate", [LIST] = "revocation list"};
	FILE *stream = fopen(path, "re");
	void *found;

	if (!stream) {
		if (errno != ENOENT || !may_lack)
			(void)files_fail(path);
		return NULL;
	}
	found = what == KEY           ? (void *)PEM_read_PrivateKey(stream, NULL, NULL, NULL)
		: what == CERTIFICATE ? (void *)PEM_read_X509(stream, NULL, NULL, NULL)
				      : (void *)PEM_read_X509_CRL(stream, NULL, NULL, NULL);
	(void)fclose(stream);
	if (!found)
		report("cert: %s: contains no %s in PEM format", path, names[what]);
	return found;
}

int files_read_key(const char *path, EVP_PKEY **ret) {
	*ret = read_pem(path, KEY, false);
	return *ret ? 0 : EXIT_OTHER;
}

int files_read_certificate(const char *path, X509 **ret) {
	*ret = read_pem(path, CERTIFICATE, false);
	return *ret ? 0 : EXIT_OTHER;
}

int files_read_certificates(const char *path, STACK_OF(X509) * *ret) {
	size_t n;
	char *text = pem_read_file(path, &n);
	STACK_OF(X509) * all;
	bool is_complete;

	if (!text)
		return files_fail(path);
	all = sk_X509_new_null();
	is_complete = all && pem_read_certificates(text, n, all);
	free(text);
	ERR_clear_error();
	if (is_complete) {
		*ret = all;
		return 0;
	}
	report("cert: %s: %s " TLS_PEM_FORMAT, path,
	       sk_X509_num(all) > 0 ? "a certificate cannot be read; expected each" : "contains no certificate");
	sk_X509_pop_free(all, X509_free);
	return EXIT_OTHER;
}

int files_read_list(const char *path, X509_CRL **ret) {
	*ret = read_pem(path, LIST, true);
	return *ret || access(path, F_OK) < 0 ? 0 : EXIT_OTHER;
}

int files_read_lists(const char *path, STACK_OF(X509_CRL) * *ret) {
	size_t n;
	char *text = pem_read_file(path, &n);
	bool is_complete;

	*ret = NULL;
	if (!text)
		return errno == ENOENT ? 0 : files_fail(path);
	*ret = sk_X509_CRL_new_null();
	is_complete = *ret && pem_read_crls(text, n, *ret);
	free(text);
	ERR_clear_error();
	if (is_complete)
		return 0;
	report("cert: %s: expected certificate revocation lists " TLS_PEM_FORMAT "; replace the file", path);
	sk_X509_CRL_pop_free(*ret, X509_CRL_free);
	*ret = NULL;
	return EXIT_OTHER;
}
