/* SPDX-License-Identifier: Apache-2.0 */
/* Handlers for server-sent event streams. */
#ifndef GATEWAYS_HTTP_HANDLERS_EVENTS_H
#define GATEWAYS_HTTP_HANDLERS_EVENTS_H

struct request;

/* GET /v1/watch: events of all locks with a given prefix. */
void events_watch(struct request *request);
/* GET /v1/observe: leader changes of one election. */
void events_observe(struct request *request);
/* Responds that no further stream can be opened, because `max` are open. */
void events_refuse(struct request *request, unsigned max);

#endif
