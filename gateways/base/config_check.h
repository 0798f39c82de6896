/* SPDX-License-Identifier: Apache-2.0 */
/* --check-config: loads the files as a start does, but opens no port, so the gateway may be running. */
#ifndef GATEWAYS_BASE_CONFIG_CHECK_H
#define GATEWAYS_BASE_CONFIG_CHECK_H

struct options;

/* Returns the exit status. TLS files that would only cause a warning or an error in the log fail the check too, unless
 * they are still valid. */
int config_check(const struct options *options);

#endif
