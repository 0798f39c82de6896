/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/asset.h"

#include <string.h>

/* Defined in asset_files.S. The last row has no path. */
extern const struct asset assets[];

const struct asset *asset_find(const char *path) {
	for (const struct asset *asset = assets; asset->path; asset++)
		if (!strcmp(path, asset->path))
			return asset;
	return NULL;
}
