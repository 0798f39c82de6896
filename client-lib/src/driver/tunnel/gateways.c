/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/tunnel/gateways.h"

#include "client-lib/src/client.h"

#include <stdlib.h>

static const char *read_variable(const char *lower_case, const char *upper_case) {
	const char *value = secure_getenv(lower_case);

	value = value && *value ? value : secure_getenv(upper_case);
	return value ? value : "";
}

enum lockd_status lockd__gateways_new(struct lockd_client *client, const char *token_file,
				      struct lockd__gateways **ret) {
	const char *proxy = read_variable("https_proxy", "HTTPS_PROXY"),
		   *direct = read_variable("no_proxy", "NO_PROXY");
	struct lockd__gateways *gateways;
	bool has_url = false;

	*ret = NULL;
	LOCKD__EACH_PATH (path, &client->transport)
		has_url |= path->kind == LOCKD__PATH_GATEWAY;
	if (!has_url)
		return LOCKD_OK;
	gateways = calloc(1, sizeof *gateways + client->transport.n_paths * sizeof *gateways->all);
	if (!gateways || !lockd__bearer_token_init(&gateways->token, token_file)) {
		lockd__gateways_free(gateways);
		return LOCKD_NO_MEMORY;
	}
	lockd__https_proxy_parse(proxy, &gateways->proxy);
	for (size_t i = 0; i < client->transport.n_paths; i++) {
		struct lockd__url *url = &gateways->all[i].url;

		if (!lockd__url_parse(client->transport.paths[i].address, url)) {
			lockd__gateways_free(gateways);
			return LOCKD_MISUSE;
		}
		url->uses_proxy = *proxy && !lockd__url_is_listed(url, direct);
	}
	*ret = gateways;
	return LOCKD_OK;
}

void lockd__gateways_free(struct lockd__gateways *gateways) {
	if (gateways)
		lockd__bearer_token_deinit(&gateways->token);
	free(gateways);
}
