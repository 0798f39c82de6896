/* SPDX-License-Identifier: Apache-2.0 */
/* The lines of a user file that map workloads to users:
 *     certificate = USER PATTERN
 *     subject = USER PATTERN                  for tokens of the issuer in the gateway's options
 *     jwt = USER NAME PATTERN                 for tokens of the issuer NAME
 *     claims = USER NAME JSON-OBJECT          here and below, the NAME '-' is the issuer in the options
 *     identify = NAME CLAIM...
 *     issuer = NAME URL KEYS-FILE [AUDIENCE]
 * A pattern is a name, or a prefix followed by '*'. The most specific match wins, so the lines can have any order. */
#ifndef COMMON_TEXT_PATTERNS_H
#define COMMON_TEXT_PATTERNS_H

#include "api/settings.h"
#include "common/text/claims.h"

#define ISSUER_AUDIENCE_DEFAULT "lockd"
#define ISSUER_KEYS_DISCOVERED "-" /* as a KEYS-FILE: the gateway fetches the keys */

enum { ISSUER_LINES_MAX = 32, ISSUER_NAME_BYTES_MAX = 32 };

enum identity_kind { IDENTITY_CERTIFICATE, IDENTITY_TOKEN, IDENTITY_KINDS };

enum pattern_form { PATTERN_NAME, PATTERN_CLAIMS, PATTERN_IDENTIFY };

struct pattern {
	struct pattern *next;
	enum identity_kind kind;
	enum pattern_form form;
	unsigned line;      /* in the user file */
	const char *issuer; /* its NAME; empty for a certificate, and for the issuer in the options */
	const char *text;
	size_t n;       /* the bytes that must match: a prefix without its '*', or a name with its terminator */
	json_t *claims; /* the object of a `claims` line, or the list of an `identify` line */
	size_t n_conditions;
	char user[]; /* meaningless in an `identify` line */
};

struct token_match {
	const struct pattern *pattern; /* NULL: no line matches */
	bool is_ambiguous;             /* an equally specific line names another user */
	char notes[CLAIMS_TEXT_BYTES]; /* the identifying claims, and the lines that explain a refusal */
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
	size_t n_issuers, n_list_lines;
};

/* Checks the whole text of a user file for lines that a missing newline has joined. Returns like patterns_add(). */
int patterns_check_newlines(const char *text, const char *path);
/* Returns whether `key` is that of one of these lines. */
bool patterns_have_key(const char *key);
/* Adds a line of the file `path`. Returns 0, or an exit status after printing an error. */
int patterns_add(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line);
/* Call after the last line. Checks that each named issuer exists, and returns like patterns_add(). */
int patterns_check(const struct patterns *patterns, const char *path);
/* Returns the longest match, or NULL. A name is longer than the same text as a prefix. */
const struct pattern *patterns_match(const struct patterns *patterns, enum identity_kind kind, const char *issuer,
				     const char *name);
/* Selects the line with the most conditions for a token with a subject. The longest match of the subject has one. */
struct token_match patterns_match_token(const struct patterns *patterns, const char *issuer, json_t *claims);
void patterns_deinit(struct patterns *patterns);
/* Returns whether the issuer is known to give tokens with this audience to other services. */
bool patterns_audience_is_shared(const char *issuer_url, const char *audience);

#endif
