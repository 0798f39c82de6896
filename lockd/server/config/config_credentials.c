/* SPDX-License-Identifier: Apache-2.0 */
#include "config_credentials.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool config_take_credentials(struct config *config, const char *directory) {
	const struct {
		char *field;
		const char *name;
	} credentials[] = {{config->tls_ca, "lockd.ca.crt"},
			   {config->tls_cert, "lockd.node.crt"},
			   {config->tls_key, "lockd.node.key"},
			   {config->tls_crl, "lockd.ca.crl"}};
	char path[CONFIG_TEXT_BYTES_MAX];

	for (size_t i = 0; directory && i < sizeof credentials / sizeof *credentials; i++) {
		int n = snprintf(path, sizeof path, "%s/%s", directory, credentials[i].name);

		if (*credentials[i].field || n >= CONFIG_TEXT_BYTES_MAX)
			continue;
		if (access(path, F_OK) == 0)
			memcpy(credentials[i].field, path, (size_t)n + 1);
		else if (errno == EACCES)
			return false;
	}
	return true;
}
