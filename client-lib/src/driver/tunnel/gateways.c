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
	size_t n = 0;

	*ret = NULL;
	for (; client->endpoints[n].used; n++)
		client->uses_tunnels |= lockd__endpoint_is_url(client->endpoints[n].address);
	if (!client->uses_tunnels)
		return LOCKD_OK;
	gateways = calloc(1, sizeof *gateways + n * sizeof *gateways->all);
	if (!gateways || !lockd__bearer_token_init(&gateways->token, token_file)) {
		lockd__gateways_free(gateways);
		return LOCKD_NO_MEMORY;
	}
	lockd__https_proxy_parse(proxy, &gateways->proxy);
	for (; gateways->n < n; gateways->n++) {
		struct lockd__url *url = &gateways->all[gateways->n].url;

		if (!lockd__url_parse(client->endpoints[gateways->n].address, url)) {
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
