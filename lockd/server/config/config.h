/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration of a node: a file, environment variables and flags, in increasing order of precedence.
 * Every key is one row of the table in config.c, which parsing, checking and --help share. */
#ifndef LOCKD_SERVER_CONFIG_H
#define LOCKD_SERVER_CONFIG_H

#include "api/limits.h"
#include "common/log/log.h"
#include "lockd/io/network/security.h"
#include "lockd/node/node.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CONFIG_TEXT_BYTES_MAX = 256 };

struct config_peer {
	uint32_t node;
	char peer_address[CONFIG_TEXT_BYTES_MAX], client_address[CONFIG_TEXT_BYTES_MAX];
};

enum config_profile { CONFIG_LAN, CONFIG_WAN };

struct config {
	/* What the replica takes as it is. A number that only it needs is a field of struct node_config, a row of the table
	 * and the place that uses it. The start adds addresses and what the data folder says. */
	struct node_config node;
	char data[CONFIG_TEXT_BYTES_MAX];
	char listen_peer[CONFIG_TEXT_BYTES_MAX], listen_client[CONFIG_TEXT_BYTES_MAX];
	char listen_local[CONFIG_TEXT_BYTES_MAX];   /* a path; empty: off */
	char listen_metrics[CONFIG_TEXT_BYTES_MAX]; /* empty: off */
	struct config_peer peers[LIMIT_NODES_MAX]; /* the initial cluster, this node included; none: this node alone */
	uint32_t n_peers;
	uint32_t promise_ms, drift_ppm, groups; /* for the founder */
	bool sets_promise_ms, sets_drift_ppm;   /* the value is not a default */
	enum config_profile profile;    /* has been applied to the times */
	uint64_t reserve_bytes;         /* store_keep_reserve() */
	bool repair;                    /* a damaged folder is set aside, if there are other nodes */
	enum log_level log_level;
	enum log_format log_format;
	enum security_mode tls;
	bool sets_tls, sets_listen_local; /* the value is not a default */
	bool is_service;                  /* the node runs under systemd, which provides a directory for its socket */
	uint8_t first_rules[16 << 10];    /* for the founder; see config_rules.c */
	size_t first_rules_bytes;
	char tls_ca[CONFIG_TEXT_BYTES_MAX], tls_cert[CONFIG_TEXT_BYTES_MAX], tls_key[CONFIG_TEXT_BYTES_MAX];
	char tls_crl[CONFIG_TEXT_BYTES_MAX]; /* empty: none */
	char node_principals[TLS_PATTERNS_BYTES_MAX]; /* as for tls_identity_restrict_nodes() */
	bool metrics_principals;
	bool share_revocations;
	const char *file;                    /* the argument of --config, or NULL; points into argv */
	bool data_is_default;                /* neither the key nor STATE_DIRECTORY is set */
	bool peer_address_is_default;        /* neither listen-peer nor a peer line is set */
	char warning[640];                   /* about an ignored argument; empty: none */
	/* Of the commands recover, reset and restore alone. */
	uint32_t recovery_epoch; /* 0: not given */
	bool recovery_confirmed; /* --yes */
	bool recovery_drill;     /* --drill */
	bool recovery_supersedes; /* --supersede */
	bool reset_starts_over;   /* --start-over */
	const char *backup;      /* restore: the file; points into argv */
	/* Of the command check alone. */
	bool examination_json; /* --json */
};

/* One sentence that names file and line or the flag, the key, its value and what is allowed. */
struct config_error {
	char text[640];
};

enum {
	CONFIG_HELP = 1, /* --help was given */
	CONFIG_VERSION,  /* --version was given */
	CONFIG_CHECK,    /* --check-config was given, and there is nothing to complain about */
	CONFIG_RECOVER,  /* the first argument is the word recover */
	CONFIG_RESTORE,  /* the first argument is the word restore */
	CONFIG_EXAMINE,  /* the first argument is the word check: only data and what is its own are set */
	CONFIG_RESET,    /* the first argument is the word reset */
};

/* 0, one of the outcomes above, or -1 with *ret_error filled in. */
int config_parse(int argc, char *const argv[], struct config *ret, struct config_error *ret_error);

/* Returns NULL if the node has no peer line. */
const struct config_peer *config_find_peer(const struct config *config, uint32_t node);
bool config_directory_has(const char *directory, const char *name);
/* "off", "accept", … */
const char *config_tls_name(enum security_mode mode);

/* The names of the keys whose values differ, with commas; as many as fit. Returns how many differ. */
int config_list_changes(const struct config *a, const struct config *b, char *out, size_t out_bytes);

/* The text of --help. */
void config_print_help(void);

#endif
