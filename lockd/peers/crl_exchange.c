/* SPDX-License-Identifier: Apache-2.0 */
#include "crl_exchange.h"

#include "api/limits.h"
#include "api/peer.pb-c.h"
#include "link.h"
#include "lockd/io/logging/fatal.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static_assert(TLS_UNION_SENT_BYTES_MAX + 1024 <= LIMIT_FRAME_BYTES_MAX, "an offer fits into a frame");

void crl_exchange_init(struct crl_exchange *exchange) {
	*exchange = (struct crl_exchange){0};
	pthread_mutex_init(&exchange->lock, NULL);
}

void crl_exchange_deinit(struct crl_exchange *exchange) {
	struct crl_delivery *delivery;

	while ((delivery = crl_exchange_take(exchange)))
		free(delivery);
	free(exchange->current.pem.bytes);
	free(exchange->next.pem.bytes);
	pthread_mutex_destroy(&exchange->lock);
}

void crl_exchange_offer(struct crl_exchange *exchange, const struct buffer *pem) {
	struct buffer copy = {0};

	if (pem && pem->n > 0)
		copy = (struct buffer){.bytes = memcpy(fatal_alloc(pem->n), pem->bytes, pem->n), .n = pem->n};
	pthread_mutex_lock(&exchange->lock);
	free(exchange->next.pem.bytes);
	exchange->next = (struct crl_offer){.version = exchange->next.version + 1, .enabled = pem != NULL, .pem = copy};
	pthread_mutex_unlock(&exchange->lock);
}

struct crl_delivery *crl_exchange_take(struct crl_exchange *exchange) {
	struct crl_delivery *delivery;

	pthread_mutex_lock(&exchange->lock);
	delivery = exchange->deliveries;
	if (delivery)
		exchange->deliveries = delivery->next;
	pthread_mutex_unlock(&exchange->lock);
	return delivery;
}

void crl_exchange_adopt_offer(struct crl_exchange *exchange) {
	pthread_mutex_lock(&exchange->lock);
	if (exchange->next.version != exchange->current.version) {
		free(exchange->current.pem.bytes);
		exchange->current = exchange->next;
		exchange->next.pem = (struct buffer){0};
	}
	pthread_mutex_unlock(&exchange->lock);
}

void crl_exchange_send(struct crl_exchange *exchange, struct link *link) {
	const struct crl_offer *offer = &exchange->current;
	Peer__Revocations message = PEER__REVOCATIONS__INIT;
	uint8_t *body;

	if (!offer->enabled || (link->crls.version == offer->version && !link->crls.reply_owed) ||
	    connection_cover(link->connection) != CONNECTION_TLS)
		return;
	if (connection_output_bytes(link->connection) + offer->pem.n > LIMIT_PEER_OUTPUT_BYTES_MAX)
		return; /* A later iteration tries again. */
	message.crls = (ProtobufCBinaryData){.len = offer->pem.n, .data = offer->pem.bytes};
	message.reply_wanted = link->crls.version != offer->version;
	body = fatal_alloc(peer__revocations__get_packed_size(&message) + 1);
	connection_send(link->connection, FRAME_PEER_REVOCATIONS, 0, body, peer__revocations__pack(&message, body));
	free(body);
	link->crls.version = offer->version;
	link->crls.reply_owed = false;
}

static void deliver(struct crl_exchange *exchange, uint32_t peer, ProtobufCBinaryData crls) {
	struct crl_delivery *delivery = fatal_alloc(sizeof *delivery + crls.len), **at = &exchange->deliveries;

	delivery->peer = peer;
	delivery->pem = (struct buffer){.bytes = memcpy(delivery->bytes, crls.data, crls.len), .n = crls.len};
	pthread_mutex_lock(&exchange->lock);
	while (*at && (*at)->peer != peer)
		at = &(*at)->next;
	delivery->next = *at ? (*at)->next : NULL;
	free(*at);
	*at = delivery;
	pthread_mutex_unlock(&exchange->lock);
	(void)kill(getpid(), CRL_EXCHANGE_SIGNAL); /* cannot fail */
}

void crl_exchange_receive(struct crl_exchange *exchange, struct link *link, const struct frame *frame) {
	Peer__Revocations *message;

	if (!exchange->current.enabled || connection_cover(link->connection) != CONNECTION_TLS)
		return;
	message = peer__revocations__unpack(NULL, frame->body_bytes, frame->body);
	if (!message) {
		link_violate(link, "the revocation message is malformed");
		return;
	}
	if (message->reply_wanted && link->peer->outbound)
		link->peer->outbound->crls.reply_owed = true;
	if (message->crls.len > 0)
		deliver(exchange, link->peer->node, message->crls);
	peer__revocations__free_unpacked(message, NULL);
}
