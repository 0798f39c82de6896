/* SPDX-License-Identifier: Apache-2.0 */
/* The user table: its reloads, and the references to its users. */
#include "gateways/base/users.h"
#include "common/report.h"
#include "common/text/endpoints.h"
#include "gateways/base/cluster_files.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/user_certificates.h"
#include "gateways/base/user_record.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The user file must be unchanged for two seconds: users that a partly written file lacks lose their sessions. */
enum { POLLS_PER_CHECK = 4 };
enum read_cause { READ_AT_START_OR_SIGNAL, READ_ON_CHANGE };
enum { STILL_CHANGING = -1 };

/* A line that is not in effect can become valid through a change of its certificate or key. */
struct watched_line {
	struct watched_line *next;
	struct user_file_entry entry;
	struct file_watch watch;
};

static atomic_bool file_is_rejected; /* the user file that was read last is not in effect */
static atomic_bool keys_are_rejected;

static struct user_record *find(const struct users *users, const struct user_file_entry *entry) {
	struct user_record *record;

	TAILQ_FOREACH (record, &users->active, next)
		if (user_file_is_same_user(&record->entry, entry))
			return record;
	return NULL;
}

/* A prepared reload: the users to add, new credentials for the existing users, and the issuers. */
struct change {
	struct user_record_list added;
	struct user_record *known[LIMIT_GATEWAY_USERS_MAX];
	struct user_credentials credentials[LIMIT_GATEWAY_USERS_MAX];
	size_t n_known;
	struct issuers issuers;
};

/* Returns 0, or an exit status after printing an error. Runs on the only thread that changes the list, so it needs no
 * mutex. */
static int prepare(const struct users *users, struct user_file *file, struct change *change) {
	int r = issuers_init(&change->issuers, users->options, &file->patterns);

	for (size_t i = 0; i < file->n && r == 0; i++) {
		struct user_record *record = find(users, &file->entries[i]);

		if (record) {
			change->known[change->n_known] = record;
			r = user_credentials_make(&file->entries[i], &change->credentials[change->n_known++]);
			continue;
		}
		r = user_record_new(users, &file->entries[i], &record);
		if (r == 0)
			TAILQ_INSERT_TAIL(&change->added, record, next);
	}
	return r;
}

/* Call with the mutex. */
static void remove_handle(struct users *users, struct user *user) {
	SLIST_INSERT_HEAD(&users->removed, user_handle_of(user), next);
	user->removed = true;
}

/* Removes users that are no longer in the file. Their waits and streams end, and their other requests complete. */
static void apply_change(struct users *users, struct change *change, struct patterns *patterns) {
	const struct patterns previous = users->patterns;
	struct user_record_list stay = TAILQ_HEAD_INITIALIZER(stay);
	struct user_record *gone;

	(void)pthread_mutex_lock(&users->mutex);
	users->patterns = *patterns;
	*patterns = previous;
	users_forget_verifications(IDENTITY_TOKEN); /* they point to the previous patterns */
	users_swap_issuers(users, &change->issuers);
	for (size_t i = 0; i < change->n_known; i++) {
		struct user_credentials old = change->known[i]->credentials;

		change->known[i]->credentials = change->credentials[i];
		change->credentials[i] = old;
		TAILQ_REMOVE(&users->active, change->known[i], next);
		TAILQ_INSERT_TAIL(&stay, change->known[i], next);
	}
	TAILQ_FOREACH (gone, &users->active, next) {
		tls_status_forget_user(gone->entry.name);
		remove_handle(users, gone->user);
	}
	TAILQ_INIT(&users->active);
	TAILQ_CONCAT(&users->active, &stay, next);
	TAILQ_CONCAT(&users->active, &change->added, next);
	(void)pthread_mutex_unlock(&users->mutex);
}

static void watch_line(void *arg, const struct user_file_entry *entry) {
	struct users *users = arg;
	struct watched_line *line = calloc(1, sizeof *line);

	if (!line || !user_file_entry_copy(entry, &line->entry)) {
		report("cannot watch a user's certificate: out of memory");
		free(line);
		return;
	}
	file_watch_reset(&line->watch, (const char *[]){entry->cert, entry->key}, 2);
	line->next = users->lines;
	users->lines = line;
}

static void free_lines(struct users *users) {
	for (struct watched_line *line; (line = users->lines); free(line)) {
		users->lines = line->next;
		user_file_entry_free(&line->entry);
	}
}

/* A line that is cut in or after its token is valid. It would shorten the token, or omit the user's
 * certificate. Neither can happen if the line has all four fields, or is in effect already. A pattern that is cut names
 * another workload, and an issuer that is cut has another audience. A JSON object that is cut is invalid. */
static bool may_be_cut(const struct users *users, const struct user_file *file) {
	const struct pattern *pattern = file->patterns.list;
	const struct user_file_entry *entry = file->last;
	const struct user_record *record = entry ? find(users, entry) : NULL;

	if (!entry)
		return file->ends_in_issuer || (pattern->form == PATTERN_NAME && !strchr(pattern->text, '*'));
	return !entry->key &&
	       !(record && user_credentials_have(&record->credentials, entry->tokens[0], strlen(entry->tokens[0])));
}

static int check_complete(const struct users *users, const struct user_file *file) {
	if (file->n == 0 && !users->lines)
		report("%s has no users; to remove all users, send SIGHUP or restart", users->options->user_file);
	else if (!file->ends_in_newline && file->n > 0 && may_be_cut(users, file))
		report("%s may be incomplete; end its last line with a newline", users->options->user_file);
	else
		return 0;
	return EXIT_USAGE;
}

/* One entry represents all disabled users. It fails --check-config, and appears in the metrics and on the page. */
static void note_disabled_users(const struct user_file *file) {
	static const char name[] = "disabled users"; /* no user's name contains a space */

	if (file->has_disabled_users)
		tls_status_note(&(struct tls_file){"user", TLS_FILE_CERTIFICATE, name, ""}, TLS_FILE_REJECTED);
	else
		tls_status_forget_user(name);
}

/* These are not errors, because a remaining pattern must not prevent the removal of its user, and because both
 * gateways can share the file. */
static void warn_of_unused_patterns(const struct users *users) {
	const struct options *options = users->options;
	bool has_kind[IDENTITY_KINDS] = {false};

	for (const struct pattern *pattern = users->patterns.list; pattern; pattern = pattern->next) {
		has_kind[pattern->kind] |= !*pattern->issuer;
		if (pattern->form != PATTERN_IDENTIFY && !users_find_by_name(users, pattern->user))
			gateway_log(
				LOG_LEVEL_WARNING,
				"%s:%u: the pattern has no effect but to refuse its workloads, because its user is missing or "
				"disabled; correct the name or remove the line",
				options->user_file, pattern->line);
	}
	if (has_kind[IDENTITY_CERTIFICATE] && !options->server_ca)
		gateway_log(LOG_LEVEL_WARNING, "%s: 'certificate' lines need --%s-ca", options->user_file,
			    program.tls_prefix);
	if (has_kind[IDENTITY_TOKEN] && !options->jwt_keys && program.verifies_tokens)
		gateway_log(LOG_LEVEL_WARNING, "%s: 'subject' lines need --jwt-keys, as do lines for the issuer '-'",
			    options->user_file);
}

static int read_users(struct users *users, enum read_cause cause) {
	const char *path = users->options->user_file;
	struct change *change = calloc(1, sizeof *change);
	struct user_file file = {.on_certificate = watch_line, .arg = users, .needs_certificates = !users->is_plain};
	int r = EXIT_OTHER;

	if (!change) {
		report("cannot read the user file: out of memory");
		file_is_rejected = true;
		return r;
	}
	TAILQ_INIT(&change->added);
	free_lines(users);
	if (cause != READ_ON_CHANGE)
		file_watch_reset(&users->file_watch, &path, 1);
	r = user_file_read(path, &file);
	if (r == 0 && cause == READ_ON_CHANGE)
		r = file_watch_confirm(&users->file_watch, &path, 1) ? check_complete(users, &file) : STILL_CHANGING;
	if (r == 0)
		r = prepare(users, &file, change);
	if (r == 0) {
		apply_change(users, change, &file.patterns);
		warn_of_unused_patterns(users);
		note_disabled_users(&file);
	}
	if (r != STILL_CHANGING)
		file_is_rejected = r != 0;
	user_records_free(&change->added);
	for (size_t i = 0; i < change->n_known; i++)
		user_credentials_free(&change->credentials[i]);
	issuers_deinit(&change->issuers);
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

bool users_serve_local(const struct users *users) {
	const struct options *options = users->options;

	return options->open || options->anonymous_local || (!options->user_file && !users->own_certificate);
}

static int check_has_clients(const struct users *users) {
	if (program.has_page || users->options->user_file || users_serve_local(users))
		return 0;
	report("no client could authenticate, and anonymous ones would have the permissions of %s; add --users FILE, "
	       "or set %s=local to give them to every account of this host",
	       users->own_certificate, program.anonymous_variable);
	return EXIT_USAGE;
}

static int open_at(const struct options *options, const struct user_hooks *hooks, const char *endpoints,
		   struct users **ret) {
	struct users *users = calloc(1, sizeof *users);
	int r;

	if (users) {
		(void)pthread_mutex_init(&users->mutex, NULL);
		TAILQ_INIT(&users->active);
		users->endpoints = strdup(endpoints);
		users->tcp_endpoints = remove_sockets(endpoints);
	}
	if (!users || !users->endpoints || !users->tcp_endpoints) {
		report("cannot create the user table: out of memory");
		users_close(users);
		return EXIT_OTHER;
	}
	users->options = options;
	users->hooks = *hooks;
	r = user_record_new(users, NULL, &users->anonymous);
	if (r == 0) {
		users->own_certificate = cluster_files_certificate(users->anonymous->files);
		users->is_plain = !users->own_certificate && !cluster_files_lack_certificate(users->anonymous->files);
	}
	if (r == 0 && options->user_file)
		r = read_users(users, READ_AT_START_OR_SIGNAL);
	if (r == 0 && !users_check_files(users, CHECK_ALL) && !users_can_serve(users))
		r = EXIT_USAGE;
	if (r == 0)
		r = check_has_clients(users);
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
	/* Without an address, the client of a later user would follow a lockctl.conf that has appeared meanwhile. */
	r = open_at(options, hooks, endpoints ? endpoints : "127.0.0.1", ret);
	free(endpoints);
	return r;
}

bool users_reload_trust(struct users *users) {
	keys_are_rejected = !users_reload_keys(users, CHECK_ALL);
	return users_reload_cas(users);
}

/* The CA and the CRLs are loaded separately, so that a revocation takes effect even if another file is wrong. */
bool users_reload(struct users *users) {
	bool loaded = !users->options->user_file || read_users(users, READ_AT_START_OR_SIGNAL) == 0;

	loaded = users_check_files(users, CHECK_ALL) && loaded;
	return users_reload_trust(users) && loaded && !keys_are_rejected;
}

static bool needs_reload(struct users *users, const char *path) {
	bool changed = file_watch_poll(&users->file_watch, &path, 1);
	struct stat file;

	for (struct watched_line *line = users->lines; line; line = line->next)
		if (file_is_rejected || !find(users, &line->entry))
			changed |=
				file_watch_poll(&line->watch, (const char *[]){line->entry.cert, line->entry.key}, 2);
	/* Reading a pipe or a terminal again would block. */
	return changed && (stat(path, &file) < 0 || S_ISREG(file.st_mode) || S_ISDIR(file.st_mode));
}

void users_poll_files(struct users *users) {
	const char *path = users->options->user_file;
	int r;

	users_poll_certificates(users);
	keys_are_rejected = !users_reload_keys(users, CHECK_CHANGED);
	if (!path || ++users->polls % POLLS_PER_CHECK != 0 || !needs_reload(users, path))
		return;
	r = read_users(users, READ_ON_CHANGE);
	if (r == 0) {
		(void)users_check_files(users, CHECK_NEW); /* An error is logged, and affects only its user. */
		keys_are_rejected = !users_reload_keys(users, CHECK_CHANGED);
		gateway_log(LOG_LEVEL_INFO, "reloaded the user file after a change");
	} else if (r != STILL_CHANGING) {
		report("cannot reload the user file; the previous users and tokens stay valid until you correct it");
	}
}

bool users_file_is_rejected(void) {
	return file_is_rejected || keys_are_rejected;
}

void users_report_reload(bool complete) {
	if (complete)
		gateway_log(LOG_LEVEL_INFO, "reloaded users and certificates");
	else
		report("reload incomplete: files with errors were ignored; fix them and reload again");
}

/* Each user switches separately, because a user who was added recently may already hold locks in the new cluster. */
static bool follow_cluster(struct users *users, struct user_record *record) {
	struct user *old = record->user, *user;

	if (!lockd_is_replaced(old->client) || user_handle_new(users, record, &user) != 0)
		return false;
	if (users->hooks.on_replaced)
		users->hooks.on_replaced(user);
	(void)pthread_mutex_lock(&users->mutex);
	record->user = user;
	old->replaced = true;
	remove_handle(users, old);
	(void)pthread_mutex_unlock(&users->mutex);
	gateway_log(
		LOG_LEVEL_WARNING,
		"the endpoints lead to another cluster, as after a restore or forced recovery; user %s now uses that "
		"cluster and has lost all sessions",
		user->name ? user->name : "(anonymous)");
	return true;
}

void users_follow_cluster(struct users *users) {
	bool has_new_handles = follow_cluster(users, users->anonymous);
	struct user_record *record;

	TAILQ_FOREACH (record, &users->active, next)
		has_new_handles |= follow_cluster(users, record);
	if (has_new_handles)
		(void)users_check_files(users, CHECK_ALL); /* An error is logged, and affects only its user. */
}

void users_sweep(struct users *users) {
	struct user_handle_list referenced = SLIST_HEAD_INITIALIZER(referenced);
	struct user_handle *handle;

	/* Lookups cannot reach removed users, and only this thread changes the list. */
	while ((handle = SLIST_FIRST(&users->removed))) {
		SLIST_REMOVE_HEAD(&users->removed, next);
		if (handle->user.refs > 0)
			SLIST_INSERT_HEAD(&referenced, handle, next);
		else
			user_handle_free(&handle->user);
	}
	users->removed = referenced;
}

void users_close(struct users *users) {
	if (!users)
		return;
	user_records_free(&users->active);
	for (struct user_handle *handle; (handle = SLIST_FIRST(&users->removed)); user_handle_free(&handle->user))
		SLIST_REMOVE_HEAD(&users->removed, next);
	if (users->anonymous)
		user_handle_free(users->anonymous->user);
	free_lines(users);
	tls_verifier_free(users->trust);
	issuers_deinit(&users->issuers);
	patterns_deinit(&users->patterns);
	(void)pthread_mutex_destroy(&users->mutex);
	free(users->endpoints);
	free(users->tcp_endpoints);
	free(users);
}

struct user *users_ref_anonymous(struct users *users) {
	struct user *user;

	(void)pthread_mutex_lock(&users->mutex);
	user = user_ref(users->anonymous->user);
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}

struct user *users_ref_in_turn(struct users *users, unsigned turn) {
	struct user_record *record;
	struct user *user;
	unsigned n = 1;

	(void)pthread_mutex_lock(&users->mutex);
	TAILQ_FOREACH (record, &users->active, next)
		n++;
	record = TAILQ_FIRST(&users->active);
	for (unsigned i = 0; record && i < turn % n; i++)
		record = TAILQ_NEXT(record, next);
	user = user_ref(record ? record->user : users->anonymous->user);
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}

struct user *users_ref_for_polling(struct users *users) {
	struct user_record *record = NULL;
	struct user *user;

	(void)pthread_mutex_lock(&users->mutex);
	if (user_is_shut_out(users->anonymous->user))
		record = TAILQ_FIRST(&users->active);
	while (record && user_is_shut_out(record->user))
		record = TAILQ_NEXT(record, next);
	user = user_ref(record ? record->user : users->anonymous->user);
	(void)pthread_mutex_unlock(&users->mutex);
	return user;
}

bool user_is_shut_out(const struct user *user) {
	return user->lacks_files || lockd_is_rejected(user->client);
}

bool user_is_same(const struct user *a, const struct user *b) {
	return user_handle_of(a)->record == user_handle_of(b)->record;
}

bool users_configured(struct users *users) {
	bool known;

	(void)pthread_mutex_lock(&users->mutex);
	known = !TAILQ_EMPTY(&users->active);
	(void)pthread_mutex_unlock(&users->mutex);
	return known;
}
