/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies peer certificates, and applies changed TLS settings to existing peer connections. */
#ifndef LOCKD_PEERS_PEER_AUTH_H
#define LOCKD_PEERS_PEER_AUTH_H

#include "lockd/peers/link.h"

/* Authenticates an inbound HELLO. On failure, returns false and stores the reason in *ret_verdict. The certificate
 * of a known node must match its host in the membership or in the configuration file. That of any other node must
 * match the host that it advertises, and have a principal of the nodes. */
bool passport_is_good(const struct peers *peers, const struct link *link, const struct hello *hello,
		      struct hello_verdict *ret_verdict);

/* Closes connections that the TLS settings no longer allow, and upgrades outbound plaintext connections if
 * required. */
void passport_check_all(struct peers *peers);

/* Returns the number of peers with a plaintext connection in either direction. */
uint32_t passport_count_open(const struct peers *peers);

#endif
