/* SPDX-License-Identifier: Apache-2.0 */
/* The option table, used by the parser, the help and the test of the manual page. verb.c lists the options of each
 * subcommand. */
#ifndef CLI_ARGS_OPTION_TABLE_H
#define CLI_ARGS_OPTION_TABLE_H

enum option_id {
	OPTION_TTL,
	OPTION_TRY,
	OPTION_WAIT,
	OPTION_LABEL,
	OPTION_CONFLICT_EXIT_CODE,
	OPTION_QUIET,
	OPTION_FOREVER,
	OPTION_LISTEN,
	OPTION_CHECK,
	OPTION_CHECK_INTERVAL,
	OPTION_CHECK_TIMEOUT,
	OPTION_CHECK_RETRIES,
	OPTION_CHECK_START_PERIOD,
	OPTION_CLEANUP,
	OPTION_CLEANUP_MARGIN,
	OPTION_STOP_TIMEOUT,
	OPTION_KILL_AFTER,
	OPTION_KILL_MODE,
	OPTION_SIGNAL,
	OPTION_SHARED,
	OPTION_PERMITS,
	OPTION_ONCE_PER,
	OPTION_NO_COOLDOWN_ON_FAILURE,
	OPTION_DELAY,
	OPTION_MAX_HOLD,
	OPTION_COOLDOWN,
	OPTION_REQUEST_ID,
	OPTION_VALUE,
	OPTION_NOTIFY,
	OPTION_SINCE,
	OPTION_COUNT,
	OPTION_RESUME,
	OPTION_NOW,
	OPTION_LIMIT,
	OPTION_RECURSIVE,
	OPTION_LOG,
	OPTION_LEARNER,
	OPTION_PRIORITY,
	OPTION_PEER_ADDRESS,
	OPTION_CLIENT_ADDRESS,
	OPTION_SLOTS,
	OPTION_TO,
	OPTION_CAN_STOP,
	OPTION_YES,
	OPTION_READ,
	OPTION_AT_LEAST,
	OPTION_NODE,
	OPTION_PARTIAL,
	OPTION_FORCE,
	OPTION_VERIFY,
	OPTION_DIR,
	OPTION_DAYS,
	OPTION_ALSO,
	OPTION_DROP,
	OPTION_WITH,
	OPTION_WITHOUT,
	OPTION_OUTPUT,
	OPTION_JSON,
	OPTION_ENDPOINTS,
	OPTION_TLS_CA,
	OPTION_TLS_CERT,
	OPTION_TLS_KEY,
	OPTION_TLS_CRL,
	OPTION_TIMEOUT,
	OPTION_HELP,
	OPTION_VERSION,
	N_OPTIONS,
};

/* A set of options is an array of N_OPTIONS flags. This part of an initializer has the connection options and --help,
 * which most subcommands accept. */
#define OPTIONS_COMMON                                                                                                 \
	[OPTION_ENDPOINTS] = true, [OPTION_TLS_CA] = true, [OPTION_TLS_CERT] = true, [OPTION_TLS_KEY] = true,          \
	[OPTION_TLS_CRL] = true, [OPTION_TIMEOUT] = true, [OPTION_HELP] = true

/* The options that lockctl accepts without a subcommand. */
extern const bool options_without_verb[N_OPTIONS];

struct option_row {
	const char *name;     /* without the dashes */
	char letter;          /* short option, or 0 */
	const char *argument; /* placeholder shown in the help, or NULL if the option takes no argument */
	const char *help;     /* shell completion shows only the first line */
};

/* Replaces an option's help in one subcommand. A list of overrides ends with a NULL `help`. */
struct option_override {
	enum option_id id;
	const char *help;
};

extern const struct option_row option_rows[N_OPTIONS];

/* The older name of --lock-delay, which installed unit files can contain. */
#define OPTION_DELAY_OLDER_NAME "delay"

/* Whether the value can be any text, even the name of another option. */
static inline bool option_takes_free_text(int id) {
	return id == OPTION_LABEL || id == OPTION_REQUEST_ID || id == OPTION_VALUE;
}

/* Returns the ID of the long option in "NAME" or "NAME=VALUE", or -1. */
int option_find(const char *text);

#endif
