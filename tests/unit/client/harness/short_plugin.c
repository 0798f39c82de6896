/* SPDX-License-Identifier: Apache-2.0 */
/* A TLS plug-in that lacks the last function of the interface. */
#include "client-lib/src/driver/tls_plugin.h"

extern const struct lockd__plugin lockd_tls_plugin;

__attribute__((visibility("default"))) const struct lockd__plugin lockd_tls_plugin = {
	.size = sizeof(struct lockd__plugin) - sizeof(void (*)(void)),
};
