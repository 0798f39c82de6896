/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/user_record.h"
#include "api/settings.h"
#include "common/net/ipv6_hint.h"
#include "common/report.h"
#include "gateways/base/cluster_files.h"
#include "gateways/base/limit.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"

#include <stdlib.h>
#include <string.h>

void user_credentials_free(struct user_credentials *credentials) {
	for (size_t i = 0; i < USER_FILE_TOKENS_MAX; i++)
		free(credentials->tokens[i]);
}

int user_credentials_make(struct user_file_entry *entry, struct user_credentials *ret) {
	*ret = (struct user_credentials){0};
	memcpy(ret->tokens, entry->tokens, sizeof ret->tokens);
	memset(entry->tokens, 0, sizeof entry->tokens);
	file_watch_reset(&ret->certificate_watch, (const char *[]){entry->cert}, 1);
	return entry->cert ? certificate_read(entry->cert, &ret->certificate) : 0;
}

void user_record_free(struct user_record *record) {
	if (record->hooks)
		limits_remove_user(&record->user);
	if (record->hooks && record->hooks->detach)
		record->hooks->detach(&record->user);
	lockd_close(record->user.client);
	cluster_files_free(record->files);
	user_file_entry_free(&record->entry);
	user_credentials_free(&record->credentials);
	free(record);
}

void user_records_free(struct user_record_list *list) {
	struct user_record *record;

	while ((record = TAILQ_FIRST(list))) {
		TAILQ_REMOVE(list, record, next);
		user_record_free(record);
	}
}

static bool has_own_certificate(const struct options *options) {
	const char *path = options->tls_cert ? options->tls_cert : getenv("LOCKD_TLS_CERT");

	return path && *path;
}

static int open_handle(const struct users *users, struct user_record *record) {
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
	/* The library would take URLs, and all users would then share the token of the environment. */
	status = users->endpoints && strstr(users->endpoints, "://") ? LOCKD_MISUSE
								     : lockd_open_with(&access, &record->user.client);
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
		limits_add_user(&record->user);
		return 0;
	}
	report("cannot add a user: out of memory");
	return EXIT_OTHER;
}

int user_record_new(const struct users *users, struct user_file_entry *entry, struct user_record **ret) {
	struct user_record *record = calloc(1, sizeof *record);
	int r;

	if (!record) {
		report("cannot add a user: out of memory");
		return EXIT_OTHER;
	}
	r = entry ? user_credentials_make(entry, &record->credentials) : 0;
	if (entry) {
		record->entry = *entry;
		*entry = (struct user_file_entry){0};
	}
	record->user.name = record->entry.name;
	if (r == 0)
		r = open_handle(users, record);
	if (r == 0)
		*ret = record;
	else
		user_record_free(record);
	return r;
}

struct user_record *user_record_reopen(const struct users *users, const struct user_record *old) {
	struct user_record *record = calloc(1, sizeof *record);

	if (!record || !user_file_entry_copy(&old->entry, &record->entry)) {
		report("cannot create a cluster client: out of memory");
		free(record);
		return NULL;
	}
	record->user.name = record->entry.name;
	if (open_handle(users, record) == 0)
		return record;
	user_record_free(record);
	return NULL;
}
