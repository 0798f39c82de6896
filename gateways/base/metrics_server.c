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

#include <netdb.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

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

static bool write_metrics(void *users, FILE *out) {
	prometheus_begin(out, "lockd_gateway_build_info", "gauge", "Always 1; the labels identify the build.");
	(void)fprintf(out, "lockd_gateway_build_info{program=\"%s\",version=\"%s\"} 1\n", program.name,
		      gateway_version);
	cluster_contact_write_metrics(out);
	request_metrics_write(out);
	prometheus_write(out, "lockd_gateway_sign_ins_failed_total", "counter", "Refused tokens and certificates.",
			 (double)refusal_log_failed_sign_ins);
	limits_write_metrics(out);
	tls_status_write_metrics(out);
	users_write_metrics(users, out);
	prometheus_write(out, "lockd_config_reload_failed", "gauge", "1 while the changed user file is rejected.",
			 users_file_is_rejected());
	write_process(out);
	return true;
}

int metrics_server_start(const char *address, struct users *users, struct page_server **ret) {
	static const struct page pages[] = {{"/metrics", write_metrics}, {0}};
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
	r = page_server_start(fd, pages, users, ret);
	if (r < 0) {
		(void)close(fd);
		report("cannot serve metrics: %s", strerror(-r));
		return EXIT_OTHER;
	}
	gateway_log(LOG_LEVEL_INFO, "serving metrics at %s/metrics", url);
	return 0;
}
