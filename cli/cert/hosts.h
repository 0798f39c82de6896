/* SPDX-License-Identifier: Apache-2.0 */
/* The host names and IP addresses that are used to connect to a node. The node's certificate must list all of them. */
#ifndef CLI_CERT_HOSTS_H
#define CLI_CERT_HOSTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	HOST_BYTES_MAX = 128, /* with the zero at the end */
	HOSTS_MAX = 32,
	NODES_MAX = 16, /* more than a cluster has */
};

/* Each once, in order of their first mention. */
struct hosts {
	char names[HOSTS_MAX][HOST_BYTES_MAX];
	size_t n;
};

struct node {
	uint32_t id;
	struct hosts hosts;
};

struct nodes {
	struct node nodes[NODES_MAX];
	size_t n;
};

/* NULL, or what is wrong with it. "[fd00::1]", "fe80::1%eth0" and "n1.example." are taken as certificates write them. */
const char *hosts_add(struct hosts *hosts, const char *name, size_t n);

enum { HOSTS_TEXT_BYTES_MAX = HOSTS_MAX * HOST_BYTES_MAX };

/* "n1.example,10.0.0.1" */
void hosts_join(const struct hosts *hosts, char ret[HOSTS_TEXT_BYTES_MAX]);

bool hosts_have(const struct hosts *hosts, const char *name);

/* "HOST,HOST". 0, or an exit status after a message. */
int hosts_add_list(struct hosts *hosts, const char *list);

/* Those of the `peer` lines of a node's configuration file. Without any: the node that it is for, with the hosts on which it
 * listens. 0, or an exit status after a message. */
int nodes_read(const char *path, struct nodes *ret);

#endif
