/* SPDX-License-Identifier: Apache-2.0 */
/* One row per verb: what it is called, what may stand behind it, what it does. The parser, the help and the test of the
 * manual page all read this table, so that none of them can know a verb that the others do not. */
#ifndef CLI_VERB_H
#define CLI_VERB_H

#include "cli/args/option_table.h"

#include <lockd/admin.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct arguments;
struct sheet;

enum { OPERANDS_MAX = 3 };

struct verb {
	const char *heading;                  /* starts a section of `lockctl --help`; NULL continues the section */
	const char *name;                     /* one word, or two ("session ls") */
	const char *operands[OPERANDS_MAX];   /* names for messages and the synopsis */
	size_t operands_min;                  /* those behind are optional */
	bool operand_repeats;                 /* the only one, +ID or -ID, may be given again and again */
	bool takes_names;                     /* the only one may be given again and again; before a command, if it takes one */
	bool takes_command;                   /* `-- COMMAND…` may follow */
	bool options[N_OPTIONS];              /* the options that the verb accepts */
	int timeout_ms;                       /* default; 0: ARGUMENT_TIMEOUT_MS_DEFAULT */
	const struct sheet *sheet;            /* the columns of --output */
	const char *summary;                  /* one line, no full stop */
	const char *description;              /* paragraphs and examples for --help */
	int (*run)(const struct arguments *); /* returns the exit status of the process */
	int (*run_with_client)(struct lockd_client *, const struct arguments *); /* used if `run` is NULL */
	enum lockd_member_kind role; /* that verb_cluster_set_role() requests */
	/* The help of the options that mean something else here than in option_rows, or NULL. */
	const struct option_override *overrides;
};

extern const struct verb verbs[];
extern const size_t n_verbs;

/* The verb named by the first one or two of `words`; *ret_n says how many it took. NULL: no such verb. */
const struct verb *verb_find(const char *const *words, size_t n, size_t *ret_n);

/* Whether the verb has two words, of which `family` is the first. */
bool verb_is_in_family(const struct verb *verb, const char *family);

size_t verb_operands_max(const struct verb *verb);
/* "lockctl show NAME [OPTION…]" */
void verb_synopsis(const struct verb *verb, char *text, size_t n);

/* Of the verbs that print a table. */
extern const struct sheet lock_sheet, session_sheet, node_sheet, leader_sheet, history_sheet, member_sheet, group_sheet, rule_sheet;

int verb_complete(const struct arguments *arguments);
int verb_dev(const struct arguments *arguments);
int verb_lock(const struct arguments *arguments);
int verb_lease_acquire(const struct arguments *arguments);
int verb_lease_renew(const struct arguments *arguments);
int verb_lease_run(const struct arguments *arguments);
int verb_lease_release(struct lockd_client *client, const struct arguments *arguments);
int verb_recall(struct lockd_client *client, const struct arguments *arguments);
int verb_break(struct lockd_client *client, const struct arguments *arguments);
int verb_wake(struct lockd_client *client, const struct arguments *arguments);
int verb_session_end(struct lockd_client *client, const struct arguments *arguments);
int verb_rule_set(const struct arguments *arguments);
int verb_rule_remove(const struct arguments *arguments);
int verb_rule_ls(struct lockd_client *client, const struct arguments *arguments);
int verb_rule_test(const struct arguments *arguments);
int verb_why(struct lockd_client *client, const struct arguments *arguments);
int verb_history(struct lockd_client *client, const struct arguments *arguments);
int verb_check(struct lockd_client *client, const struct arguments *arguments);
int verb_watch(const struct arguments *arguments);
int verb_ls(struct lockd_client *client, const struct arguments *arguments);
int verb_show(struct lockd_client *client, const struct arguments *arguments);
int verb_session_ls(struct lockd_client *client, const struct arguments *arguments);
int verb_status(struct lockd_client *client, const struct arguments *arguments);
int verb_health(struct lockd_client *client, const struct arguments *arguments);
int verb_campaign(const struct arguments *arguments);
int verb_leader(struct lockd_client *client, const struct arguments *arguments);
int verb_observe(const struct arguments *arguments);
int verb_resign(struct lockd_client *client, const struct arguments *arguments);
int verb_set_value(const struct arguments *arguments);
int verb_backup(const struct arguments *arguments);
int verb_singleton(const struct arguments *arguments);
int verb_cluster_members(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_set_role(const struct arguments *arguments);
int verb_cluster_replace(const struct arguments *arguments);
int verb_cluster_change(const struct arguments *arguments);
int verb_cluster_address(const struct arguments *arguments);
int verb_cluster_prefer(const struct arguments *arguments);
int verb_cluster_transfer(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_groups(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_grow(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_move(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_balance(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_copies(struct lockd_client *client, const struct arguments *arguments);
int verb_cluster_recover(const struct arguments *arguments);
int verb_cluster_resume(const struct arguments *arguments);
/* Runs lockctl-WORD instead, for the first word of the verb. */
int verb_companion(const struct arguments *arguments);

#endif
