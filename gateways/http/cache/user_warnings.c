/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/user_warnings.h"
#include "common/system/clock.h"
#include "common/views/cluster_summary.h"
#include "gateways/base/user_file.h"
#include "gateways/base/users.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { FRESH_MS = 5000, TIMEOUT_MS = 1000, ENTRIES_MAX = LIMIT_GATEWAY_USERS_MAX + 1 };

struct entry {
	char *name;       /* empty: the anonymous user; NULL: the entry is unused */
	json_t *warnings; /* NULL: no node has answered */
	int64_t until_ms;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct entry entries[ENTRIES_MAX];

static bool belongs_to(const struct entry *entry, const char *name) {
	return entry->name && strcmp(entry->name, name) == 0;
}

/* Returns the user's entry, or else the oldest one. Requires the mutex. */
static struct entry *find(const char *name) {
	struct entry *oldest = entries;

	for (struct entry *entry = entries; entry < entries + ENTRIES_MAX; entry++) {
		if (belongs_to(entry, name))
			return entry;
		if (entry->until_ms < oldest->until_ms)
			oldest = entry;
	}
	return oldest;
}

static json_t *ask_nodes(const struct user *user) {
	struct lockd_node_list *list;
	struct warnings warnings;

	if (user_is_shut_out(user) || lockd_nodes(user->client, TIMEOUT_MS, &list) != LOCKD_OK)
		return NULL;
	cluster_collect_warnings(list, CLIENTS_NAMED, &warnings);
	lockd_node_list_free(list);
	return warnings_document(&warnings);
}

json_t *user_warnings_get(const struct user *user) {
	const char *name = user->name ? user->name : "";
	struct entry *entry;
	json_t *warnings;

	(void)pthread_mutex_lock(&mutex);
	entry = find(name);
	if (!belongs_to(entry, name) || clock_ms() >= entry->until_ms) {
		(void)pthread_mutex_unlock(&mutex);
		warnings = ask_nodes(user);
		(void)pthread_mutex_lock(&mutex);
		entry = find(name);
		free(entry->name);
		json_decref(entry->warnings);
		*entry = (struct entry){.name = strdup(name), .warnings = warnings, .until_ms = clock_ms() + FRESH_MS};
	}
	warnings = json_deep_copy(entry->warnings);
	(void)pthread_mutex_unlock(&mutex);
	return warnings;
}
