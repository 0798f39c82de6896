/* SPDX-License-Identifier: Apache-2.0 */
/* Admission: whether a request may begin to wait here. What is refused has had no effect and is never stored. */
#ifndef LOCKD_NODE_ADMISSION_H
#define LOCKD_NODE_ADMISSION_H

#include <stdbool.h>
#include <stddef.h>

#include "api/client.pb-c.h"

struct client;
struct node;
struct replica;

/* If the connection is admitted, its sockets count until client_free(). */
bool admission_admit_connection(struct node *node, struct client *client, uint32_t sockets);

/* OK, NOT_LEADER, DISK_FULL or BUSY. `bytes`: what the request costs while it waits. Sets *ret_reserved if the
 * caller must use asker_use_reserve(), and may leave it unchanged otherwise. */
int admission_check_command(const struct replica *replica, const struct client *client, const Client__Request *request,
			    size_t bytes, bool *ret_reserved);
/* *ret_text, for people, may stay as it is. */
int admission_check_read(const struct replica *replica, const struct client *client, const Client__Request *request,
			 size_t bytes, const char **ret_text);
/* The status that makes a client repeat the request although the node is not overloaded. BUSY shrinks the client's
 * window, which MOVED does not. */
int admission_retry_status(const Client__Request *request);

#endif
