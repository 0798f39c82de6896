/* SPDX-License-Identifier: Apache-2.0 */
/* The command line: what it may hold, and the parsed result. */
#ifndef CLI_ARGUMENTS_H
#define CLI_ARGUMENTS_H

#include "api/limits.h"
#include "common/text/rule_text.h"
#include "cli/args/option_table.h"
#include "cli/base/slots.h"
#include "cli/args/verb.h"

#include <lockd/admin.h>
#include <stdint.h>

/* What the cluster accepts, known here so that the message can name the argument. */
enum {
	ARGUMENT_NAME_BYTES_MAX = LIMIT_NAME_BYTES_MAX,
	ARGUMENT_VALUE_BYTES_MAX = LIMIT_VALUE_BYTES_MAX,
	ARGUMENT_LABEL_BYTES_MAX = LIMIT_LABEL_BYTES_MAX,
	ARGUMENT_REQUEST_ID_BYTES_MAX = LIMIT_REQUEST_ID_BYTES_MAX,
	ARGUMENT_TTL_MS_MIN = LIMIT_TTL_MS_MIN,
	ARGUMENT_TTL_MS_MAX = LIMIT_TTL_MS_MAX,
	ARGUMENT_CHANGES_MAX = LOCKD_MEMBER_CHANGES_MAX,
	ARGUMENT_NAMES_MAX = LIMIT_NAMES_MAX,
	ARGUMENT_NODE_ID_MAX = 65535,
	ARGUMENT_PRIORITY_MAX = 255,
	ARGUMENT_DAYS_MAX = 36500,
	ARGUMENT_ADDRESS_BYTES_MAX = LIMIT_DIAL_ADDRESS_BYTES_MAX,
};

enum {
	ARGUMENT_TTL_MS_DEFAULT = 10000,
	ARGUMENT_TIMEOUT_MS_DEFAULT = 5000,
	/* A node that is added must catch up first. */
	ARGUMENT_TIMEOUT_MS_CHANGING = 60000,
	ARGUMENT_TIMEOUT_MS_BACKUP = 600000,
	ARGUMENT_TIMEOUT_MS_COMPLETING = 1000, /* somebody has pressed a key and waits */
	ARGUMENT_KILL_AFTER_MS_DEFAULT = 5000,
};

enum kill_mode { KILL_MODE_GROUP, KILL_MODE_MIXED };

struct check_options {
	const char *command; /* NULL: no health check */
	int interval_ms, timeout_ms, start_period_ms;
	unsigned retries;
};

struct arguments {
	char **argv;                        /* all of it */
	const struct verb *verb;            /* NULL: only --help or --version was given */
	const char *family;                 /* "cluster" in `lockctl cluster --help`; otherwise NULL */
	const char *operands[OPERANDS_MAX]; /* NULL where left out; they point into argv, as all strings here do */
	uint32_t numbers[OPERANDS_MAX];     /* of operands that are numbers; 0 where left out */
	uint64_t token;                     /* of the operand TOKEN */
	struct lockd_member_change changes[ARGUMENT_CHANGES_MAX]; /* of the operands CHANGE */
	size_t n_changes;
	const char *names[ARGUMENT_NAMES_MAX]; /* of a verb that takes several; the first one is operands[0], too */
	size_t n_names;
	char **command; /* NULL: none */
	bool given[N_OPTIONS];
	int ttl_ms;
	int wait_ms; /* LOCKD_TRY, LOCKD_FOREVER or the --wait */
	bool outlasts_outages; /* --forever, or --wait forever without --timeout */
	int kill_after_ms;
	int stop_timeout_ms; /* 0: not given */
	struct check_options check;
	const char *cleanup;   /* NULL: none */
	int cleanup_margin_ms; /* 0 without a cleanup */
	enum kill_mode kill_mode;
	int stop_signal;    /* SIGTERM or the --signal */
	const char *listen; /* NULL: none */
	uint32_t permits, permits_of;               /* 0: the lock alone */
	uint32_t once_per_ms, delay_ms, max_hold_ms, cooldown_ms; /* 0: not given */
	struct rule_limits limits;
	const char *resume;                     /* NULL: from now on */
	int timeout_ms;
	int timeout_index;     /* of --timeout in argv; 0: not given */
	const char *output;    /* names of columns; NULL: none */
	const char *label;     /* NULL: none */
	const char *endpoints; /* NULL: see endpoints.h */
	const char *tls_ca, *tls_cert, *tls_key, *tls_crl; /* NULL: as the library finds them */
	const char *request_id, *value; /* of --request-id and --value; NULL: not given */
	int conflict_exit_code;
	uint64_t since;
	uint64_t count; /* 0: no end */
	struct lockd_read read;
	const char *dir, *also;                    /* of certificates; also: NULL: nothing */
	const char *drop, *with, *without;         /* NULL: not given */
	uint64_t days;                             /* 0: not given */
	const char *peer_address, *client_address; /* NULL: none */
	uint32_t priority;
	struct slots slots;
	uint32_t to; /* a group; 0: not given */
	const char *to_value; /* of recall --to; NULL: not given */
	uint64_t can_stop; /* a node ID; 0: not given */
};

/* Parses the command line. 0, or EXIT_USAGE after a message that names the offending argument; `ret` is untouched then.
 */
int arguments_parse(int argc, char **argv, struct arguments *ret);

static inline bool arguments_given(const struct arguments *arguments, enum option_id id) {
	return arguments->given[id];
}

int arguments_default_kill_after_ms(int ttl_ms);

static inline int arguments_default_cleanup_margin_ms(int ttl_ms) {
	return ttl_ms / 10;
}

#endif
