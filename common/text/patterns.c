/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/patterns.h"
#include "common/log/log.h"
#include "common/report.h"

#include <regex.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NO_MEMORY "cannot store the pattern: out of memory"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

/* The value of every line has at least two words. A key in a comment counts only if it is attached to a word, so that
 * a comment can contain a line. A colon needs a space after it, because subjects contain texts such as "user:". */
#define KEY "(user|visitor|certificate|subject|jwt|claims|identify|issuer)"
#define WORDS "[[:blank:]]*[^[:space:]]+[[:blank:]]+[^[:space:]#;]"
#define JOINED_TO_VALUE "^[^#;=:]*[=:][^#;]*" KEY "[[:blank:]]*(=|:[[:blank:]])" WORDS
#define JOINED_TO_COMMENT "[#;].*[^[:space:]#;'\"`(]" KEY " = " WORDS

enum { HINT_BYTES = 56, FAULT_BYTES = 200 };
enum { LIST_LINES_MAX = 1000 }; /* requests wait while each of these lines searches a new token */

static int compare(const void *left, const void *right) {
	const struct pattern *a = left, *b = right;

	if (a->kind != b->kind)
		return (int)a->kind - (int)b->kind;
	if (a->form != b->form)
		return (int)a->form - (int)b->form;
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
	pattern->n_conditions = 1;
	star = strchr(rest, '*');
	pattern->n = star ? strlen(rest) - 1 : strlen(rest) + 1;
	return !is_empty_or_quoted(user) && !is_empty_or_quoted(rest) && star != rest && !(star && star[1]);
}

static const char *take_issuer(char **rest) {
	const char *name = take_word(rest);

	return strcmp(name, "-") ? name : "";
}

/* Returns NULL, or the fault. The text becomes the object's sorted form, which is not longer and reveals equal lines. */
static const char *parse_claims(struct pattern *pattern, char fault[FAULT_BYTES]) {
	char *rest = pattern->user;
	const char *user = take_word(&rest);
	json_error_t error = {};
	json_t *claims;

	pattern->form = PATTERN_CLAIMS;
	pattern->issuer = take_issuer(&rest);
	pattern->text = rest;
	pattern->claims = claims = json_loads(rest, JSON_REJECT_DUPLICATES, &error);
	if (is_empty_or_quoted(user) || *rest != '{')
		return "expected 'claims = USER ISSUER-NAME' and one JSON object";
	if (!claims) {
		(void)snprintf(
			fault, FAULT_BYTES,
			"the JSON is invalid at its character %d; write one JSON object without duplicate names, "
			"and after a space, write # as \\u0023 and ; as \\u003b",
			error.column);
		return fault;
	}
	pattern->n_conditions = claims_count_conditions(claims);
	if (pattern->n_conditions == 0)
		return "a condition is invalid; use strings, integers, booleans, and non-empty lists and objects, and put "
		       "'*' only at the end of a non-empty prefix";
	if (json_object_size(claims) == (size_t)!!json_object_get(claims, "iss") + !!json_object_get(claims, "aud"))
		return "every token of the issuer could match; require a claim other than iss and aud";
	pattern->n = json_dumpb(claims, rest, strlen(rest), JSON_COMPACT | JSON_SORT_KEYS);
	return pattern->n > 0 ? nullptr : NO_MEMORY;
}

/* Returns NULL, or the fault. With n == 0, two lines for one issuer are equal. */
static const char *parse_identify(struct pattern *pattern) {
	char *rest = pattern->user;

	pattern->form = PATTERN_IDENTIFY;
	pattern->issuer = take_issuer(&rest);
	pattern->text = rest;
	pattern->claims = json_array();
	while (*rest && !strpbrk(rest, "\"',=") && json_array_size(pattern->claims) < CLAIMS_SHOWN_MAX)
		if (json_array_append_new(pattern->claims, json_string_nocheck(take_word(&rest))) < 0)
			return NO_MEMORY;
	if (*rest || json_array_size(pattern->claims) == 0)
		return "expected 'identify = ISSUER-NAME CLAIM...' with 1 to 4 claims, without quotes or commas";
	return nullptr;
}

static const char *parse_line(struct pattern *pattern, const char *key, char fault[FAULT_BYTES]) {
	if (!strcmp(key, "claims"))
		return parse_claims(pattern, fault);
	if (!strcmp(key, "identify"))
		return parse_identify(pattern);
	if (patterns_have_key(key) && parse_pattern(pattern, key))
		return nullptr;
	return "expected 'certificate = USER', 'subject = USER' or 'jwt = USER ISSUER-NAME', and one pattern, without "
	       "quotes; a pattern is a workload's name, or a non-empty prefix followed by '*'";
}

static void free_pattern(void *pattern) {
	if (pattern)
		json_decref(((struct pattern *)pattern)->claims);
	free(pattern);
}

static int add_pattern(struct patterns *patterns, const struct settings_pair *pair, const char *path, unsigned line) {
	struct pattern *pattern = malloc(sizeof *pattern + strlen(pair->value) + 1), **found;
	const char *fault = NO_MEMORY;
	char text[FAULT_BYTES];

	if (pattern) {
		*pattern = (struct pattern){.next = patterns->list, .kind = IDENTITY_TOKEN, .line = line};
		memcpy(pattern->user, pair->value, strlen(pair->value) + 1);
		fault = parse_line(pattern, pair->key, text);
	}
	if (!fault && pattern->form == PATTERN_CLAIMS && strchr(pair->value, '[') &&
	    ++patterns->n_list_lines > LIST_LINES_MAX)
		fault = "more than 1000 lines search a list; put the members of a team into one group";
	if (fault || !(found = tsearch(pattern, &patterns->tree, compare))) {
		report("%s:%u: %s", path, line, fault ? fault : NO_MEMORY);
	} else if (*found != pattern) {
		report("%s:%u: the %s equals that of line %u; change or remove one", path, line,
		       pattern->form == PATTERN_IDENTIFY ? "issuer" : "pattern", (*found)->line);
	} else {
		patterns->list = pattern;
		return 0;
	}
	free_pattern(pattern);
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
		return "KEYS-FILE is a URL; write '-' to let the gateway find and fetch the issuer's keys";
	if (!strcmp(issuer->keys_file, ISSUER_KEYS_DISCOVERED) && strncmp(issuer->url, "https://", 8) != 0)
		return "the gateway fetches keys only over HTTPS; give the issuer an https:// URL, or a key file";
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

int patterns_check_newlines(const char *text, const char *path) {
	regmatch_t match;
	unsigned line = 1;
	regex_t joined;
	int r = regcomp(&joined, JOINED_TO_VALUE "|" JOINED_TO_COMMENT, REG_EXTENDED | REG_NEWLINE);

	if (r == 0) {
		r = regexec(&joined, text, 1, &match, 0);
		regfree(&joined);
	}
	if (r == REG_NOMATCH || (strchr(text, '\r') && !strchr(text, '\n'))) /* the parser reports CR line endings */
		return 0;
	for (regoff_t i = 0; r == 0 && i < match.rm_so; i++)
		line += text[i] == '\n';
	report("%s:%u: %s", path, line,
	       r ? NO_MEMORY : "two lines seem to be joined; insert a newline before the second key");
	return EXIT_USAGE;
}

bool patterns_have_key(const char *key) {
	return !strcmp(key, "certificate") || !strcmp(key, "subject") || !strcmp(key, "jwt") ||
	       !strcmp(key, "claims") || !strcmp(key, "identify") || !strcmp(key, "issuer");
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
		report("%s:%u: no issuer has the NAME that this line uses; correct or remove the line, or add "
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

struct token_match patterns_match_token(const struct patterns *patterns, const char *issuer, json_t *claims) {
	const char *subject = json_string_value(json_object_get(claims, "sub")), *nearest_unmet = nullptr;
	const struct pattern *best = patterns_match(patterns, IDENTITY_TOKEN, issuer, subject);
	const struct pattern *rival = nullptr, *nearest = nullptr;
	struct token_match match = {};
	size_t n_nearest = 0;
	char name[24], *hint;

	for (const struct pattern *pattern = patterns->list; pattern; pattern = pattern->next) {
		size_t n_met = 0;
		const char *unmet;

		if (pattern->form == PATTERN_NAME || strcmp(pattern->issuer, issuer) != 0)
			continue;
		if (pattern->form == PATTERN_IDENTIFY)
			claims_format(pattern->claims, claims, match.notes);
		if (pattern->n_conditions < (best ? best->n_conditions : 1))
			continue;
		unmet = claims_find_unmet(pattern->claims, claims, &n_met);
		if (unmet && n_met >= n_nearest) {
			nearest = pattern;
			nearest_unmet = unmet;
			n_nearest = n_met;
		} else if (!unmet && (!best || pattern->n_conditions > best->n_conditions)) {
			best = pattern;
			rival = nullptr;
		} else if (!unmet && strcmp(pattern->user, best->user) != 0) {
			rival = pattern;
		}
	}
	hint = match.notes + strnlen(match.notes, sizeof match.notes - HINT_BYTES);
	if (rival)
		(void)snprintf(hint, HINT_BYTES, " (lines %u and %u)", rival->line, best->line);
	else if (!best && nearest)
		(void)snprintf(hint, HINT_BYTES, " (line %u differs in %s)", nearest->line,
			       log_clean(nearest_unmet, strlen(nearest_unmet), name, sizeof name));
	match.pattern = best;
	match.is_ambiguous = rival;
	return match;
}

void patterns_deinit(struct patterns *patterns) {
	tdestroy(patterns->tree, free_pattern);
	for (size_t i = 0; i < patterns->n_issuers; i++)
		free(patterns->issuers[i].name);
	*patterns = (struct patterns){0};
}
