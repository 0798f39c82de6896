/* SPDX-License-Identifier: Apache-2.0 */
/* The users of a gateway, who authenticate with a bearer token or a client certificate. Each user has a separate client
 * handle that connects with the user's certificate, so the cluster applies its access rules and audit log to that user.
 * The anonymous user has the gateway's own certificate. */
#ifndef GATEWAYS_BASE_USERS_H
#define GATEWAYS_BASE_USERS_H

#include <bsd/sys/queue.h>
#include <gnutls/gnutls.h>
#include <lockd/lockd.h>
#include <stdatomic.h>
#include <stdio.h>

struct options;
struct users;

enum { USER_LIMITS_MAX = 14, WORKLOAD_BYTES_MAX = 208 /* fits beside an address into the host of a holder */ };

struct user {
	const char *name; /* NULL: the anonymous user */
	struct lockd_client *client;
	bool has_two_principals; /* `client` has one principal on a Unix socket and another on TCP */
	void *data;              /* belongs to the hooks */
	atomic_uint refs;        /* held by connections, requests, streams and sessions */
	atomic_bool lacks_files; /* the TLS files of `client` have never been usable, so it cannot connect */
	atomic_bool replaced;    /* the cluster of `client` was replaced, and new requests get another struct user */
	atomic_bool removed;     /* from the user file, or replaced; whatever has a reference should give it up */
	atomic_uint used[USER_LIMITS_MAX]; /* of each row of gateway_limits[] */
	LIST_ENTRY(user) in_limits;
	int tunnel_fds[2];  /* lockd-web: an epoll instance for each thread of the tunnels, if positive */
	uint64_t slow_turn; /* lockd-redis: the number of the user's last turn in the slow queue */
};

struct user_hooks {
	/* Called for each new client handle. Returns false if out of memory. May be NULL. */
	bool (*attach)(void *arg, struct user *user);
	/* Called before the handle is closed. May be NULL. */
	void (*detach)(struct user *user);
	/* Called after attach() if the user's previous handle belonged to a replaced cluster. May be NULL. */
	void (*on_replaced)(struct user *user);
	void *arg;
};

/* Opens client handles for the anonymous user and each user in the user file. Returns 0, or an exit status after
 * printing an error. */
int users_open(const struct options *options, const struct user_hooks *hooks, struct users **ret);
/* Call after the last request has ended. NULL is ignored. */
void users_close(struct users *users);

/* Reloads the user file, checks the TLS files for the cluster, and calls users_reload_trust(). Remaining users keep
 * their sessions, even if their credentials changed. If a file is invalid, prints an error, keeps its previous contents
 * and returns false. */
bool users_reload(struct users *users);
/* Returns whether the last reload has rejected the user file or a file of keys. Any thread may call it. */
bool users_file_is_rejected(void);
/* Logs the result of a reload of all files. */
void users_report_reload(bool complete);
/* Loads the users' CA and CRLs, and the keys for tokens. After an error, which it prints, the previous contents
 * stay in effect. Returns false only for the CA and CRLs; see users_file_is_rejected() for the keys. */
bool users_reload_trust(struct users *users);
/* Writes the age of the fetched keys. Any thread may call it. */
void users_write_metrics(struct users *users, FILE *out);
/* Reloads the user file and the TLS files if they have changed, and warns about expiry. Call it twice a second. */
void users_poll_files(struct users *users);
/* Gives each user whose cluster was replaced by a restore or forced recovery a new struct user with a new client
 * handle. The old one is removed, which ends its sessions and streams. Call it periodically. */
void users_follow_cluster(struct users *users);
/* Frees removed users that have no references. */
void users_sweep(struct users *users);

/* Returns a new reference. */
struct user *users_ref_anonymous(struct users *users);
/* Returns a new reference to one of the users, which `turn` selects cyclically. The anonymous user comes last. */
struct user *users_ref_in_turn(struct users *users, unsigned turn);
/* Returns a new reference to the anonymous user or, if that one is shut out, to the first user who is not. */
struct user *users_ref_for_polling(struct users *users);
/* Returns whether clients on this host need no credentials. With a user file or a certificate for the nodes, that must
 * have been requested. */
bool users_serve_local(const struct users *users);
/* Returns whether there is any user besides the anonymous one. */
bool users_configured(struct users *users);

/* Returns whether both are the same user, even if one of them belongs to a replaced cluster. */
bool user_is_same(const struct user *a, const struct user *b);
/* Returns whether the user's own TLS files keep it from connecting, whatever the state of the cluster is. */
bool user_is_shut_out(const struct user *user);

/* Adds a reference. The user must be protected from users_sweep() already, normally by another reference. */
static inline struct user *user_ref(struct user *user) {
	user->refs++;
	return user;
}

static inline void user_unref(struct user *user) {
	user->refs--;
}

struct sign_in {
	const char *refusal; /* a static text; NULL: the credential is accepted, or there is none */
	bool is_final;       /* after a refusal, the client may not continue anonymously */
	bool is_premature;   /* the credential is not valid yet, or not verified yet; a retry can succeed */
	bool lacks_key;      /* the token's key was withdrawn, or has not arrived yet */
	int64_t until;       /* when the credential is verified again, in seconds since the Unix epoch; 0: never */
	char workload[WORKLOAD_BYTES_MAX]; /* its name, escaped by log_quote(); empty for a listed credential */
	/* Equal for accepted credentials of the same issuer, subject and pod. Zero for a listed credential, or none. */
	unsigned char identity[32];
};

/* Finds the user by bearer token or, if `token` is NULL, by the client certificate of `session`, which may be NULL too.
 * Returns a new reference or NULL, and fills *ret in both cases. */
struct user *users_find(struct users *users, const char *token, gnutls_session_t session, struct sign_in *ret);

#endif
