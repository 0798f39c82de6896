/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and reloads the TLS files of the users. Private to the files that implement users.h. */
#ifndef GATEWAYS_BASE_USER_CERTIFICATES_H
#define GATEWAYS_BASE_USER_CERTIFICATES_H

struct users;

enum check_scope { CHECK_ALL, CHECK_CHANGED, CHECK_NEW /* also the users whose files have never been usable */ };

/* These return false after printing an error. */
bool users_reload_cas(struct users *users);
bool users_check_files(struct users *users, enum check_scope scope);
/* Files that affect only some clients must not keep the gateway from serving the others. A Unix socket needs none. */
bool users_can_serve(const struct users *users);
void users_poll_certificates(struct users *users);

#endif
