/* SPDX-License-Identifier: Apache-2.0 */
/* POST handlers: sessions, locks and admin operations. */
#ifndef GATEWAYS_HTTP_HANDLERS_WRITE_H
#define GATEWAYS_HTTP_HANDLERS_WRITE_H

struct request;

void post_open(struct request *request);
void post_renew(struct request *request);
void post_close(struct request *request);
void post_acquire(struct request *request);
void post_release(struct request *request);
void post_share(struct request *request);
void post_value(struct request *request);

void post_recall(struct request *request);
void post_break(struct request *request);
void post_wake(struct request *request);
void post_end_session(struct request *request);

#endif
