/* SPDX-License-Identifier: Apache-2.0 */
/* GET handlers that return a JSON document. */
#ifndef GATEWAYS_HTTP_HANDLERS_READ_H
#define GATEWAYS_HTTP_HANDLERS_READ_H

struct request;

void get_nodes(struct request *request);
void get_terms(struct request *request);
void get_locks(struct request *request);
void get_lock(struct request *request);
void get_history(struct request *request);
void get_election(struct request *request);
void get_sessions(struct request *request);
/* Reports the caller's identity and write access. */
void get_user(struct request *request);
void get_permissions(struct request *request);

#endif
