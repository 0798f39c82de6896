/* SPDX-License-Identifier: Apache-2.0 */
/* The host names and IP addresses that are used to connect to a node. The node's certificate must list all of them. */
#ifndef CLI_CERT_HOSTS_H
#define CLI_CERT_HOSTS_H

#include <stddef.h>
#include <stdint.h>

enum {
	HOST_BYTES_MAX = 128, /* including the terminating NUL */
	HOSTS_MAX = 32,
	NODES_MAX = 16, /* more than a cluster can have */
};

/* Distinct names, in the order in which they were added. */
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

/* Returns NULL, or an error message. Removes the brackets of "[fd00::1]", the zone of "fe80::1%eth0" and the final dot
 * of "n1.example.", which certificates do not contain. */
const char *hosts_add(struct hosts *hosts, const char *name, size_t n);

enum { HOSTS_TEXT_BYTES_MAX = HOSTS_MAX * HOST_BYTES_MAX };

/* Writes a list such as "n1.example,10.0.0.1". */
void hosts_join(const struct hosts *hosts, char ret[HOSTS_TEXT_BYTES_MAX]);

bool hosts_have(const struct hosts *hosts, const char *name);

/* Adds the names of `more`. Returns false if they are too many. */
bool hosts_add_all(struct hosts *hosts, const struct hosts *more);
void hosts_remove_all(struct hosts *hosts, const struct hosts *removed);
bool hosts_have_all(const struct hosts *hosts, const struct hosts *wanted);

/* Adds the comma-separated list of an option. Returns 0, or prints an error and returns an exit status. */
int hosts_add_list(struct hosts *hosts, const char *option, const char *list);

/* Reads the nodes from the `peer` lines of a lockd configuration file. Without such lines, the result is the file's own
 * node with its listen addresses. Returns 0, or prints an error and returns an exit status. */
int nodes_read(const char *path, struct nodes *ret);

#endif
