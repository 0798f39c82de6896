/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/config_check.h"
#include "common/report.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/options.h"
#include "gateways/base/tls_files.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/users.h"

static int check_users(const struct options *options) {
	struct users *users;
	int r = users_open(options, &(struct user_hooks){0}, &users);

	if (r)
		return r;
	r = users_reload_trust(users) && !users_file_is_rejected() ? 0 : EXIT_USAGE;
	users_close(users);
	return r;
}

/* Every part is checked, so that one run reports as many errors as possible. */
int config_check(const struct options *options) {
	struct credentials *credentials = NULL;
	bool failed = listen_socket_check("listen", options->listen) != 0;

	failed |= listen_socket_check_plaintext(options) != 0;
	if (options->listen_metrics)
		failed |= listen_socket_check("listen-metrics", options->listen_metrics) != 0;
	failed |= credentials_load(options, NULL, &credentials) != 0;
	credentials_unref(credentials);
	failed |= check_users(options) != 0;
	if (failed || !tls_status_is_valid()) {
		report("the configuration is not valid; fix the problems above");
		return EXIT_USAGE;
	}
	(void)puts("the configuration is valid");
	return fflush(stdout) == 0 ? 0 : EXIT_OTHER;
}
