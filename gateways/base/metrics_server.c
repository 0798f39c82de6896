/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/metrics_server.h"
#include "common/report.h"
#include "common/system/process.h"
#include "gateways/base/cluster_contact.h"
#include "gateways/base/limit.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/prometheus.h"
#include "gateways/base/refusal_log.h"
#include "gateways/base/request_metrics.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/users.h"

#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { CONNECTIONS_MAX = 64, CONNECTIONS_PER_ADDRESS_MAX = 16, IDLE_S = 5 };

static time_t started;

static void write_process(FILE *out) {
	struct process process;

	process_read(&process);
	prometheus_write(out, "process_cpu_seconds_total", "counter", "Processor time used, in user and kernel mode.",
			 (double)process.cpu / 1e6);
	prometheus_write(out, "process_resident_memory_bytes", "gauge", "Resident memory.",
			 (double)process.resident_bytes);
	prometheus_write(out, "process_open_fds", "gauge", "Open file descriptors.", (double)process.descriptors);
	prometheus_write(out, "process_max_fds", "gauge", "Maximum number of open file descriptors.",
			 (double)process.descriptors_max);
	prometheus_write(out, "process_start_time_seconds", "gauge",
			 "Start time of the process, in seconds since the Unix epoch.", (double)started);
}

static void write_metrics(FILE *out) {
	prometheus_begin(out, "lockd_gateway_build_info", "gauge", "Always 1; the labels identify the build.");
	(void)fprintf(out, "lockd_gateway_build_info{program=\"%s\",version=\"%s\"} 1\n", program.name,
		      gateway_version);
	cluster_contact_write_metrics(out);
	request_metrics_write(out);
	prometheus_write(out, "lockd_gateway_sign_ins_failed_total", "counter", "Refused tokens and certificates.",
			 (double)refusal_log_failed_sign_ins);
	limits_write_metrics(out);
	tls_status_write_metrics(out);
	prometheus_write(out, "lockd_config_reload_failed", "gauge", "1 while the changed user file is rejected.",
			 users_file_is_rejected());
	write_process(out);
}

/* Returns the HTTP status. */
static unsigned write_body(FILE *out, const char *path, const char *method) {
	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
		(void)fputs("method not allowed: use GET or HEAD\n", out);
		return MHD_HTTP_METHOD_NOT_ALLOWED;
	}
	if (strcmp(path, "/metrics") != 0) {
		(void)fputs("not found: use /metrics\n", out);
		return MHD_HTTP_NOT_FOUND;
	}
	write_metrics(out);
	return MHD_HTTP_OK;
}

/* Responds after the headers, so libmicrohttpd reads no body and closes the connection. */
static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *path, const char *method,
				  const char *version, const char *piece, size_t *n_piece, void **state) {
	struct MHD_Response *response;
	enum MHD_Result result;
	unsigned status;
	char *body = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&body, &n);

	(void)arg, (void)version, (void)piece, (void)n_piece, (void)state;
	if (!out)
		return MHD_NO;
	status = write_body(out, path, method);
	response = fclose(out) == 0 ? MHD_create_response_from_buffer(n, body, MHD_RESPMEM_MUST_COPY) : NULL;
	free(body);
	if (!response)
		return MHD_NO;
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
				      "text/plain; version=0.0.4; charset=utf-8");
	if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
	result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

int metrics_server_start(const char *address, struct MHD_Daemon **ret) {
	char url[NI_MAXHOST + 24];
	int fd, r;

	*ret = NULL;
	if (!address)
		return 0;
	r = listen_socket_open("listen-metrics", address, &fd);
	if (r)
		return r;
	started = time(NULL);
	listen_socket_url(fd, "http", url, sizeof url);
	*ret = MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL, on_request, NULL,
				MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
				MHD_OPTION_PER_IP_CONNECTION_LIMIT, (unsigned)CONNECTIONS_PER_ADDRESS_MAX,
				MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S, MHD_OPTION_END);
	if (!*ret) {
		(void)close(fd);
		report("cannot serve metrics: out of memory or threads");
		return EXIT_OTHER;
	}
	gateway_log(LOG_LEVEL_INFO, "serving metrics at %s/metrics", url);
	return 0;
}

void metrics_server_stop(struct MHD_Daemon *daemon) {
	if (daemon)
		MHD_stop_daemon(daemon);
}
