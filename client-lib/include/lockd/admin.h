/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster itself: who its members are and who leads it, and copies of all that it knows. lockd_nodes() shows the
 * first two, and what came of a call.
 *
 * Calls are made of the leader, wherever it is, may take minutes, and hold up nothing else that the handle does. When
 * one is refused, lockd_last_error() begins with what the leader said. Blocking: not from a callback. */
#ifndef LOCKD_ADMIN_H
#define LOCKD_ADMIN_H

#include <lockd/lockd.h>

#ifdef __cplusplus
extern "C" {
#endif

enum lockd_member_kind {
	LOCKD_MEMBER_VOTER,   /* becomes a voter, if it is none */
	LOCKD_MEMBER_LEARNER, /* receives the log, is counted nowhere */
	LOCKD_MEMBER_ABSENT,  /* is no member */
	LOCKD_MEMBER_SAME,    /* keeps its role: for priority and addresses */
	LOCKD_MEMBER_SPARE,   /* a learner that may replace a dead voter; see lockd_change_members(3) */
};

/* What one node shall be. */
struct lockd_member_change {
	enum lockd_member_kind kind;
	uint32_t node;
	int set_priority;  /* not 0: `priority` holds; otherwise it keeps the one it has, or has 0 */
	uint32_t priority; /* 0 to 255: whom the others would rather follow */
	const char *peer_address, *client_address; /* NULL or empty: keeps it, or as the node itself says */
};

enum { LOCKD_MEMBER_CHANGES_MAX = 18 }; /* all members of the largest cluster replaced by others */

/* Makes all of the changes, each of another node, effective together. A node that is added must run and have called
 * (lockd_candidate_info); it receives the log first and votes once it has caught up.
 *
 * OK: the members are as asked for, also when they were before. Since the request says what shall be, the library
 * repeats it to the next leader where one is lost on the way, until `timeout_ms`.
 *
 * UNSETTLED: another change of members or leader is under way. NOT_READY: a node has not called, does not answer, or
 * too few voters would be left that answer. INVALID, LIMIT: no cluster could be like that. Whatever the refusal, nobody
 * has got or lost a vote; a node that did not catch up may stay as a learner. DEADLINE: not known; it goes on, or ends
 * half-way with a learner too many; the same call again completes it. UNREACHABLE, DISK_FULL: nothing was asked for.
 * MISUSE: no changes or more than LOCKD_MEMBER_CHANGES_MAX, node 0, a node twice, a priority above 255, an address too
 * long. */
LOCKD_PUBLIC enum lockd_status
lockd_change_members(struct lockd_client *client, const struct lockd_member_change *changes, size_t n, int timeout_ms);

/* Hands leadership to `node`; 0: to the voter that is closest to taking over. Operations wait meanwhile, usually for a
 * few milliseconds; none is lost.
 *
 * OK: that node leads, or, with 0, another one than before. NOT_READY: it is no voter, says that it cannot lead, or did
 * not take over in time; the present leader goes on. UNSETTLED: another transfer or change of members is under way.
 * DEADLINE: not known. UNREACHABLE, DISK_FULL: not asked for. MISUSE: a time-out below LOCKD_FOREVER. */
LOCKD_PUBLIC enum lockd_status lockd_transfer_leader(struct lockd_client *client, uint32_t node, int timeout_ms);

/* ---- Orders ---- */

enum lockd_order_kind {
	LOCKD_ORDER_RECALL, /* asks the holders of a lock to give it back: LOCKD_WANTED */
	LOCKD_ORDER_REVOKE, /* the same, and their sessions are renewed no more until they have: at the latest when the
			       lease is over, the lock is free */
	LOCKD_ORDER_REVOKE_NOW, /* takes the lock at once. The holder may still be at work: two programs may believe that they
				   hold the lock, and only a resource that checks tokens is safe */
	LOCKD_ORDER_WAKE,   /* ends a rest */
	LOCKD_ORDER_EVICT,  /* a session is renewed no more, and ends when its lease is over */
	LOCKD_ORDER_END,    /* ends a session at once; for one whose program is gone */
	LOCKD_ORDER_SWITCHOVER, /* moves the waiter with `value` to the front of the queue, and recalls the holder */
};

/* A connected client whose certificate expires soon. Later versions may append members. */
struct lockd_expiring_client {
	const char *principal, *address;
	int64_t end; /* in seconds since the Unix epoch */
};

/* How a node's connections are protected, as it says itself. Begin with {.size = sizeof(struct lockd_protection)}. */
struct lockd_protection {
	size_t size;
	const char *tls; /* "off", "accept", "dial" or "require", as in lockd.conf(5) */
	int open;        /* anybody who reaches its ports from other machines may use and change the cluster */
	uint32_t plain_nodes, plain_clients; /* connected to it without TLS; Unix sockets do not count */
	const char *plain;                   /* where the first of these clients are, with commas */
	/* The members below are 0 if TLS is off. Times are in seconds since the Unix epoch. */
	int64_t now;                   /* the node's clock */
	int64_t certificate_end;       /* the earliest expiry of the node's certificate and the CAs in its chain */
	int64_t ca_end;                /* the earliest expiry of a trusted CA that may be in use */
	int64_t client_end;            /* the earliest expiry of the expiring_connections or, without any, of all */
	int revoked;                   /* the node's own certificate is revoked */
	int reload_failed;             /* the node rejects its changed TLS settings or files */
	uint32_t missing_revocations;  /* learned from other nodes and enforced, but absent from the node's own CRL */
	uint32_t expiring_connections; /* client connections whose certificate expires soon */
	uint64_t issuer;               /* a digest of the key of the CA that has signed the node's certificate */
	uint64_t trusted_cas;          /* the sum of such digests for the trusted CAs */
	size_t n_expiring;             /* 0 if the caller may not see the clients */
	const struct lockd_expiring_client *const *expiring; /* the first few to expire, each principal once */
	int trusts_old_ca;           /* the node has a certificate of a new CA, and still trusts the CA that it replaces */
	uint32_t old_ca_connections; /* client connections with a certificate of that old CA */
	const char *old_ca_client;   /* the principal of one of them; empty if the caller may not see it */
	const char *old_ca_address;  /* the address of the same client */
	int64_t certificate_warning; /* from this time on, certificate_end needs a warning */
	int64_t ca_warning;          /* the same for ca_end */
	int backup_failed;           /* the last scheduled backup on the node's host has failed; also set without TLS */
	/* An event loop iteration of the last minute that was long enough to cause an election; also set without TLS. */
	const char *long_iteration_work; /* its kind of work, as in the node's log; valid if long_iteration_ms > 0 */
	uint32_t long_iteration_ms;      /* 0: none */
	/* Warnings about the node's settings that have no effect, one per line; also set without TLS. */
	const char *ignored_settings; /* NULL or empty: none */
	int ca_mismatch;              /* in the last 30 s, a client's handshake failed because of an untrusted CA */
	int join_only; /* the node has no data since a reset or a failed restore, and bootstraps no cluster */
	/* Why the client cannot use the node, if the row's status is not OK. */
	int other_cluster; /* the node has another cluster ID */
	int uninitialised; /* the node belongs to no cluster yet */
};

/* Of a row of lockd_nodes(); the texts live as long as the list. MISUSE: there is no such row. */
LOCKD_PUBLIC enum lockd_status lockd_node_protection(const struct lockd_node_list *list, size_t row,
						     struct lockd_protection *ret);

/* A node's part in one Raft group of a cluster that has several. Begin with {.size = sizeof(struct lockd_group)}. */
struct lockd_group {
	size_t size;
	uint32_t group, leader; /* leader: node, 0: none is known */
	const char *role;
	uint64_t term, commit, applied, log_first, log_last, log_bytes, checkpoint;
	uint64_t sessions, locks, seats;
};

/* The groups of a node beside the first one, of which the row of lockd_nodes() itself tells: `position` 0, 1, … until
 * NOT_FOUND. MISUSE: there is no such row. */
LOCKD_PUBLIC enum lockd_status lockd_node_group(const struct lockd_node_list *list, size_t row, size_t position,
						struct lockd_group *ret);

/* Begin with {.size = sizeof(struct lockd_order)}. */
struct lockd_order {
	size_t size;
	enum lockd_order_kind kind;
	const char *name;    /* RECALL to WAKE */
	uint64_t token;      /* RECALL to BREAK: of the grant, as lockd_look() shows it, so that nobody who comes later is
				meant */
	const char *session; /* EVICT and END: its id */
	const char *value;   /* SWITCHOVER, which also takes `name` and `token`: the value of the chosen waiter */
};

/* OK: done, or done before. NOT_HOLDER: nobody holds the lock under this token. NOT_FOUND: it does not rest.
 * SESSION_EXPIRED: there is no such session. TOO_OLD: a member of the cluster does not know orders yet.
 * INCOMPLETE: the end of a session is recorded, but some groups have not confirmed it; lockd_last_error() names them.
 *
 * A switchover does not wait for the lock to pass on. NOT_FOUND: no waiter has the value. MISMATCH: several have it.
 * INVALID: the holder or that waiter is not exclusive, or the waiter needs further locks. */
LOCKD_PUBLIC enum lockd_status lockd_give_order(struct lockd_client *client, const struct lockd_order *order,
					   int timeout_ms);

/* ---- Rules ---- */

/* What somebody may do with locks whose names begin with a prefix. */
enum lockd_right {
	LOCKD_MAY_SEE = 1,        /* that they are held, by whom and what happens to them */
	LOCKD_MAY_LOCK = 2,
	LOCKD_MAY_REVOKE = 4,     /* recall them, take them back, end their rest */
	LOCKD_MAY_ADMINISTER = 8, /* change rules of that prefix and longer ones; where it is empty also members, backups and the
				     sessions of others */
	LOCKD_RULE_RECURSIVE = 16, /* no permission: makes a rule apply also where a longer prefix has rules */
	LOCKD_RULE_LOG = 32,       /* no permission: the nodes log all grants under the prefix */
};

/* The rules of the longest prefix that has any apply to a name, and so do the recursive rules of shorter prefixes. A
 * principal has the combined permissions of those that match it. Without any rule everybody may do everything.
 *
 * Begin with {.size = sizeof(struct lockd_rule)}. The library hands out others that may be longer. */
struct lockd_rule {
	size_t size;
	const char *prefix;    /* "" or NULL: of all names */
	const char *principal; /* "user:ann"; with * at the end all that begin so; "anybody": everybody */
	unsigned rights;       /* of enum lockd_right, as flags; 0: none */
	/* How much each principal may have at once; counts all names, so `prefix` must be empty. 0: says nothing. */
	uint32_t sessions, locks, waiters; /* locks: that it holds or waits for */
	uint32_t hold_ms;                  /* what is held for so long is taken back; 0: says nothing */
};

/* Makes it hold, in the place of one with the same prefix and principal. OK: it does, everywhere. DENIED: that takes the right
 * to administer the prefix. LOCKED_OUT: whoever asks could not undo it, or nobody would be left who may change every rule; the
 * first rule must name an administrator of all names. LIMIT: there are 1024. TOO_OLD: a member of the cluster does not know
 * such a rule. INCOMPLETE: the change is recorded, but some groups have not confirmed it; lockd_last_error() names them. */
LOCKD_PUBLIC enum lockd_status lockd_set_rule(struct lockd_client *client, const struct lockd_rule *rule,
					      int timeout_ms);
/* NOT_FOUND: there is none for that prefix and principal. The last rule cannot be removed. */
LOCKD_PUBLIC enum lockd_status lockd_remove_rule(struct lockd_client *client, const char *prefix, const char *principal,
						 int timeout_ms);

struct lockd_rules {
	size_t n;
	const struct lockd_rule *const *rules; /* in order of prefix */
};

/* Those that are meant for whoever asks, and those that he may change. */
LOCKD_PUBLIC enum lockd_status lockd_get_rules(struct lockd_client *client, int timeout_ms, struct lockd_rules **ret);
LOCKD_PUBLIC void lockd_rules_free(struct lockd_rules *rules);

/* What the rules say of somebody and a name. */
struct lockd_decision {
	const char *principal; /* who was meant: "anybody" is whom the node does not know */
	unsigned rights;       /* of enum lockd_right, as flags */
	int ruled;             /* 0: there are no rules */
	const char *prefix;    /* the longest prefix of the name that has rules */
	struct lockd_rules rules; /* those that apply to the principal and the name */
};

/* principal NULL: whoever asks. DENIED: of others only who may change those rules hears. */
LOCKD_PUBLIC enum lockd_status lockd_get_decision(struct lockd_client *client, const char *principal, const char *name,
						int timeout_ms, struct lockd_decision **ret);
LOCKD_PUBLIC void lockd_decision_free(struct lockd_decision *access);

/* ---- Backups ---- */

/* What a backup holds. */
struct lockd_backup_info {
	uint64_t index;       /* the last log entry that is in it, of the first group */
	uint64_t revision;    /* no effect in it has a greater one */
	uint64_t rows, bytes; /* records; bytes of the file */
	uint64_t made_ms;     /* since 1970, UTC, by the clock of whoever asked for it */
	uint32_t epoch;       /* upper bits of the tokens of its cluster */
	uint32_t machine_version;
	uint32_t node;        /* who made it; 0 from lockd_backup_check() */
	char incarnation[33]; /* of its cluster, in hexadecimal, like … */
	char digest[33];      /* … the digest that the file ends with */
	uint16_t groups;      /* of its cluster; all are in it */
};

/* A piece of the file. */
struct lockd_backup_part {
	uint64_t offset, total; /* where it stands; bytes of the whole file */
	const void *bytes;      /* borrowed during the call */
	size_t n;
};

/* Takes the file piece by piece, in order. A piece at offset 0 that is not the first one: the backup broke off with its
 * node, and what came so far is void. Not 0: stop. On the thread that called lockd_backup(), without any lock. */
typedef int lockd_backup_fn(void *user, const struct lockd_backup_part *part);

/* Makes a backup while the cluster serves: all that was answered to anybody before the call is in it, tokens, locks,
 * sessions and results, as the state was behind one log entry. `node` makes it, 0: the leader. What arrives is checked;
 * the file is good once the call returns OK. `lockd restore` makes a new cluster of it.
 *
 * Several groups are copied one after the other, each behind an entry of its own, into the memory of the caller; `write`
 * gets the file when all are there. If a slot moves meanwhile, the backup begins again.
 *
 * Where node or connection are lost on the way it begins again, until `timeout_ms`. DISK_FULL: of the node, which needs
 * room for a copy of its state. DAMAGED: what the node sends is not what it announced; lockd_last_error() says more.
 * CANCELLED: `write` said stop. LIMIT: the state is larger than a node could restore. DEADLINE, UNREACHABLE: as they
 * say. MISUSE: an argument is missing. */
LOCKD_PUBLIC enum lockd_status lockd_backup(struct lockd_client *client, uint32_t node, lockd_backup_fn *write,
					    void *user, int timeout_ms, struct lockd_backup_info *ret);

/* Reads a backup from a descriptor to its end, without a cluster. OK: every byte is what it was when it was written.
 * DAMAGED: it is no backup, not whole, or changed; *ret_fault, static, says what is wrong ("it ends too early").
 * NO_MEMORY, MISUSE: an argument is missing. */
LOCKD_PUBLIC enum lockd_status lockd_backup_check(int fd, struct lockd_backup_info *ret, const char **ret_fault);

#ifdef __cplusplus
}
#endif

#endif
