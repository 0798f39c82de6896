/* SPDX-License-Identifier: Apache-2.0 */
/* The patterns that map workloads to users. A pattern is a name, or a prefix followed by '*'. No two overlap. */
#ifndef GATEWAYS_BASE_PATTERNS_H
#define GATEWAYS_BASE_PATTERNS_H

#include "gateways/base/identity.h"

#include <stddef.h>

struct pattern {
	struct pattern *next;
	enum identity_kind kind;
	unsigned line; /* in the user file */
	const char *text;
	size_t n; /* the bytes that must match: a prefix without its '*', or a name with its terminator */
	char user[];
};

/* Starts zeroed. */
struct patterns {
	struct pattern *list; /* the latest first */
	void *tree;           /* of tsearch(3) */
};

/* `text` must not be empty. Returns the added pattern, an earlier one that overlaps it, or NULL if out of memory. */
const struct pattern *patterns_add(struct patterns *patterns, enum identity_kind kind, const char *user,
				   const char *text, unsigned line);
const struct pattern *patterns_match(const struct patterns *patterns, enum identity_kind kind, const char *name);
void patterns_deinit(struct patterns *patterns);

#endif
