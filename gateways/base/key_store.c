/* SPDX-License-Identifier: Apache-2.0 */
/* A saved key admits tokens, and the directory can be a volume that other accounts can write to. A file is therefore
 * used only if the gateway's account has written it for the same issuer. */
#include "gateways/base/key_store.h"
#include "common/report.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns false and sets errno if there is no path. systemd separates several directories with colons. */
static bool find_path(const char *issuer_url, char ret[PATH_MAX]) {
	const char *own = getenv("STATE_DIRECTORY"), *xdg = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
	unsigned char digest[32];
	char name[2 * sizeof digest + 1];
	int n = PATH_MAX;

	errno = ENOENT;
	if (gnutls_hash_fast(GNUTLS_DIG_SHA256, issuer_url, strlen(issuer_url), digest) < 0 ||
	    gnutls_hex_encode(&(gnutls_datum_t){digest, sizeof digest}, name, &(size_t){sizeof name}) < 0)
		return false;
	if (own && *own)
		n = snprintf(ret, PATH_MAX, "%.*s/keys-%s.json", (int)strcspn(own, ":"), own, name);
	else if (xdg && *xdg == '/')
		n = snprintf(ret, PATH_MAX, "%s/%s/keys-%s.json", xdg, program.name, name);
	else if (home && *home)
		n = snprintf(ret, PATH_MAX, "%s/.local/state/%s/keys-%s.json", home, program.name, name);
	return n < PATH_MAX;
}

void key_store_load(const char *issuer_url, struct stored_keys *ret) {
	char path[PATH_MAX];
	const int fd = find_path(issuer_url, path) ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK) : -1;
	struct stored_keys stored = {0};
	json_t *document = NULL;
	struct stat file;
	const char *url;

	if (fd < 0 && errno == ENOENT)
		return;
	if (fd >= 0 && fstat(fd, &file) == 0 && file.st_uid == geteuid() && !(file.st_mode & S_IWOTH))
		document = json_loadfd(fd, 0, NULL);
	if (json_unpack(document, "{s:s, s:o, s:I, s?o, s:I}", "issuer", &url, "keys", &stored.keys, "fetched_at",
			&stored.fetched_at, "replaced", &stored.replaced, "replaced_until",
			&stored.replaced_until) == 0 &&
	    !strcmp(url, issuer_url)) {
		*ret = stored;
		json_incref(ret->keys);
		json_incref(ret->replaced);
	} else {
		report("ignored %s, which is corrupt or not private to this account; the next fetch replaces it", path);
	}
	json_decref(document);
	(void)close(fd);
}

/* Returns a descriptor of the file's directory, or -1. */
static int make_directories(char *path) {
	int fd = -1;

	for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = '\0';
		(void)mkdir(path, 0700);
		if (!strchr(slash + 1, '/'))
			fd = open(path, O_RDONLY | O_CLOEXEC | O_DIRECTORY);
	}
	return fd;
}

bool key_store_save(const char *issuer_url, const struct stored_keys *stored, char fault[KEY_FAULT_BYTES]) {
	json_t *document =
		json_pack("{s:s, s:O, s:I, s:O*, s:I}", "issuer", issuer_url, "keys", stored->keys, "fetched_at",
			  stored->fetched_at, "replaced", stored->replaced, "replaced_until", stored->replaced_until);
	char path[PATH_MAX] = "", next[PATH_MAX + 8];
	const int directory = find_path(issuer_url, path) ? make_directories(path) : -1;
	int fd;
	bool is_saved;

	(void)snprintf(next, sizeof next, "%s.XXXXXX", path);
	fd = directory < 0 ? -1 : mkostemp(next, O_CLOEXEC);
	is_saved = fd >= 0 && json_dumpfd(document, fd, JSON_COMPACT) == 0 && fsync(fd) == 0 &&
		   rename(next, path) == 0 && fsync(directory) == 0;
	if (!is_saved)
		(void)snprintf(fault, KEY_FAULT_BYTES,
			       "%.200s: %s; a restart would lose them, so set STATE_DIRECTORY to a writable directory",
			       *path ? dirname(path) : "HOME", strerror(errno));
	if (!is_saved && fd >= 0)
		(void)unlink(next);
	(void)close(fd);
	(void)close(directory);
	json_decref(document);
	return is_saved;
}
