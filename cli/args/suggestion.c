/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/suggestion.h"
#include "cli/args/option_table.h"
#include "common/text/typo.h"

#include <stdio.h>
#include <string.h>

#define GIVEN_BACK                                                                                                     \
	": a lock is released when its command exits; 'lockctl show NAME' shows the holder, and "                      \
	"'lockctl revoke NAME' revokes the lock"

/* The first match counts, and NULL matches any second word. */
static const struct {
	const char *word, *says, *second;
} known[] = {
	{"acquire", ", perhaps you mean 'lock'", NULL},
	{"run", ", perhaps you mean 'lock'", NULL},
	{"flock", ", perhaps you mean 'lock'", NULL},
	{"unlock", GIVEN_BACK, NULL},
	{"release", GIVEN_BACK, NULL},
	{"rm", GIVEN_BACK, NULL},
	{"break", ", perhaps you mean 'revoke'", NULL},
	{"list", ", perhaps you mean 'ls'", NULL},
	{"locks", ", perhaps you mean 'ls'", NULL},
	{"get", ", perhaps you mean 'show'", NULL},
	{"info", ", perhaps you mean 'show'", NULL},
	{"who", ", perhaps you mean 'show'", NULL},
	{"sessions", ", perhaps you mean 'session ls'", NULL},
	{"elect", ", perhaps you mean 'campaign'", NULL},
	{"lead", ", perhaps you mean 'campaign'", NULL},
	{"members", ", perhaps you mean 'cluster members'", NULL},
	{"nodes", ", perhaps you mean 'status' or 'cluster members'", NULL},
	{"transfer", ", perhaps you mean 'cluster transfer'", NULL},
	{"pki", ", perhaps you mean 'cert nodes'", NULL},
	{"certs", ", perhaps you mean 'cert ls'", NULL},
	/* The subcommands of etcdctl. */
	{"member", ", perhaps you mean 'cluster add'", "add"},
	{"member", ", perhaps you mean 'cluster remove'", "remove"},
	{"member", ", perhaps you mean 'cluster promote'", "promote"},
	{"member", ", perhaps you mean 'cluster members'", NULL},
	{"endpoint", ", perhaps you mean 'health'", "health"},
	{"endpoint", ", perhaps you mean 'status'", NULL},
	{"snapshot", ", perhaps you mean 'backup --verify FILE'", "status"},
	{"snapshot", ", perhaps you mean 'backup FILE'", "save"},
	{"move-leader", ", perhaps you mean 'cluster transfer'", NULL},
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
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (!strcmp(word, known[i].word) && (!known[i].second || !strcmp(next, known[i].second))) {
			(void)snprintf(text, n, "%s", known[i].says);
			return;
		}
	for (size_t i = 0; i < n_verbs; i++)
		if (strcmp(word, verbs[i].name) != 0 && typo_is_within(word, verbs[i].name, 1)) {
			(void)snprintf(text, n, ", perhaps you mean '%s'", verbs[i].name);
			return;
		}
}
