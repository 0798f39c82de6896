/* SPDX-License-Identifier: Apache-2.0 */
/* What differs between the kinds of requests: their arguments, and one table row with their behaviour. The transport
 * (request.h) consults the row instead of testing the kind.
 *
 * A new kind needs a constant, a row in request_kind.c and, unless its body is prebuilt (command_builder.h), a member of
 * union lockd__arguments and an encoder in message.c. If its reply does more than end it, it also needs a handler in
 * reply_dispatch.c, which is in a higher layer. */
#ifndef CLIENT_LIB_RPC_REQUEST_KIND_H
#define CLIENT_LIB_RPC_REQUEST_KIND_H

#include "api/client.pb-c.h"
#include "api/limits.h"

#include <lockd/hold.h>
#include <stdint.h>

struct lockd__cooldown_releases;
struct lockd__leavings;
struct lockd__request;
struct lockd__stages;
struct lockd_member_change;

enum lockd__request_kind {
	LOCKD__OPEN,
	LOCKD__INHERIT, /* opens a session that takes over the locks of another */
	LOCKD__CLOSE,
	LOCKD__DETACH,  /* closes a session and leaves its locks to a successor */
	LOCKD__ACQUIRE, /* a plain lock, or a hold with a prebuilt Take */
	LOCKD__CANCEL,
	LOCKD__RELEASE, /* a plain lock, or a hold with a prebuilt Give */
	LOCKD__COMMAND, /* any other prebuilt command of a session */
	LOCKD__LIST,
	LOCKD__SHOW,
	LOCKD__SESSIONS,
	LOCKD__STATUS, /* pinned to an endpoint */
	LOCKD__QUERY,  /* a prebuilt request whose reply contains data */
	LOCKD__CHANGE_MEMBERS,
	LOCKD__TRANSFER_LEADER,
	LOCKD__BACKUP, /* begins at any node, which then serves all its parts */
	LOCKD__ORDER,  /* a prebuilt admin operation or rule change */
	LOCKD__LEASE,  /* see session/named_lease.h */
	LOCKD__REQUEST_KINDS,
};

/* Only the member for the request's kind may be accessed. It starts out as all zeros. */
union lockd__arguments {
	/* OPEN, INHERIT */
	struct {
		uint8_t nonce[LIMIT_NONCE_BYTES];
		int64_t nonce_us;   /* the first transmission with this nonce; 0: none yet */
		int64_t give_up_us; /* see lockd__parts_give_up(); 0: never */
	} open;
	/* CLOSE, DETACH. The session's handle may be freed before the reply arrives, so the request has its ID. */
	struct {
		uint32_t epoch;
		uint64_t opened;
		int64_t lease_us;
		struct lockd__leavings *leavings;           /* owned; the migrated sessions that are still to close */
		struct lockd__cooldown_releases *cooldowns; /* owned; the releases that must come first, or NULL */
	} close;
	struct {
		/* The cancellation is allocated with the acquire and kept as `spare`, so that giving up cannot fail. It
		 * becomes `cancel` when it is submitted. */
		struct lockd__request *spare, *cancel;
		struct lockd_hold *hold;      /* the hold that a grant will start; NULL for a plain lock */
		struct lockd__stages *stages; /* owned; NULL unless the locks are in several slots */
		int64_t resume_until_us;      /* 0 without LOCKD_KEEP_PLACE (session/resumption.h) */
		bool staged;                  /* further stages follow the current one */
		bool pipelined;               /* it got its sequence while a release was unconfirmed (nowait.h) */
		bool wrong_cluster;           /* the reason for its cancellation (driver/local_node.h) */
		bool recalled, taken;         /* reported by an event that overtook the reply */
	} acquire;
	struct {
		struct lockd__request *target; /* NULL after the acquire has ended */
		uint64_t target_sequence;
	} cancel;
	struct {
		uint64_t token; /* of a plain lock */
		bool ordered; /* it overtakes no release or cancellation of its sub-session, and no release overtakes it */
		bool is_repeat; /* its stage was released by name, which does not make the release of the hold fail */
		/* The release of a hold in several slots has one request per stage. Each points to an unsubmitted
		 * request, which carries the callback and counts the stages that have not ended. */
		struct lockd__request *completion;
		unsigned n_stages;
	} release;
	/* LIST, SHOW, SESSIONS */
	struct {
		enum lockd_read_level level;
		uint64_t at_least;     /* the minimum revision at level SESSION */
		uint32_t limit;        /* rows per page; 0: the node's maximum */
		bool resting;          /* include locks that only have a cooldown */
		bool waits;            /* list the waiting requests instead of the locks */
		char *after;           /* owned; the last name of the previous page, or NULL */
		uint64_t after_opened; /* the last session of the previous page */
	} read;
	struct {
		const struct lockd_member_change *changes; /* belongs to the caller, which waits for the result */
		size_t n_changes;
	} members;
	struct {
		uint32_t target_node; /* 0: any */
		uint32_t leader_node; /* the leader at the first transmission; 0: not sent yet */
	} transfer;
	struct {
		uint64_t number; /* 0 begins a backup */
		uint64_t offset;
	} backup;
	struct {
		uint64_t call;    /* client.Request.call */
		uint8_t *once;    /* client.Request.lease_once, or NULL */
		uint8_t *holder;  /* client.Request.lease_holder, or NULL */
		uint64_t version; /* client.Request.lease_version */
		bool keep_alive;  /* client.Request.lease_keep_alive */
	} lease;
};

/* What happens to a request when its caller's timeout passes. */
enum lockd__timeout_action {
	LOCKD__DROP,             /* it ends */
	LOCKD__UNDO,             /* it is cancelled if it may have reached the cluster */
	LOCKD__CONTINUE_IF_SENT, /* it is retried until it is answered if it may have reached the cluster */
	LOCKD__CONTINUE,         /* it is retried until it is answered */
};

struct lockd__request_type {
	/* Optional. Runs before each transmission. */
	void (*prepare)(struct lockd__request *request, int64_t now_us);
	/* Completes the message and sends it. */
	void (*send)(const struct lockd__request *request, Client__Request *message);
	/* Optional. Frees what the arguments own. */
	void (*deinit)(struct lockd__request *request);
	enum lockd__timeout_action on_timeout;
	bool opens;        /* its session does not exist yet, so it has no sequence number */
	bool closes;       /* it ends a session */
	bool spans_group;  /* it concerns all slots of a group */
	bool returns_data; /* the waiting thread receives the encoded reply */
	bool patient;      /* the reply may take minutes, so its absence says nothing about the leader */
	bool is_admin;     /* it can change the cluster without a session, so it carries Request.admin_sequence */
};

extern const struct lockd__request_type lockd__request_types[LOCKD__REQUEST_KINDS];

/* Draws the nonce that identifies a new session. */
void lockd__draw_session_nonce(uint8_t nonce[LIMIT_NONCE_BYTES]);

#endif
