/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/user_record.h"
#include "api/settings.h"
#include "common/net/ipv6_hint.h"
#include "common/report.h"
#include "gateways/base/cluster_files.h"
#include "gateways/base/limit.h"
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

static void user_record_unref(struct user_record *record) {
	if (--record->n_handles > 0)
		return;
	cluster_files_free(record->files);
	user_file_entry_free(&record->entry);
	user_credentials_free(&record->credentials);
	free(record);
}

void user_handle_free(struct user *user) {
	struct user_handle *handle = user_handle_of(user);

	if (handle->hooks)
		limits_remove_user(user);
	if (handle->hooks && handle->hooks->detach)
		handle->hooks->detach(user);
	lockd_close(user->client);
	user_record_unref(handle->record);
	free(handle);
}

void user_records_free(struct user_record_list *list) {
	struct user_record *record;

	while ((record = TAILQ_FIRST(list))) {
		TAILQ_REMOVE(list, record, next);
		user_handle_free(record->user);
	}
}

static int report_no_memory(void) {
	report("cannot add a user: out of memory");
	return EXIT_OTHER;
}

/* A lockctl.conf that appears after the start must not give its certificate to clients that have none. */
static struct lockd_access access_of(const struct users *users, const struct user_file_entry *entry) {
	const struct options *options = users->options;

	return (struct lockd_access){.size = sizeof(struct lockd_access),
				     .endpoints = entry->name ? users->tcp_endpoints : users->endpoints,
				     .owner = entry->name,
				     .tls_ca = users->is_plain && !entry->cert ? "off" : options->tls_ca,
				     .tls_crl = options->tls_crl,
				     .tls_cert = entry->cert ? entry->cert : options->tls_cert,
				     .tls_key = entry->cert ? entry->key : options->tls_key};
}

static int open_client(const struct users *users, const struct user_file_entry *entry, struct lockd_client **ret) {
	const struct lockd_access access = access_of(users, entry);
	enum lockd_status status;

	if (entry->name && *users->endpoints && !*users->tcp_endpoints) {
		report("--users requires a TCP endpoint, because over a Unix socket every user would get the "
		       "permissions of %s's own account; add the nodes' HOST:PORT addresses to --endpoints",
		       program.name);
		return EXIT_USAGE;
	}
	/* The library would take URLs, and all users would then share the token of the environment. */
	status = strstr(users->endpoints, "://") ? LOCKD_MISUSE : lockd_open_with(&access, ret);
	if (status == LOCKD_MISUSE) {
		const char *list = users->endpoints;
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
	(void)lockd_set_async_timeout(*ret, LOCKD_FOREVER); /* each request has a timer of its own */
	return 0;
}

int user_handle_new(const struct users *users, struct user_record *record, struct user **ret) {
	struct user_handle *handle = calloc(1, sizeof *handle);
	struct user *user;
	int r;

	if (!handle)
		return report_no_memory();
	handle->record = record;
	record->n_handles++;
	user = &handle->user;
	user->name = record->entry.name;
	user->has_two_principals = !user->name && strchr(users->endpoints, '/') && *users->tcp_endpoints;
	user->lacks_files = true; /* until check_files() */
	r = open_client(users, &record->entry, &user->client);
	if (r == 0 && users->hooks.attach && !users->hooks.attach(users->hooks.arg, user))
		r = report_no_memory();
	if (r) {
		user_handle_free(user);
		return r;
	}
	handle->hooks = &users->hooks;
	limits_add_user(user);
	*ret = user;
	return 0;
}

static int find_files(const struct users *users, struct user_record *record) {
	const struct user_file_entry *entry = &record->entry;
	const struct lockd_access access = access_of(users, entry);

	if (entry->name && !entry->cert)
		return 0;
	record->files = cluster_files_new(&access, entry->name);
	return record->files ? 0 : report_no_memory();
}

int user_record_new(const struct users *users, struct user_file_entry *entry, struct user_record **ret) {
	struct user_record *record = calloc(1, sizeof *record);
	int r;

	if (!record)
		return report_no_memory();
	record->n_handles = 1; /* keeps the record during this function */
	r = entry ? user_credentials_make(entry, &record->credentials) : 0;
	if (entry) {
		record->entry = *entry;
		*entry = (struct user_file_entry){0};
	}
	if (r == 0)
		r = find_files(users, record);
	if (r == 0)
		r = user_handle_new(users, record, &record->user);
	if (r == 0)
		*ret = record;
	user_record_unref(record);
	return r;
}
