/* SPDX-License-Identifier: Apache-2.0 */
/* The locks of the reference model: holders, wait queues and grant order. Written as simply as possible from the rules
 * in lockd/state/README.md. */
#ifndef TESTS_SIM_MODEL_LOCK_H
#define TESTS_SIM_MODEL_LOCK_H

#include "api/command.pb-c.h"
#include "tests/sim/reference_model/model.h"

/* Whether a request for these permits of the lock has to wait. */
bool model_lock_waits(const struct model_lock *lock, const struct model_want *want);
void model_answer(struct model *model, struct model_result *result, int status, uint64_t token);

/* These functions apply a request. The caller has checked that the session may run it. */
void model_acquire(struct sim *sim, struct model_session *session, uint64_t sequence,
		   const struct model_request *request);
void model_release(struct sim *sim, struct model_session *session, uint64_t sequence,
		   const struct model_request *request);
void model_cancel(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target);
void model_take(struct sim *sim, struct model_session *session, uint64_t sequence, const Command__Take *take);
void model_give(struct sim *sim, struct model_session *session, uint64_t sequence, const Command__Give *give);
void model_downgrade(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target);
void model_draw(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target);
void model_use(struct sim *sim, struct model_session *session, uint64_t sequence, uint64_t target);
void model_set_value(struct sim *sim, struct model_session *session, uint64_t sequence,
		     const Command__SetValue *command);

/* Ending a session takes two steps: it leaves the queues, then releases its locks. model_inherit() transfers its grants
 * to a successor. */
void model_leave_queues(struct sim *sim, struct model_session *session, int status);
void model_leave_locks(struct sim *sim, struct model_session *session);
void model_inherit(struct model *model, struct model_session *from, struct model_session *heir);
/* Ends the grants of a detached session that are revoked or past their max-hold. */
void model_release_revoked(struct sim *sim, const struct model_session *session, bool lost);

/* Returns false if the request was not waiting. */
bool model_end_wait(struct sim *sim, struct model_session *session, uint64_t sequence);
void model_rested(struct sim *sim, const Command__Rested *rested);
void model_overdue(struct sim *sim, const Command__Overdue *overdue);
void model_order(struct sim *sim, const Command__Order *order);

/* Whether renewal is blocked, because the session is being evicted or still holds a revoked lock. */
bool model_is_barred(const struct model *model, const struct model_session *session);

/* Call both at the end of a command. The first grants locks to waiters, and the second records holder changes for
 * observers. */
void model_settle_disturbed(struct sim *sim);
void model_note_changes(struct model *model);

/* Returns the grant of the lock to that request, or NULL. */
const struct model_grant *model_grant_of(const struct model_lock *lock, const struct model_session *session,
					 uint64_t sequence);

#endif
