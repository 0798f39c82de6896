/* SPDX-License-Identifier: Apache-2.0 */
/* Every maximum of the service on one screen. A queue, a table or a field that a stranger can grow has its bound here,
 * and the comment says what happens when the bound is met. */
#ifndef API_LIMITS_H
#define API_LIMITS_H

#include <stdint.h>

enum {
	/* Wire. A longer frame closes the connection; before HELLO the smaller bound holds. */
	LIMIT_FRAME_BYTES_MAX = 1 << 20,
	LIMIT_FRAME_BYTES_MAX_UNGREETED = 64 << 10,
	/* Decoding arena: this much plus LIMIT_ARENA_FACTOR times the body; a body that unpacks to more is refused. */
	LIMIT_ARENA_BYTES_BASE = 16 << 10,
	LIMIT_ARENA_FACTOR = 8,

	/* Fields of requests, in bytes. Longer ones are answered INVALID. */
	LIMIT_NAME_BYTES_MAX = 512,
	LIMIT_VALUE_BYTES_MAX = 4096,
	LIMIT_OWNER_BYTES_MAX = 128,
	LIMIT_HOST_BYTES_MAX = 256,
	LIMIT_LABEL_BYTES_MAX = 256,
	LIMIT_ADDRESS_BYTES_MAX = 512,      /* in a stored configuration */
	LIMIT_DIAL_ADDRESS_BYTES_MAX = 127, /* in a membership change: nodes cannot connect to a longer address */
	/* Who a client is, as the node knows it. A longer name is none: the client counts as anybody. */
	LIMIT_PRINCIPAL_BYTES_MAX = 256,
	LIMIT_BEARER_TOKEN_BYTES_MAX = 16 << 10, /* at a gateway */
	LIMIT_NONCE_BYTES = 16,
	LIMIT_UUID_BYTES = 16,

	/* Placement. A lock name hashes to one of LIMIT_SLOTS slots; a group owns a set of slots. */
	LIMIT_SLOTS = 1024,
	LIMIT_GROUPS_MAX = 64,
	LIMIT_RECOVERIES_MAX = 100, /* of one group; each skips 2^40 log indexes */
	/* A slot leaves its group and enters the next one by one command each, in a time that grows with its rows: one with
	 * more, or more bytes, stays. Between the two it travels in parcels. */
	LIMIT_MOVE_ROWS_MAX = 1 << 15,
	LIMIT_MOVE_BYTES_MAX = 16 << 20,
	LIMIT_PARCEL_BYTES = 8 << 10,
	LIMIT_NODES_MAX = 9,
	/* Voters of a group that does not have all: with fewer, any one node would stop it. */
	LIMIT_COPIES_MIN = 3,
	/* Nodes that called and are no members; beyond it the one that called longest ago is forgotten. */
	LIMIT_CANDIDATES_MAX = 16,
	/* Stores in whose place a blank node may stand, each found damaged in its turn. */
	LIMIT_PAST_STORES_MAX = 8,

	/* The bound on clock drift, unless the operator sets drift-ppm. */
	LIMIT_DRIFT_PPM_DEFAULT = 100000,

	/* Sessions. A TTL outside the range is answered INVALID, a session above the maximum LIMIT. */
	LIMIT_TTL_MS_MIN = 3000,
	LIMIT_TTL_MS_MAX = 24 * 60 * 60 * 1000,
	LIMIT_SESSIONS_MAX = 1 << 20,
	/* The default TTL of a lease by name, and the longest that it has while it waits. A higher minimum TTL replaces it. */
	LIMIT_LEASE_QUEUE_TTL_MS = 10000,
	/* An acquire with LOCKD_LEASE_ONCE and at most this TTL takes one commit: 60 s, plus 25% for drift. */
	LIMIT_LEASE_ONE_COMMIT_TTL_MS = 75000,
	/* A grant to a lease by name ends unless a caller claims it within this time. Slow timing settings lengthen it. */
	LIMIT_LEASE_CLAIM_MS = 2000,
	/* Sequences a session may have open above its floor. Beyond it: WINDOW. */
	LIMIT_SEQUENCE_WINDOW = 64,
	/* Waiting requests of one session in one group. Beyond it: LIMIT. */
	LIMIT_WAITERS_PER_SESSION = 4096,
	/* Parked results (lockd/state/sessions/parking.c), including final ones that the client has not acknowledged. Beyond
	 * either maximum, a request that would be parked fails with LIMIT. */
	LIMIT_PARKED_PER_SESSION = 3 * LIMIT_WAITERS_PER_SESSION,
	LIMIT_PARKED_MAX = 4 << 20,
	/* Sessions named by one EXPIRE, LATE or RENEWED command; more go into further commands. */
	LIMIT_SESSIONS_PER_COMMAND = 1024,
	/* Sessions named by one keep-alive frame; a client with more sends several frames. */
	LIMIT_SESSIONS_PER_KEEP_ALIVE = 4096,

	/* Locks. Beyond either maximum: LIMIT. */
	LIMIT_LOCKS_MAX = 4 << 20,
	LIMIT_SEATS_MAX = 1 << 20,
	/* One request for several locks; more, or longer ones, are answered INVALID. */
	LIMIT_NAMES_MAX = 64,
	LIMIT_NAMES_BYTES_MAX = 4096,
	/* Waiters that one command lets in at a lock that many may hold; the leader's next command goes on. */
	LIMIT_GRANTS_PER_COMMAND = 2048,
	/* Tokens that come with a lock that is kept: one for each time that the library hands it out. */
	LIMIT_TOKENS_PER_KEEP = 4096,
	/* How long a try waits to hear whether a lock that is kept is in use. */
	LIMIT_KEEP_ANSWER_MS = 300,
	/* A rest, a delay or a longest hold beyond it is answered INVALID. */
	LIMIT_REST_DAYS_MAX = 31,
	/* Sessions that are looked at before a wait counts as part of no circle. */
	LIMIT_CIRCLE_SESSIONS = 1024,
	/* A secret by which a session is entrusted to another program. */
	LIMIT_SECRET_BYTES_MAX = 64,
	/* Rules about who may do what. Beyond the maximum: LIMIT. */
	LIMIT_RULES_MAX = 1 << 10,
	/* Sub-sessions that a principal may have in one group for each session that its limit allows. Beyond it: LIMIT. */
	LIMIT_SUBSESSIONS_PER_SESSION = 2 * LIMIT_SLOTS,
	/* Sessions ended by an operator that group 1 remembers. A sub-session that misses its termination expires. */
	LIMIT_TERMINATIONS_KEPT = 1 << 10,
	/* Rows that one list page carries; the next page starts behind the last name. */
	LIMIT_LIST_ROWS_MAX = 1000,

	/* The work for reads and watches in one event loop iteration, about 4 ms (lockd/node/base/read_queue.h). The rest
	 * continues in the next iteration. */
	LIMIT_READ_WORK_PER_TURN = 400000,
	/* Clients that one iteration tells of a new leader, about 8 ms. Thousands at once would delay the heartbeats. */
	LIMIT_NEWS_PER_TURN = 128,

	/* History of holder changes kept for observers. An observer that resumes from before it gets an explicit gap. */
	LIMIT_HISTORY_CHANGES_MAX = 1 << 16,
	LIMIT_HISTORY_BYTES_MAX = 16 << 20,
	/* Sessions that have ended, kept for their names in the history. */
	LIMIT_HISTORY_SESSIONS_MAX = 1 << 13,

	/* Admission of a node. Beyond any of them: BUSY. */
	LIMIT_PENDING_REQUESTS_MAX = 1 << 17,
	LIMIT_PENDING_BYTES_MAX = 16 << 20,
	LIMIT_CONNECTIONS_DEFAULT = 8192,
	LIMIT_CONNECTIONS_MAX = 1 << 17, /* of the setting max-connections */
	LIMIT_REQUESTS_PER_CONNECTION_MAX = 1 << 16,
	/* Who has fewer under way finds room although others have filled it. */
	LIMIT_REQUESTS_PER_CONNECTION_MODEST = 16,

	/* Per Raft group, and shared by the rule of api/share.h. Beyond them: LIMIT. */
	LIMIT_OBSERVERS_MAX = 1 << 16,
	LIMIT_STREAMS_MAX = 1 << 10, /* of all locks below a prefix */

	/* Log. One entry packs the commands of a turn. */
	LIMIT_ENTRY_BYTES_MAX = 256 << 10,
	LIMIT_COMMANDS_PER_ENTRY_MAX = 1 << 12,
	/* What one append message carries; entries are never split, so a single large one goes alone. */
	LIMIT_APPEND_ENTRIES_MAX = 256,
	LIMIT_APPEND_BYTES_MAX = 512 << 10,
	/* Appends and bytes on their way to one follower before the leader waits for an answer. */
	LIMIT_INFLIGHT_APPENDS = 64,
	LIMIT_INFLIGHT_BYTES = 4 << 20,
	/* A checkpoint starts when this much log has gathered since the last one; as much stays behind it for followers that
	 * lag. The retained log is held in memory, and once it would pass the maximum the node answers BUSY until a
	 * checkpoint is durable. */
	LIMIT_CHECKPOINT_LOG_BYTES = 8 << 20,
	LIMIT_CHECKPOINT_LOG_ENTRIES = 1 << 16,
	LIMIT_TRAILING_LOG_BYTES = 8 << 20,
	LIMIT_TRAILING_LOG_ENTRIES = 1 << 16,
	LIMIT_RETAINED_LOG_BYTES_MAX = 64 << 20,
	/* Rows that one turn copies into a checkpoint, so that a turn stays short. */
	LIMIT_CHECKPOINT_ROWS_PER_TURN = 2048,
	/* State hashes are compared behind every entry whose index is a multiple of this. */
	LIMIT_STATE_HASH_INTERVAL = 4096,
	/* Snapshot transfer. */
	LIMIT_SNAPSHOT_CHUNK_BYTES = 256 << 10,
	/* One part of a backup, and how long a node keeps one that nobody asks for. Each has a copy of the state on the disk;
	 * beyond the maximum of a node: BUSY. */
	LIMIT_BACKUP_PART_BYTES = 256 << 10,
	LIMIT_BACKUP_IDLE_MS = 60000,
	LIMIT_BACKUPS_MAX = 4,

	/* Connections: bytes not yet taken by the peer. Above the first mark we stop reading from a client and let its
	 * reads wait, above the second we close it; a peer's queue drops appends, which Raft sends again. */
	LIMIT_OUTPUT_BYTES_HIGH = 1 << 20,
	LIMIT_OUTPUT_BYTES_MAX = 8 << 20,
	LIMIT_OUTPUT_BYTES_BURST = LIMIT_OUTPUT_BYTES_MAX / 2, /* for output that cannot wait for the client to read */
	LIMIT_PEER_OUTPUT_BYTES_MAX = 8 << 20,
	/* Input handed to the core loop and not yet taken. Above it the connections are not read. */
	LIMIT_INBOX_BYTES_MAX = 32 << 20,
	/* A connection that has not sent a valid HELLO by then is closed. */
	LIMIT_HELLO_MS = 5000,
	LIMIT_UNGREETED_CONNECTIONS_MAX = 256,
	/* Both ends close a connection that has not answered for this long. */
	LIMIT_SILENCE_MS = 30000,
	/* A node closes a connection that it has dialled if the other machine acknowledges nothing for this long. */
	LIMIT_PEER_SILENCE_MS = 5000,
};

/* A snapshot or backup that announces more is rejected. With 64-bit addresses, this exceeds the largest state that the
 * other limits allow (lockd/state/checkpoint/record.c). */
#define LIMIT_SNAPSHOT_BYTES_MAX (SIZE_MAX > UINT32_MAX ? 128ULL << 30 : 1ULL << 30)
/* A request with a higher sequence is INVALID. A successor session continues after it, which must not wrap to 0. */
#define LIMIT_SEQUENCE_MAX ((uint64_t)INT64_MAX)

_Static_assert((LIMIT_SLOTS & (LIMIT_SLOTS - 1)) == 0, "a slot is taken from the low bits of a hash");
_Static_assert(LIMIT_APPEND_BYTES_MAX + LIMIT_ENTRY_BYTES_MAX < LIMIT_FRAME_BYTES_MAX, "an append fits into a frame");
_Static_assert(LIMIT_COMMANDS_PER_ENTRY_MAX <= 1 << 16, "a revision keeps 16 bits for the position in an entry");
_Static_assert(LIMIT_SNAPSHOT_CHUNK_BYTES < LIMIT_FRAME_BYTES_MAX, "a chunk fits into a frame");
_Static_assert(LIMIT_BACKUP_PART_BYTES < LIMIT_FRAME_BYTES_MAX, "a part fits into a frame");

/* The longest cooldown, lock-delay and max-hold period. It exceeds INT_MAX. */
#define LIMIT_COOLDOWN_MS_MAX (LIMIT_REST_DAYS_MAX * UINT32_C(86400000) - 1)
/* The request ID of a lease by name. The client library returns MISUSE for a longer one. */
#define LIMIT_REQUEST_ID_BYTES_MAX 256

/* In the user file of a gateway. Each user costs two threads, and connections to the nodes. */
#define LIMIT_GATEWAY_USERS_MAX 256

#endif
