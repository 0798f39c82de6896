/* SPDX-License-Identifier: Apache-2.0 */
/* liblockd-tls: the module tls/ behind the interface of client-lib/src/driver/tls_plugin.h. */
#include "tls/tls.h"
#include "client-lib/src/driver/tls_plugin.h"

#include <stdlib.h>

static_assert((int)LOCKD__PLUGIN_WHY_BYTES_MAX >= (int)TLS_REASON_BYTES_MAX, "a reason fits");

static const char renewed[] = TLS_REASON_RENEWED;

static void free_buffer(struct lockd__plugin_buffer *buffer) {
	free(buffer->bytes);
	*buffer = (struct lockd__plugin_buffer){0};
}

static void *new_identity_with_crl(const char *ca, const char *certificate, const char *key, const char *crl,
				   char *why) {
	struct tls_files files = {.ca = ca, .certificate = certificate, .key = key, .crl = crl};
	struct tls_identity *identity;

	return tls_identity_new(TLS_USER, &files, why, &identity) == 0 ? identity : NULL;
}

static void *new_identity(const char *ca, const char *certificate, const char *key, char *why) {
	return new_identity_with_crl(ca, certificate, key, NULL, why);
}

static void *new_https_identity(const char *ca, const char *crl, char *why) {
	struct tls_identity *identity;

	return tls_identity_new(TLS_HTTPS_CLIENT, &(struct tls_files){.ca = ca, .crl = crl}, why, &identity) == 0
		       ? identity
		       : NULL;
}

static int receive(void *tls, const void *bytes, size_t n, struct lockd__plugin_buffer *plain) {
	struct buffer buffer = {.bytes = plain->bytes, .n = plain->n, .max = plain->max};
	int r = tls_receive(tls, bytes, n, &buffer);

	*plain = (struct lockd__plugin_buffer){.bytes = buffer.bytes, .n = buffer.n, .max = buffer.max};
	return r;
}

static int send_plain(void *tls, const void *plain, size_t n, struct lockd__plugin_buffer *out) {
	struct buffer buffer = {.bytes = out->bytes, .n = out->n, .max = out->max};
	int r = tls_send(tls, plain, n, &buffer);

	*out = (struct lockd__plugin_buffer){.bytes = buffer.bytes, .n = buffer.n, .max = buffer.max};
	return r;
}

/* The library has one kind for both rejections. */
static enum tls_failure get_failure(const void *tls) {
	return tls_get_failure(tls) == TLS_FAILURE_CA_REJECTED ? TLS_FAILURE_REJECTED : tls_get_failure(tls);
}

/* The library reconnects after either reason. A node warns about a certificate for as long as a connection uses it. */
static const char *find_distrust(const void *tls, const void *identity) {
	const char *distrust = tls_find_distrust(tls, identity);

	return !distrust && tls_is_renewed(tls, identity) ? renewed : distrust;
}

extern const struct lockd__plugin lockd_tls_plugin;

__attribute__((visibility("default"))) const struct lockd__plugin lockd_tls_plugin = {
	.size = sizeof(struct lockd__plugin),
	.free_buffer = free_buffer,
	.new_identity = new_identity,
	.free_identity = tls_identity_free,
	.dial = tls_dial,
	.free = tls_free,
	.receive = receive,
	.send = send_plain,
	.owed_bytes = tls_owed_bytes,
	.is_ready = tls_is_ready,
	.reason = tls_reason,
	.new_identity_with_crl = new_identity_with_crl,
	.find_distrust = find_distrust,
	.get_failure = get_failure,
	.new_https_identity = new_https_identity,
	.renewed = renewed,
	.end_thread = tls_end_thread,
};
