/* SPDX-License-Identifier: Apache-2.0 */
/* The issuers whose tokens the user table accepts, and the reloads of their keys. */
#include "common/report.h"
#include "gateways/base/key_fetcher.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/prometheus.h"
#include "gateways/base/user_record.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Takes ownership of `path`, which is NULL if out of memory. */
static int add(struct issuers *issuers, struct jwt_issuer issuer, char *path) {
	assert(issuers->n < sizeof issuers->at / sizeof *issuers->at);
	issuers->at[issuers->n] = issuer;
	issuers->key_files[issuers->n++] = path;
	if (!path)
		report("cannot store an issuer: out of memory");
	return path ? 0 : EXIT_OTHER;
}

int issuers_init(struct issuers *issuers, const struct options *options, const struct patterns *patterns) {
	const char *audience = options->jwt_audience ? options->jwt_audience : ISSUER_AUDIENCE_DEFAULT;
	int r = 0;

	if (options->jwt_keys)
		r = add(issuers, (struct jwt_issuer){"", options->jwt_issuer, audience, NULL, NULL},
			strdup(options->jwt_keys));
	for (size_t i = 0; r == 0 && program.verifies_tokens && i < patterns->n_issuers; i++) {
		const struct issuer_line *line = &patterns->issuers[i];

		if (options->jwt_keys && !strcmp(line->url, options->jwt_issuer)) {
			report("%s:%u: the issuer has the same URL as --jwt-issuer; remove the line or the --jwt options",
			       options->user_file, line->line);
			return EXIT_USAGE;
		}
		r = add(issuers, (struct jwt_issuer){line->name, line->url, line->audience, NULL, NULL},
			strcmp(line->keys_file, ISSUER_KEYS_DISCOVERED)
				? user_file_resolve_path(options->user_file, line->keys_file)
				: strdup(line->keys_file));
	}
	return r;
}

void issuers_deinit(struct issuers *issuers) {
	for (size_t i = 0; i < issuers->n; i++) {
		key_fetcher_stop(issuers->at[i].fetcher);
		jwt_keys_free(issuers->at[i].keys);
		free(issuers->key_files[i]);
	}
}

void users_swap_issuers(struct users *users, struct issuers *next) {
	struct issuers old = users->issuers;

	for (size_t i = 0; i < next->n; i++) {
		size_t k = 0;

		while (k < old.n && strcmp(old.at[k].url, next->at[i].url) != 0)
			k++;
		if (k == old.n)
			continue;
		next->at[i].keys = old.at[k].keys;
		old.at[k].keys = NULL;
		if (!strcmp(old.key_files[k], next->key_files[i])) {
			next->states[i] = old.states[k];
			next->at[i].fetcher = old.at[k].fetcher;
			old.at[k].fetcher = NULL;
		}
	}
	users->issuers = *next;
	*next = old;
}

static void install_keys(struct users *users, struct jwt_issuer *issuer, struct jwt_keys *keys, const char *source) {
	struct jwt_keys *old = issuer->keys;

	(void)pthread_mutex_lock(&users->mutex);
	issuer->keys = keys;
	users_forget_verifications(IDENTITY_TOKEN);
	(void)pthread_mutex_unlock(&users->mutex);
	jwt_keys_free(old);
	gateway_log(LOG_LEVEL_INFO, "loaded the keys for tokens from %s", source);
}

static bool read_keys(struct users *users, struct jwt_issuer *issuer, const char *path) {
	struct jwt_keys *keys = jwt_keys_read(path);

	if (keys)
		install_keys(users, issuer, keys, path);
	else
		report("%s until you correct the file",
		       issuer->keys ? "the previous keys for tokens stay valid" : "its issuer's tokens are refused");
	return keys != NULL;
}

/* Returns false if the fetcher cannot start, which the next call tries again. */
static bool take_fetched_keys(struct users *users, struct jwt_issuer *issuer, enum check_scope scope) {
	struct key_fetcher *fetcher = issuer->fetcher ? issuer->fetcher : key_fetcher_start(issuer->url);
	struct jwt_keys *keys = fetcher ? key_fetcher_take(fetcher) : NULL;

	if (scope == CHECK_ALL)
		key_fetcher_request(issuer->fetcher);
	(void)pthread_mutex_lock(&users->mutex);
	issuer->fetcher = fetcher;
	(void)pthread_mutex_unlock(&users->mutex);
	if (keys)
		install_keys(users, issuer, keys, issuer->url);
	if (!fetcher)
		report("cannot fetch the keys of %s: out of memory or threads", issuer->url);
	return fetcher != NULL;
}

bool users_reload_keys(struct users *users, enum check_scope scope) {
	bool loaded = true;

	for (size_t i = 0; i < users->issuers.n; i++) {
		struct key_state *state = &users->issuers.states[i];
		const char *path = users->issuers.key_files[i];

		if (!strcmp(path, ISSUER_KEYS_DISCOVERED)) {
			/* An issuer's outage must not fail the check, and with it an installation or upgrade. */
			state->is_rejected = !users->options->check_config &&
					     !take_fetched_keys(users, &users->issuers.at[i], scope);
		} else if (scope == CHECK_ALL || !state->is_read || file_watch_poll(&state->watch, &path, 1)) {
			file_watch_reset(&state->watch, &path, 1);
			state->is_read = true;
			state->is_rejected = !read_keys(users, &users->issuers.at[i], path);
		}
		loaded = loaded && !state->is_rejected;
	}
	return loaded;
}

void users_write_metrics(struct users *users, FILE *out) {
	static const char name[] = "lockd_gateway_keys_age_seconds";

	if (program.verifies_tokens)
		prometheus_begin(out, name, "gauge", "Time since an issuer's keys were last fetched and saved.");
	(void)pthread_mutex_lock(&users->mutex);
	for (const struct jwt_issuer *issuer = users->issuers.at; issuer < users->issuers.at + users->issuers.n;
	     issuer++)
		if (issuer->fetcher)
			(void)fprintf(out, "%s{issuer=\"%s\"} %" PRId64 "\n", name,
				      *issuer->name ? issuer->name : "--jwt-issuer",
				      time(NULL) - key_fetcher_saved_at(issuer->fetcher));
	(void)pthread_mutex_unlock(&users->mutex);
}
