/* SPDX-License-Identifier: Apache-2.0 */
/* Downloads the key set of an issuer: through OpenID discovery, or from the API server of the gateway's own pod. */
#ifndef GATEWAYS_HTTP_BASE_KEY_DOWNLOAD_H
#define GATEWAYS_HTTP_BASE_KEY_DOWNLOAD_H

#include "gateways/base/program.h"

/* See `download_keys` in struct program. */
struct json_t *key_download(const char *issuer_url, const atomic_bool *stopping, char fault[KEY_FAULT_BYTES]);

#endif
