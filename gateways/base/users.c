/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/users.h"
#include "api/settings.h"
#include "cli/base/endpoints.h"
#include "cli/base/report.h"
#include "gateways/base/client_trust.h"
#include "gateways/base/clock.h"
#include "gateways/base/cluster_files.h"
#include "gateways/base/file_watch.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/tls_files.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/user_file.h"
#include "net/ipv6_hint.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { VERIFIED_MS = 1000 }; /* how long a verified client certificate is accepted without another verification */

/* A reload can replace a user's credentials without closing the user's client handle. */
struct credentials {
	char *token, *quoted_token;
	struct certificate certificate;
	struct file_watch certificate_watch;
	int64_t verified_until_ms;
};

struct record {
	struct user user;
	const struct user_hooks *hooks; /* NULL until the user is attached */
	TAILQ_ENTRY(record) next;
	struct user_file_entry entry; /* its token has moved to `credentials` */
	struct credentials credentials;
	struct cluster_files *files; /* NULL for a user who connects with the gateway's own certificate */
};

TAILQ_HEAD(record_list, record);

struct users {
	const struct options *options;
	struct user_hooks hooks;
	struct file_watch trust_watch;
	char *endpoints;            /* NULL: the library's default */
	char *tcp_endpoints;        /* `endpoints` without Unix sockets; can be empty */
	struct record *anonymous;   /* not in either list */
	pthread_mutex_t mutex;      /* protects the lists, `anonymous`, the credentials and `trust` */
	struct client_trust *trust; /* NULL without a CA for the users */
	struct record_list active, removed;
};

/* ---- Handles ---------------------------------------------------------------------------------------------------- */

static void credentials_free(struct credentials *credentials) {
	free(credentials->token);
	free(credentials->quoted_token);
	certificate_free(&credentials->certificate);
}

/* Returns 0, or an exit status after printing an error. */
static int credentials_make(const struct user_file_entry *entry, struct credentials *ret) {
	*ret = (struct credentials){.token = strdup(entry->token),
				    .quoted_token = entry->quoted_token ? strdup(entry->quoted_token) : NULL};
	file_watch_reset(&ret->certificate_watch, (const char *[]){entry->cert}, 1);
	if (ret->token && !ret->quoted_token == !entry->quoted_token)
		return entry->cert ? certificate_read(entry->cert, &ret->certificate) : 0;
	report("cannot store a user's bearer token: out of memory");
	return EXIT_OTHER;
}

static void record_free(struct record *record) {
	if (record->hooks && record->hooks->detach)
		record->hooks->detach(&record->user);
	lockd_close(record->user.client);
	cluster_files_free(record->files);
	user_file_entry_free(&record->entry);
	credentials_free(&record->credentials);
	free(record);
}

static void records_free(struct record_list *list) {
	struct record *record;

	while ((record = TAILQ_FIRST(list))) {
		TAILQ_REMOVE(list, record, next);
		record_free(record);
	}
}

static bool has_own_certificate(const struct options *options) {
	const char *path = options->tls_cert ? options->tls_cert : getenv("LOCKD_TLS_CERT");

	return path && *path;
}

static int open_handle(const struct users *users, struct record *record) {
	const struct user_file_entry *entry = &record->entry;
	const struct options *options = users->options;
	const struct lockd_access access = {.size = sizeof access,
					    .endpoints = entry->name ? users->tcp_endpoints : users->endpoints,
					    .owner = entry->name,
					    .tls_ca = options->tls_ca,
					    .tls_crl = options->tls_crl,
					    .tls_cert = entry->cert ? entry->cert : options->tls_cert,
					    .tls_key = entry->cert ? entry->key : options->tls_key};
	const bool has_files = !entry->name || entry->cert;
	enum lockd_status status;

	if (entry->name && users->endpoints && *users->endpoints && !*users->tcp_endpoints) {
		report("--users requires a TCP endpoint, because over a Unix socket every user would get the "
		       "permissions of %s's own account; add the nodes' HOST:PORT addresses to --endpoints",
		       program.name);
		return EXIT_USAGE;
	}
	if (entry->name && !entry->cert && has_own_certificate(options))
		gateway_log(LOG_LEVEL_WARNING,
			    "user %s has no certificate and therefore has the permissions of %s's own certificate; "
			    "add the user's certificate and key to %s",
			    user_file_loggable_name(entry->name), program.name, options->user_file);
	status = lockd_open_with(&access, &record->user.client);
	if (status == LOCKD_MISUSE) {
		const char *list = users->endpoints ? users->endpoints : "";
		const char *stray = settings_find_stray_text(list);
		char hint[IPV6_HINT_BYTES];

		report("invalid endpoints '%s': %s%s", list, stray ? stray : "expected HOST:PORT,HOST:PORT",
		       stray ? "" : ipv6_hint(list, hint));
		return EXIT_USAGE;
	}
	if (status) {
		report("cannot create a cluster client: %s", lockd_status_text(status));
		return EXIT_OTHER;
	}
	record->user.has_two_principals =
		!entry->name && users->endpoints && strchr(users->endpoints, '/') && *users->tcp_endpoints;
	record->user.lacks_files = true; /* until check_files() */
	record->files = has_files ? cluster_files_new(&access, entry->name) : NULL;
	if ((record->files || !has_files) && users->hooks.attach(users->hooks.arg, &record->user)) {
		record->hooks = &users->hooks;
		return 0;
	}
	report("cannot add a user: out of memory");
	return EXIT_OTHER;
}

/* Takes ownership of the strings in `entry`, which is NULL for the anonymous user. Returns 0, or an exit status after
 * printing an error. */
static int record_new(const struct users *users, struct user_file_entry *entry, struct record **ret) {
	struct record *record = calloc(1, sizeof *record);
	int r;

	if (!record) {
		report("cannot add a user: out of memory");
		return EXIT_OTHER;
	}
	r = entry ? credentials_make(entry, &record->credentials) : 0;
	if (entry) {
		free(entry->token);
		free(entry->quoted_token);
		entry->token = entry->quoted_token = NULL;
		record->entry = *entry;
		*entry = (struct user_file_entry){0};
	}
	record->user.name = record->entry.name;
	if (r == 0)
		r = open_handle(users, record);
	if (r == 0)
		*ret = record;
	else
		record_free(record);
	return r;
}

/* ---- TLS files for the cluster ----------------------------------------------------------------------------------- */

/* The library keeps the last usable files, so a later error does not shut the user out. */
static bool check_files(const struct users *users, struct record *record) {
	const bool has_none = cluster_files_lack_certificate(users->anonymous->files);
	bool usable;

	/* The gateway needs no certificate of its own if its users have theirs. */
	if (record == users->anonymous && users->options->user_file && has_none)
		return true;
	if (!record->files && has_none) {
		report("user %s cannot connect to the cluster without a certificate; add one and its key to %s",
		       user_file_loggable_name(record->entry.name), users->options->user_file);
		tls_status_note(&(struct tls_file){"user", TLS_FILE_CERTIFICATE, record->entry.name, ""},
				TLS_FILE_REJECTED);
	}
	if (!record->files)
		return !has_none;
	usable = cluster_files_check(record->files);
	if (usable)
		record->user.lacks_files = false;
	return usable;
}

enum check_scope { CHECK_ALL, CHECK_CHANGED };

/* Returns false after printing an error. */
static bool check_all_files(struct users *users, enum check_scope scope) {
	struct record *record = users->anonymous;
	bool usable = true;

	if (scope == CHECK_ALL || cluster_files_have_changed(record->files))
		usable = check_files(users, record);
	TAILQ_FOREACH (record, &users->active, next) {
		if (!record->files)
			record->user.lacks_files = users->anonymous->user.lacks_files;
		if (scope == CHECK_ALL || (record->files && cluster_files_have_changed(record->files)))
			usable = check_files(users, record) && usable;
	}
	return usable;
}

/* Files that affect only some clients must not keep the gateway from serving the others. A Unix socket needs none. */
static bool can_serve(const struct users *users) {
	const struct record *record;

	TAILQ_FOREACH (record, &users->active, next)
		if (!record->user.lacks_files)
			return true;
	return !users->anonymous->user.lacks_files || (users->endpoints && strchr(users->endpoints, '/'));
}

/* ---- User table -------------------------------------------------------------------------------------------------- */

static bool is_equal(const char *a, const char *b) {
	return a && b ? !strcmp(a, b) : a == b;
}

/* Finds the user with the same name and the same certificate and key paths. */
static struct record *find(const struct users *users, const struct user_file_entry *entry) {
	struct record *record;

	TAILQ_FOREACH (record, &users->active, next)
		if (is_equal(record->entry.name, entry->name) && is_equal(record->entry.cert, entry->cert) &&
		    is_equal(record->entry.key, entry->key))
			return record;
	return NULL;
}

/* A prepared reload: the users to add, and new credentials for the existing users. */
struct change {
	struct record_list added;
	struct record *known[USER_FILE_ENTRIES_MAX];
	struct credentials credentials[USER_FILE_ENTRIES_MAX];
	size_t n_known;
};

/* Returns 0, or an exit status after printing an error. Runs on the only thread that changes the list, so it needs no
 * mutex. */
static int prepare(const struct users *users, struct user_file *file, struct change *change) {
	int r = 0;

	for (size_t i = 0; i < file->n && r == 0; i++) {
		struct record *record = find(users, &file->entries[i]);

		if (record) {
			change->known[change->n_known] = record;
			r = credentials_make(&file->entries[i], &change->credentials[change->n_known++]);
			continue;
		}
		r = record_new(users, &file->entries[i], &record);
		if (r == 0)
			TAILQ_INSERT_TAIL(&change->added, record, next);
	}
	return r;
}

/* Removes users that are no longer in the file. Their pending requests complete, and their streams end immediately. */
static void apply_change(struct users *users, struct change *change) {
	struct record_list stay = TAILQ_HEAD_INITIALIZER(stay);
	const struct record *gone;

	(void)pthread_mutex_lock(&users->mutex);
	for (size_t i = 0; i < change->n_known; i++) {
		struct credentials old = change->known[i]->credentials;

		change->known[i]->credentials = change->credentials[i];
		change->credentials[i] = old;
		TAILQ_REMOVE(&users->active, change->known[i], next);
		TAILQ_INSERT_TAIL(&stay, change->known[i], next);
	}
	TAILQ_FOREACH (gone, &users->active, next)
		tls_status_forget_user(gone->entry.name);
	TAILQ_CONCAT(&users->removed, &users->active, next);
	TAILQ_CONCAT(&users->active, &stay, next);
	TAILQ_CONCAT(&users->active, &change->added, next);
	(void)pthread_mutex_unlock(&users->mutex);
}

static int read_users(struct users *users, bool reloading) {
	struct change *change = calloc(1, sizeof *change);
	struct user_file file = {0};
	int r = EXIT_OTHER;

	if (!change) {
		report("cannot read the user file: out of memory");
		return r;
	}
	TAILQ_INIT(&change->added);
	r = user_file_read(users->options->user_file, reloading, &file);
	if (r == 0)
		r = prepare(users, &file, change);
	if (r == 0)
		apply_change(users, change);
	records_free(&change->added);
	for (size_t i = 0; i < change->n_known; i++)
		credentials_free(&change->credentials[i]);
	user_file_free(&file);
	free(change);
	return r;
}

/* On a Unix socket, the node identifies a client by its user ID and ignores certificates. Returns NULL if out of
 * memory. */
static char *remove_sockets(const char *endpoints) {
	char *kept = calloc(strlen(endpoints) + 1, 1), *end = kept;

	for (const char *at = endpoints; kept && *(at += strspn(at, ", \t")); at += strcspn(at, ",")) {
		if (*at == '/')
			continue;
		if (end > kept)
			*end++ = ',';
		end = mempcpy(end, at, strcspn(at, ","));
	}
	return kept;
}

static int open_at(const struct options *options, const struct user_hooks *hooks, const char *endpoints,
		   struct users **ret) {
	struct users *users = calloc(1, sizeof *users);
	int r;

	if (users && endpoints) {
		users->endpoints = strdup(endpoints);
		users->tcp_endpoints = remove_sockets(endpoints);
	}
	if (!users || (endpoints && (!users->endpoints || !users->tcp_endpoints))) {
		report("cannot create the user table: out of memory");
		if (users) {
			free(users->endpoints);
			free(users->tcp_endpoints);
		}
		free(users);
		return EXIT_OTHER;
	}
	users->options = options;
	(void)pthread_mutex_init(&users->mutex, NULL);
	TAILQ_INIT(&users->active);
	TAILQ_INIT(&users->removed);
	users->hooks = *hooks;
	r = record_new(users, NULL, &users->anonymous);
	if (r == 0 && options->user_file)
		r = read_users(users, false);
	if (r == 0 && !check_all_files(users, CHECK_ALL) && !can_serve(users))
		r = EXIT_USAGE;
	if (r == 0)
		*ret = users;
	else
		users_close(users);
	return r;
}

int users_open(const struct options *options, const struct user_hooks *hooks, struct users **ret) {
	char *endpoints = options->endpoints ? strdup(options->endpoints) : NULL;
	int r = options->endpoints ? 0 : endpoints_find(&endpoints);

	if (r)
		return r;
	if (endpoints)
		endpoints_trim(endpoints);
	r = open_at(options, hooks, endpoints, ret);
	free(endpoints);
	return r;
}

#define TRUST_FILES(options) (const char *[]){(options)->server_ca, (options)->server_crl}, 2

bool users_reload_trust(struct users *users) {
	const struct options *options = users->options;
	struct client_trust *trust, *old = users->trust;
	enum tls_file_state state;
	struct record *record;

	file_watch_reset(&users->trust_watch, TRUST_FILES(users->options));
	if (!users->options->server_ca)
		return true;
	state = client_trust_read(options->server_ca, options->server_crl, &trust) ? TLS_FILE_REJECTED
										   : TLS_FILE_LOADED;
	tls_status_note(&(struct tls_file){program.tls_prefix, TLS_FILE_CA, NULL, options->server_ca}, state);
	tls_status_note(&(struct tls_file){program.tls_prefix, TLS_FILE_CRL, NULL, options->server_crl}, state);
	if (state == TLS_FILE_REJECTED)
		return false;
	(void)pthread_mutex_lock(&users->mutex);
	users->trust = trust;
	TAILQ_FOREACH (record, &users->active, next)
		record->credentials.verified_until_ms = 0;
	(void)pthread_mutex_unlock(&users->mutex);
	client_trust_free(old);
	return true;
}

/* The CA and the CRLs are loaded separately, so that a revocation takes effect even if another file is wrong. */
bool users_reload(struct users *users) {
	bool loaded = !users->options->user_file || read_users(users, true) == 0;

	loaded = check_all_files(users, CHECK_ALL) && loaded;
	return users_reload_trust(users) && loaded;
}

void users_report_reload(bool complete) {
	if (complete)
		gateway_log(LOG_LEVEL_INFO, "reloaded users and certificates");
	else
		report("reload incomplete: files with errors were ignored; fix them and reload again");
}

void users_poll_certificates(struct users *users) {
	struct record *record;

	(void)check_all_files(users, CHECK_CHANGED);
	tls_status_warn();
	if (file_watch_poll(&users->trust_watch, TRUST_FILES(users->options)))
		file_watch_report(users_reload_trust(users), "CA and revocation lists");
	TAILQ_FOREACH (record, &users->active, next) {
		struct credentials *credentials = &record->credentials;
		struct certificate certificate, old = credentials->certificate;

		if (!file_watch_poll(&credentials->certificate_watch, (const char *[]){record->entry.cert}, 1) ||
		    certificate_read(record->entry.cert, &certificate))
			continue;
		(void)pthread_mutex_lock(&users->mutex);
		credentials->certificate = certificate;
		credentials->verified_until_ms = 0;
		(void)pthread_mutex_unlock(&users->mutex);
		certificate_free(&old);
		gateway_log(LOG_LEVEL_INFO, "reloaded the certificate of user %s",
			    user_file_loggable_name(record->entry.name));
	}
}

/* Returns a record for the same user with a new client handle and no credentials, or NULL after printing an error. */
static struct record *record_reopen(const struct users *users, const struct record *old) {
	struct record *record = calloc(1, sizeof *record);

	if (!record || !user_file_entry_copy(&old->entry, &record->entry)) {
		report("cannot create a cluster client: out of memory");
		free(record);
		return NULL;
	}
	record->user.name = record->entry.name;
	if (open_handle(users, record) == 0)
		return record;
	record_free(record);
	return NULL;
}

/* Each user switches separately, because a user who was added recently may already hold locks in the new cluster. */
static void follow_cluster(struct users *users, struct record *old) {
	struct record *record = lockd_is_replaced(old->user.client) ? record_reopen(users, old) : NULL;

	if (!record)
		return;
	record->user.lacks_files = old->user.lacks_files;
	if (users->hooks.on_replaced)
		users->hooks.on_replaced(&record->user);
	(void)pthread_mutex_lock(&users->mutex);
	record->credentials = old->credentials;
	old->credentials = (struct credentials){0};
	if (old == users->anonymous) {
		users->anonymous = record;
	} else {
		TAILQ_INSERT_BEFORE(old, record, next);
		TAILQ_REMOVE(&users->active, old, next);
	}
	TAILQ_INSERT_TAIL(&users->removed, old, next);
	old->user.replaced = true;
	(void)pthread_mutex_unlock(&users->mutex);
	gateway_log(
		LOG_LEVEL_WARNING,
		"the endpoints lead to another cluster, as after a restore or forced recovery; user %s now uses that "
		"cluster and has lost all sessions",
		record->user.name ? record->user.name : "(anonymous)");
}

void users_follow_cluster(struct users *users) {
	for (struct record *record = TAILQ_FIRST(&users->active), *following; record; record = following) {
		following = TAILQ_NEXT(record, next);
		follow_cluster(users, record);
	}
	follow_cluster(users, users->anonymous);
}

void users_sweep(struct users *users) {
	struct record_list referenced = TAILQ_HEAD_INITIALIZER(referenced);
	struct record *record;

	/* Lookups cannot reach removed users, and only this thread changes the list. */
	while ((record = TAILQ_FIRST(&users->removed))) {
		TAILQ_REMOVE(&users->removed, record, next);
		if (record->user.refs > 0)
			TAILQ_INSERT_TAIL(&referenced, record, next);
		else
			record_free(record);
	}
	TAILQ_CONCAT(&users->removed, &referenced, next);
}

void users_close(struct users *users) {
	if (!users)
		return;
	records_free(&users->active);
	records_free(&users->removed);
	if (users->anonymous)
		record_free(users->anonymous);
	client_trust_free(users->trust);
	(void)pthread_mutex_destroy(&users->mutex);
	free(users->endpoints);
	free(users->tcp_endpoints);
	free(users);
}

struct user *users_ref_anonymous(struct users *users) {
	struct user *user;

	(void)pthread_mutex_lock(&users->mutex);
	user = user_ref(&users->anonymous->user);
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}

struct user *users_ref_in_turn(struct users *users, unsigned turn) {
	struct record *record;
	struct user *user;
	unsigned n = 1;

	(void)pthread_mutex_lock(&users->mutex);
	TAILQ_FOREACH (record, &users->active, next)
		n++;
	record = TAILQ_FIRST(&users->active);
	for (unsigned i = 0; record && i < turn % n; i++)
		record = TAILQ_NEXT(record, next);
	user = user_ref(record ? &record->user : &users->anonymous->user);
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}

struct user *users_ref_for_polling(struct users *users) {
	struct record *record = NULL;
	struct user *user;

	(void)pthread_mutex_lock(&users->mutex);
	if (user_is_shut_out(&users->anonymous->user))
		record = TAILQ_FIRST(&users->active);
	while (record && user_is_shut_out(&record->user))
		record = TAILQ_NEXT(record, next);
	user = user_ref(record ? &record->user : &users->anonymous->user);
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}

bool user_is_shut_out(const struct user *user) {
	return user->lacks_files || lockd_is_rejected(user->client);
}

bool users_configured(struct users *users) {
	bool known;

	(void)pthread_mutex_lock(&users->mutex);
	known = !TAILQ_EMPTY(&users->active);
	(void)pthread_mutex_unlock(&users->mutex);
	return known;
}

struct user *user_ref(struct user *user) {
	user->refs++;
	return user;
}

void user_unref(struct user *user) {
	user->refs--;
}

/* ---- Authentication ---------------------------------------------------------------------------------------------- */

/* Compares strings of equal length in constant time. */
static bool token_equal(const char *a, const char *b) {
	size_t n = strlen(a);
	unsigned differs = 0;

	if (strlen(b) != n)
		return false;
	for (size_t i = 0; i < n; i++)
		differs |= (unsigned char)a[i] ^ (unsigned char)b[i];
	return differs == 0;
}

static bool has_token(const struct credentials *credentials, const char *token) {
	return token_equal(credentials->token, token) ||
	       (credentials->quoted_token && token_equal(credentials->quoted_token, token));
}

static enum client_verdict verify(const struct users *users, struct credentials *credentials,
				  const gnutls_datum_t *chain, unsigned n) {
	enum client_verdict verdict;

	if (clock_ms() < credentials->verified_until_ms)
		return CLIENT_TRUSTED;
	verdict = users->trust ? client_trust_verify(users->trust, chain, n) : CLIENT_UNTRUSTED;
	if (verdict == CLIENT_TRUSTED)
		credentials->verified_until_ms = clock_ms() + VERIFIED_MS;
	return verdict;
}

struct user *users_find(struct users *users, const char *token, gnutls_session_t session, bool *ret_revoked) {
	unsigned n = 0;
	const gnutls_datum_t *chain = token || !session ? NULL : gnutls_certificate_get_peers(session, &n);
	enum client_verdict verdict = CLIENT_UNTRUSTED;
	struct user *found = NULL;
	struct record *record;

	(void)pthread_mutex_lock(&users->mutex);
	TAILQ_FOREACH (record, &users->active, next)
		if (token ? has_token(&record->credentials, token)
			  : chain && n > 0 && certificate_equals(&record->credentials.certificate, chain))
			break;
	if (record)
		verdict = token ? CLIENT_TRUSTED : verify(users, &record->credentials, chain, n);
	if (verdict == CLIENT_TRUSTED)
		found = user_ref(&record->user);
	(void)pthread_mutex_unlock(&users->mutex);
	*ret_revoked = verdict == CLIENT_REVOKED;
	return found;
}
