/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/suggestion.h"
#include "cli/args/verb.h"

#include <stdio.h>
#include <string.h>

#define GIVEN_BACK                                                                                                     \
	": a lock is released when its command exits; 'lockctl show NAME' shows the holder, and "                      \
	"'lockctl break NAME' revokes the lock"

static const struct {
	const char *word, *says;
} known[] = {
	{"acquire", ", perhaps you mean 'lock'"},
	{"run", ", perhaps you mean 'lock'"},
	{"flock", ", perhaps you mean 'lock'"},
	{"unlock", GIVEN_BACK},
	{"release", GIVEN_BACK},
	{"rm", GIVEN_BACK},
	{"list", ", perhaps you mean 'ls'"},
	{"locks", ", perhaps you mean 'ls'"},
	{"get", ", perhaps you mean 'show'"},
	{"info", ", perhaps you mean 'show'"},
	{"who", ", perhaps you mean 'show'"},
	{"sessions", ", perhaps you mean 'session ls'"},
	{"elect", ", perhaps you mean 'campaign'"},
	{"lead", ", perhaps you mean 'campaign'"},
	{"watch", ", perhaps you mean 'observe'"},
	{"members", ", perhaps you mean 'cluster members'"},
	{"nodes", ", perhaps you mean 'status' or 'cluster members'"},
	{"transfer", ", perhaps you mean 'cluster transfer'"},
	{"pki", ", perhaps you mean 'cert nodes'"},
	{"certs", ", perhaps you mean 'cert ls'"},
};

/* Whether a and b differ by one substituted, missing or extra letter, or by two transposed adjacent letters. */
static bool is_slip(const char *a, const char *b) {
	size_t n_a, n_b;

	while (*a && *a == *b) {
		a++;
		b++;
	}
	n_a = strlen(a);
	n_b = strlen(b);
	if (n_a == n_b)
		return n_a > 0 &&
		       (!strcmp(a + 1, b + 1) || (n_a > 1 && a[0] == b[1] && a[1] == b[0] && !strcmp(a + 2, b + 2)));
	return n_a + 1 == n_b ? !strcmp(a, b + 1) : n_a == n_b + 1 && !strcmp(a + 1, b);
}

void suggestion_for(const char *word, char *text, size_t n) {
	*text = '\0';
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (!strcmp(word, known[i].word)) {
			(void)snprintf(text, n, "%s", known[i].says);
			return;
		}
	for (size_t i = 0; i < n_verbs; i++)
		if (is_slip(word, verbs[i].name)) {
			(void)snprintf(text, n, ", perhaps you mean '%s'", verbs[i].name);
			return;
		}
}
