/* SPDX-License-Identifier: Apache-2.0 */
/* What a node tells over HTTP: GET /metrics, /healthz, /readyz. The page server answers on its own thread from the
 * latest survey that the loop has left here, so neither waits for the other longer than a copy takes. */
#ifndef LOCKD_SERVER_WEB_H
#define LOCKD_SERVER_WEB_H

#include "common/metrics/page_server.h"
#include "common/net/address.h"
#include "lockd/server/monitoring/survey.h"
#include "lockd/store/store.h"

struct web;

struct web_config {
	const char *address; /* "host:port"; port 0 takes a free one */
	const char *version, *data;
	const struct store *store;
};

/* Binds the port. `config` and what it points to are borrowed until web_close(). 0, or negative errno and, for people,
 * why.
 */
int web_open(const struct web_config *config, struct web **ret, const char **ret_why);
/* "host:port", as bound. */
const char *web_address(const struct web *web);
/* Begins to answer; there is a survey. Negative errno: it cannot. */
int web_start(struct web *web);
/* Any thread. */
void web_publish(struct web *web, const struct survey *survey);
/* Ends the thread, whoever is connected. NULL is nothing to close. */
struct web *web_close(struct web *web);

#endif
