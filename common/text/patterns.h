/* SPDX-License-Identifier: Apache-2.0 */
/* The patterns that map workloads to users. A pattern is a name, or a prefix followed by '*'. No two overlap. */
#ifndef COMMON_TEXT_PATTERNS_H
#define COMMON_TEXT_PATTERNS_H

#include "api/settings.h"

enum identity_kind { IDENTITY_CERTIFICATE, IDENTITY_TOKEN, IDENTITY_KINDS };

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

/* Adds a line of the file `path`. Returns 0, or an exit status after printing an error. */
int patterns_add(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line);
const struct pattern *patterns_match(const struct patterns *patterns, enum identity_kind kind, const char *name);
void patterns_deinit(struct patterns *patterns);

#endif
