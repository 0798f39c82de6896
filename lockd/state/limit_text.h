/* SPDX-License-Identifier: Apache-2.0 */
/* The texts of LIMIT replies. They are not replicated, and clients show them without interpreting them. */
#ifndef LOCKD_STATE_LIMIT_TEXT_H
#define LOCKD_STATE_LIMIT_TEXT_H

#define LIMIT_TEXT_QUOTA(what) "the user's quota of " what "; use fewer, or raise the quota shown by 'lockctl rule ls'"
#define LIMIT_TEXT_GROUP(what) "the cluster's limit on " what " per Raft group; use fewer, or add Raft groups"
#define LIMIT_TEXT_SESSION_WAITERS "the limit on waiters per session; wait for fewer locks, or use more sessions"
#define LIMIT_TEXT_RULES "the cluster's limit on access rules; remove a rule first"

#endif
