/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts of `lockctl setup`, stored in the CA directory as lines of the form "host = ID NAME". A host whose node
 * certificate is revoked stays in the file, so that its ID is not given to another host. Functions return 0, or print
 * an error and return an exit status. */
#ifndef CLI_CERT_SETUP_HOST_LIST_H
#define CLI_CERT_SETUP_HOST_LIST_H

#include "cli/cert/authority.h"

enum { HOST_LIST_MAX = 256, ACTIVE_HOSTS_MAX = 9 /* the `peer` lines that lockd accepts */ };

struct setup_host {
	uint32_t id;
	char name[HOST_BYTES_MAX];
	bool active; /* it has a node certificate, or is about to get one */
};

struct host_list {
	struct setup_host hosts[HOST_LIST_MAX];
	size_t n;
};

/* Whether `lockctl setup hosts` has run for this CA directory. */
bool host_list_exists(const char *directory);
/* The list is empty if the file does not exist. */
int host_list_read(const struct authority *authority, struct host_list *ret);
int host_list_write(const struct authority *authority, const struct host_list *list);

/* Makes the host active, and gives it an ID if it has none. Changes no file. */
int host_list_add(const struct authority *authority, struct host_list *list, const char *name);

/* Gets the identity of the host's node or gateway. */
void setup_host_who(const struct setup_host *host, enum holder_kind kind, char ret[WHO_BYTES_MAX]);

#endif
