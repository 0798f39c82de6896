/* SPDX-License-Identifier: Apache-2.0 */
/* Serves a few text pages, such as /metrics, over HTTP on a thread of its own. There is no authentication, so clients
 * are bounded: each connection gets one response, and the oldest connection is closed to accept a new one. */
#ifndef COMMON_METRICS_PAGE_SERVER_H
#define COMMON_METRICS_PAGE_SERVER_H

#include <stdio.h>

enum {
	PAGE_SERVER_CONNECTIONS_MAX = 64,
	PAGE_SERVER_DESCRIPTORS_MAX = 2 * PAGE_SERVER_CONNECTIONS_MAX, /* includes connections that are being closed */
	PAGE_SERVER_HEAD_BYTES_MAX = 16 << 10, /* of a request and its response; a longer one gets status 431 */
	PAGE_SERVER_IDLE_S = 5,
};

struct page {
	const char *path;
	/* Writes the body, on the server's thread. Returns true for status 200, and false for 503. */
	bool (*write)(void *arg, FILE *out);
};

struct page_server;

/* `pages` ends with a zeroed entry, and is borrowed like `arg`. The listening socket is owned on success. Returns 0 or
 * a negative errno. */
int page_server_start(int fd, const struct page *pages, void *arg, struct page_server **ret);
/* Closes all connections and ends the thread. NULL is ignored. */
void page_server_stop(struct page_server *server);

#endif
