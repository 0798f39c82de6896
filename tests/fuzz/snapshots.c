/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the frames of a snapshot from another node. The digests are computed from the received data, because they
 * protect only against accidental corruption, not against crafted input. */
#include "tests/fuzz/target.h"

#include "api/limits.h"
#include "api/peer.pb-c.h"
#include "lockd/peers/snapshot_receive.h"
#include "tests/fuzz/snapshot_helpers.h"

#include <errno.h>
#include <string.h>
#include <xxhash.h>

static const struct node_uuid incarnation = {.bytes = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}};

static struct snapshot_digest digest_of(const struct snapshot_receive *receive) {
	XXH3_state_t *state = XXH3_createState();
	XXH128_canonical_t canonical;
	struct snapshot_digest digest;

	(void)XXH3_128bits_reset(state);
	(void)XXH3_128bits_update(state, receive->header, receive->header_bytes);
	(void)XXH3_128bits_update(state, receive->bytes, receive->n);
	XXH128_canonicalFromHash(&canonical, XXH3_128bits_digest(state));
	(void)XXH3_freeState(state);
	memcpy(digest.bytes, canonical.digest, sizeof digest.bytes);
	return digest;
}

/* Delivers an END frame with the correct digest. */
static int end(struct snapshot_receive *receive, struct arena *arena) {
	Peer__SnapshotEnd message = PEER__SNAPSHOT_END__INIT;
	struct frame frame = {.type = FRAME_PEER_SNAPSHOT_END};
	uint8_t body[64];

	receive->digest = digest_of(receive);
	message.digest = (ProtobufCBinaryData){.len = sizeof receive->digest.bytes, .data = receive->digest.bytes};
	frame.body_bytes = peer__snapshot_end__pack(&message, body);
	frame.body = body;
	return snapshot_receive_frame(receive, &frame, arena);
}

/* Passes one frame to the receiver. After an error, the sender's connection and data are dropped. */
static int take(struct snapshot_receive **receive, const struct frame *frame, struct arena *arena) {
	if (!*receive || frame->type == FRAME_PEER_SNAPSHOT_HEADER)
		return snapshot_receive_begin(frame, &incarnation, arena, receive);
	return frame->type == FRAME_PEER_SNAPSHOT_END ? end(*receive, arena)
						      : snapshot_receive_frame(*receive, frame, arena);
}

void target_run(const uint8_t *bytes, size_t n) {
	struct snapshot_receive *receive = NULL;
	struct arena arena;
	struct frame frame;
	size_t taken;
	int r = 0;

	arena_init(&arena);
	while (r == 0 && frame_parse(FRAME_CLIENT, bytes, n, LIMIT_FRAME_BYTES_MAX, &frame, &taken) == 0) {
		r = take(&receive, &frame, &arena);
		REQUIRE(r == 0 || r == SNAPSHOT_COMPLETE || r == -EBADMSG || r == -EFBIG);
		bytes += taken;
		n -= taken;
	}
	if (r == SNAPSHOT_COMPLETE) {
		for (size_t i = 0; i < receive->n_rows; i++)
			REQUIRE(receive->rows[i].bytes + receive->rows[i].n <= receive->bytes + receive->n);
		rows_take(receive->bytes, receive->n);
	}
	snapshot_receive_free(receive);
	arena_deinit(&arena);
}

/* Uses client framing, because frames.c already covers the checksums of peer frames. */
static size_t seal(uint8_t *out, uint8_t type, const ProtobufCMessage *message) {
	size_t n = protobuf_c_message_pack(message, out + FRAME_HEADER_BYTES);

	frame_seal(FRAME_CLIENT, type, 0, n, out);
	return frame_bytes(FRAME_CLIENT, n);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	Peer__SnapshotHeader header = PEER__SNAPSHOT_HEADER__INIT;
	Peer__SnapshotChunk chunk = PEER__SNAPSHOT_CHUNK__INIT;
	Peer__SnapshotEnd message = PEER__SNAPSHOT_END__INIT;
	uint8_t run[TARGET_BYTES_MAX / 4], packed[] = {1 << 3, 1};
	size_t n, bytes = rows_make(prng, run, sizeof run, &header.rows), first = prng_range(prng, 0, bytes);

	if (room < TARGET_BYTES_MAX / 2)
		return 0;
	header.format = SNAPSHOT_FORMAT;
	header.group = header.from = 1;
	header.incarnation = (ProtobufCBinaryData){.len = LIMIT_UUID_BYTES, .data = (uint8_t *)incarnation.bytes};
	header.header = (ProtobufCBinaryData){.len = sizeof packed, .data = packed};
	header.digest = header.incarnation;
	header.bytes = bytes;
	n = seal(out, FRAME_PEER_SNAPSHOT_HEADER, &header.base);
	chunk.data = (ProtobufCBinaryData){.len = first, .data = run};
	n += seal(out + n, FRAME_PEER_SNAPSHOT_CHUNK, &chunk.base);
	chunk.offset = first;
	chunk.data = (ProtobufCBinaryData){.len = bytes - first, .data = run + first};
	n += seal(out + n, FRAME_PEER_SNAPSHOT_CHUNK, &chunk.base);
	return n + seal(out + n, FRAME_PEER_SNAPSHOT_END, &message.base);
}
