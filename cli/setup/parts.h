/* SPDX-License-Identifier: Apache-2.0 */
/* The subdirectories of a host's directory (see generate.h), and the place of each of their files on this host.
 * Functions return 0, or print an error and return an exit status. */
#ifndef CLI_SETUP_PARTS_H
#define CLI_SETUP_PARTS_H

#include "cli/cert/history.h"
#include "cli/cert/pem_files.h"
#include "cli/setup/managed_file.h"
#include "cli/setup/templates.h"

#include <limits.h>

#define INSTALLED_RECORDS GATEWAYS_DIRECTORY "/.installed"
#define INSTALLED_HISTORY GATEWAYS_DIRECTORY "/setup-history"
#define CREDENTIALS "/etc/credstore"
#define NODE_KEY_CREDENTIAL "lockd.node.key"
#define NODE_DATA "/var/lib/lockd"
#define RESTORE_PROCEDURE "\"Restore onto new machines\" in share/doc/lockd/RECOVERY.md"

enum part_kind { PART_NODE, PART_WEB, PART_REDIS, PART_ROOT, N_PARTS };

struct part_file {
	char name[NAME_MAX + 1];
	char source[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	struct managed_file file; /* points to `path` */
	enum managed_state state; /* before the installation; settings without content count as absent */
	bool was_provided;        /* by an earlier installation, even if the file has been deleted */
};

struct part {
	enum part_kind kind;
	const char *name, *unit;
	const char *settings_name, *certificate_name;
	char settings[PATH_BYTES_MAX];  /* the place of the file `settings_name`; empty if the unit is unavailable */
	char directory[PATH_BYTES_MAX]; /* the place of the other files */

	char source[PATH_BYTES_MAX];
	gid_t group;
	struct part_file *files; /* none if the part is unavailable, absent or revoked */
	size_t n_files;
};

/* A host's directory that is about to be installed. */
struct delivery {
	const char *directory;
	struct part parts[N_PARTS];
	struct history history;
	X509 *certificate; /* of the node */
	STACK_OF(X509) * cas;
	STACK_OF(X509_CRL) * lists;
};

/* Finds the places on this host, and leaves the members from `source` on empty. */
int parts_locate(struct part ret[N_PARTS]);

/* Call delivery_free() also after a failure. */
int delivery_read(const char *directory, struct delivery *ret);
void delivery_free(struct delivery *delivery);

/* Returns NULL if the part has no such file. */
const struct part_file *part_find(const struct part *part, const char *name);
/* Whether the host keeps its own version of the file. */
bool part_file_is_kept(const struct part_file *file);

/* Whether `name` is user-NAME.crt or user-NAME.key. */
bool part_is_user_file(const char *name);
/* Whether the delivery has revoked the certificate `name` in `directory`, or the certificate of the key `name`, or has
 * taken that user off the gateways. A file that cannot be read is not withdrawn. */
bool delivery_withdraws(const struct delivery *delivery, const char *directory, const char *name);

#endif
