/* SPDX-License-Identifier: Apache-2.0 */
/* The operator's files in the CA directory: `workloads`, the issuers' keys that it names, and the company's CA. */
#ifndef CLI_SETUP_INPUTS_H
#define CLI_SETUP_INPUTS_H

#include "cli/cert/authority.h"
#include "cli/setup/managed_file.h"
#include "common/text/patterns.h"

#define COMPANY_CA_FILE "company.crt"

enum { INPUT_WORKLOADS, INPUT_COMPANY_CA, INPUT_FIRST_KEYS };

struct inputs {
	struct input {
		const char *name;
		struct contents contents; /* without bytes if the file does not exist */
	} files[INPUT_FIRST_KEYS + ISSUER_LINES_MAX];
	size_t n;
	struct patterns patterns; /* owns the names of the key files */
};

/* Returns 0, or prints an error and returns an exit status. Call inputs_free() also after a failure. */
int inputs_read(const char *directory, struct inputs *ret);
void inputs_free(struct inputs *inputs);
/* The history gets each version, so that the hosts refuse a copy of the directory that would undo it. */
int inputs_record(struct authority *authority, const struct inputs *inputs);

/* Whether the name is that of the company's CA, or can be that of a key file. The gateways get copies of these. */
bool input_is_copied(const char *name);
/* Whether the file existed when it was last recorded. */
bool input_is_recorded(const struct history *history, const char *name);

#endif
