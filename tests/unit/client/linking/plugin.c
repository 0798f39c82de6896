/* SPDX-License-Identifier: Apache-2.0 */
/* A plug-in that contains the static library, for test_unload.c. */
#include <lockd/lockd.h>

void plugin_stop(struct lockd_client *client);

[[gnu::visibility("default")]] void plugin_stop(struct lockd_client *client) {
	lockd_close(client);
}
