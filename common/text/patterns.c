/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/patterns.h"
#include "common/report.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

static int compare(const void *left, const void *right) {
	const struct pattern *a = left, *b = right;

	if (a->kind != b->kind)
		return (int)a->kind - (int)b->kind;
	if (a->n != b->n)
		return a->n < b->n ? -1 : 1;
	return strcmp(a->issuer, b->issuer) ? strcmp(a->issuer, b->issuer) : memcmp(a->text, b->text, a->n);
}

/* Terminates the first word of *rest, and moves *rest to the next one. At the end of the text, the word is empty. */
static const char *take_word(char **rest) {
	char *word = *rest, *end = word + strcspn(word, " \t");

	*rest = end + strspn(end, " \t");
	*end = '\0';
	return word;
}

static bool is_empty_or_quoted(const char *word) {
	return !*word || *word == '"' || *word == '\'';
}

/* Splits pattern->user into the fields. The pattern is the rest of the line, because a common name can contain spaces. */
static bool parse_pattern(struct pattern *pattern, const char *key) {
	char *rest = pattern->user;
	const char *user = take_word(&rest), *star;

	pattern->kind = strcmp(key, "certificate") ? IDENTITY_TOKEN : IDENTITY_CERTIFICATE;
	pattern->issuer = strcmp(key, "jwt") ? "" : take_word(&rest);
	pattern->text = rest;
	star = strchr(rest, '*');
	pattern->n = star ? strlen(rest) - 1 : strlen(rest) + 1;
	return !is_empty_or_quoted(user) && !is_empty_or_quoted(rest) && star != rest && !(star && star[1]);
}

static int add_pattern(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line) {
	struct pattern *pattern = malloc(sizeof *pattern + strlen(pair->value) + 1), **found;

	if (pattern) {
		*pattern = (struct pattern){.next = patterns->list, .line = line};
		memcpy(pattern->user, pair->value, strlen(pair->value) + 1);
	}
	if (pattern && !(patterns_have_key(pair->key) && parse_pattern(pattern, pair->key))) {
		report("%s:%u: expected 'certificate = USER', 'subject = USER' or 'jwt = USER ISSUER-NAME', and one "
		       "pattern, without quotes; a pattern is a workload's name, or a non-empty prefix followed by '*'",
		       path, line);
	} else if (!pattern || !(found = tsearch(pattern, &patterns->tree, compare))) {
		report("%s:%u: cannot store the pattern: out of memory", path, line);
	} else if (*found != pattern) {
		report("%s:%u: the pattern equals that of line %u; change or remove one", path, line, (*found)->line);
	} else {
		patterns->list = pattern;
		return 0;
	}
	free(pattern);
	return EXIT_USAGE;
}

bool patterns_audience_is_shared(const char *issuer_url, const char *audience) {
	return !*audience || !strcmp(audience, issuer_url) || strstr(audience, "kubernetes.default.svc");
}

/* Splits issuer->name into the fields. Returns NULL, or the fault. */
static const char *parse_issuer(struct issuer_line *issuer) {
	char *rest = issuer->name;
	const size_t n = strlen(take_word(&rest));

	issuer->url = take_word(&rest);
	issuer->keys_file = take_word(&rest);
	issuer->audience = *rest ? take_word(&rest) : ISSUER_AUDIENCE_DEFAULT;
	if (*rest || is_empty_or_quoted(issuer->url) || is_empty_or_quoted(issuer->keys_file) ||
	    is_empty_or_quoted(issuer->audience))
		return "expected 'issuer = NAME URL KEYS-FILE [AUDIENCE]', without quotes";
	if (n == 0 || n > ISSUER_NAME_BYTES_MAX || strspn(issuer->name, NAME_CHARACTERS) < n)
		return "the issuer's name is invalid; use at most 32 letters, digits, '-' and '_'";
	if (strstr(issuer->keys_file, "://"))
		return "the gateway does not download keys; save the document at the issuer's jwks_uri, and name that file";
	if (patterns_audience_is_shared(issuer->url, issuer->audience))
		return "tokens for other services would be accepted; choose an audience that only lockd uses";
	return NULL;
}

static int add_issuer(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line) {
	struct issuer_line issuer = {.name = strdup(pair->value), .line = line};
	const char *fault = issuer.name ? parse_issuer(&issuer) : "cannot store the issuer: out of memory";
	const struct issuer_line *other = patterns->issuers, *end = other + patterns->n_issuers;

	while (!fault && other < end && strcmp(other->name, issuer.name) != 0 && strcmp(other->url, issuer.url) != 0)
		other++;
	if (fault) {
		report("%s:%u: %s", path, line, fault);
	} else if (other < end) {
		report("%s:%u: the issuer has the same %s as that of line %u; change or remove one", path, line,
		       strcmp(other->name, issuer.name) ? "URL" : "name", other->line);
	} else if (patterns->n_issuers == ISSUER_LINES_MAX) {
		report("%s:%u: too many issuers; the maximum is %d, so give the others a separate gateway", path, line,
		       ISSUER_LINES_MAX);
	} else {
		patterns->issuers[patterns->n_issuers++] = issuer;
		return 0;
	}
	free(issuer.name);
	return EXIT_USAGE;
}

bool patterns_have_key(const char *key) {
	return !strcmp(key, "certificate") || !strcmp(key, "subject") || !strcmp(key, "jwt") || !strcmp(key, "issuer");
}

int patterns_add(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line) {
	return (strcmp(pair->key, "issuer") ? add_pattern : add_issuer)(patterns, pair, path, line);
}

int patterns_check(const struct patterns *patterns, const char *path) {
	for (const struct pattern *pattern = patterns->list; pattern; pattern = pattern->next) {
		bool is_known = !*pattern->issuer;

		for (size_t i = 0; !is_known && i < patterns->n_issuers; i++)
			is_known = !strcmp(pattern->issuer, patterns->issuers[i].name);
		if (is_known)
			continue;
		report("%s:%u: no issuer has the NAME in 'jwt = USER NAME PATTERN'; correct or remove the line, or add "
		       "'issuer = NAME URL KEYS-FILE'",
		       path, pattern->line);
		return EXIT_USAGE;
	}
	return 0;
}

const struct pattern *patterns_match(const struct patterns *patterns, enum identity_kind kind, const char *issuer,
				     const char *name) {
	struct pattern wanted = {.kind = kind, .issuer = issuer, .text = name};
	struct pattern **found = NULL;

	for (wanted.n = strlen(name) + 1; !found && wanted.n > 0; wanted.n--)
		found = tfind(&wanted, &patterns->tree, compare);
	return found ? *found : NULL;
}

void patterns_deinit(struct patterns *patterns) {
	tdestroy(patterns->tree, free);
	for (size_t i = 0; i < patterns->n_issuers; i++)
		free(patterns->issuers[i].name);
	*patterns = (struct patterns){0};
}
