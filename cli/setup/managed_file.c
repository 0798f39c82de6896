/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/managed_file.h"

#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "cli/cert/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int setup_fail(const char *operation, const char *path) {
	report("setup: cannot %s %s: %s", operation, path, strerror(errno));
	return EXIT_OTHER;
}

/* systemd does not continue a line after a backslash that a carriage return follows. */
static void convert(struct contents *contents) {
	size_t from = strncmp(contents->bytes, "\xef\xbb\xbf", 3) == 0 ? 3 : 0, to = 0;

	for (; from < contents->n; from++)
		if (contents->bytes[from] != '\r' || contents->bytes[from + 1] != '\n')
			contents->bytes[to++] = contents->bytes[from];
	contents->converted = to < contents->n;
	contents->bytes[contents->n = to] = '\0';
}

int contents_read(const char *path, bool optional, struct contents *ret) {
	FILE *stream = fopen(path, "re");
	struct stat status;
	int r = 0;

	*ret = (struct contents){0};
	if (!stream)
		return optional && errno == ENOENT ? 0 : setup_fail("read", path);
	if (fstat(fileno(stream), &status) == 0 && (ret->bytes = calloc((size_t)status.st_size + 2, 1)))
		ret->n = fread(ret->bytes, 1, (size_t)status.st_size, stream);
	if (!ret->bytes || ferror(stream)) {
		r = setup_fail("read", path);
		free(ret->bytes);
		*ret = (struct contents){0};
	} else {
		convert(ret);
	}
	(void)fclose(stream);
	return r;
}

static bool set_access(const struct managed_file *file, const char *path) {
	return (!file->sets_owner || chown(path, 0, file->group) == 0) && chmod(path, file->mode) == 0;
}

int managed_file_replace(const struct managed_file *file) {
	const char *name = strrchr(file->path, '/') + 1;
	char next[PATH_BYTES_MAX + sizeof ".XXXXXX"];
	FILE *stream;
	int fd, r = 0;

	(void)snprintf(next, sizeof next, "%.*s.XXXXXX", (int)(name - file->path), file->path);
	fd = mkostemp(next, O_CLOEXEC);
	if (fd < 0)
		return setup_fail("write", file->path);
	stream = fdopen(fd, "w");
	if (!stream || fwrite(file->contents.bytes, 1, file->contents.n, stream) != file->contents.n ||
	    fflush(stream) != 0 || !set_access(file, next) || fsync(fd) < 0 || rename(next, file->path) < 0) {
		r = setup_fail("write", file->path);
		(void)unlink(next);
	}
	(void)(stream ? fclose(stream) : close(fd));
	return r;
}

/* ---- Records ---------------------------------------------------------------------------------------------------- */

void contents_hash(const char *bytes, size_t n, char ret[HASH_TEXT_BYTES]) {
	unsigned char digest[SHA256_DIGEST_LENGTH];

	if (!SHA256((const unsigned char *)bytes, n, digest))
		certificate_fail("cannot compute a hash");
	for (size_t i = 0; i < sizeof digest; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", digest[i]);
}

static int record_path(const struct managed_file *file, char ret[PATH_BYTES_MAX]) {
	char name[HASH_TEXT_BYTES];

	contents_hash(file->key, strlen(file->key), name);
	return files_path(ret, file->records, name, NULL);
}

/* The hashes of the three versions of a file. An empty string means that the version does not exist. */
struct versions {
	char wanted[HASH_TEXT_BYTES], present[HASH_TEXT_BYTES], recorded[HASH_TEXT_BYTES];
};

/* Hashes the contents as releases up to 0.9.0 spelled them: with the option --visitors, and with the key `visitor` in
 * the first line of each user. */
static int hash_older_spelling(const struct contents *contents, char ret[HASH_TEXT_BYTES]) {
	static const char key[] = "user = ", option[] = "  --users ";
	char *text = NULL;
	size_t n_text = 0;
	FILE *out = open_memstream(&text, &n_text);
	const char *previous = "";

	if (!out)
		return report_resource_error("compare the files", ENOMEM);
	for (const char *line = contents->bytes, *end = line + contents->n, *next; line < end; line = next) {
		const char *rest = line;

		next = memchr(line, '\n', (size_t)(end - line));
		next = next ? next + 1 : end;
		if (strncmp(line, option, strlen(option)) == 0) {
			(void)fputs("  --visitors ", out);
			rest += strlen(option);
		} else if (strncmp(line, key, strlen(key)) == 0 &&
			   strncmp(line, previous, strlen(key) + strcspn(line + strlen(key), " ") + 1) != 0) {
			(void)fputs("visitor = ", out);
			rest += strlen(key);
		}
		(void)fwrite(rest, 1, (size_t)(next - rest), out);
		previous = line;
	}
	if (fclose(out) == 0)
		contents_hash(text, n_text, ret);
	else
		*ret = '\0';
	free(text);
	return *ret ? 0 : report_resource_error("compare the files", ENOMEM);
}

/* The older spelling of the wanted contents is no edit, and the change of spelling is no update for an edited file. */
static int allow_older_spelling(const struct contents *wanted, struct versions *versions) {
	char older[HASH_TEXT_BYTES];
	int r = hash_older_spelling(wanted, older);

	if (r || !*versions->present || strcmp(versions->present, versions->wanted) == 0)
		return r;
	if (strcmp(versions->present, older) == 0)
		memcpy(versions->recorded, older, sizeof older);
	else if (strcmp(versions->recorded, older) == 0)
		memcpy(versions->recorded, versions->wanted, sizeof older);
	return 0;
}

static int read_versions(const struct managed_file *file, struct versions *ret) {
	char path[PATH_BYTES_MAX];
	struct contents contents;
	int r = contents_read(file->path, true, &contents);

	if (r)
		return r;
	*ret = (struct versions){0};
	if (file->contents.bytes)
		contents_hash(file->contents.bytes, file->contents.n, ret->wanted);
	if (contents.bytes)
		contents_hash(contents.bytes, contents.n, ret->present);
	free(contents.bytes);
	if ((r = record_path(file, path)) || (r = contents_read(path, true, &contents)))
		return r;
	if (contents.bytes)
		(void)snprintf(ret->recorded, sizeof ret->recorded, "%s", contents.bytes);
	free(contents.bytes);
	return file->contents.bytes ? allow_older_spelling(&file->contents, ret) : 0;
}

static int write_record(const struct managed_file *file, struct versions *versions) {
	char path[PATH_BYTES_MAX];
	const struct managed_file record = {.path = path,
					    .contents = {.bytes = versions->wanted, .n = strlen(versions->wanted)},
					    .mode = MODE_PRIVATE_FILE};
	int r;

	if ((r = directory_make(file->records, 0700)) || (r = record_path(file, path)))
		return r;
	return managed_file_replace(&record);
}

static enum managed_state state_of(const struct versions *versions) {
	if (!*versions->present)
		return MANAGED_ABSENT;
	if (strcmp(versions->present, versions->wanted) == 0)
		return MANAGED_CURRENT;
	if (strcmp(versions->present, versions->recorded) == 0)
		return MANAGED_OUTDATED;
	return *versions->recorded ? MANAGED_EDITED : MANAGED_FOREIGN;
}

int managed_file_state(const struct managed_file *file, enum managed_state *ret, bool *ret_recorded) {
	struct versions versions = {0};
	int r = read_versions(file, &versions);

	*ret = state_of(&versions);
	*ret_recorded = *versions.recorded;
	return r;
}

/* ---- Writing ---------------------------------------------------------------------------------------------------- */

/* The warning repeats until NAME.new is gone, because the change that it holds can be a revocation. */
static int keep_edited(const struct managed_file *file, const char *new_path, bool has_update) {
	struct managed_file beside = *file;
	int r;

	beside.path = new_path;
	r = has_update ? managed_file_replace(&beside) : 0;
	if (r == 0 && files_are_there(new_path))
		report("setup: warning: %s was edited, so it was not updated; merge %s into it, and delete that file",
		       file->path, new_path);
	return r;
}

static int correct_line_ends(const struct managed_file *file) {
	struct managed_file corrected = *file;
	int r = contents_read(file->path, false, &corrected.contents);

	if (r == 0 && corrected.contents.converted)
		r = managed_file_replace(&corrected);
	free(corrected.contents.bytes);
	return r;
}

int managed_file_write(const struct managed_file *file, bool *changed) {
	char new_path[PATH_BYTES_MAX + sizeof MANAGED_NEW_SUFFIX];
	struct versions versions;
	enum managed_state state;
	bool has_update;
	int r = read_versions(file, &versions);

	if (r)
		return r;
	(void)snprintf(new_path, sizeof new_path, "%s" MANAGED_NEW_SUFFIX, file->path);
	has_update = strcmp(versions.wanted, versions.recorded) != 0;
	state = state_of(&versions);
	if (state == MANAGED_EDITED || state == MANAGED_FOREIGN) {
		r = keep_edited(file, new_path, has_update);
	} else if (state != MANAGED_CURRENT) {
		r = managed_file_replace(file);
		*changed = true;
	} else if (file->sets_owner && !set_access(file, file->path)) {
		r = setup_fail("set the owner and mode of", file->path);
	}
	if (state != MANAGED_EDITED && state != MANAGED_FOREIGN)
		(void)unlink(new_path); /* It is obsolete, and rarely exists. */
	if (r == 0 && file->sets_owner)
		r = correct_line_ends(file);
	return r || !has_update ? r : write_record(file, &versions);
}

int managed_file_remove(const struct managed_file *file) {
	char record[PATH_BYTES_MAX];
	enum managed_state state;
	bool recorded;
	int r = managed_file_state(file, &state, &recorded);

	if (r || (state >= MANAGED_EDITED && !files_name_ends_with(file->path, ".key")) ||
	    (r = record_path(file, record)))
		return r;
	if (unlink(file->path) < 0 && errno != ENOENT)
		return setup_fail("remove", file->path);
	return !recorded || unlink(record) == 0 ? 0 : setup_fail("remove", record);
}

/* ---- Withheld updates ------------------------------------------------------------------------------------------- */

static int count_missing_revocations(const char *path, const char *source, size_t *ret) {
	STACK_OF(X509_CRL) *present = NULL, *wanted = NULL;
	int r = files_read_lists(path, &present);

	*ret = 0;
	if (r == 0)
		r = files_read_lists(source, &wanted);
	for (int i = 0; i < sk_X509_CRL_num(wanted); i++)
		*ret += crls_count_missing(present, sk_X509_CRL_value(wanted, i));
	sk_X509_CRL_pop_free(present, X509_CRL_free);
	sk_X509_CRL_pop_free(wanted, X509_CRL_free);
	return r;
}

bool managed_file_grants_access(const char *path) {
	return files_name_ends_with(path, ".crl") || files_name_ends_with(path, ".crt") ||
	       files_name_ends_with(path, ".key") || files_name_ends_with(path, ".json") ||
	       files_name_ends_with(path, "/users");
}

/* Deleting NAME.new accepts the edited file, but never without a revocation. */
int managed_file_check_withheld(const char *path, const char *source) {
	const bool is_crl = files_name_ends_with(path, ".crl");
	char new_path[PATH_BYTES_MAX + sizeof MANAGED_NEW_SUFFIX];
	size_t missing = 0;
	int r;

	if (!managed_file_grants_access(path))
		return 0;
	if (is_crl && source && (r = count_missing_revocations(path, source, &missing)))
		return r;
	(void)snprintf(new_path, sizeof new_path, "%s" MANAGED_NEW_SUFFIX, path);
	if (missing == 0 && !files_are_there(new_path))
		return 0;
	report("setup: %s was edited and lacks %s, which therefore has no effect; delete that file%s%s, and repeat the "
	       "command",
	       path, missing ? "a revocation" : "an update", missing ? "" : ", or merge and delete ",
	       missing ? "" : new_path);
	return EXIT_OTHER;
}
