/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts of `lockctl setup`, stored in the CA directory as lines of the form "host = ID NAME". A host whose node
 * certificate is revoked stays in the file, so that its ID is not given to another host. Functions return 0, or print
 * an error and return an exit status. */
#ifndef CLI_SETUP_HOST_LIST_H
#define CLI_SETUP_HOST_LIST_H

#include "api/limits.h"
#include "cli/cert/holder.h"

/* Properties in the history, with the values "on" and "off". */
#define FEATURE_FIRST_RULES "first-rules" /* the directory was created for a new cluster */
#define FEATURE_METRICS "metrics"
#define FEATURE_NO_ANONYMOUS "no-anonymous"
#define FEATURE_ROOT_ACCESS "root-access"
#define FEATURE_TUNNELS "tunnels"

enum { HOST_LIST_MAX = 256, ACTIVE_HOSTS_MAX = LIMIT_NODES_MAX /* the `peer` lines that lockd accepts */ };

struct setup_host {
	uint32_t id;
	char name[HOST_BYTES_MAX];
	bool active; /* it has a node certificate, or is about to get one */
	bool has_gateway;
};

struct host_list {
	struct setup_host hosts[HOST_LIST_MAX];
	size_t n;
	bool has_metrics;
	bool has_root_rule;    /* the nodes bootstrap the cluster with a rule for root on the hosts */
	bool serves_anonymous; /* lockd-web serves local clients without credentials */
	bool has_tunnels;
	bool has_company_ca;
};

/* Whether `lockctl setup hosts` has run for this CA directory. */
bool host_list_exists(const char *directory);
/* The list is empty if the file does not exist. */
int host_list_read(const struct authority *authority, struct host_list *ret);
int host_list_write(const struct authority *authority, const struct host_list *list);

/* Makes the host active. If `id` is 0, the host keeps its ID or gets a free one. Changes no file. */
int host_list_add(const struct authority *authority, struct host_list *list, const char *name, uint32_t id);
/* Adds the hosts of another copy, after merge_authority(). Changes no file. */
int host_list_merge(const struct authority *authority, struct host_list *list, const struct host_list *other);
/* Fails if `who` is a revoked node that cannot return, because its ID or its host is in use, or the cluster is full. */
int host_list_check_return(const struct authority *authority, const struct host_list *list, const char *who);

/* Returns the host that has this node, gateway or root identity, or NULL. */
const struct setup_host *host_list_find_holder(const struct host_list *list, const char *who);
/* Gets the identity of the host's node, gateway or root. */
void setup_host_who(const struct setup_host *host, enum holder_kind kind, char ret[WHO_BYTES_MAX]);

#endif
