/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/cache/visibility.h"

#include <lockd/admin.h>
#include <stdlib.h>
#include <string.h>

static const char anonymous[] = "anybody";

static bool applies_to(const struct lockd_rule *rule, const char *principal) {
	size_t n = strlen(rule->principal);

	if (!strcmp(rule->principal, anonymous))
		return true;
	if (!strcmp(principal, anonymous))
		principal = "";
	return n > 0 && rule->principal[n - 1] == '*' ? !strncmp(principal, rule->principal, n - 1)
						      : !strcmp(principal, rule->principal);
}

/* FNV-1a. The terminator is included, so that consecutive strings stay distinct. */
static uint64_t hash_text(uint64_t hash, const char *text) {
	do
		hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
	while (*text++);
	return hash;
}

static bool add_prefix(struct visibility *visibility, const char *prefix, bool recursive) {
	struct partition *last = visibility->n > 0 ? &visibility->partitions[visibility->n - 1] : NULL;

	if (last && !strncmp(last->prefix, prefix, strlen(last->prefix) + !last->recursive)) {
		last->recursive |= recursive;
		return true;
	}
	visibility->partitions[visibility->n] = (struct partition){strdup(prefix), recursive};
	return visibility->partitions[visibility->n++].prefix;
}

/* `rules` is NULL if the cluster has none. */
static bool fill(struct visibility *visibility, const char *principal, const struct lockd_rules *rules) {
	uint64_t hash = hash_text(UINT64_C(0xcbf29ce484222325), principal);

	visibility->authenticated = strcmp(principal, anonymous) != 0;
	visibility->partitions = calloc(rules ? rules->n + 1 : 1, sizeof *visibility->partitions);
	if (!visibility->partitions)
		return false;
	if (!rules)
		return add_prefix(visibility, "", false);
	for (size_t i = 0; i < rules->n; i++) {
		const struct lockd_rule *rule = rules->rules[i];
		const bool sees = rule->rights & LOCKD_MAY_SEE, recursive = rule->rights & LOCKD_RULE_RECURSIVE;
		const char *scope = recursive ? "recursive" : "see";

		hash = hash_text(hash_text(hash_text(hash, rule->prefix), rule->principal), sees ? scope : "");
		if (sees && applies_to(rule, principal) && !add_prefix(visibility, rule->prefix, recursive))
			return false;
	}
	visibility->rules_hash = hash | 1;
	return true;
}

enum lockd_status visibility_read(struct lockd_client *client, int timeout_ms, struct visibility *ret) {
	struct visibility visibility = {0};
	struct lockd_decision *decision;
	struct lockd_rules *rules = NULL;
	enum lockd_status status = lockd_get_decision(client, NULL, "", timeout_ms, &decision);

	if (status)
		return status;
	if (decision->ruled)
		status = lockd_get_rules(client, timeout_ms, &rules);
	if (!status && !fill(&visibility, decision->principal, rules))
		status = LOCKD_NO_MEMORY;
	lockd_rules_free(rules);
	lockd_decision_free(decision);
	if (status)
		visibility_deinit(&visibility);
	else
		*ret = visibility;
	return status;
}

void visibility_deinit(struct visibility *visibility) {
	for (size_t i = 0; i < visibility->n; i++)
		free(visibility->partitions[i].prefix);
	free(visibility->partitions);
	*visibility = (struct visibility){0};
}

/* Finds the last prefix that is not sorted after the name. If that one does not match, any matching prefix is within the
 * bytes that both have in common, so the search continues with those. */
const struct partition *visibility_partition(const struct visibility *visibility, const char *name) {
	for (size_t length = strlen(name), end = visibility->n; end > 0; end--) {
		const char *prefix;
		size_t common = 0;

		for (size_t first = 1; first < end;) {
			const size_t middle = (first + end) / 2;
			const int order = strncmp(visibility->partitions[middle].prefix, name, length);

			if (order > 0 || (order == 0 && visibility->partitions[middle].prefix[length]))
				end = middle;
			else
				first = middle + 1;
		}
		prefix = visibility->partitions[end - 1].prefix;
		while (prefix[common] && prefix[common] == name[common])
			common++;
		if (!prefix[common])
			return &visibility->partitions[end - 1];
		length = common;
	}
	return NULL;
}
