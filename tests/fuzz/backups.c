/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes backup files, from parsing to the restored state. The checksums are corrected first, because they protect only
 * against accidental corruption, not against crafted input. */
#include "tests/fuzz/target.h"

#include "api/archive.h"
#include "api/bytes.h"
#include "api/record.pb-c.h"
#include "lockd/state/state.h"
#include "tests/fuzz/snapshot_helpers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { CHECKSUM_AT = ARCHIVE_LEAD_BYTES - 8 };

static void put_digest(uint8_t *out, const uint8_t *bytes, size_t n) {
	XXH128_canonical_t canonical;

	XXH128_canonicalFromHash(&canonical, XXH3_128bits(bytes, n));
	memcpy(out, canonical.digest, ARCHIVE_DIGEST_BYTES);
}

static void put_sums(uint8_t *bytes, size_t n) {
	uint64_t inside;

	if (n < ARCHIVE_LEAD_BYTES)
		return;
	bytes_put_u64(bytes + CHECKSUM_AT, XXH3_64bits(bytes, CHECKSUM_AT));
	inside = bytes_get_u32(bytes + 12) + bytes_get_u64(bytes + 24);
	if (inside <= n - ARCHIVE_LEAD_BYTES && n - ARCHIVE_LEAD_BYTES - inside >= ARCHIVE_DIGEST_BYTES)
		put_digest(bytes + ARCHIVE_LEAD_BYTES + inside, bytes + ARCHIVE_LEAD_BYTES, inside);
}

/* Reads the archive in pieces of `piece` bytes, and returns the result. */
static int read_in(struct archive *archive, const uint8_t *bytes, size_t n, size_t piece) {
	int r = 0;

	REQUIRE(archive_init(archive) == 0);
	for (size_t at = 0; at < n && r == 0; at += piece)
		r = archive_read(archive, bytes + at, piece < n - at ? piece : n - at);
	r = r == 0 ? archive_end(archive) : r;
	REQUIRE(r == 0 || (r == -EBADMSG && archive->fault));
	return r;
}

void target_run(const uint8_t *bytes, size_t n) {
	uint8_t *copy = malloc(n);
	struct archive whole, parts;
	size_t header;
	int r;

	if (n > 0)
		memcpy(copy, bytes, n);
	put_sums(copy, n);
	r = read_in(&whole, copy, n, n + 1);
	REQUIRE(read_in(&parts, copy, n, 7) == r);
	REQUIRE(r == 0 || strcmp(whole.fault, parts.fault) == 0);
	for (uint32_t i = 0; r == 0 && i < whole.n_sections; i++) {
		header = whole.sections[i].offset + ARCHIVE_LEAD_BYTES + whole.sections[i].lead.header_bytes;
		rows_take(copy + header, whole.sections[i].lead.bytes);
	}
	archive_deinit(&whole);
	archive_deinit(&parts);
	free(copy);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	Record__Header header = RECORD__HEADER__INIT;
	struct archive_lead lead = {.made_ms = 1};
	uint8_t bytes[16] = {1};
	size_t n;

	header.format = 1;
	header.incarnation = header.hash = (ProtobufCBinaryData){.len = sizeof bytes, .data = bytes};
	header.epoch = header.group = 1;
	header.index = header.term = 1;
	header.machine_version = STATE_MACHINE_VERSION_MAX;
	header.rows = UINT32_MAX; /* the longest encoding */
	if (room < TARGET_BYTES_MAX / 2)
		return 0;
	n = ARCHIVE_LEAD_BYTES + record__header__get_packed_size(&header);
	lead.bytes = rows_make(prng, out + n, room - n - ARCHIVE_DIGEST_BYTES, &lead.rows);
	header.rows = lead.rows;
	lead.header_bytes = (uint32_t)record__header__get_packed_size(&header);
	memmove(out + ARCHIVE_LEAD_BYTES + lead.header_bytes, out + n, lead.bytes);
	(void)record__header__pack(&header, out + ARCHIVE_LEAD_BYTES);
	archive_pack_lead(&lead, out);
	n = ARCHIVE_LEAD_BYTES + lead.header_bytes + lead.bytes + ARCHIVE_DIGEST_BYTES;
	put_sums(out, n);
	return n;
}
