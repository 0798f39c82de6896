/* SPDX-License-Identifier: Apache-2.0 */
#include "config_parse.h"
#include "default_data.h"

#include "api/duration.h"
#include "api/settings.h"
#include "api/text.h"
#include "common/text/plain.h"
#include "config_credentials.h"
#include "common/net/address.h"
#include "common/net/ipv6_hint.h"
#include "common/text/typo.h"

#include <assert.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

enum key_kind {
	/* Whole numbers, and what their fields hold: uint32_t or size_t, … */
	KEY_NUMBER,
	KEY_MILLISECONDS, /* … raft_usec, … */
	KEY_MEBIBYTES,    /* … bytes in a uint64_t */
	KEY_FOLDER,
	KEY_ADDRESS,
	KEY_ADDRESS_OR_OFF,
	KEY_SOCKET_OR_OFF,
	KEY_LEVEL,
	KEY_LOG_FORMAT,
	KEY_SWITCH,
	KEY_PROFILE,
	KEY_PEER,
	KEY_FILE,
	KEY_TLS,
	KEY_PRINCIPAL,
	KEY_PRINCIPALS,
	KEY_RULE,
};

struct key {
	const char *name;
	enum key_kind kind;
	size_t offset, size; /* of the field in struct config */
	uint32_t min, max, standard;
	const char *standard_text;
	const char *help;
};

static const char *const tls_names[] = {[SECURITY_OFF] = "off", [SECURITY_ACCEPT] = "accept", [SECURITY_DIAL] = "dial",
					[SECURITY_REQUIRE] = "require", NULL};
static const char *const profile_names[] = {[CONFIG_LAN] = "lan", [CONFIG_WAN] = "wan", NULL};
static const char *const switch_names[] = {[false] = "no", [true] = "yes", NULL};

#define FIELD(field) offsetof(struct config, field), sizeof(((struct config *)0)->field)
#define ROW(name, kind, field, min, max, standard, help) {name, kind, FIELD(field), min, max, standard, NULL, help}
#define NUMBER(name, field, min, max, standard, help) ROW(name, KEY_NUMBER, field, min, max, standard, help)
#define MILLISECONDS(name, field, min, max, standard, help) ROW(name, KEY_MILLISECONDS, field, min, max, standard, help)
#define MEBIBYTES(name, field, min, max, standard, help) ROW(name, KEY_MEBIBYTES, field, min, max, standard, help)

static const struct key keys[] = {
	NUMBER("node", node.node, 1, 65535, 1,
	       "unique ID of this node; 'ordinal' means 1 on host NAME-0, 2 on NAME-1, etc."),
	{"data", KEY_FOLDER, FIELD(data), 0, 0, 0,
	 "$STATE_DIRECTORY, an existing ./lockd-data, or ~/.local/state/lockd",
	 "data directory for the Raft log and the state"},
	{"listen-client", KEY_ADDRESS, FIELD(listen_client), 0, 0, 0,
	 "the address in this node's peer line, or 127.0.0.1:7600",
	 "host:port for clients; port 0 selects a free port"},
	{"listen-peer", KEY_ADDRESS, FIELD(listen_peer), 0, 0, 0,
	 "the address in this node's peer line, or 127.0.0.1:7601", "host:port for the other nodes"},
	{"listen-local", KEY_SOCKET_OR_OFF, FIELD(listen_local), 0, 0, 0,
	 "$RUNTIME_DIRECTORY/socket unless TLS is required, or off",
	 "Unix socket for local clients, which are identified by user ID; or off"},
	{"listen-metrics", KEY_ADDRESS_OR_OFF, FIELD(listen_metrics), 0, 0, 0, "off",
	 "host:port for /metrics and the health checks (unauthenticated); or off"},
	{"metrics-principals", KEY_SWITCH, FIELD(metrics_principals), 0, 0, false, "no",
	 "whether metrics label principals by name instead of by number (yes or no)"},
	NUMBER("max-connections", node.connections_max, 16, LIMIT_CONNECTIONS_MAX, LIMIT_CONNECTIONS_DEFAULT,
	       "maximum number of client connections to this node"),
	{"peer", KEY_PEER, 0, 0, 0, 0, 0, "none (a single-node cluster)",
	 "\"ID PEER_ADDRESS CLIENT_ADDRESS\"; repeat for each node, including this one"},
	NUMBER("groups", groups, 1, LIMIT_GROUPS_MAX, 1,
	       "number of Raft groups at bootstrap; add more with lockctl cluster grow"),
	{"profile", KEY_PROFILE, FIELD(profile), 0, 0, CONFIG_LAN, "lan",
	 "timing preset: lan, or wan for round trips of 50 ms or more"},
	MILLISECONDS("heartbeat-ms", node.timing.heartbeat, 1, 60000, 50, "interval between the leader's heartbeats"),
	NUMBER("promise-ms", promise_ms, 2, 120000, 200,
	       "how long after a heartbeat a node refuses to vote; fixed at bootstrap"),
	MILLISECONDS("check-quorum-ms", node.timing.check_quorum, 2, 120000, 400,
		     "time without contact with a majority after which a leader steps down"),
	MILLISECONDS("election-ms-min", node.timing.election_min, 2, 120000, 400, "minimum election timeout"),
	MILLISECONDS("election-ms-max", node.timing.election_max, 3, 240000, 800, "maximum election timeout"),
	MILLISECONDS("stall-ms", node.stall, 0, 240000, 0,
		     "write latency at which a leader transfers leadership; 0 uses election-ms-max"),
	MILLISECONDS("spare-after-ms", node.spare_after, 1000, 86400000, 300000,
		     "time for which a voter must be unreachable before a spare replaces it"),
	{"leader-lease", KEY_SWITCH, FIELD(node.leader_lease), 0, 0, true, "yes",
	 "whether the leader may serve reads without contacting a quorum (yes or no)"},
	MEBIBYTES("reserve-mib", reserve_bytes, 0, 1024, 16,
		  "disk space reserved for use when the disk is full; 0 disables the reserve"),
	{"repair", KEY_SWITCH, FIELD(repair), 0, 0, true, "yes",
	 "whether to repair a corrupt data directory from other nodes (yes or no)"},
	NUMBER("drift-ppm", drift_ppm, 0, 300000, LIMIT_DRIFT_PPM_DEFAULT,
	       "maximum clock drift in parts per million; fixed at bootstrap"),
	NUMBER("checkpoint-log-bytes", node.checkpoint_log_bytes, 4096, LIMIT_RETAINED_LOG_BYTES_MAX / 2,
	       LIMIT_CHECKPOINT_LOG_BYTES, "log growth that triggers a checkpoint"),
	NUMBER("checkpoint-log-entries", node.checkpoint_log_entries, 16, 1 << 20, LIMIT_CHECKPOINT_LOG_ENTRIES,
	       "number of new log entries that triggers a checkpoint"),
	NUMBER("trailing-log-bytes", node.trailing_log_bytes, 1, LIMIT_RETAINED_LOG_BYTES_MAX / 2,
	       LIMIT_TRAILING_LOG_BYTES, "amount of log retained after a checkpoint, for lagging nodes"),
	NUMBER("trailing-log-entries", node.trailing_log_entries, 1, 1 << 20, LIMIT_TRAILING_LOG_ENTRIES,
	       "maximum number of log entries retained after a checkpoint"),
	{"tls", KEY_TLS, FIELD(tls), 0, 0, SECURITY_OFF,
	 "require with TLS files; otherwise off, for loopback addresses only",
	 "off, accept (TLS optional), dial (also use TLS to peers) or require"},
	{"tls-ca", KEY_FILE, FIELD(tls_ca), 0, 0, 0, "$CREDENTIALS_DIRECTORY/lockd.ca.crt or none",
	 "CA certificates for verifying nodes and users"},
	{"tls-cert", KEY_FILE, FIELD(tls_cert), 0, 0, 0,
	 "$CREDENTIALS_DIRECTORY/lockd.node.crt or none", "certificate of this node"},
	{"tls-key", KEY_FILE, FIELD(tls_key), 0, 0, 0,
	 "$CREDENTIALS_DIRECTORY/lockd.node.key or none", "private key of this node"},
	{"tls-crl", KEY_FILE, FIELD(tls_crl), 0, 0, 0, "$CREDENTIALS_DIRECTORY/lockd.ca.crl or none",
	 "certificate revocation lists"},
	{"node-principal", KEY_PRINCIPALS, FIELD(node_principals), 0, 0, 0, "none",
	 "principal of the nodes' certificates, or a prefix and *; repeat for more"},
	{"first-admin", KEY_PRINCIPAL, FIELD(node.first_admin), 0, 0, 0,
	 "user:admin if a cluster is bootstrapped with TLS",
	 "administrator of a new cluster, or of one without access rules"},
	{"first-rule", KEY_RULE, 0, 0, 0, 0, 0, "none",
	 "access rule of a new cluster, as for lockctl rule set; repeat for more"},
	{"share-revocations", KEY_SWITCH, FIELD(share_revocations), 0, 0, true, "yes",
	 "whether to exchange and keep revocation lists (yes or no)"},
	{"log-level", KEY_LEVEL, FIELD(log_level), 0, 0, LOG_LEVEL_INFO, "info",
	 "error, warning, info or debug"},
	{"log-format", KEY_LOG_FORMAT, FIELD(log_format), 0, 0, LOG_FORMAT_TEXT, "text",
	 "text (with time and level), plain (without them) or json"},
};

enum { N_KEYS = sizeof keys / sizeof *keys };

/* What the profile wan says instead of the table. */
static const struct {
	const char *name;
	uint32_t standard;
} wan[] = {
	{"heartbeat-ms", 250},     {"promise-ms", 1500},      {"check-quorum-ms", 3000},
	{"election-ms-min", 3000}, {"election-ms-max", 6000},
};

/* ---- Errors -------------------------------------------------------------------------------------------------------
 */

int config_fail(struct parse *parse, const char *format, ...) {
	va_list args;

	if (parse->failed)
		return -1;
	parse->failed = true;
	va_start(args, format);
	vsnprintf(parse->error->text, sizeof parse->error->text, format, args);
	va_end(args);
	return -1;
}

/* Writes \r and \n as escape sequences, so that a message shows them and stays on one line. */
static const char *escape_line_ends(const char *value, char out[400]) {
	size_t n = 0;

	for (; *value && n < 400 - 2; value++) {
		if (*value == '\r' || *value == '\n')
			n = (size_t)(stpcpy(out + n, *value == '\r' ? "\\r" : "\\n") - out);
		else
			out[n++] = *value;
	}
	out[n] = '\0';
	return out;
}

/* "file:12: key = value", "LOCKD_CONF_KEY=value" or "--key value", as it was given. */
static const char *where(const struct parse *parse, const struct key *key, const char *value, char out[512]) {
	const struct origin *origin = &parse->origins[key - keys];
	char variable[CONFIG_VARIABLE_BYTES_MAX], escaped[400];

	value = escape_line_ends(value, escaped);
	if (origin->source == SOURCE_FLAG)
		snprintf(out, 512, "--%s %s", key->name, value);
	else if (origin->source == SOURCE_ENVIRONMENT)
		snprintf(out, 512, "%s=%s", config_variable_name(key->name, variable), value);
	else if (origin->source == SOURCE_FILE)
		snprintf(out, 512, "%s:%u: %s = %s", parse->file, origin->line, key->name, value);
	else
		snprintf(out, 512, "%s = %s (the default%s)", key->name, value,
			 parse->config->profile == CONFIG_WAN ? " of the wan profile" : "");
	return out;
}

static int fail_value(struct parse *parse, const struct key *key, const char *value, const char *allowed) {
	char place[512];

	return config_fail(parse, "%s: %s", where(parse, key, value, place), allowed);
}

static int fail_address(struct parse *parse, const struct key *key, const char *value, const char *allowed) {
	char place[512], hint[IPV6_HINT_BYTES];

	return config_fail(parse, "%s: %s%s", where(parse, key, value, place), allowed, ipv6_hint(value, hint));
}

/* ---- Nearest key --------------------------------------------------------------------------------------------------
 */

const char *config_nearest(const char *name) {
	for (unsigned edits = 0; edits <= 3; edits++)
		for (int i = 0; i < N_KEYS; i++)
			if (typo_is_within(name, keys[i].name, edits))
				return keys[i].name;
	return NULL;
}

/* ---- Values -------------------------------------------------------------------------------------------------------
 */

bool config_parse_number(const char *text, uint32_t max, uint32_t *ret) {
	uint64_t n;

	if (!parse_number(text, 0, max, &n))
		return false;
	*ret = (uint32_t)n;
	return true;
}

static void *field_of(struct config *config, const struct key *key) {
	return (char *)config + key->offset;
}

static bool is_number(const struct key *key) {
	return key->kind <= KEY_MEBIBYTES;
}

static uint64_t unit_of(const struct key *key) {
	return key->kind == KEY_MILLISECONDS ? 1000 : key->kind == KEY_MEBIBYTES ? 1 << 20 : 1;
}

/* Also for the keys whose values are the constants of an enum, or yes and no. */
static void put_number(struct config *config, const struct key *key, uint32_t n) {
	const uint64_t scaled = n * unit_of(key);
	const bool yes = n;

	assert(key->size == sizeof yes || key->size == sizeof n || key->size == sizeof scaled);
	if (key->size == sizeof yes)
		memcpy(field_of(config, key), &yes, sizeof yes);
	else if (key->size == sizeof n)
		memcpy(field_of(config, key), &n, sizeof n);
	else
		memcpy(field_of(config, key), &scaled, sizeof scaled);
}

/* Only numbers that other numbers are compared with are read back. */
static uint32_t get_number(struct config *config, const struct key *key) {
	uint64_t scaled;
	uint32_t n;

	assert(is_number(key));
	if (key->size == sizeof n) {
		memcpy(&n, field_of(config, key), sizeof n);
		return n;
	}
	memcpy(&scaled, field_of(config, key), sizeof scaled);
	return (uint32_t)(scaled / unit_of(key));
}

static bool is_duration(const struct key *key) {
	return key->kind == KEY_MILLISECONDS || key == config_find_key("promise-ms");
}

/* A plain number has the unit in the key's name. */
static bool parse_amount(const struct key *key, const char *value, uint32_t *ret) {
	uint64_t ms;

	if (!is_duration(key) || !value[strspn(value, "0123456789.")])
		return config_parse_number(value, key->max, ret);
	if (duration_parse_up_to(value, key->max, &ms) < 0)
		return false;
	*ret = (uint32_t)ms;
	return true;
}

static int set_number(struct parse *parse, const struct key *key, const char *value) {
	char allowed[96];
	uint32_t n;

	if (key == config_find_key("node")) {
		parse->node_from_ordinal = strcmp(value, "ordinal") == 0;
		if (parse->node_from_ordinal)
			return 0;
	}
	if (!parse_amount(key, value, &n) || n < key->min) {
		snprintf(allowed, sizeof allowed, "must be a whole number from %u to %u%s", key->min, key->max,
			 key == config_find_key("node") ? ", or ordinal"
			 : is_duration(key)             ? ", or a duration in that range, such as 1.5s"
							: "");
		return fail_value(parse, key, value, allowed);
	}
	put_number(parse->config, key, n);
	return 0;
}

static int set_text(struct parse *parse, const struct key *key, const char *value) {
	const char *fault;

	if (!*value || strlen(value) >= CONFIG_TEXT_BYTES_MAX)
		return fail_value(parse, key, value, "must be 1 to 255 bytes long");
	if (key->kind == KEY_FOLDER && (fault = config_find_folder_fault(parse, value)))
		return fail_value(parse, key, value, fault);
	if (key->kind == KEY_FILE && (fault = config_find_stray_text_in_path(value)) && access(value, F_OK) < 0)
		return fail_value(parse, key, value, fault);
	if (key->kind == KEY_ADDRESS && !address_is_valid(value))
		return fail_address(parse, key, value, "must be host:port with a port from 0 to 65535");
	snprintf(field_of(parse->config, key), CONFIG_TEXT_BYTES_MAX, "%s", value);
	return 0;
}

/* A relative path in the configuration file is looked up in the working directory, and then beside that file. */
static int set_file(struct parse *parse, const struct key *key, const char *value) {
	const char *slash = parse->source == SOURCE_FILE ? strrchr(parse->file, '/') : NULL;
	char beside[CONFIG_TEXT_BYTES_MAX];

	if (!slash || !*value || *value == '/' || access(value, F_OK) == 0)
		return set_text(parse, key, value);
	if (snprintf(beside, sizeof beside, "%.*s/%s", (int)(slash - parse->file), parse->file, value) >=
	    (int)sizeof beside)
		return fail_value(parse, key, value,
				  "must be at most 255 bytes long, including the directory of the configuration file");
	return set_text(parse, key, beside);
}

static int set_address_or_off(struct parse *parse, const struct key *key, const char *value) {
	if (strcmp(value, "off") != 0 && !address_is_valid(value))
		return fail_address(parse, key, value, "must be off, or host:port with a port from 0 to 65535");
	snprintf(field_of(parse->config, key), CONFIG_TEXT_BYTES_MAX, "%s", strcmp(value, "off") == 0 ? "" : value);
	return 0;
}

/* What the kernel takes as the address of a socket. */
static int set_socket_or_off(struct parse *parse, const struct key *key, const char *value) {
	const char *stray = config_find_stray_text_in_path(value);
	bool off = strcmp(value, "off") == 0;

	if (stray)
		return fail_value(parse, key, value, stray);
	if (!off && (*value != '/' || strlen(value) >= sizeof((struct sockaddr_un *)0)->sun_path))
		return fail_value(parse, key, value, "must be off, or an absolute path of at most 107 bytes");
	snprintf(field_of(parse->config, key), CONFIG_TEXT_BYTES_MAX, "%s", off ? "" : value);
	return 0;
}

/* The key gets the position of its value among `names`, which ends with NULL. */
static int set_choice(struct parse *parse, const struct key *key, const char *value, const char *const *names,
		      const char *allowed) {
	for (uint32_t i = 0; names[i]; i++) {
		if (strcmp(value, names[i]) == 0) {
			put_number(parse->config, key, i);
			return 0;
		}
	}
	return fail_value(parse, key, value, allowed);
}

static int add_peer(struct parse *parse, const struct key *key, const char *value) {
	struct config *config = parse->config;
	struct config_peer peer;
	char id[16], rest[2];

	if (sscanf(value, "%15s %255s %255s %1s", id, peer.peer_address, peer.client_address, rest) != 3 ||
	    !config_parse_number(id, 65535, &peer.node) || peer.node == 0)
		return fail_value(parse, key, value,
				  "must be ID PEER_ADDRESS CLIENT_ADDRESS, such as 2 10.0.0.2:7601 10.0.0.2:7600");
	if (!address_is_valid(peer.peer_address) || !address_is_valid(peer.client_address)) {
		char allowed[160];

		snprintf(allowed, sizeof allowed,
			 "the %s address must be HOST:PORT, with a host name or IP address and a port of at most 65535",
			 address_is_valid(peer.peer_address) ? "client" : "peer");
		return fail_address(parse, key, value, allowed);
	}
	if (!address_has_port(peer.peer_address) || !address_has_port(peer.client_address))
		return fail_value(parse, key, value,
				  "nodes and clients cannot connect to port 0; specify a port from 1 to 65535. A single "
				  "node can omit the peer line and use port 0 in listen-peer and listen-client");
	for (uint32_t i = 0; i < config->n_peers; i++) {
		if (config->peers[i].node == peer.node)
			return fail_value(parse, key, value, "this node ID is listed twice");
		if (strcmp(config->peers[i].peer_address, peer.peer_address) == 0)
			return fail_value(parse, key, value, "this peer address is listed twice");
	}
	if (config->n_peers == LIMIT_NODES_MAX) {
		char allowed[64];

		snprintf(allowed, sizeof allowed, "a cluster has at most %d nodes", LIMIT_NODES_MAX);
		return fail_value(parse, key, value, allowed);
	}
	config->peers[config->n_peers++] = peer;
	return 0;
}

static int add_node_principal(struct parse *parse, const struct key *key, const char *value) {
	char *list = parse->config->node_principals;
	size_t n = strlen(value), used = strlen(list);
	const char *star = strchr(value, '*');

	if (n == 0 || n >= TLS_PRINCIPAL_BYTES_MAX || !text_is_valid(value, n) || settings_find_stray_text(value))
		return fail_value(parse, key, value, "must be a principal of 1 to 255 bytes, such as node:1");
	if (star && (star == value || star[1]))
		return fail_value(parse, key, value, "* is allowed only at the end, after a prefix, as in node:*");
	if (used + n + 1 >= TLS_PATTERNS_BYTES_MAX)
		return fail_value(parse, key, value, "the list is too long; use a common prefix followed by *");
	snprintf(list + used, TLS_PATTERNS_BYTES_MAX - used, "%s\n", value);
	return 0;
}

static int set_first_admin(struct parse *parse, const struct key *key, const char *value) {
	size_t n = strlen(value);

	if (n == 0 || n >= sizeof parse->config->node.first_admin || strchr(value, '*') || !strcmp(value, "anybody"))
		return fail_value(parse, key, value, "must be one principal of 1 to 255 bytes, such as user:admin");
	memcpy(parse->config->node.first_admin, value, n + 1);
	return 0;
}

static int add_first_rule(struct parse *parse, const struct key *key, const char *value) {
	const char *fault = config_add_rule(parse->config, value);

	return fault ? fail_value(parse, key, value, fault) : 0;
}

static int set_value(struct parse *parse, const struct key *key, const char *value) {
	switch (key->kind) {
	case KEY_NUMBER:
	case KEY_MILLISECONDS:
	case KEY_MEBIBYTES: return set_number(parse, key, value);
	case KEY_FILE: return set_file(parse, key, value);
	case KEY_FOLDER: parse->config->data_is_default = false; return set_text(parse, key, value);
	case KEY_ADDRESS: return set_text(parse, key, value);
	case KEY_ADDRESS_OR_OFF: return set_address_or_off(parse, key, value);
	case KEY_SOCKET_OR_OFF: return set_socket_or_off(parse, key, value);
	case KEY_LEVEL:
		return log_level_parse(value, &parse->config->log_level)
			       ? 0
			       : fail_value(parse, key, value, "must be error, warning, info or debug");
	case KEY_LOG_FORMAT:
		return log_format_parse(value, &parse->config->log_format)
			       ? 0
			       : fail_value(parse, key, value, "must be text, plain or json");
	case KEY_SWITCH: return set_choice(parse, key, value, switch_names, "must be yes or no");
	case KEY_PROFILE: return set_choice(parse, key, value, profile_names, "must be lan or wan");
	case KEY_PEER: return add_peer(parse, key, value);
	case KEY_TLS: return set_choice(parse, key, value, tls_names, "must be one of: off, accept, dial, require");
	case KEY_PRINCIPAL: return set_first_admin(parse, key, value);
	case KEY_PRINCIPALS: return add_node_principal(parse, key, value);
	case KEY_RULE: return add_first_rule(parse, key, value);
	}
	return 0;
}

/* A value other than a path has a syntax, which decides whether it is valid. Stray text is hard to see in that error. */
static void explain_stray_text(struct parse *parse, const struct key *key, const char *value) {
	const char *stray = settings_find_stray_text(value);
	char *text = parse->error->text;
	size_t n = strlen(text);

	if (stray && key->kind != KEY_FOLDER && key->kind != KEY_FILE && key->kind != KEY_SOCKET_OR_OFF)
		snprintf(text + n, sizeof parse->error->text - n, "; %s", stray);
}

int config_set(struct parse *parse, const struct key *key, const char *value) {
	struct origin *origin = &parse->origins[key - keys];
	bool repeated = origin->source == parse->source;

	/* Each source replaces the whole peer list, because a mixture would describe a different cluster. */
	if (key->kind == KEY_PEER && !repeated)
		parse->config->n_peers = 0;
	if (key->kind == KEY_PRINCIPALS && !repeated)
		parse->config->node_principals[0] = '\0';
	if (key->kind == KEY_RULE && !repeated)
		parse->config->first_rules_bytes = 0;
	*origin = (struct origin){.source = parse->source, .line = parse->line};
	if (repeated && key->kind != KEY_PEER && key->kind != KEY_PRINCIPALS && key->kind != KEY_RULE)
		return fail_value(parse, key, value, "is given twice");
	if (key->kind != KEY_FOLDER && config_begins_with_quote(value))
		return fail_value(parse, key, value, "values must not be quoted");

	if (set_value(parse, key, value) == 0)
		return 0;
	explain_stray_text(parse, key, value);
	return -1;
}

const struct key *config_find_key(const char *name) {
	for (int i = 0; i < N_KEYS; i++) {
		if (strcmp(keys[i].name, name) == 0)
			return &keys[i];
	}
	return NULL;
}

/* ---- Defaults and relations ---------------------------------------------------------------------------------------
 */

static void set_defaults(struct config *config) {
	const char *state = getenv("STATE_DIRECTORY"), *runtime = getenv("RUNTIME_DIRECTORY");

	*config = (struct config){0};
	for (const struct key *key = keys; key < keys + N_KEYS; key++) {
		assert(key->kind != KEY_SWITCH || strcmp(key->standard_text, switch_names[key->standard]) == 0);
		/* The others start empty. For some, the environment or another key gives a value. */
		if (key->standard != 0)
			put_number(config, key, key->standard);
	}
	/* systemd separates several directories by colons; the unit names one of each. */
	config->data_is_default = !state || !*state;
	if (config->data_is_default)
		default_data_choose(config->data);
	else
		snprintf(config->data, sizeof config->data, "%s", state);
	config->is_service = runtime && *runtime;
	if (config->is_service)
		snprintf(config->listen_local, sizeof config->listen_local, "%s/socket", runtime);
	/* A missing file is reported if TLS needs it. */
	(void)config_take_credentials(config, runtime && *runtime ? runtime : NULL);
	(void)config_take_credentials(config, getenv("CREDENTIALS_DIRECTORY"));
}

/* Shell syntax is allowed here, because systemd puts backslashes into the directories of template units. */
static int check_state_directory(struct parse *parse) {
	const char *state = getenv("STATE_DIRECTORY"), *fault;
	char escaped[400];

	if (!state || parse->origins[config_find_key("data") - keys].source != SOURCE_DEFAULT)
		return 0;
	fault = config_find_stray_text_in_data(state);
	if (!fault)
		return 0;
	return config_fail(parse, "STATE_DIRECTORY=%s: %s", escape_line_ends(state, escaped), fault);
}

static void apply_profile(struct parse *parse) {
	if (parse->config->profile != CONFIG_WAN)
		return;
	for (size_t i = 0; i < sizeof wan / sizeof *wan; i++) {
		const struct key *key = config_find_key(wan[i].name);
		const struct origin *origin = &parse->origins[key - keys];

		if (origin->source == SOURCE_DEFAULT)
			put_number(parse->config, key, wan[i].standard);
	}
}

/* "key = value" of a related key for a message, with where it stands if that was given. */
static int fail_relation(struct parse *parse, const char *name, const char *rule, const char *other) {
	const struct key *key = config_find_key(name), *other_key = config_find_key(other);
	char value[16], other_value[16], place[512], other_place[512];

	snprintf(value, sizeof value, "%u", get_number(parse->config, key));
	snprintf(other_value, sizeof other_value, "%u", get_number(parse->config, other_key));
	return config_fail(parse, "%s: %s; it conflicts with %s", where(parse, key, value, place), rule,
		    where(parse, other_key, other_value, other_place));
}

/* The lease rests on these (struct raft_timing): a promise measured by a slow clock must have ended before a leader
 * with a fast one stops believing in its quorum. */
static int check_timing(struct parse *parse) {
	const struct raft_timing *timing = &parse->config->node.timing;
	const uint64_t million = 1000000, drift_ppm = parse->config->drift_ppm;
	const raft_usec promise = parse->config->promise_ms * 1000ull;

	if (2 * timing->heartbeat > promise)
		return fail_relation(parse, "heartbeat-ms", "must be at most half of promise-ms", "promise-ms");
	if (promise * (million + drift_ppm) > timing->check_quorum * (million - drift_ppm))
		return fail_relation(parse, "promise-ms", "must be at most check-quorum-ms × (1 − drift) / (1 + drift)",
				     "check-quorum-ms");
	if (timing->check_quorum > timing->election_min)
		return fail_relation(parse, "check-quorum-ms", "must be at most election-ms-min", "election-ms-min");
	if (timing->election_min >= timing->election_max)
		return fail_relation(parse, "election-ms-min", "must be less than election-ms-max", "election-ms-max");
	/* A few heartbeats may be lost or late before anybody campaigns. */
	if (5 * timing->heartbeat > timing->election_min)
		return fail_relation(parse, "heartbeat-ms", "must be at most a fifth of election-ms-min",
				     "election-ms-min");
	return 0;
}

/* Ordinals start at 0 and node IDs at 1. This runs after all sources are read, because a later one can set a number. */
static int apply_ordinal(struct parse *parse) {
	const struct key *key = config_find_key("node");
	char host[CONFIG_TEXT_BYTES_MAX] = "", allowed[CONFIG_TEXT_BYTES_MAX + 128];
	const char *dash;
	uint32_t ordinal;

	if (!parse->node_from_ordinal)
		return 0;
	(void)gethostname(host, sizeof host - 1); /* A failure leaves the name empty, which is reported below. */
	host[strcspn(host, ".")] = '\0';
	dash = strrchr(host, '-');
	if (dash && config_parse_number(dash + 1, key->max - 1, &ordinal)) {
		put_number(parse->config, key, ordinal + 1);
		return 0;
	}
	snprintf(allowed, sizeof allowed,
		 "the host name '%s' does not end in -N with N from 0 to %u; rename the host, or specify the node ID",
		 host, key->max - 1);
	return fail_value(parse, key, "ordinal", allowed);
}

/* What this node listens on follows from its own entry, unless it is given. */
static int check_peers(struct parse *parse) {
	struct config *config = parse->config;
	const struct config_peer *self = config_find_peer(config, config->node.node);
	char node[32];

	if (config->n_peers > 0 && !self) {
		snprintf(node, sizeof node, parse->node_from_ordinal ? "ordinal (ID %u)" : "%u", config->node.node);
		return fail_value(
			parse, config_find_key("node"), node,
			"the list of peers does not include this node; add a peer line for it, or correct the node ID");
	}
	if (!*config->listen_client)
		snprintf(config->listen_client, CONFIG_TEXT_BYTES_MAX, "%s",
			 self ? self->client_address : "127.0.0.1:7600");
	config->peer_address_is_default = !self && !*config->listen_peer;
	if (!*config->listen_peer)
		snprintf(config->listen_peer, CONFIG_TEXT_BYTES_MAX, "%s",
			 self ? self->peer_address : "127.0.0.1:7601");
	return 0;
}

static void apply_tls_defaults(struct parse *parse) {
	struct config *config = parse->config;

	config->sets_tls = parse->origins[config_find_key("tls") - keys].source != SOURCE_DEFAULT;
	config->sets_listen_local = parse->origins[config_find_key("listen-local") - keys].source != SOURCE_DEFAULT;
	if (!config->sets_tls && (*config->tls_ca || *config->tls_cert || *config->tls_key))
		config->tls = SECURITY_REQUIRE;
	if (config->tls == SECURITY_REQUIRE && !config->sets_listen_local)
		*config->listen_local = '\0';
}

static int check_tls(struct parse *parse, int outcome) {
	static const char *const needed[] = {"tls-ca", "tls-cert", "tls-key"};
	struct config *config = parse->config;
	bool denied = false;

	/* An offline command does not have the service's credentials, and must work without them. */
	if (parse->recovers && config->tls != SECURITY_OFF && !getenv("CREDENTIALS_DIRECTORY"))
		(void)config_take_credentials(config, CONFIG_CREDENTIAL_STORE);
	if (parse->recovers || parse->resets)
		return 0;
	if (*config->node_principals && config->tls != SECURITY_REQUIRE)
		return config_fail(parse, "node-principal needs tls = require, because tls = %s admits nodes without a "
					  "certificate; change tls, or remove node-principal", tls_names[config->tls]);
	/* An operator's shell does not have them either, so the check looks where the service gets them. */
	if (outcome == CONFIG_CHECK && config->tls != SECURITY_OFF && !getenv("CREDENTIALS_DIRECTORY"))
		denied = !config_take_credentials(config, CONFIG_CREDENTIAL_STORE);
	for (size_t i = 0; config->tls != SECURITY_OFF && i < sizeof needed / sizeof *needed; i++) {
		if (*(const char *)field_of(config, config_find_key(needed[i])))
			continue;
		return config_fail(parse, "tls = %s%s: also requires %s = FILE; %s", tls_names[config->tls],
				   config->sets_tls ? "" : " (the default with a TLS file, unless you set tls = off)",
				   needed[i],
				   denied ? "this user cannot read " CONFIG_CREDENTIAL_STORE ", so run the check as root "
					    "if the file is there, or else create the files with lockctl cert"
					  : "create the files with lockctl cert");
	}
	return 0;
}

int config_parse(int argc, char *const argv[], struct config *ret, struct config_error *ret_error) {
	struct config config;
	struct origin origins[N_KEYS] = {0};
	struct parse parse = {.config = &config, .error = ret_error, .origins = origins};
	int outcome;

	set_defaults(&config);
	if (argc > 1 && strcmp(argv[1], "check") == 0) {
		outcome = config_read_examination(&parse, argc, argv);
		if (outcome == CONFIG_EXAMINE)
			*ret = config;
		return outcome;
	}
	if (config_read_arguments(&parse, argc, argv, &outcome) < 0)
		return -1;
	if (outcome == CONFIG_HELP || outcome == CONFIG_VERSION)
		return outcome;
	apply_profile(&parse);
	apply_tls_defaults(&parse);
	config_complete_rules(&config);
	if (apply_ordinal(&parse) < 0 || check_timing(&parse) < 0 || check_peers(&parse) < 0 ||
	    check_tls(&parse, outcome) < 0 || check_state_directory(&parse) < 0 ||
	    config_check_former_folder(&parse) < 0)
		return -1;
	/* Longer than a round trip with its fsync, by the same margin as the heartbeat. */
	config.node.timing.stagger = config.node.timing.heartbeat / 2;
	config.sets_promise_ms = origins[config_find_key("promise-ms") - keys].source != SOURCE_DEFAULT;
	config.sets_drift_ppm = origins[config_find_key("drift-ppm") - keys].source != SOURCE_DEFAULT;
	*ret = config;
	return outcome;
}

const struct config_peer *config_find_peer(const struct config *config, uint32_t node) {
	for (uint32_t i = 0; i < config->n_peers; i++)
		if (config->peers[i].node == node)
			return &config->peers[i];
	return NULL;
}

const char *config_tls_name(enum security_mode mode) {
	return tls_names[mode];
}

static bool peers_are_equal(const struct config *a, const struct config *b) {
	for (uint32_t i = 0; i < a->n_peers && i < b->n_peers; i++) {
		if (a->peers[i].node != b->peers[i].node ||
		    strcmp(a->peers[i].peer_address, b->peers[i].peer_address) != 0 ||
		    strcmp(a->peers[i].client_address, b->peers[i].client_address) != 0)
			return false;
	}
	return a->n_peers == b->n_peers;
}

static bool is_equal(const struct key *key, const struct config *a, const struct config *b) {
	const char *x = (const char *)a + key->offset, *y = (const char *)b + key->offset;

	if (key->kind == KEY_PEER)
		return peers_are_equal(a, b);
	/* A larger field is a string. first-rule has no field to compare, because it applies only at bootstrap. */
	return (key->size > sizeof(uint64_t) ? strcmp(x, y) : memcmp(x, y, key->size)) == 0;
}

int config_list_changes(const struct config *a, const struct config *b, char *out, size_t out_bytes) {
	size_t at = 0;
	int n = 0;

	*out = '\0';
	for (int i = 0; i < N_KEYS; i++) {
		if (is_equal(&keys[i], a, b))
			continue;
		if (at + strlen(keys[i].name) + 3 < out_bytes)
			at += (size_t)snprintf(out + at, out_bytes - at, "%s%s", n > 0 ? ", " : "", keys[i].name);
		n++;
	}
	return n;
}

void config_print_help(void) {
	printf("lockd: a lock and lease service, replicated by Raft\n\n"
	       "usage: lockd [--config FILE] [--KEY VALUE]...\n"
	       "       lockd --check-config [...] | --version | --help\n"
	       "       lockd recover [--config FILE] [--KEY VALUE]... [--epoch E]\n"
	       "             [--drill | --supersede] --yes\n"
	       "       lockd restore BACKUP [--config FILE] [--KEY VALUE]... [--epoch E]\n"
	       "             [--drill | --supersede] --yes\n"
	       "       lockd reset [--config FILE] [--KEY VALUE]... [--start-over] --yes\n"
	       "       lockd check [--json] DIR | --config FILE\n\n"
	       "Without arguments, lockd runs a single-node cluster on the loopback interface.\n"
	       "FILE contains KEY = VALUE lines. A # or ; at the start of a line or after a\n"
	       "space begins a comment. The variable LOCKD_CONF_LOG_LEVEL sets log-level, and\n"
	       "likewise for every key. Variables override the file, and flags override both.\n\n");
	for (int i = 0; i < N_KEYS; i++) {
		const struct key *key = &keys[i];

		printf("  --%s\n      %s\n", key->name, key->help);
		if (is_number(key))
			printf("      %u to %u, default %u\n", key->min, key->max, key->standard);
		else
			printf("      default: %s\n", key->standard_text);
	}
	printf("\nSee lockd.conf(5) for the constraints between the timing settings.\n"
	       "The wan profile changes these defaults:\n");
	for (size_t i = 0; i < sizeof wan / sizeof *wan; i++)
		printf("  %s = %u\n", wan[i].name, wan[i].standard);
	printf("\n'lockctl setup hosts' writes the files of a secured cluster. For three nodes\n"
	       "that are open to a trusted network, use this file with --node 1, 2 and 3:\n"
	       "  tls = off\n"
	       "  peer = 1 10.0.0.1:7601 10.0.0.1:7600\n"
	       "  peer = 2 10.0.0.2:7601 10.0.0.2:7600\n"
	       "  peer = 3 10.0.0.3:7601 10.0.0.3:7600\n"
	       "The node with the lowest ID bootstraps the cluster once all nodes are connected.\n"
	       "To add a node later, list it and some members as its peers, start it, and run\n"
	       "lockctl cluster add ID.\n\n"
	       "Offline commands (see lockd(8)):\n"
	       "  recover  force a single-node cluster after the permanent loss of a majority\n"
	       "  restore  create a single-node cluster from a backup, in an empty directory\n"
	       "  reset    set a stopped node's data aside, so that it belongs to no cluster;\n"
	       "           it bootstraps a new one only with --start-over\n"
	       "  check    verify the data directory of a stopped node without changing it\n"
	       "With the --config of lockd.service, they use the service's data directory.\n"
	       "The old cluster stops serving if it finds the recovered or restored one at a\n"
	       "member's address. Both commands therefore refuse while the old cluster has a\n"
	       "leader, unless you add --supersede. To practise, use other addresses and\n"
	       "--drill, which creates a cluster that never stops the old one.\n\n"
	       "SIGTERM and SIGINT stop the node gracefully. SIGHUP reloads log-level,\n"
	       "share-revocations and the TLS settings. Changed certificate files are reloaded\n"
	       "without a signal.\n");
}
