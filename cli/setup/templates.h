/* SPDX-License-Identifier: Apache-2.0 */
/* The text of the configuration files that `lockctl setup` writes. */
#ifndef CLI_SETUP_TEMPLATES_H
#define CLI_SETUP_TEMPLATES_H

#include "cli/setup/host_list.h"

/* The gateways' options name their files by absolute paths in this directory, whatever the installation prefix. */
#define GATEWAYS_DIRECTORY "/etc/lockd"

enum { PORT_CLIENT = 7600, PORT_PEER = 7601, PORT_WEB = 7680, PORT_REDIS = 7379 };
enum { PORT_NODE_METRICS = 7602, PORT_WEB_METRICS = 7681, PORT_REDIS_METRICS = 7380 };

/* Prints the addresses of the active hosts, separated by commas. `scheme` is "" or a text such as "https://". */
void template_addresses(FILE *out, const struct host_list *list, const char *scheme, int port);

/* lockd.conf */
void template_node(FILE *out, const struct host_list *list, const struct setup_host *host);
/* The environment files of the gateways' units. `names` are the hosts of the gateway's certificate. */
void template_web(FILE *out, const struct host_list *list, const struct hosts *names);
void template_redis(FILE *out, const struct host_list *list, const struct setup_host *host);

/* prometheus.yml */
void template_prometheus(FILE *out, const struct host_list *list);

/* /etc/lockd/lockctl.conf, for root on a host. */
void template_root_lockctl(FILE *out, const struct host_list *list);
/* lockctl.conf and client.env of a client directory. `token` is NULL if the user has no bearer token. */
void template_lockctl(FILE *out, const struct host_list *list);
void template_client_environment(FILE *out, const struct host_list *list, const char *token);

#endif
