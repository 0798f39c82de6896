/* SPDX-License-Identifier: Apache-2.0 */
/* complete: prints the possible next words of a command line for the shell completion scripts. Subcommands, options and
 * columns come from the parser's tables. Lock names, sessions and nodes come from the cluster. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/args/help.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/base/stop_signal.h"
#include "cli/output/table.h"
#include "common/text/escape.h"

#include <ctype.h>
#include <inttypes.h>
#include <lockd/groups.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The partial command line, parsed as far as possible. */
struct typed {
	const char *last; /* the word that is being typed; may be empty */
	const char *plain[2 + ARGUMENT_NAMES_MAX];
	size_t n_plain; /* words that are neither options nor option values */
	bool given[N_OPTIONS];
	int value_of; /* the option whose value `last` is; -1: none */
	const char *endpoints;
	const struct verb *verb;
	size_t n_operands; /* operands before `last` */
};

enum { FOLD_ABOVE = 100, NAMES_MAX = 500, PAGE_LOCKS = 256 };

static int find_option(const char *word) {
	for (int id = 0; id < N_OPTIONS; id++)
		if ((word[1] == '-' && !strcmp(word + 2, option_rows[id].name)) ||
		    (word[1] && word[1] == option_rows[id].letter && !word[2]))
			return id;
	return -1;
}

/* Returns false if the last word is after `--`. It then belongs to a command, which the shell completes. */
static bool take_apart(char **words, struct typed *ret) {
	size_t n = 0, used = 0;

	while (words[n + 1])
		n++;
	*ret = (struct typed){.last = words[n], .value_of = -1};
	for (size_t i = 0; i < n; i++) {
		int id = words[i][0] == '-' ? find_option(words[i]) : -1;

		if (!strcmp(words[i], "--"))
			return false;
		if (id >= 0) {
			ret->given[id] = true;
			if (!option_rows[id].argument)
				continue;
			if (i + 1 == n)
				ret->value_of = id;
			else if (id == OPTION_ENDPOINTS)
				ret->endpoints = words[i + 1];
			i++;
		} else if (words[i][0] != '-' && ret->n_plain < sizeof ret->plain / sizeof *ret->plain &&
			   (ret->n_plain > 0 || strcmp(words[i], "help") != 0)) {
			ret->plain[ret->n_plain++] = words[i];
		}
	}
	ret->verb = verb_find(ret->plain, ret->n_plain, &used);
	ret->n_operands = ret->n_plain - used;
	return true;
}

/* Prints a candidate if it begins with the word being typed. */
static void offer(const struct typed *typed, const char *text, const char *says) {
	if (strncmp(text, typed->last, strlen(typed->last)) != 0)
		return;
	printf("%s%s%s\n", text, says ? "\t" : "", says ? says : "");
}

static void offer_words(const struct typed *typed, const char *const *words) {
	while (*words)
		offer(typed, *words++, NULL);
}

static void offer_verbs(const struct typed *typed) {
	const char *first = typed->n_plain > 0 ? typed->plain[0] : NULL, *group = "";

	for (size_t i = 0; i < n_verbs; i++) {
		const char *name = verbs[i].name, *second = strchr(name, ' ');
		size_t n = second ? (size_t)(second - name) : strlen(name);
		char word[64];

		(void)snprintf(word, sizeof word, "%.*s", (int)n, name);
		if (first && second && !strcmp(first, word)) {
			offer(typed, second + 1, verbs[i].summary);
		} else if (!first && strncmp(group, name, n + 1) != 0) {
			offer(typed, word, second ? "…" : verbs[i].summary);
			group = second ? name : "";
		}
	}
	if (!first)
		offer(typed, "help", "show help for a subcommand");
}

/* Each option is described by the first line of its help. */
static void offer_options(const struct typed *typed) {
	const bool *set = typed->verb ? typed->verb->options : options_without_verb;

	for (int id = 0; id < N_OPTIONS; id++) {
		const char *help = help_of_option(typed->verb, (enum option_id)id);
		char word[64], line[128];

		if (!set[id] || typed->given[id])
			continue;
		(void)snprintf(word, sizeof word, "--%s", option_rows[id].name);
		(void)snprintf(line, sizeof line, "%.*s", (int)strcspn(help, "\n"), help);
		offer(typed, word, line);
	}
}

/* Completes the column name after the last comma, and keeps the text before it. */
static void offer_columns(const struct typed *typed) {
	const char *comma = strrchr(typed->last, ',');
	int before = comma ? (int)(comma + 1 - typed->last) : 0;

	if (!typed->verb || !typed->verb->sheet)
		return;
	for (size_t i = 0; i < typed->verb->sheet->n; i++) {
		char word[ARGUMENT_NAME_BYTES_MAX];
		int n = snprintf(word, sizeof word, "%.*s%s", before, typed->last,
				 typed->verb->sheet->columns[i].title);

		for (int j = before; j < n && j < (int)sizeof word; j++)
			word[j] = word[j] == ' ' ? '_' : (char)tolower((unsigned char)word[j]);
		offer(typed, word, NULL);
	}
	if (!comma)
		offer(typed, "all", NULL);
}

/* The names that have been offered, in ascending order. */
struct name_offers {
	bool folded; /* names are offered only up to their next slash, like directories */
	size_t n;
	char common[ARGUMENT_NAME_BYTES_MAX + 1];  /* their longest common prefix */
	char skipped[ARGUMENT_NAME_BYTES_MAX + 1]; /* further names with this prefix are not offered, if `skipping` */
	bool skipping;
};

static bool is_skipped(const struct name_offers *offers, const char *name) {
	return offers->skipping && strncmp(name, offers->skipped, strlen(offers->skipped)) == 0;
}

/* A shell inserts the common prefix of all offers. After NAMES_MAX, a name is therefore still offered if it shortens
 * that prefix. */
static void offer_name(const struct typed *typed, const struct lockd_view *lock, struct name_offers *offers) {
	const char *slash = offers->folded ? strchr(lock->name + strlen(typed->last), '/') : NULL;
	const char *owner = lock->n_holders > 0 ? lock->holders[0]->owner : NULL;
	char word[ARGUMENT_NAME_BYTES_MAX + 1];
	size_t same = 0;

	/* A shell inserts candidates unescaped, so omit those with invisible characters. */
	if (is_skipped(offers, lock->name) || !visible_is_whole(lock->name) || (owner && !visible_is_whole(owner)))
		return;
	(void)snprintf(word, sizeof word, "%.*s", slash ? (int)(slash + 1 - lock->name) : ARGUMENT_NAME_BYTES_MAX,
		       lock->name);
	offer(typed, word, slash ? "…" : owner);
	if (offers->n++ == 0)
		memcpy(offers->common, word, sizeof word);
	while (word[same] && word[same] == offers->common[same])
		same++;
	offers->common[same] = '\0';
	offers->skipping = slash || offers->n >= NAMES_MAX;
	memcpy(offers->skipped, offers->n >= NAMES_MAX ? offers->common : word, sizeof word);
}

static void offer_names(const struct typed *typed, struct lockd_client *client, int timeout_ms) {
	const struct lockd_read read = {.level = LOCKD_READ_STALE};
	struct lockd_cursor cursor = {.size = sizeof cursor, .prefix = typed->last, .read = &read};
	struct name_offers offers = {0};
	struct lockd_views *page;

	while (!cursor.done && lockd_look_next(client, &cursor, timeout_ms, &page) == LOCKD_OK) {
		offers.folded = offers.folded || !cursor.done || page->n > FOLD_ABOVE;
		for (size_t i = 0; i < page->n; i++)
			offer_name(typed, page->views[i], &offers);
		lockd_views_free(page);
		cursor.limit = PAGE_LOCKS;
		/* No name contains the byte 0xff, so this skips all names with the prefix. */
		if (is_skipped(&offers, cursor.after) && strlen(offers.skipped) < ARGUMENT_NAME_BYTES_MAX)
			memcpy(cursor.after + strlen(offers.skipped), "\xff", sizeof "\xff");
	}
}

static void offer_sessions(const struct typed *typed, struct lockd_client *client, int timeout_ms) {
	struct lockd_session_list *list;
	uint64_t missing;

	if (lockd_sessions_partial(client, NULL, LOCKD_FOREVER, timeout_ms, &list, &missing) != LOCKD_OK)
		return;
	for (size_t i = 0; i < list->n; i++)
		if (visible_is_whole(list->sessions[i].owner))
			offer(typed, list->sessions[i].id, list->sessions[i].owner);
	lockd_session_list_free(list);
}

static void offer_number(const struct typed *typed, const char *sign, uint32_t number, const char *says) {
	char word[16];

	(void)snprintf(word, sizeof word, "%s%" PRIu32, sign, number);
	offer(typed, word, says);
}

/* Offers members for an operand that names an existing node, and joining nodes for one that adds a node. */
static void offer_nodes(const struct typed *typed, struct lockd_client *client, int timeout_ms, const char *operand) {
	bool change = !strcmp(operand, "CHANGE"),
	     coming = !strcmp(operand, "NEW") || !strcmp(typed->verb->name, "cluster add");
	const struct lockd_node_info *leader = NULL;
	SCOPED(lockd_node_list, list);

	if (lockd_nodes(client, timeout_ms, &list) != LOCKD_OK)
		return;
	for (size_t i = 0; i < list->n; i++)
		if (list->nodes[i].status == LOCKD_OK && (!leader || list->nodes[i].node == list->nodes[i].leader))
			leader = &list->nodes[i];
	for (size_t i = 0; leader && (change || !coming) && i < leader->n_peers; i++)
		offer_number(typed, change ? "-" : "", leader->peers[i].node, leader->peers[i].client_address);
	for (size_t i = 0; leader && (change || coming) && i < leader->n_candidates; i++)
		offer_number(typed, change ? "+" : "", leader->candidates[i].node,
			     leader->candidates[i].client_address);
}

static void offer_groups(const struct typed *typed, struct lockd_client *client, int timeout_ms) {
	SCOPED(lockd_layout, layout);

	if (lockd_get_layout(client, timeout_ms, &layout) != LOCKD_OK)
		return;
	for (uint32_t group = 1; group <= layout->groups; group++)
		offer_number(typed, "", group, NULL);
}

/* Offers the values of the waiters of the lock that the last operand names. */
static void offer_waiters(const struct typed *typed, struct lockd_client *client, int timeout_ms) {
	const struct lockd_read read = {.level = LOCKD_READ_STALE};
	SCOPED(lockd_views, views);

	if (typed->n_operands == 0 ||
	    lockd_look(client, typed->plain[typed->n_plain - 1], &read, timeout_ms, &views) != LOCKD_OK)
		return;
	for (size_t i = 0; i < views->views[0]->n_waiters; i++) {
		const char *value = views->views[0]->waiters[i]->value;

		if (*value && visible_is_whole(value))
			offer(typed, value, NULL);
	}
}

/* `operand` is the placeholder from the subcommand table, such as "NAME". */
static int offer_from_cluster(const struct typed *typed, const struct arguments *arguments, const char *operand) {
	struct arguments as_typed = *arguments;
	struct lockd_client *client;
	int r;

	if (typed->endpoints)
		as_typed.endpoints = typed->endpoints;
	r = connection_open(&as_typed, &client);
	if (r)
		return r;
	if (!strcmp(operand, "NAME") || !strcmp(operand, "PREFIX"))
		offer_names(typed, client, arguments->timeout_ms);
	else if (!strcmp(operand, "SESSION"))
		offer_sessions(typed, client, arguments->timeout_ms);
	else if (!strcmp(operand, "GROUP"))
		offer_groups(typed, client, arguments->timeout_ms);
	else if (!strcmp(operand, "VALUE"))
		offer_waiters(typed, client, arguments->timeout_ms);
	else
		offer_nodes(typed, client, arguments->timeout_ms, operand);
	lockd_close(client);
	return 0;
}

static int offer_operands(const struct typed *typed, const struct arguments *arguments) {
	static const char *const known[] = {"NAME", "PREFIX", "SESSION", "ID", "OLD", "NEW", "CHANGE"};
	const struct verb *verb = typed->verb;
	size_t i = verb->takes_names || verb->operand_repeats ? 0 : typed->n_operands;
	const char *operand = i < verb_operands_max(verb) ? verb->operands[i] : "";

	if (!strcmp(operand, "FILE") || !strcmp(operand, "DIRECTORY"))
		return EXIT_NOTHING; /* the shell completes file names */
	if (!strcmp(operand, "STEP"))
		offer_words(typed, (const char *[]){"begin", "switch", "finish", "cancel", NULL});
	for (i = 0; i < sizeof known / sizeof *known; i++)
		if (!strcmp(operand, known[i]))
			return offer_from_cluster(typed, arguments, operand);
	return 0;
}

int verb_complete(const struct arguments *arguments) {
	struct typed typed;

	if (!arguments->command) {
		report("complete: expected the words to complete after --");
		return EXIT_USAGE;
	}
	if (!take_apart(arguments->command, &typed))
		return EXIT_NOTHING;
	if (typed.value_of == OPTION_READ) {
		offer_words(&typed, (const char *[]){"linearizable", "session", "stale", NULL});
	} else if (typed.value_of == OPTION_KILL_MODE) {
		offer_words(&typed, (const char *[]){"group", "mixed", NULL});
	} else if ((typed.value_of == OPTION_WITH || typed.value_of == OPTION_WITHOUT) && typed.verb) {
		if (!strcmp(typed.verb->name, "setup user"))
			offer(&typed, "token", NULL);
		else
			offer_words(&typed,
				    (const char *[]){"metrics", "no-anonymous", "root-access", "tunnels", NULL});
	} else if (typed.value_of == OPTION_SIGNAL) {
		for (const struct stop_signal *row = stop_signals; row->name; row++)
			offer(&typed, row->name, NULL);
	} else if (typed.value_of == OPTION_WAIT) {
		offer(&typed, "forever", NULL);
	} else if (typed.value_of == OPTION_OUTPUT) {
		offer_columns(&typed);
	} else if ((typed.value_of == OPTION_NODE || typed.value_of == OPTION_CAN_STOP) && typed.verb) {
		return offer_from_cluster(&typed, arguments, "ID");
	} else if (typed.value_of == OPTION_TO && typed.verb && typed.verb->run_with_client == verb_recall) {
		return offer_from_cluster(&typed, arguments, "VALUE");
	} else if (typed.value_of == OPTION_TO) {
		return offer_from_cluster(&typed, arguments, "GROUP");
	} else if (typed.value_of < 0 && *typed.last == '-' && !(typed.verb && typed.verb->operand_repeats)) {
		offer_options(&typed);
	} else if (typed.value_of < 0 && typed.verb) {
		return offer_operands(&typed, arguments);
	} else if (typed.value_of < 0) {
		offer_verbs(&typed);
	}
	return 0;
}
