/* SPDX-License-Identifier: Apache-2.0 */
/* An HTTP server for a single health check. Every request gets the same answer, whatever its method and path, and the
 * connection is then closed. libmicrohttpd would load GnuTLS at every start of lockctl. */
#ifndef CLI_RUN_CHECK_SERVER_H
#define CLI_RUN_CHECK_SERVER_H

struct check_server;

/* Runs on the server's thread. Returns true for status 200 and false for 503. Sets *ret_body to a JSON text that the
 * server frees, or to NULL for an empty body. */
typedef bool check_server_fn(void *user, char **ret_body);

/* `address` is HOST:PORT, [IPV6]:PORT or *:PORT. Returns 0, or an exit status after a message. */
int check_server_start(const char *address, check_server_fn *answer, void *user, struct check_server **ret);
void check_server_stop(struct check_server *server);

#endif
