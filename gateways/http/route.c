/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/route.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/batch.h"
#include "gateways/http/handlers/events.h"
#include "gateways/http/handlers/lease.h"
#include "gateways/http/handlers/read.h"
#include "gateways/http/handlers/session.h"
#include "gateways/http/handlers/write.h"
#include "gateways/http/tunnel/tunnels.h"

#include <limits.h>
#include <string.h>

#define NAME {"name", FIELD_TEXT, true, 1, LIMIT_NAME_BYTES_MAX}
#define WINDOW                                                                                                         \
	{"offset", FIELD_NUMBER, false, 0, INT_MAX}, {                                                                 \
		"limit", FIELD_NUMBER, false, 0, WEB_ROWS_MAX                                                          \
	}
#define FIND {"find", FIELD_TEXT, false, 0, LIMIT_NAME_BYTES_MAX}
#define SESSION {"session", FIELD_TEXT, true, 1, 64}
#define HOLD {"hold", FIELD_TEXT, true, 1, HOLD_KEY_BYTES_MAX}
#define TOKEN {"token", FIELD_ID, true, 0, 0}
#define PARTIAL {"partial", FIELD_FLAG, false, 0, 0}
#define NOW {"now", FIELD_FLAG, false, 0, 0}

static const struct field locks_fields[] = {{"prefix", FIELD_TEXT, false, 0, LIMIT_NAME_BYTES_MAX},
					    FIND,
					    {"session", FIELD_TEXT, false, 1, 64},
					    {"order", FIELD_TEXT, false, 1, 16},
					    WINDOW,
					    PARTIAL};
static const struct field name_fields[] = {NAME};
static const struct field lock_fields[] = {NAME, {"waits", FIELD_FLAG, false, 0, 0}};
static const struct field election_fields[] = {NAME, {"leader", FIELD_TEXT, false, 1, LIMIT_VALUE_BYTES_MAX}};
static const struct field optional_name_fields[] = {{"name", FIELD_TEXT, false, 1, LIMIT_NAME_BYTES_MAX}};
static const struct field history_fields[] = {NAME, {"count", FIELD_NUMBER, false, 1, WEB_ROWS_MAX}};
static const struct field sessions_fields[] = {FIND, WINDOW, PARTIAL};
static const struct field watch_fields[] = {{"prefix", FIELD_TEXT, false, 0, LIMIT_NAME_BYTES_MAX},
					    {"resume", FIELD_TEXT, false, 1, WEB_RESUME_BYTES_MAX}};
static const struct field tunnel_fields[] = {{"node", FIELD_NUMBER, false, 0, UINT32_MAX}};
static const struct field observe_fields[] = {NAME, {"since", FIELD_ID, false, 0, 0}};

static const struct field lease_acquire_fields[] = {
	NAME,
	{"request_id", FIELD_TEXT, false, 1, LIMIT_REQUEST_ID_BYTES_MAX},
	{"ttl_ms", FIELD_NUMBER, false, LIMIT_TTL_MS_MIN, LIMIT_TTL_MS_MAX},
	{"wait_ms", FIELD_NUMBER, false, 0, WEB_LEASE_WAIT_MS_MAX},
	{"value", FIELD_TEXT, false, 0, LIMIT_VALUE_BYTES_MAX},
	{"label", FIELD_TEXT, false, 0, LIMIT_LABEL_BYTES_MAX},
	{"delay_ms", FIELD_NUMBER, false, 0, LIMIT_COOLDOWN_MS_MAX},
	{"hold_ms", FIELD_NUMBER, false, 0, LIMIT_COOLDOWN_MS_MAX},
	{"unless_cooldown", FIELD_FLAG, false, 0, 0},
	{"shared", FIELD_FLAG, false, 0, 0},
	{"permits", FIELD_NUMBER, false, 1, UINT32_MAX - 1},
	{"of", FIELD_NUMBER, false, 1, UINT32_MAX - 1},
};
static const struct field lease_renew_fields[] = {
	{"name", FIELD_TEXT, false, 1, LIMIT_NAME_BYTES_MAX},
	{"token", FIELD_ID, false, 0, 0},
	{"request_id", FIELD_TEXT, false, 1, LIMIT_REQUEST_ID_BYTES_MAX},
	{"ttl_ms", FIELD_NUMBER, false, LIMIT_TTL_MS_MIN, LIMIT_TTL_MS_MAX},
	{"value", FIELD_TEXT, false, 0, LIMIT_VALUE_BYTES_MAX},
	{"ttl_version", FIELD_NUMBER, false, 0, (INT64_C(1) << 53) - 1},
	{"keep_alive", FIELD_FLAG, false, 0, 0},
	{"leases", FIELD_LIST, false, 1, WEB_BATCH_LINES_MAX},
};
static const struct field lease_release_fields[] = {
	NAME,
	{"token", FIELD_ID, false, 0, 0},
	{"request_id", FIELD_TEXT, false, 1, LIMIT_REQUEST_ID_BYTES_MAX},
	{"cooldown_ms", FIELD_NUMBER, false, 0, LIMIT_COOLDOWN_MS_MAX},
};
static const struct field lease_batch_fields[] = {{"probe", FIELD_FLAG, false, 0, 0}};

static const struct field open_fields[] = {{"ttl_ms", FIELD_NUMBER, false, LIMIT_TTL_MS_MIN, LIMIT_TTL_MS_MAX},
					   {"label", FIELD_TEXT, false, 0, LIMIT_LABEL_BYTES_MAX}};
static const struct field session_fields[] = {SESSION};
static const struct field acquire_fields[] = {
	SESSION,
	{"name", FIELD_TEXT, false, 1, LIMIT_NAME_BYTES_MAX},
	{"names", FIELD_TEXTS, false, 1, LIMIT_NAMES_MAX},
	{"hold", FIELD_TEXT, false, 1, HOLD_KEY_BYTES_MAX},
	{"value", FIELD_TEXT, false, 0, LIMIT_VALUE_BYTES_MAX},
	{"wait_ms", FIELD_NUMBER, false, 0, INT_MAX},
	{"shared", FIELD_FLAG, false, 0, 0},
	{"permits", FIELD_NUMBER, false, 1, UINT32_MAX},
	{"of", FIELD_NUMBER, false, 1, UINT32_MAX},
	{"delay_ms", FIELD_NUMBER, false, 0, LIMIT_COOLDOWN_MS_MAX},
	{"hold_ms", FIELD_NUMBER, false, 0, LIMIT_COOLDOWN_MS_MAX},
	{"unless_cooldown", FIELD_FLAG, false, 0, 0},
	{"unless_deadlock", FIELD_FLAG, false, 0, 0},
};
static const struct field release_fields[] = {
	SESSION, HOLD, {"cooldown_ms", FIELD_NUMBER, false, 0, LIMIT_COOLDOWN_MS_MAX}};
static const struct field share_fields[] = {SESSION, HOLD};
static const struct field value_fields[] = {SESSION, HOLD, {"value", FIELD_TEXT, true, 0, LIMIT_VALUE_BYTES_MAX}};

static const struct field recall_fields[] = {NAME, TOKEN};
static const struct field break_fields[] = {NAME, TOKEN, NOW};
static const struct field end_session_fields[] = {{"id", FIELD_TEXT, true, 1, 64}, NOW};

#define GET(path, function, fields)                                                                                    \
	{path, ROUTE_READ, function, fields, sizeof(fields) / sizeof *(fields), ROUTE_BLOCKING}
#define STREAM(path, function, fields)                                                                                 \
	{path, ROUTE_READ, function, fields, sizeof(fields) / sizeof *(fields), ROUTE_STREAM}
#define POST(path, function, fields, class)                                                                            \
	{path, ROUTE_WRITE, function, fields, sizeof(fields) / sizeof *(fields), class}

static void post_lease_batch(struct request *request);

static const struct route routes[] = {
	{"/v1/nodes", ROUTE_READ, get_nodes, NULL, 0, ROUTE_BLOCKING},
	GET("/v1/terms", get_terms, optional_name_fields),
	{"/v1/visitor", ROUTE_READ, get_user, NULL, 0, ROUTE_BLOCKING},
	GET("/v1/permissions", get_permissions, optional_name_fields),
	GET("/v1/locks", get_locks, locks_fields),
	GET("/v1/lock", get_lock, lock_fields),
	GET("/v1/history", get_history, history_fields),
	GET("/v1/election", get_election, election_fields),
	GET("/v1/sessions", get_sessions, sessions_fields),
	STREAM("/v1/watch", events_watch, watch_fields),
	STREAM("/v1/observe", events_observe, observe_fields),
	{"/v1/tunnel", ROUTE_READ, get_tunnel, tunnel_fields, 1, ROUTE_TUNNEL},

	POST("/v1/lease/acquire", post_lease_acquire, lease_acquire_fields, ROUTE_LONG_POLL),
	POST("/v1/lease/renew", post_lease_renew, lease_renew_fields, ROUTE_PRIORITY),
	POST("/v1/lease/release", post_lease_release, lease_release_fields, ROUTE_PRIORITY),
	{"/v1/lease/batch", ROUTE_BATCH, post_lease_batch, lease_batch_fields, 1, ROUTE_PRIORITY},

	POST("/v1/open", post_open, open_fields, ROUTE_BLOCKING),
	POST("/v1/renew", post_renew, session_fields, ROUTE_PRIORITY),
	POST("/v1/close", post_close, session_fields, ROUTE_PRIORITY_BLOCKING),
	POST("/v1/acquire", post_acquire, acquire_fields, ROUTE_LONG_POLL),
	POST("/v1/release", post_release, release_fields, ROUTE_PRIORITY),
	POST("/v1/share", post_share, share_fields, ROUTE_BLOCKING),
	POST("/v1/value", post_value, value_fields, ROUTE_BLOCKING),

	POST("/v1/recall", post_recall, recall_fields, ROUTE_BLOCKING),
	POST("/v1/revoke", post_break, break_fields, ROUTE_BLOCKING),
	POST("/v1/break", post_break, break_fields, ROUTE_BLOCKING),
	POST("/v1/wake", post_wake, name_fields, ROUTE_BLOCKING),
	POST("/v1/end-session", post_end_session, end_session_fields, ROUTE_BLOCKING),
};

const struct route *route_find(const char *path) {
	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		if (!strcmp(path, routes[i].path))
			return &routes[i];
	return NULL;
}

static const struct route *find_lease_action(const char *action) {
	static const char prefix[] = "/v1/lease/";

	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		if (routes[i].purpose == ROUTE_WRITE && !strncmp(routes[i].path, prefix, sizeof prefix - 1) &&
		    !strcmp(routes[i].path + sizeof prefix - 1, action))
			return &routes[i];
	return NULL;
}

static void post_lease_batch(struct request *request) {
	batch_start(request, find_lease_action);
}
