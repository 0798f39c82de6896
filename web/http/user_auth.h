/* SPDX-License-Identifier: Apache-2.0 */
/* User authentication, by bearer token or HTTPS client certificate. Each user has a separate client handle that
 * connects with the user's certificate, so the cluster applies its access rules and audit log to that user.
 *
 * A request without credentials runs as the anonymous user, with lockd-web's own certificate. Anonymous clients can
 * read from the local host, or from any host with --open. With --act, local ones can also write. */
#ifndef WEB_HTTP_USER_AUTH_H
#define WEB_HTTP_USER_AUTH_H

#include <lockd/lockd.h>
#include <stdatomic.h>
#include <stdbool.h>

struct options;
struct request;
struct users;

struct user {
	const char *name; /* NULL: the anonymous user */
	struct lockd_client *client;
	struct lock_viewer *viewer; /* the locks visible to this user */
	atomic_uint refs;           /* held by requests, streams and sessions */
	atomic_bool replaced;       /* the cluster of `client` was replaced, and new requests get another struct user */
};

/* Opens client handles for the anonymous user and each user in the user file. Returns 0, or an exit status after
 * printing an error. */
int users_open(const struct options *options, const char *endpoints, struct users **ret);
/* Call after the last request has ended. NULL is ignored. */
void users_close(struct users *users);

/* Reloads the user file. Remaining users keep their sessions, even if their credentials changed. On failure, prints an
 * error, changes nothing and returns false. */
bool users_reload(struct users *users);
/* Loads --https-ca and --https-crl. On failure, prints an error, changes nothing and returns false. */
bool users_reload_trust(struct users *users);
/* Reloads the users' certificates whose files have changed. Call it periodically. */
void users_poll_certificates(struct users *users);
/* Gives each user whose cluster was replaced by a restore or forced recovery a new struct user with a new client
 * handle. The old one is removed, which ends its sessions and streams. Returns whether the anonymous user was among
 * them. Call it periodically. */
bool users_follow_cluster(struct users *users);
/* Frees removed users that have no references. */
void users_sweep(struct users *users);

/* The result is valid until the next users_sweep(). Other threads than its caller use users_ref_anonymous(). */
struct user *users_anonymous(struct users *users);
/* Returns a new reference. */
struct user *users_ref_anonymous(struct users *users);
/* Returns whether there is any user besides the anonymous one. */
bool users_configured(struct users *users);

/* Adds a reference. The user must be protected from users_sweep() already, normally by another reference. */
struct user *user_ref(struct user *user);
void user_unref(struct user *user);

/* Authenticates the request, sets request->user and checks read access. Returns false after setting an error
 * response. */
bool user_authenticate(struct request *request);
/* Returns whether the credentials of an authenticated request are still valid. */
bool user_is_still_authenticated(const struct request *request);
/* Returns the reason why the request may not write, or NULL if it may. */
const char *user_write_denial(const struct request *request);

#endif
