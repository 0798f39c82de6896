/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces src/driver/tls_plugin.c in the static lockctl, which contains the plug-in. */
#include "client-lib/src/driver/tls_plugin.h"

extern const struct lockd__plugin lockd_tls_plugin;

const struct lockd__plugin *lockd__plugin_load(char *why) {
	(void)why;
	return &lockd_tls_plugin;
}
