/* SPDX-License-Identifier: Apache-2.0 */
/* The lines of a user file that map workloads to users:
 *     certificate = USER PATTERN
 *     subject = USER PATTERN                  for tokens of the issuer in the gateway's options
 *     jwt = USER NAME PATTERN                 for tokens of the issuer NAME
 *     issuer = NAME URL KEYS-FILE [AUDIENCE]
 * A pattern is a name, or a prefix followed by '*'. The longest match wins, so the lines can have any order. */
#ifndef COMMON_TEXT_PATTERNS_H
#define COMMON_TEXT_PATTERNS_H

#include "api/settings.h"

#define ISSUER_AUDIENCE_DEFAULT "lockd"

enum { ISSUER_LINES_MAX = 32, ISSUER_NAME_BYTES_MAX = 32 };

enum identity_kind { IDENTITY_CERTIFICATE, IDENTITY_TOKEN, IDENTITY_KINDS };

struct pattern {
	struct pattern *next;
	enum identity_kind kind;
	unsigned line;      /* in the user file */
	const char *issuer; /* the NAME of a `jwt` line; otherwise empty */
	const char *text;
	size_t n; /* the bytes that must match: a prefix without its '*', or a name with its terminator */
	char user[];
};

struct issuer_line {
	char *name; /* owns the memory of all four texts */
	const char *url, *keys_file, *audience;
	unsigned line;
};

/* Starts zeroed. */
struct patterns {
	struct pattern *list; /* the latest first */
	void *tree;           /* of tsearch(3) */
	struct issuer_line issuers[ISSUER_LINES_MAX];
	size_t n_issuers;
};

/* Returns whether `key` is that of one of the four lines. */
bool patterns_have_key(const char *key);
/* Adds a line of the file `path`. Returns 0, or an exit status after printing an error. */
int patterns_add(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line);
/* Call after the last line. Checks that each `jwt` line has its issuer, and returns like patterns_add(). */
int patterns_check(const struct patterns *patterns, const char *path);
/* Returns the longest match, or NULL. A name is longer than the same text as a prefix. */
const struct pattern *patterns_match(const struct patterns *patterns, enum identity_kind kind, const char *issuer,
				     const char *name);
void patterns_deinit(struct patterns *patterns);
/* Returns whether the issuer is known to give tokens with this audience to other services. */
bool patterns_audience_is_shared(const char *issuer_url, const char *audience);

#endif
