/* SPDX-License-Identifier: Apache-2.0 */
#include "web.h"

#include "common/net/listener_socket.h"
#include "exposition.h"
#include "lockd/io/system/clock.h"
#include "lockd/io/logging/fatal.h"
#include "lockd/io/metrics.h"
#include "common/system/process.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <unistd.h>

struct web {
	struct web_config config;
	int socket; /* or -1; belongs to `server` once that exists */
	char address[ADDRESS_BYTES_MAX];
	struct page_server *server;
	raft_usec process_started;

	pthread_mutex_t lock;
	struct survey survey; /* under the lock */
};

/* ---- Answers ------------------------------------------------------------------------------------------------------
 */

static void read_survey(struct web *web, struct survey *ret) {
	pthread_mutex_lock(&web->lock);
	*ret = web->survey;
	pthread_mutex_unlock(&web->lock);
}

static uint64_t free_bytes(const char *folder) {
	struct statvfs disk;

	return statvfs(folder, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : 0;
}

static void fill_exposition(struct web *web, struct exposition *ret) {
	ret->version = web->config.version;
	ret->process_started = web->process_started;
	ret->disk_free_bytes = free_bytes(web->config.data);
	store_get_sizes(web->config.store, &ret->sizes);
	process_read(&ret->process);
	metrics_read(&ret->metrics);
	read_survey(web, &ret->survey);
	ret->now = clock_mono(); /* behind the survey: what that says lies in the past */
}

static bool write_metrics(void *web, FILE *out) {
	struct exposition exposition;

	fill_exposition(web, &exposition);
	exposition_write(&exposition, out);
	return true;
}

static bool write_verdict(struct web *web, const char *(*judge)(const struct survey *, raft_usec), FILE *out) {
	struct survey survey;
	const char *why_not;

	read_survey(web, &survey);
	why_not = judge(&survey, clock_mono());
	(void)fprintf(out, "%s\n", why_not ? why_not : "ok");
	return !why_not;
}

static bool write_health(void *web, FILE *out) {
	return write_verdict(web, survey_why_not_healthy, out);
}

static bool write_readiness(void *web, FILE *out) {
	return write_verdict(web, survey_why_not_ready, out);
}

static bool write_membership(void *web, FILE *out) {
	return write_verdict(web, survey_why_not_working_member, out);
}

int web_start(struct web *web) {
	static const struct page pages[] = {
		{"/metrics", write_metrics},
		{"/healthz", write_health},
		{"/readyz", write_readiness},
		{"/memberz", write_membership},
		{0},
	};

	assert(web->survey.node > 0);
	return page_server_start(web->socket, pages, web, &web->server);
}

/* ---- Life ---------------------------------------------------------------------------------------------------------
 */

static int bind_socket(struct web *web, const char **ret_why) {
	struct addrinfo hints = {.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM}, *found;
	char host[ADDRESS_BYTES_MAX], buffer[ADDRESS_BYTES_MAX];
	const char *port = address_split(address_to_bind(web->config.address, buffer), host, sizeof host);
	int r;

	assert(port);
	r = getaddrinfo(strcmp(host, "*") ? host : NULL, port, &hints, &found);
	if (r != 0) {
		*ret_why = gai_strerror(r);
		return -EADDRNOTAVAIL;
	}
	r = socket_listen(found, false, PAGE_SERVER_CONNECTIONS_MAX);
	freeaddrinfo(found);
	if (r < 0) {
		*ret_why = strerror(-r);
		return r;
	}
	web->socket = r;
	return 0;
}

static raft_usec started_at(void) {
	struct process process;
	struct raft_clocks clocks;

	process_read(&process);
	clock_read(&clocks);
	return clock_wall() - (clocks.boot - process.started);
}

int web_open(const struct web_config *config, struct web **ret, const char **ret_why) {
	struct web *web = fatal_alloc(sizeof *web);
	int r;

	web->config = *config;
	web->socket = -1;
	pthread_mutex_init(&web->lock, NULL);
	r = bind_socket(web, ret_why);
	if (r < 0) {
		web_close(web);
		return r;
	}
	socket_name(web->socket, web->address, sizeof web->address);
	web->process_started = started_at();
	*ret = web;
	return 0;
}

const char *web_address(const struct web *web) {
	return web->address;
}

void web_publish(struct web *web, const struct survey *survey) {
	pthread_mutex_lock(&web->lock);
	web->survey = *survey;
	pthread_mutex_unlock(&web->lock);
}

struct web *web_close(struct web *web) {
	if (!web)
		return NULL;
	if (web->server)
		page_server_stop(web->server);
	else if (web->socket >= 0)
		(void)close(web->socket);
	pthread_mutex_destroy(&web->lock);
	free(web);
	return NULL;
}
