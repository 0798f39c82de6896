/* SPDX-License-Identifier: Apache-2.0 */
/* Backups: asked for part by part over the connection on which they were begun, checked as they arrive, handed to the
 * caller as the bytes of a file (api/archive.h). The node forgets a backup with its connection, so what breaks off
 * begins again, with another node if need be.
 *
 * Several groups are cut one after the other. A slot that went from a later one to an earlier one meanwhile would be in
 * neither cut, so any move makes the backup begin again. The file is gathered in memory: the first piece must tell the
 * size of the whole, and a slow writer would give moves more time. */
#include "client-lib/src/client.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/rpc/page.h"

#include "api/archive.h"

#include <assert.h>
#include <errno.h>
#include <lockd/admin.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef __EXCEPTIONS
#error "compile this file with -fexceptions, or a C++ exception would leave the client unusable"
#endif

enum {
	/* A node reads a part from its disk, behind a checkpoint at worst. One that takes longer hangs. */
	PART_US = 30 * 1000 * 1000,
	/* Between a backup that broke off and the next. */
	AGAIN_US = 200 * 1000,
	AGAIN_PAUSES_MAX = 10,
	CHECK_BYTES = 256 << 10,
};

/* `groups` stands in what is padding to programs that were built against the first release. */
_Static_assert(sizeof(struct lockd_backup_info) == 120, "the caller allocates it");

struct backup {
	struct lockd_client *client;
	lockd_backup_fn *write;
	void *user;
	int64_t deadline_us;
	struct archive archive;
	uint64_t number, offset, total; /* of the file, what was handed on and all */
	uint32_t node;
	uint32_t group, groups; /* the one that is being copied, of so many */
	uint64_t changes;       /* of the map, before the first cut was asked for */
	uint8_t *gathered;      /* `total` bytes, where there are several groups */
	unsigned overtaken;     /* attempts during which the map changed */
	uint8_t digest[ARCHIVE_DIGEST_BYTES]; /* as the node announced it */
	bool broken;                          /* it broke off: the next may do better */
};

static void hexadecimal(const uint8_t *bytes, size_t n, char *ret) {
	for (size_t i = 0; i < n; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", bytes[i]);
}

static void fill_info(const struct archive *archive, struct lockd_backup_info *ret) {
	uint8_t digest[ARCHIVE_DIGEST_BYTES];

	archive_get_digest(archive, digest);
	*ret = (struct lockd_backup_info){
		.index = archive->sections[0].info.index,
		.bytes = archive->bytes,
		.made_ms = archive->lead.made_ms,
		.epoch = archive->info.epoch,
		.groups = (uint16_t)archive->n_sections,
	};
	for (uint32_t i = 0; i < archive->n_sections; i++) {
		const struct archive_section *section = &archive->sections[i];
		uint64_t revision = section->info.index << 16 | 0xffff;

		ret->rows += section->lead.rows;
		if (ret->revision < revision)
			ret->revision = revision;
		if (ret->machine_version < section->info.machine_version)
			ret->machine_version = section->info.machine_version;
	}
	hexadecimal(archive->info.incarnation, sizeof archive->info.incarnation, ret->incarnation);
	hexadecimal(digest, sizeof digest, ret->digest);
}

/* ---- Handing on ---------------------------------------------------------------------------------------------------
 */

static enum lockd_status damaged(struct backup *backup) {
	struct lockd_client *client = backup->client;

	(void)snprintf(client->error, sizeof client->error, "node %u sent a backup that cannot be used: %s",
		       backup->node, backup->archive.fault);
	return LOCKD_DAMAGED;
}

struct write_call {
	struct lockd_client *client;
	int cancel_state;
};

static void end_write(struct write_call *call) {
	lockd__driver_lock(call->client);
	lockd__driver_restore_cancellation(call->cancel_state);
}

/* The function may throw a C++ exception, so all callers free their resources in cleanup functions. */
static int call_write(struct backup *backup, const struct lockd_backup_part *part) {
	int state = lockd__driver_defer_cancellation();
	struct write_call call __attribute__((cleanup(end_write))) = {backup->client, state};

	lockd__driver_unlock(call.client);
	return backup->write(backup->user, part);
}

/* The caller's function may take its time, and may call the library. */
static enum lockd_status write_out(struct backup *backup, const void *bytes, size_t n) {
	struct lockd_backup_part part = {.offset = backup->offset, .total = backup->total, .bytes = bytes, .n = n};
	int r = call_write(backup, &part);

	if (backup->client->handle.closing)
		return LOCKD_CLOSED;
	backup->offset += n;
	return r == 0 ? LOCKD_OK : LOCKD_CANCELLED;
}

static enum lockd_status hand_on(struct backup *backup, const void *bytes, size_t n) {
	int r = archive_read(&backup->archive, bytes, n);

	if (r == -ENOMEM)
		return LOCKD_NO_MEMORY;
	if (r < 0)
		return damaged(backup);
	if (backup->groups == 1)
		return write_out(backup, bytes, n);
	assert(n <= backup->total - backup->offset);
	memcpy(backup->gathered + backup->offset, bytes, n);
	backup->offset += n;
	return LOCKD_OK;
}

/* So many bytes will follow. false: no memory. */
static bool make_room(struct backup *backup, uint64_t bytes) {
	uint8_t *larger;

	backup->total += bytes;
	if (backup->groups == 1)
		return true;
	larger = backup->total <= PTRDIFF_MAX ? realloc(backup->gathered, (size_t)backup->total) : NULL;
	if (larger)
		backup->gathered = larger;
	return larger != NULL;
}

static enum lockd_status write_gathered(struct backup *backup) {
	uint8_t seal[ARCHIVE_DIGEST_BYTES];
	enum lockd_status status;

	archive_get_digest(&backup->archive, seal);
	status = make_room(backup, sizeof seal) ? hand_on(backup, seal, sizeof seal) : LOCKD_NO_MEMORY;
	backup->offset = 0;
	while (status == LOCKD_OK && backup->offset < backup->total) {
		uint64_t left = backup->total - backup->offset;

		status = write_out(backup, backup->gathered + backup->offset,
				   left < LIMIT_BACKUP_PART_BYTES ? (size_t)left : LIMIT_BACKUP_PART_BYTES);
	}
	return status;
}

/* What the node says of its cut becomes the beginning of a section. */
static enum lockd_status hand_on_lead(struct backup *backup, const Client__BackupPart *part) {
	struct archive_lead lead = {.groups = backup->groups,
				    .header_bytes = (uint32_t)part->header.len,
				    .rows = part->rows,
				    .bytes = part->bytes,
				    .made_ms = lockd__clock_wall_ms()};
	uint8_t bytes[ARCHIVE_LEAD_BYTES];
	enum lockd_status status;

	memcpy(backup->digest, part->digest.data, sizeof backup->digest);
	backup->number = part->backup;
	if (!make_room(backup, ARCHIVE_LEAD_BYTES + part->header.len + part->bytes + ARCHIVE_DIGEST_BYTES))
		return LOCKD_NO_MEMORY;
	archive_pack_lead(&lead, bytes);
	status = hand_on(backup, bytes, sizeof bytes);
	return status == LOCKD_OK ? hand_on(backup, part->header.data, part->header.len) : status;
}

/* ---- Asking -------------------------------------------------------------------------------------------------------
 */

static enum lockd_status begin(struct backup *backup, uint32_t node, struct lockd__page *page) {
	struct lockd_client *client = backup->client;
	struct lockd__request *request = lockd__request_new(client, NULL, LOCKD__BACKUP, NULL, NULL);
	const Client__BackupPart *part;
	enum lockd_status status;

	*page = (struct lockd__page){0};
	if (!request)
		return LOCKD_NO_MEMORY;
	request->group = backup->group;
	if (node > 0 && !lockd__request_pin(client, request, node, backup->deadline_us)) {
		lockd__request_free(request);
		return client->handle.closing ? LOCKD_CLOSED : LOCKD_UNREACHABLE;
	}
	status = lockd__page_fetch(client, request, backup->deadline_us, page);
	if (status != LOCKD_OK)
		return status;
	/* Whoever has answered has said before how many groups there are, and which slots have left this one. */
	if (backup->group == LOCKD__GROUP_MEMBERS)
		backup->groups = (uint32_t)client->n_groups;
	if (backup->groups > 1 && client->map.changes != backup->changes) {
		backup->broken = true;
		backup->overtaken++;
		return LOCKD_DEADLINE;
	}
	part = page->reply->backup;
	backup->node = page->reply->node_id;
	if (part && part->backup > 0 && part->digest.len == sizeof backup->digest &&
	    part->bytes <= LIMIT_SNAPSHOT_BYTES_MAX)
		return hand_on_lead(backup, part);
	backup->archive.fault = "the backup header is missing or invalid";
	return damaged(backup);
}

/* One that has forgotten it, or does not answer, is no reason to give up. */
static enum lockd_status note_break(struct backup *backup, enum lockd_status status) {
	backup->broken = status == LOCKD_NOT_FOUND || status == LOCKD_UNREACHABLE || status == LOCKD_DEADLINE;
	return status;
}

static enum lockd_status fetch_part(struct backup *backup, uint64_t offset, struct lockd__page *page) {
	struct lockd_client *client = backup->client;
	int64_t until_us = lockd__clock_us() + PART_US;
	struct lockd__request *request;

	*page = (struct lockd__page){0};
	request = lockd__request_new(client, NULL, LOCKD__BACKUP, NULL, NULL);
	if (!request)
		return LOCKD_NO_MEMORY;
	request->group = backup->group;
	request->as.backup.number = backup->number;
	request->as.backup.offset = offset;
	request->pinned = lockd__node_find(&client->transport, backup->node);
	if (!request->pinned) {
		lockd__request_free(request);
		return note_break(backup, LOCKD_UNREACHABLE);
	}
	if (until_us > backup->deadline_us)
		until_us = backup->deadline_us;
	return note_break(backup, lockd__page_fetch(client, request, until_us, page));
}

static enum lockd_status run_parts(struct backup *backup) {
	uint64_t bytes = backup->archive.lead.bytes, at = 0;
	enum lockd_status status = LOCKD_OK;
	const Client__BackupPart *part;

	while (status == LOCKD_OK && at < bytes) {
		struct lockd__page page __attribute__((cleanup(lockd__page_deinit))) = {0};

		status = fetch_part(backup, at, &page);
		part = status == LOCKD_OK ? page.reply->backup : NULL;
		if (part && part->data.len > 0 && part->data.len <= bytes - at) {
			at += part->data.len;
			status = hand_on(backup, part->data.data, part->data.len);
		} else if (status == LOCKD_OK) {
			backup->archive.fault = "a chunk is missing or too long";
			status = damaged(backup);
		}
	}
	return status;
}

static enum lockd_status run_group(struct backup *backup, uint32_t node) {
	struct lockd__page page __attribute__((cleanup(lockd__page_deinit))) = {0};
	enum lockd_status status = begin(backup, node, &page);

	if (status == LOCKD_OK)
		status = run_parts(backup);
	return status == LOCKD_OK ? hand_on(backup, backup->digest, sizeof backup->digest) : status;
}

static enum lockd_status run_once(struct backup *backup, uint32_t node) {
	enum lockd_status status = LOCKD_OK;

	backup->broken = false;
	backup->offset = backup->total = 0;
	backup->groups = 1;
	backup->changes = backup->client->map.changes;
	if (archive_init(&backup->archive) < 0)
		return LOCKD_NO_MEMORY;
	for (backup->group = 1; status == LOCKD_OK && backup->group <= backup->groups; backup->group++)
		status = run_group(backup, node);
	if (status == LOCKD_OK && backup->groups > 1)
		status = write_gathered(backup);
	return status == LOCKD_OK && archive_end(&backup->archive) < 0 ? damaged(backup) : status;
}

/* Each attempt costs nodes a copy of their state, and a balance goes on for hundreds of moves. */
static int64_t next_attempt_us(const struct backup *backup) {
	unsigned pauses = backup->overtaken < AGAIN_PAUSES_MAX ? backup->overtaken : AGAIN_PAUSES_MAX;

	return lockd__clock_us() + (int64_t)AGAIN_US * (pauses > 0 ? pauses : 1);
}

static bool is_worth_another(const struct backup *backup) {
	return backup->broken && !backup->client->handle.closing && next_attempt_us(backup) < backup->deadline_us;
}

static void pause_before_another(struct backup *backup) {
	int64_t until_us = next_attempt_us(backup);

	while (!backup->client->handle.closing && lockd__clock_us() < until_us)
		lockd__driver_wait(backup->client, &backup->client->handle.left, until_us);
}

static void end_backup(struct backup *backup) {
	if (!backup->client)
		return;
	free(backup->gathered);
	archive_deinit(&backup->archive);
	lockd__client_leave_blocking(backup->client);
}

enum lockd_status lockd_backup(struct lockd_client *client, uint32_t node, lockd_backup_fn *write, void *user,
			       int timeout_ms, struct lockd_backup_info *ret) {
	struct backup backup __attribute__((cleanup(end_backup))) = {.write = write, .user = user};
	enum lockd_status status;

	if (!client || !write || !ret || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	backup.deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	backup.client = client;
	client->error[0] = '\0';
	while ((status = run_once(&backup, node)) != LOCKD_OK && is_worth_another(&backup)) {
		archive_deinit(&backup.archive);
		pause_before_another(&backup);
	}
	if (status == LOCKD_NOT_FOUND) /* of a backup, not of a lock: it broke off too often */
		status = LOCKD_DEADLINE;
	/* Once says nothing: a new handle learns the map during its first attempt. */
	if (status == LOCKD_DEADLINE && backup.overtaken > 1)
		(void)snprintf(client->error, sizeof client->error,
			       "slots moved during the backup; retry after the moves have finished");
	if (status == LOCKD_OK) {
		fill_info(&backup.archive, ret);
		ret->node = backup.node;
	}
	return status;
}

/* ---- Checking -----------------------------------------------------------------------------------------------------
 */

/* Feeds the file to the reader. 0, -EBADMSG, -ENOMEM, or another negative errno from the file. */
static int read_all(struct archive *archive, int fd) {
	uint8_t *buffer = malloc(CHECK_BYTES);
	int r = buffer ? 0 : -ENOMEM, state = lockd__driver_defer_cancellation();
	ssize_t n = 1;

	while (r == 0 && n != 0) {
		n = read(fd, buffer, CHECK_BYTES);
		if (n < 0 && errno != EINTR)
			r = -errno;
		else if (n > 0)
			r = archive_read(archive, buffer, (size_t)n);
	}
	lockd__driver_restore_cancellation(state);
	free(buffer);
	return r == 0 ? archive_end(archive) : r;
}

enum lockd_status lockd_backup_check(int fd, struct lockd_backup_info *ret, const char **ret_fault) {
	struct archive archive;
	int r;

	if (fd < 0 || !ret || !ret_fault)
		return LOCKD_MISUSE;
	if (archive_init(&archive) < 0)
		return LOCKD_NO_MEMORY;
	r = read_all(&archive, fd);
	if (r == 0)
		fill_info(&archive, ret);
	else if (r != -ENOMEM)
		*ret_fault = r == -EBADMSG ? archive.fault : "the file cannot be read";
	archive_deinit(&archive);
	if (r == -ENOMEM)
		return LOCKD_NO_MEMORY;
	return r == 0 ? LOCKD_OK : LOCKD_DAMAGED;
}
