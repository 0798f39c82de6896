/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/suggestion.h"
#include "cli/args/option_table.h"
#include "common/text/typo.h"

#include <stdio.h>
#include <string.h>

#define GIVEN_BACK                                                                                                     \
	": a lock is released when its command exits; 'lockctl show NAME' shows the holder, and "                      \
	"'lockctl revoke NAME' revokes the lock"

static const struct {
	const char *word, *says;
} known[] = {
	{"acquire", ", perhaps you mean 'lock'"},
	{"run", ", perhaps you mean 'lock'"},
	{"flock", ", perhaps you mean 'lock'"},
	{"unlock", GIVEN_BACK},
	{"release", GIVEN_BACK},
	{"rm", GIVEN_BACK},
	{"break", ", perhaps you mean 'revoke'"},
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

/* The subcommands of etcdctl. The first match counts, and NULL matches any second word. */
static const struct {
	const char *first, *second, *verb;
} etcdctl_verbs[] = {
	{"member", "add", "cluster add"},
	{"member", "remove", "cluster remove"},
	{"member", "promote", "cluster promote"},
	{"member", NULL, "cluster members"},
	{"endpoint", "health", "health"},
	{"endpoint", NULL, "status"},
	{"snapshot", "status", "backup --verify FILE"},
	{"snapshot", "save", "backup FILE"},
	{"move-leader", NULL, "cluster transfer"},
};

/* The options of flock, etcdctl and other subcommands. A row applies to the subcommands that have the option
 * `related`. */
static const struct {
	const char *spellings[3];
	enum option_id related;
	const char *advice;
} foreign_options[] = {
	{{"-c", "--command"}, OPTION_KILL_AFTER, "to run a shell command, use -- sh -c 'COMMAND'"},
	{{"-s"}, OPTION_SHARED, "use --shared"},
	{{"-x", "-e", "--exclusive"}, OPTION_TRY, "locks are exclusive by default, so omit it"},
	{{"--nonblock", "--nonblocking", "--nb"}, OPTION_TRY, "use --try"},
	{{"--forever"}, OPTION_WAIT, "use --wait forever; to restart a command after a loss, use campaign --forever"},
	{{"--write-out"}, OPTION_JSON, "for JSON output, use --json"},
};

const char *suggestion_for_option(const struct verb *verb, const char *option) {
	size_t n = strcspn(option, "=");

	for (size_t i = 0; i < sizeof foreign_options / sizeof *foreign_options; i++) {
		const char *const *spellings = foreign_options[i].spellings;

		if (verb && !verb->options[foreign_options[i].related])
			continue;
		for (size_t j = 0; j < sizeof foreign_options->spellings / sizeof *spellings && spellings[j]; j++)
			if (strlen(spellings[j]) == n && strncmp(spellings[j], option, n) == 0)
				return foreign_options[i].advice;
	}
	return NULL;
}

void suggestion_for(const char *word, const char *next, char *text, size_t n) {
	*text = '\0';
	for (size_t i = 0; i < sizeof etcdctl_verbs / sizeof *etcdctl_verbs; i++)
		if (!strcmp(word, etcdctl_verbs[i].first) &&
		    (!etcdctl_verbs[i].second || !strcmp(next, etcdctl_verbs[i].second))) {
			(void)snprintf(text, n, ", perhaps you mean '%s'", etcdctl_verbs[i].verb);
			return;
		}
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (!strcmp(word, known[i].word)) {
			(void)snprintf(text, n, "%s", known[i].says);
			return;
		}
	for (size_t i = 0; i < n_verbs; i++)
		if (strcmp(word, verbs[i].name) != 0 && typo_is_within(word, verbs[i].name, 1)) {
			(void)snprintf(text, n, ", perhaps you mean '%s'", verbs[i].name);
			return;
		}
}
