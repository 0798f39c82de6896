/* SPDX-License-Identifier: Apache-2.0 */
/* An issuer can replace its key in one step. The first token of the new key then causes a fetch, while other clients
 * still have tokens of the old one. A replaced key therefore stays in force until lockctl has requested another token,
 * which it does every minute. An empty set has no such grace period, because no other token could work. */
#include "gateways/base/key_fetcher.h"
#include "common/report.h"
#include "common/system/clock.h"
#include "gateways/base/jwt.h"
#include "gateways/base/key_store.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum { PERIOD_MS = 5 * 60 * 1000, RETRY_MS = 30 * 1000, INTERVAL_MS_MIN = 5000, TICK_MS = 100, GRACE_S = 120 };

struct key_fetcher {
	pthread_t thread;
	atomic_bool stopping, is_requested;
	struct jwt_keys *_Atomic changed;
	_Atomic int64_t saved_at;

	/* The other members belong to the thread. */
	struct stored_keys stored;
	char fault[KEY_FAULT_BYTES]; /* of the last attempt */
	char url[];
};

/* Returns a new array. Some issuers list their keys in a random order. */
static json_t *subtract(const json_t *keys, const json_t *others) {
	json_t *rest = json_array();

	for (size_t i = 0; i < json_array_size(keys); i++) {
		size_t k = 0;

		while (k < json_array_size(others) && !json_equal(json_array_get(keys, i), json_array_get(others, k)))
			k++;
		if (k == json_array_size(others))
			(void)json_array_append(rest, json_array_get(keys, i));
	}
	return rest;
}

static void publish(struct key_fetcher *fetcher) {
	const struct stored_keys *stored = &fetcher->stored;
	const size_t n_replaced = time(NULL) < stored->replaced_until ? json_array_size(stored->replaced) : 0;
	json_t *list = json_copy(stored->keys);
	struct jwt_keys *keys;

	for (size_t i = 0; i < n_replaced && json_array_size(list) < JWT_KEYS_MAX; i++)
		(void)json_array_append(list, json_array_get(stored->replaced, i));
	if (!jwt_keys_import(list, fetcher->url, &keys))
		jwt_keys_free(atomic_exchange(&fetcher->changed, keys));
	json_decref(list);
}

static void adopt(struct key_fetcher *fetcher, json_t *keys) {
	struct stored_keys *stored = &fetcher->stored;
	json_t *added = subtract(keys, stored->keys), *removed = subtract(stored->keys, keys);
	const bool has_changed = !stored->keys || json_array_size(added) > 0 || json_array_size(removed) > 0;

	if (json_array_size(removed) > 0) {
		json_decref(stored->replaced);
		stored->replaced = json_incref(removed);
		stored->replaced_until = json_array_size(keys) > 0 ? time(NULL) + GRACE_S : 0;
	}
	json_decref(stored->keys);
	stored->keys = json_incref(keys);
	stored->fetched_at = time(NULL);
	if (has_changed)
		publish(fetcher);
	json_decref(added);
	json_decref(removed);
}

/* A fault is logged once, however often it repeats. */
static bool refresh(struct key_fetcher *fetcher) {
	char fault[KEY_FAULT_BYTES] = "";
	json_t *set = program.download_keys(fetcher->url, &fetcher->stopping, fault);
	struct jwt_keys *trial = NULL;
	const char *defect = set ? jwt_keys_import(json_object_get(set, "keys"), NULL, &trial) : NULL;

	if (defect)
		(void)snprintf(fault, sizeof fault, "its key set is invalid: %s", defect);
	if (trial) {
		adopt(fetcher, json_object_get(set, "keys"));
		if (key_store_save(fetcher->url, &fetcher->stored, fault))
			fetcher->saved_at = fetcher->stored.fetched_at;
	}
	if (*fault && strcmp(fault, fetcher->fault) != 0 && !fetcher->stopping)
		report("cannot %s the keys of %s: %s", trial ? "save" : "fetch", fetcher->url, fault);
	else if (!*fault && *fetcher->fault)
		gateway_log(LOG_LEVEL_INFO, "the keys of %s are current again", fetcher->url);
	memcpy(fetcher->fault, fault, sizeof fault);
	jwt_keys_free(trial);
	json_decref(set);
	return !*fault;
}

static void *run(void *arg) {
	struct key_fetcher *fetcher = arg;

	for (int64_t due_ms = 0, allowed_ms = 0; !fetcher->stopping; (void)poll(NULL, 0, TICK_MS)) {
		if (fetcher->stored.replaced_until && time(NULL) >= fetcher->stored.replaced_until) {
			fetcher->stored.replaced_until = 0;
			publish(fetcher);
		}
		if (clock_ms() >= (fetcher->is_requested ? allowed_ms : due_ms)) {
			fetcher->is_requested = false;
			allowed_ms = clock_ms() + INTERVAL_MS_MIN;
			due_ms = refresh(fetcher) ? clock_ms() + PERIOD_MS : clock_ms() + RETRY_MS;
		}
	}
	return NULL;
}

static void destroy(struct key_fetcher *fetcher) {
	jwt_keys_free(fetcher->changed);
	json_decref(fetcher->stored.keys);
	json_decref(fetcher->stored.replaced);
	free(fetcher);
}

struct key_fetcher *key_fetcher_start(const char *issuer_url) {
	struct key_fetcher *fetcher = calloc(1, sizeof *fetcher + strlen(issuer_url) + 1);

	if (!fetcher)
		return NULL;
	memcpy(fetcher->url, issuer_url, strlen(issuer_url) + 1);
	key_store_load(issuer_url, &fetcher->stored);
	fetcher->saved_at = fetcher->stored.fetched_at;
	publish(fetcher);
	if (pthread_create(&fetcher->thread, NULL, run, fetcher) == 0)
		return fetcher;
	destroy(fetcher);
	return NULL;
}

void key_fetcher_stop(struct key_fetcher *fetcher) {
	if (!fetcher)
		return;
	fetcher->stopping = true;
	(void)pthread_join(fetcher->thread, NULL);
	destroy(fetcher);
}

void key_fetcher_request(struct key_fetcher *fetcher) {
	if (fetcher)
		fetcher->is_requested = true;
}

struct jwt_keys *key_fetcher_take(struct key_fetcher *fetcher) {
	return atomic_exchange(&fetcher->changed, NULL);
}

int64_t key_fetcher_saved_at(const struct key_fetcher *fetcher) {
	return fetcher->saved_at;
}
