/* SPDX-License-Identifier: Apache-2.0 */
/* The issuers whose tokens the user table accepts, and the reloads of their keys. */
#include "common/report.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/user_record.h"

#include <assert.h>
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
		r = add(issuers, (struct jwt_issuer){"", options->jwt_issuer, audience, NULL},
			strdup(options->jwt_keys));
	for (size_t i = 0; r == 0 && program.verifies_tokens && i < patterns->n_issuers; i++) {
		const struct issuer_line *line = &patterns->issuers[i];

		if (options->jwt_keys && !strcmp(line->url, options->jwt_issuer)) {
			report("%s:%u: the issuer has the same URL as --jwt-issuer; remove the line or the --jwt options",
			       options->user_file, line->line);
			return EXIT_USAGE;
		}
		r = add(issuers, (struct jwt_issuer){line->name, line->url, line->audience, NULL},
			user_file_resolve_path(options->user_file, line->keys_file));
	}
	return r;
}

void issuers_deinit(struct issuers *issuers) {
	for (size_t i = 0; i < issuers->n; i++) {
		jwt_keys_free(issuers->at[i].keys);
		free(issuers->key_files[i]);
	}
}

void users_swap_issuers(struct users *users, struct issuers *next) {
	struct issuers old = users->issuers;
	size_t n_same = 0;

	for (size_t i = 0; i < next->n; i++) {
		size_t k = 0;

		while (k < old.n && strcmp(old.at[k].url, next->at[i].url) != 0)
			k++;
		if (k == old.n)
			continue;
		next->at[i].keys = old.at[k].keys;
		old.at[k].keys = NULL;
		if (!strcmp(old.key_files[k], next->key_files[i]))
			next->states[i] = old.states[k];
		n_same +=
			!strcmp(old.at[k].name, next->at[i].name) && !strcmp(old.at[k].audience, next->at[i].audience);
	}
	if (n_same < old.n || n_same < next->n)
		users_forget_verifications(IDENTITY_TOKEN);
	users->issuers = *next;
	*next = old;
}

static bool read_keys(struct users *users, struct jwt_issuer *issuer, const char *path) {
	struct jwt_keys *keys = jwt_keys_read(path), *old = issuer->keys;

	if (!keys && old)
		report("the previous keys for tokens stay valid until you correct the file");
	if (!keys)
		return false;
	(void)pthread_mutex_lock(&users->mutex);
	issuer->keys = keys;
	users_forget_verifications(IDENTITY_TOKEN);
	(void)pthread_mutex_unlock(&users->mutex);
	jwt_keys_free(old);
	gateway_log(LOG_LEVEL_INFO, "loaded the keys for tokens from %s", path);
	return true;
}

bool users_reload_keys(struct users *users, enum check_scope scope) {
	bool loaded = true;

	for (size_t i = 0; i < users->issuers.n; i++) {
		struct key_state *state = &users->issuers.states[i];
		const char *path = users->issuers.key_files[i];

		if (scope == CHECK_ALL || !state->is_read || file_watch_poll(&state->watch, &path, 1)) {
			file_watch_reset(&state->watch, &path, 1);
			state->is_read = true;
			state->is_rejected = !read_keys(users, &users->issuers.at[i], path);
		}
		loaded = loaded && !state->is_rejected;
	}
	return loaded;
}
