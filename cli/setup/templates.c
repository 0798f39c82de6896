/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/templates.h"

#include "cli/setup/inputs.h"

#include <string.h>

static bool is_ipv6(const char *host) {
	return strchr(host, ':') != NULL;
}

static void print_address(FILE *out, const char *before, const char *host, int port) {
	(void)fprintf(out, "%s%s%s%s:%d", before, is_ipv6(host) ? "[" : "", host, is_ipv6(host) ? "]" : "", port);
}

void template_addresses(FILE *out, const struct host_list *list, const char *scheme, int port) {
	const char *separator = "";

	for (size_t i = 0; i < list->n; i++) {
		if (!list->hosts[i].active)
			continue;
		(void)fputs(separator, out);
		print_address(out, scheme, list->hosts[i].name, port);
		separator = ",";
	}
}

static void print_variable(FILE *out, const char *name, const struct host_list *list, const char *scheme, int port) {
	(void)fprintf(out, "%s=", name);
	template_addresses(out, list, scheme, port);
	(void)fputc('\n', out);
}

void template_node(FILE *out, const struct host_list *list, const struct setup_host *host) {
	const char *any = is_ipv6(host->name) ? "[::]" : "0.0.0.0";

	(void)fprintf(out, "# Written by `lockctl setup`. See lockd.conf(5).\nnode = %u\n", host->id);
	for (const struct setup_host *peer = list->hosts; peer < list->hosts + list->n; peer++) {
		if (!peer->active)
			continue;
		(void)fprintf(out, "peer = %u", peer->id);
		print_address(out, " ", peer->name, PORT_PEER);
		print_address(out, " ", peer->name, PORT_CLIENT);
		(void)fputc('\n', out);
	}
	(void)fprintf(out,
		      "\n"
		      "# All interfaces, because /etc/hosts often maps a host's own name to a loopback address.\n"
		      "listen-peer = %s:%d\n"
		      "listen-client = %s:%d\n"
		      "# On the Unix socket, a local account would have the permissions of the user of that name.\n"
		      "listen-local = off\n"
		      "\n"
		      "# lockd.service provides the key. Without that unit, add `tls-key = node.key`.\n"
		      "tls = require\n"
		      "tls-ca = ca.crt\n"
		      "tls-crl = ca.crl\n"
		      "tls-cert = node.crt\n",
		      any, PORT_PEER, any, PORT_CLIENT);
	if (list->has_root_rule)
		(void)fputs("\n# A new cluster begins with this rule and one for user:admin.\n"
			    "first-rule = host:* see,lock,admin --recursive\n",
			    out);
	if (list->has_metrics)
		(void)fprintf(out, "\nlisten-metrics = %s:%d\n", any, PORT_NODE_METRICS);
}

/* systemd and the shell both join lines that end with a backslash. */
static void begin_options(FILE *out, const struct host_list *list, const char *gateway, const char *tls, int port) {
	const struct {
		const char *prefix, *option, *file;
	} files[] = {
		{"", "users", "users"},         {tls, "-cert", "gateway.crt"}, {tls, "-key", "gateway.key"},
		{"tls", "-ca", "ca.crt"},       {"tls", "-crl", "ca.crl"},     {"tls", "-cert", "gateway-client.crt"},
		{"tls", "-key", "gateway.key"},
	};

	(void)fprintf(out, "# Written by `lockctl setup`. See lockd-%s(1).\n", gateway);
	print_variable(out, "LOCKD_ENDPOINTS", list, "", PORT_CLIENT);
	(void)fputs("OPTIONS=\"", out);
	/* The manual of 0.8.0 has the operator insert the same text here. Such a file then no longer counts as edited. */
	if (list->has_company_ca && port == PORT_WEB)
		(void)fputs("--https-ca " GATEWAYS_DIRECTORY "/web/" COMPANY_CA_FILE " ", out);
	(void)fprintf(out, "--listen *:%d", port);
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		(void)fprintf(out, " \\\n  --%s%s " GATEWAYS_DIRECTORY "/%s/%s", files[i].prefix, files[i].option,
			      gateway, files[i].file);
	if (list->has_metrics)
		(void)fprintf(out, " \\\n  --listen-metrics *:%d",
			      port == PORT_WEB ? PORT_WEB_METRICS : PORT_REDIS_METRICS);
}

void template_web(FILE *out, const struct host_list *list, const struct hosts *names) {
	size_t n_gateways = 0;

	begin_options(out, list, "web", "https", PORT_WEB);
	for (size_t i = 0; i < names->n; i++)
		(void)fprintf(out, " \\\n  --host %s", names->names[i]);
	if (!list->serves_anonymous)
		(void)fputs(" \\\n  --no-anonymous", out);
	if (list->has_tunnels)
		(void)fputs(" \\\n  --tunnels", out);
	(void)fputs("\"\n", out);
	if (list->serves_anonymous)
		(void)fputs("LOCKD_WEB_ANONYMOUS=local\n", out);
	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++)
		n_gateways += host->active && host->has_gateway;
	/* The unit allows 30 s for the stop. */
	if (n_gateways > 1)
		(void)fputs("LOCKD_WEB_DRAIN=20s\n", out);
}

void template_redis(FILE *out, const struct host_list *list, const struct setup_host *host) {
	begin_options(out, list, "redis", "server", PORT_REDIS);
	/* A client verifies the certificate against the address in Sentinel's answer. */
	print_address(out, " \\\n  --announce ", host->name, PORT_REDIS);
	(void)fputs("\"\n", out);
}

static void print_targets(FILE *out, const struct host_list *list, bool gateways, int port) {
	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++) {
		if (!host->active || (gateways && !host->has_gateway))
			continue;
		print_address(out, "          - '", host->name, port);
		(void)fputs("'\n", out);
	}
}

void template_prometheus(FILE *out, const struct host_list *list) {
	(void)fputs("# Written by `lockctl setup`. Add these jobs to the configuration of Prometheus.\n"
		    "scrape_configs:\n"
		    "  - job_name: lockd\n"
		    "    static_configs:\n"
		    "      - targets:\n",
		    out);
	print_targets(out, list, false, PORT_NODE_METRICS);
	(void)fputs("  - job_name: lockd-gateway\n"
		    "    static_configs:\n"
		    "      - targets:\n",
		    out);
	print_targets(out, list, true, PORT_WEB_METRICS);
	print_targets(out, list, true, PORT_REDIS_METRICS);
}

void template_root_lockctl(FILE *out, const struct host_list *list) {
	(void)fputs("# Written by `lockctl setup`. Only root can read this identity.\nendpoints = ", out);
	template_addresses(out, list, "", PORT_CLIENT);
	(void)fputs(
		"\ntls-ca = host/ca.crt\ntls-crl = host/ca.crl\ntls-cert = host/host.crt\ntls-key = host/host.key\n",
		out);
}

void template_lockctl(FILE *out, const struct host_list *list) {
	(void)fputs("# Written by `lockctl setup`. See FILES in lockctl(1).\nendpoints = ", out);
	template_addresses(out, list, "", PORT_CLIENT);
	(void)fputs("\ntls-ca = ca.crt\ntls-crl = ca.crl\ntls-cert = user.crt\ntls-key = user.key\n", out);
}

void template_client_environment(FILE *out, const struct host_list *list, const char *token) {
	print_variable(out, "LOCKD_ENDPOINTS", list, "", PORT_CLIENT);
	if (!token)
		return;
	print_variable(out, "LOCKD_GATEWAYS", list, "https://", PORT_WEB);
	print_variable(out, "LOCKD_REDIS_SENTINELS", list, "", PORT_REDIS);
	(void)fprintf(out, "LOCKD_BEARER_TOKEN=%s\n", token);
}
