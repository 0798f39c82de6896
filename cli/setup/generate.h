/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the hosts' directories and the clients' settings from the rest of a CA directory:
 *
 *   hosts/HOST/node/     lockd.conf, and copies of the files in nodes/ID
 *   hosts/HOST/web/      options, users, copies of the files in gateways/HOST and of those in inputs.h, and
 *                        user-NAME.crt and user-NAME.key for each user that has a bearer token
 *   hosts/HOST/redis/    the same for lockd-redis
 *   hosts/HOST/host/     lockctl.conf for root, and copies of the files in root-access/HOST
 *   hosts/HOST/history   a copy of the history, by which a host recognizes the files of an older copy
 *   prometheus.yml       the scrape configuration, if the hosts serve metrics
 *   users/NAME/          lockctl.conf and client.env, beside the user's certificate
 *
 * They are copies and not links, so that a directory can be mounted in a container or stored as a secret. The files
 * of revoked holders are removed. */
#ifndef CLI_SETUP_GENERATE_H
#define CLI_SETUP_GENERATE_H

#include "cli/setup/host_list.h"

/* Returns 0, or prints an error and returns an exit status. Sets *ret_changed if a file of a host has changed. */
int setup_generate(struct authority *authority, bool *ret_changed);

/* Takes over the settings that were edited in another copy, unless they were also edited in this one. */
int setup_generate_adopt_edits(const struct authority *authority, const struct authority *other,
			       const struct host_list *list);

#endif
