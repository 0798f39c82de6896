/* SPDX-License-Identifier: Apache-2.0 */
/* `lockctl setup install`: installs one host's directory (see generate.h) and activates the services. */
#ifndef CLI_CERT_SETUP_INSTALL_H
#define CLI_CERT_SETUP_INSTALL_H

#include "cli/args/arguments.h"

/* Returns the exit status. If the host's existing files or data conflict with the directory, it installs nothing. */
int setup_install(const struct arguments *arguments);

#endif
