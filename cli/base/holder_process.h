/* SPDX-License-Identifier: Apache-2.0 */
/* How text output names the process of a holder or waiter. A lease by name has no process, and is reported as pid 0. */
#ifndef CLI_BASE_HOLDER_PROCESS_H
#define CLI_BASE_HOLDER_PROCESS_H

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct holder_process {
	char text[sizeof "pid 4294967295"];
};

/* Returns "pid 4242" or "lease". */
static inline struct holder_process holder_process(uint32_t pid) {
	struct holder_process process = {"lease"};

	if (pid > 0)
		(void)snprintf(process.text, sizeof process.text, "pid %" PRIu32, pid);
	return process;
}

/* Returns the label to print after the process. The default label of lockctl lease would repeat the word. */
static inline const char *holder_label(uint32_t pid, const char *label) {
	return pid == 0 && strcmp(label, "lease") == 0 ? "" : label;
}

#endif
