/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/tls_status.h"
#include "api/text.h"
#include "gateways/base/log.h"
#include "gateways/base/prometheus.h"
#include "gateways/base/user_file.h"
#include "tls/expiry_warning.h"

#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

/* A reload can replace all users, and each side of the gateway has three files. */
enum { ENTRIES_MAX = 2 * LIMIT_GATEWAY_USERS_MAX + 6, HOUR_S = 60 * 60 };

struct entry {
	char label[16]; /* such as "tls-ca"; empty: the entry is unused */
	char user[128]; /* empty: a file of the gateway */
	char path[512]; /* for messages */
	enum tls_file_kind kind;
	enum tls_file_state state;
	struct tls_dates dates;
	struct tls_warning warning;
};

static const struct {
	const char *suffix, *remedy;
} kinds[] = {
	[TLS_FILE_CERTIFICATE] = {"cert", "renew the certificate or the CA in its chain"},
	[TLS_FILE_CA] = {"ca", "renew the CA certificate, or remove it if it is unused"},
	[TLS_FILE_CRL] = {"crl", "install a current CRL"},
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* orders changes with the reads of other threads */
static struct entry entries[ENTRIES_MAX];
static int64_t cas_read_at; /* the CAs that count depend on the time and the other files; 0 after a change */

/* The result appears in the log, so it is valid text and never a bearer token. */
static void format_user(const char *user, char text[sizeof entries->user]) {
	const char *name = user ? user_file_loggable_name(user) : "";
	const size_t n = strlen(name);

	if (n < sizeof entries->user && text_is_valid(name, n))
		memcpy(text, name, n + 1);
	else
		(void)log_clean(name, n, text, sizeof entries->user);
}

/* Returns the entry of the same file, an unused one, or NULL. */
static struct entry *find(const struct entry *wanted) {
	struct entry *unused = NULL;

	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++) {
		if (!strcmp(entry->label, wanted->label) && !strcmp(entry->user, wanted->user))
			return entry;
		if (!unused && !*entry->label)
			unused = entry;
	}
	return unused;
}

static void warn(const struct entry *entry, const char *problem, const char *remedy) {
	gateway_log(LOG_LEVEL_WARNING, "%s (%s%s) %s; %s", entry->path, *entry->user ? "user " : "",
		    *entry->user ? entry->user : entry->label, problem, remedy);
}

static void warn_of_expiry(struct entry *entry, int64_t now) {
	const int64_t left_s = entry->dates.end - now;
	char problem[64] = "has expired";

	if (!tls_warning_take(&entry->warning, entry->dates.warning, entry->dates.end, now))
		return;
	if (now < entry->dates.end)
		(void)snprintf(problem, sizeof problem, "expires soon, in %" PRId64 " %s",
			       left_s / (left_s < HOUR_S ? 60 : HOUR_S), left_s < HOUR_S ? "minutes" : "hours");
	warn(entry, problem, kinds[entry->kind].remedy);
}

static bool is_issuer(uint64_t key_id) {
	for (const struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++)
		if (*entry->label && entry->kind == TLS_FILE_CERTIFICATE && entry->dates.issuer == key_id)
			return true;
	return false;
}

void tls_status_note(const struct tls_file *file, enum tls_file_state state) {
	struct entry changed = {.kind = file->kind, .state = state, .dates = {.end = INT64_MAX, .warning = INT64_MAX}};
	struct entry *entry;
	const int64_t now = time(NULL);

	(void)snprintf(changed.label, sizeof changed.label, "%s-%s", file->prefix, kinds[file->kind].suffix);
	format_user(file->user, changed.user);
	entry = file->path ? find(&changed) : NULL;
	if (!entry)
		return;
	(void)snprintf(changed.path, sizeof changed.path, "%s", file->path);
	if (*entry->label) {
		changed.dates = entry->dates;
		changed.warning = entry->warning;
	}
	if (state != TLS_FILE_REJECTED && tls_dates_read(file->path, file->kind, is_issuer, &changed.dates) &&
	    now < changed.dates.begin)
		warn(&changed, "is not valid yet", "check the certificate's dates and the clock");
	(void)pthread_mutex_lock(&mutex);
	*entry = changed;
	(void)pthread_mutex_unlock(&mutex);
	cas_read_at = 0;
	warn_of_expiry(entry, now);
}

void tls_status_forget_user(const char *user) {
	char text[sizeof entries->user];

	format_user(user, text);
	(void)pthread_mutex_lock(&mutex);
	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++)
		if (*entry->user && !strcmp(entry->user, text))
			*entry = (struct entry){0};
	(void)pthread_mutex_unlock(&mutex);
}

void tls_status_warn(void) {
	const int64_t now = time(NULL);
	struct tls_dates dates;

	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++) {
		if (entry->kind == TLS_FILE_CA && entry->state == TLS_FILE_LOADED && now / 60 != cas_read_at / 60 &&
		    tls_dates_read(entry->path, entry->kind, is_issuer, &dates)) {
			(void)pthread_mutex_lock(&mutex);
			entry->dates = dates;
			(void)pthread_mutex_unlock(&mutex);
		}
		if (*entry->label)
			warn_of_expiry(entry, now);
	}
	cas_read_at = now;
}

/* As on a node, an expired CA may be unused, and an outdated CRL still applies. */
bool tls_status_is_valid(void) {
	const int64_t now = time(NULL);

	for (const struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++) {
		const bool is_current = entry->dates.begin <= now && now < entry->dates.end;

		if (*entry->label &&
		    (entry->state != TLS_FILE_LOADED || (entry->kind == TLS_FILE_CERTIFICATE && !is_current)))
			return false;
	}
	return true;
}

void tls_status_visit(const char *user, tls_visit_fn *visit, void *arg) {
	char name[sizeof entries->user];

	format_user(user, name);
	(void)pthread_mutex_lock(&mutex);
	for (const struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++) {
		struct tls_file_status file = {entry->label, TLS_OWNER_GATEWAY, entry->kind,
					       entry->state, entry->dates.end,  entry->dates.warning};

		if (*entry->user)
			file.owner = strcmp(entry->user, name) ? TLS_OWNER_OTHER_USER : TLS_OWNER_USER;
		if (*entry->label)
			visit(arg, &file);
	}
	(void)pthread_mutex_unlock(&mutex);
}

/* Writes the expiry of each file, or the time at which the warnings about it begin. The metrics need no credentials, so
 * the users' certificates share one series without their names. */
static void write_times(FILE *out, const char *name, const char *help, bool warning) {
	int64_t users = INT64_MAX;

	prometheus_begin(out, name, "gauge", help);
	for (const struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++) {
		const int64_t when = warning ? entry->dates.warning : entry->dates.end;

		if (!*entry->label || entry->dates.end == INT64_MAX)
			continue;
		if (!*entry->user)
			(void)fprintf(out, "%s{file=\"%s\"} %" PRId64 "\n", name, entry->label, when);
		else if (when < users)
			users = when;
	}
	if (users != INT64_MAX)
		(void)fprintf(out, "%s{file=\"user-cert\"} %" PRId64 "\n", name, users);
}

/* The metrics have the names of the node's, so the same alerts apply. */
void tls_status_write_metrics(FILE *out) {
	bool rejected = false;

	(void)pthread_mutex_lock(&mutex);
	write_times(out, "lockd_tls_expiry_timestamp_seconds",
		    "Earliest expiry in each TLS file, in seconds since the Unix epoch.", false);
	write_times(out, "lockd_tls_warning_timestamp_seconds",
		    "Time from which an expiry needs a warning, in seconds since the Unix epoch.", true);
	for (const struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++)
		rejected = rejected || entry->state == TLS_FILE_REJECTED;
	(void)pthread_mutex_unlock(&mutex);
	prometheus_write(out, "lockd_tls_reload_failed", "gauge", "1 while changed TLS settings or files are rejected.",
			 rejected);
}
