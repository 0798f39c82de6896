/* SPDX-License-Identifier: Apache-2.0 */
#include "common/discovery/credential_sources.h"
#include "api/settings.h"
#include "common/discovery/client_file.h"

#include <errno.h>
#include <limits.h>
#include <lockd/lockd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NO_CERTIFICATE "a CA (tls-ca) is set without a client certificate; set tls-cert and tls-key"

/* The file names that one source specifies. NULL: not specified. */
struct named {
	const char *ca, *certificate, *key, *crl;
	const char *by;     /* the source, for messages */
	const char *folder; /* base of relative paths; NULL: the working directory */
};

/* ---- Sources of the settings ------------------------------------------------------------------------------------ */

static void find_fault(struct credential_paths *credentials, const char *where, const char *what) {
	const int part = (int)(sizeof credentials->fault - sizeof ": ") / 2; /* A long path must not hide the reason. */

	if (!credentials->fault[0])
		(void)snprintf(credentials->fault, sizeof credentials->fault, "%.*s%s%.*s", part, where,
			       *where ? ": " : "", part, what);
}

int credential_path_make_absolute(char **ret, const char *folder, const char *path) {
	char present[PATH_MAX] = "";
	const char *first = folder && *path != '/' ? folder : path;

	if (*first != '/' && !getcwd(present, sizeof present))
		return -errno;
	if (asprintf(ret, "%s%s%s%s%s", present, *present ? "/" : "", first, first == path ? "" : "/",
		     first == path ? "" : path) >= 0)
		return 0;
	*ret = NULL;
	return -ENOMEM;
}

/* A file that exists may have any name. The values of lockctl.conf, which are relative to it, have no stray text. */
static int take_path(struct credential_paths *credentials, char **ret, const struct named *named, const char *key,
		     const char *path) {
	const char *stray = settings_find_stray_text(path);
	char where[64];

	if (stray && access(path, F_OK) < 0) {
		(void)snprintf(where, sizeof where, "%s%s%.32s", key, *named->by ? " in " : "", named->by);
		find_fault(credentials, where, stray);
	}
	return credential_path_make_absolute(ret, named->folder, path);
}

static const char *unless_empty(const char *text) {
	return text && *text ? text : NULL;
}

static bool is_complete(const struct credential_paths *credentials) {
	return credentials->ca && credentials->certificate;
}

static int take_crl(struct credential_paths *credentials, const struct named *named) {
	if (credentials->crl || credentials->crl_off || !named->crl)
		return 0;
	credentials->crl_off = strcmp(named->crl, "off") == 0;
	return credentials->crl_off ? 0 : take_path(credentials, &credentials->crl, named, "tls-crl", named->crl);
}

static int take(struct credential_paths *credentials, const struct named *named) {
	int r = take_crl(credentials, named);

	if (r < 0)
		return r;
	if (!credentials->ca && named->ca && strcmp(named->ca, "off") == 0)
		credentials->off = true;
	else if (!credentials->ca && named->ca)
		r = take_path(credentials, &credentials->ca, named, "tls-ca", named->ca);
	if (r < 0 || credentials->off || credentials->certificate || (!named->certificate && !named->key))
		return r;
	if (!named->certificate || !named->key) {
		find_fault(credentials, named->by,
			   named->key ? "a private key (tls-key) is set without its certificate; set tls-cert"
				      : "a certificate (tls-cert) is set without its private key; set tls-key");
		return 0;
	}
	r = take_path(credentials, &credentials->certificate, named, "tls-cert", named->certificate);
	return r < 0 ? r : take_path(credentials, &credentials->key, named, "tls-key", named->key);
}

/* ---- lockctl.conf ----------------------------------------------------------------------------------------------- */

static void note_ignored(struct credential_paths *credentials, const char *what, const char *why) {
	const size_t used = strlen(credentials->ignored);

	(void)snprintf(credentials->ignored + used, sizeof credentials->ignored - used, "; ignored %.160s: %s", what,
		       why);
}

/* Returns the number of bytes read, or 0 if the file is empty or unreadable. */
static size_t read_file(struct credential_paths *credentials, const char *path, char *text) {
	ssize_t n = client_file_read(path, text);

	if (n < 0 && access(path, F_OK) == 0 && !is_complete(credentials))
		note_ignored(credentials, path, "the file cannot be read; check its type and permissions");
	return n > 0 ? (size_t)n : 0;
}

/* Only a syntax error beside relevant TLS settings fails the connections. Programs work despite the other mistakes. */
static int take_file(struct credential_paths *credentials, const char *path) {
	char *text = malloc(CLIENT_FILE_BYTES_MAX + 1), folder[PATH_MAX], where[PATH_MAX + 16];
	const char *wanted = is_complete(credentials) ? "tls-crl" : "tls-";
	struct client_settings config;
	bool is_relevant;
	size_t n;
	int r = 0;

	if (!text)
		return -ENOMEM;
	n = read_file(credentials, path, text);
	is_relevant = memmem(text, n, wanted, strlen(wanted));
	settings_parse_client(text, n, NULL, &config);
	(void)snprintf(where, sizeof where, "%s%s%.0u", path, config.line ? ":" : "", config.line);
	if (config.malformed && is_relevant)
		find_fault(credentials, where, config.fault);
	else if (config.fault[0])
		note_ignored(credentials, where, config.fault);
	(void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
	if (is_relevant)
		r = take(credentials,
			 &(struct named){config.ca, config.certificate, config.key, config.crl, path, folder});
	free(text);
	return r;
}

static int take_files(struct credential_paths *credentials) {
	char path[PATH_MAX];
	int r = client_file_find_user_path(true, path) ? take_file(credentials, path) : 0;

	return r < 0 || credentials->off ? r : take_file(credentials, CLIENT_FILE_SYSTEM);
}

/* ---- Initialisation --------------------------------------------------------------------------------------------- */

static bool has_token(void) {
	return getenv("LOCKD_BEARER_TOKEN") || getenv("LOCKD_BEARER_TOKEN_FILE") ||
	       getenv("LOCKD_BEARER_TOKEN_COMMAND");
}

void credential_paths_deinit(struct credential_paths *credentials) {
	free(credentials->ca);
	free(credentials->certificate);
	free(credentials->key);
	free(credentials->crl);
}

int credential_paths_init(struct credential_paths *credentials, const struct lockd_access *access) {
	struct named program = {.by = ""}, environment = {.ca = unless_empty(secure_getenv("LOCKD_TLS_CA")),
							  .certificate = unless_empty(secure_getenv("LOCKD_TLS_CERT")),
							  .key = unless_empty(secure_getenv("LOCKD_TLS_KEY")),
							  .crl = unless_empty(secure_getenv("LOCKD_TLS_CRL")),
							  .by = "the environment"};
	int r;

	if (access) {
		program.ca = access->tls_ca;
		program.certificate = access->tls_cert;
		program.key = access->tls_key;
		program.crl = access->tls_crl;
	}
	if (!(access && access->endpoints) && !unless_empty(getenv("LOCKD_ENDPOINTS")) &&
	    unless_empty(getenv("LOCKD_GATEWAYS")))
		note_ignored(credentials, "LOCKD_GATEWAYS",
			     "this client connects to the nodes, so set LOCKD_ENDPOINTS");
	r = take(credentials, &program);
	if (r == 0 && !credentials->off)
		r = take(credentials, &environment);
	if (r == 0 && !credentials->off)
		r = take_files(credentials);
	if (r < 0) {
		credential_paths_deinit(credentials);
		return -ENOMEM;
	}
	credentials->is_only_incomplete = !credentials->fault[0];
	if (credentials->ca && !credentials->certificate)
		find_fault(credentials, "",
			   has_token() ? NO_CERTIFICATE ", or begin the endpoints with https:// to use the token"
				       : NO_CERTIFICATE);
	if (credentials->certificate && !credentials->ca)
		find_fault(credentials, "",
			   "a client certificate (tls-cert) is set without a CA to verify the nodes; set tls-ca");
	if (credentials->crl && !credentials->ca)
		find_fault(credentials, "", "a CRL (tls-crl) is set without a CA; set tls-ca, tls-cert and tls-key");
	return 0;
}
