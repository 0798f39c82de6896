/* SPDX-License-Identifier: Apache-2.0 */
/* Static files embedded at build time: the web page and the OpenAPI document. */
#ifndef GATEWAYS_HTTP_BASE_ASSET_H
#define GATEWAYS_HTTP_BASE_ASSET_H

struct asset {
	const char *path, *type;
	const char *begin, *end;
};

/* Returns NULL if no file has this path. */
const struct asset *asset_find(const char *path);

#endif
