/* SPDX-License-Identifier: Apache-2.0 */
/* State shared by all requests. It outlives the last request. */
#ifndef GATEWAYS_HTTP_PROTOCOL_WEB_H
#define GATEWAYS_HTTP_PROTOCOL_WEB_H

#include "gateways/http/protocol/drain.h"
#include "gateways/http/protocol/user_auth.h"

#include <stdatomic.h>

struct web {
	const struct options *options;
	struct users *users;
	struct drain drain;
	char page_token[33];  /* lets a local client read as the anonymous user; empty: none */
	atomic_bool stopping; /* new requests are rejected, and event streams end */
};

#endif
