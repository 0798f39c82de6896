/* SPDX-License-Identifier: Apache-2.0 */
#include "restoration.h"

#include "lockd/offline/check/list_admins.h"
#include "lockd/offline/old_cluster.h"
#include "lockd/io/system/clock.h"
#include "lockd/state/locks/token_floor.h"
#include "lockd/state/state.h"
#include "lockd/store/reset.h"

#include "api/archive.h"
#include "api/bytes.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

struct restoration {
	const struct recovery_config *config;
	const char *backup;
	FILE *out;
	struct recovery_error *error;
	uint8_t *file;
	size_t bytes;
	struct archive archive;
	uint32_t epoch;
	raft_usec wall; /* of this run */
};

/* ---- The file -----------------------------------------------------------------------------------------------------
 */

static int fail_file(struct restoration *restoration, const char *what) {
	return recovery_fail(restoration->error, EX_NOINPUT, "cannot %s %s: %s", what, restoration->backup,
			     strerror(errno));
}

static int read_file(struct restoration *restoration) {
	/* A FIFO is refused, not waited for. */
	int fd = open(restoration->backup, O_RDONLY | O_CLOEXEC | O_NONBLOCK), r = 0;
	FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
	struct stat stat;

	if (fd < 0)
		return fail_file(restoration, "open");
	if (!file || fstat(fd, &stat) < 0) {
		r = fail_file(restoration, "read");
	} else if (!S_ISREG(stat.st_mode)) {
		r = recovery_fail(restoration->error, EX_NOINPUT, "%s is not a file", restoration->backup);
	} else if (!(restoration->file = malloc((size_t)stat.st_size + 1))) {
		r = recovery_fail(restoration->error, EX_OSERR, "not enough memory to read the backup");
	} else {
		/* The check finds a file that is shorter than it was. */
		restoration->bytes = fread(restoration->file, 1, (size_t)stat.st_size, file);
		r = ferror(file) ? fail_file(restoration, "read") : 0;
	}
	(void)(file ? fclose(file) : close(fd));
	return r;
}

static int check_file(struct restoration *restoration) {
	struct archive *archive = &restoration->archive;
	int r = archive_read(archive, restoration->file, restoration->bytes);

	if (r == 0)
		r = archive_end(archive);
	if (r == -ENOMEM)
		return recovery_fail(restoration->error, EX_OSERR, "not enough memory to verify the backup");
	if (r < 0)
		return recovery_fail(restoration->error, EX_DATAERR, "%s is not a usable backup: %s", restoration->backup,
				     archive->fault);
	return 0;
}

/* ---- Epoch and tokens ---------------------------------------------------------------------------------------------
 */

static int check_clock(struct restoration *restoration, uint32_t least, uint32_t now) {
	const struct archive_lead *lead = &restoration->archive.lead;

	if (restoration->wall + TOKEN_EPOCH_US < lead->made_ms * 1000)
		return recovery_fail(
			restoration->error, EX_USAGE,
			"the system clock is earlier than the creation time of %s, so new fencing tokens could be "
			"lower than old ones: correct the clock, or specify --epoch",
			restoration->backup);
	if (least > now + RESTORATION_AHEAD_MAX)
		return recovery_fail(
			restoration->error, EX_USAGE,
			"%s has epoch %u, which is ahead of the epoch derived from the system clock (%u). Restoring "
			"this backup twice could therefore issue the same fencing tokens twice: specify a higher "
			"--epoch for each restore",
			restoration->backup, restoration->archive.info.epoch, now);
	return 0;
}

/* Tokens of the new cluster must be larger than all that were ever given, those given after the backup included: hence
 * the time. */
static int choose_epoch(struct restoration *restoration) {
	uint32_t given = restoration->config->epoch, old = restoration->archive.info.epoch, now, least;

	restoration->wall = clock_wall();
	now = clock_epoch_at(restoration->wall);
	if (old >= STATE_EPOCH_MAX)
		return recovery_fail(restoration->error, EX_DATAERR, "cannot restore %s: its epoch %u is already the maximum",
				     restoration->backup, old);
	least = old + 1 > now ? old + 1 : now;
	if (given > 0 && given < least)
		return recovery_fail(restoration->error, EX_USAGE,
				     "--epoch %u: must be at least %u, so that fencing tokens keep increasing (%s has "
				     "epoch %u, and the epoch derived from the system clock is %u)",
				     given, least, restoration->backup, old, now);
	restoration->epoch = given > 0 ? given : least;
	return given > 0 ? 0 : check_clock(restoration, least, now);
}

/* ---- The node -----------------------------------------------------------------------------------------------------
 */

/* As if the store had held it: a checkpoint, and a log that ends there. */
static int feed_group(const struct restoration *restoration, const struct archive_section *section, struct node *node) {
	const struct archive_info *info = &section->info;
	const uint8_t *at = restoration->file + section->offset + ARCHIVE_LEAD_BYTES;
	struct node_hard hard = {.group = info->group, .term = info->term};
	int r = node_restore_hard(node, &hard);

	if (r == 0)
		r = node_restore_header(node, info->group, at, section->lead.header_bytes);
	at += section->lead.header_bytes;
	for (uint64_t i = 0; r == 0 && i < section->lead.rows; i++) {
		size_t n = bytes_get_u32(at);

		r = node_restore_row(node, info->group, 0, at + 4, n);
		at += 4 + n;
	}
	return r == 0 ? node_restore_base(node, info->group, info->index, info->term) : r;
}

static int feed_node(const struct restoration *restoration, struct node *node) {
	const struct archive *archive = &restoration->archive;
	struct node_uuid incarnation;
	int r;

	memcpy(incarnation.bytes, archive->info.incarnation, sizeof incarnation.bytes);
	r = node_restore_identity(node, &incarnation, archive->info.epoch);
	for (uint32_t i = 0; r == 0 && i < archive->n_sections; i++)
		r = feed_group(restoration, &archive->sections[i], node);
	return r;
}

static int recover_node(struct restoration *restoration, struct node *node, const struct node_save **ret,
			size_t *ret_n) {
	struct node_recovery change = {.epoch = restoration->epoch,
				       .peer_address = restoration->config->peer_address,
				       .client_address = restoration->config->client_address,
				       .end_sessions = true,
				       .drill = restoration->config->drill,
				       .token = clock_token_floor(restoration->epoch, restoration->wall)};
	int r = recovery_draw(&change.incarnation, restoration->error);

	if (r != 0)
		return r;
	r = feed_node(restoration, node);
	if (r == 0)
		r = node_recover(node, &change, ret, ret_n);
	if (r < 0)
		return recovery_fail(restoration->error, r == -EINVAL ? EX_USAGE : EX_DATAERR, "%s: %s",
				     restoration->backup, node_error(node));
	return 0;
}

/* ---- What there is, and what becomes of it ------------------------------------------------------------------------
 */

static void describe_backup(const struct restoration *restoration, const struct node *node) {
	const struct archive *archive = &restoration->archive;
	const struct archive_info *first = &archive->sections[0].info;
	unsigned long long sessions = 0, locks = 0;

	for (uint32_t group = 1; group <= archive->n_sections; group++) {
		struct state_counts counts = state_get_counts(node_state(node, group));

		sessions += counts.sessions;
		locks += counts.locks;
	}
	fprintf(restoration->out,
		"backup         %s\nlast entry     %llu\nterm           %llu\nepoch          %u\ncluster        ",
		restoration->backup, (unsigned long long)first->index, (unsigned long long)first->term, first->epoch);
	for (size_t i = 0; i < sizeof archive->info.incarnation; i++)
		fprintf(restoration->out, "%02x", archive->info.incarnation[i]);
	fprintf(restoration->out, "\nsessions       %llu\nlocks          %llu\n", sessions, locks);
	if (archive->n_sections > 1)
		fprintf(restoration->out, "groups         %u\n", archive->n_sections);
}

static void describe_plan(const struct restoration *restoration) {
	const struct recovery_config *config = restoration->config;

	fprintf(restoration->out,
		"\nNode %u becomes a new single-node cluster in %s, with epoch %u.\n"
		"Its peer address is %s and its client address is %s.\n"
		"All sessions end and all locks are released. New fencing tokens are larger than\n"
		"the old ones. Changes made after the backup are lost. Clients that may still\n"
		"hold a lock of the old cluster must be stopped, or fenced by their tokens.\n",
		config->node, config->data, restoration->epoch, config->peer_address, config->client_address);
}

/* Shows that node and state take the backup, before the folder is touched. */
static int rehearse(struct restoration *restoration) {
	const struct recovery_config *config = restoration->config;
	struct node_config node_config = {.node = config->node, .timing = config->timing};
	struct raft_clocks clocks = {0};
	struct old_cluster old = {0};
	struct node *node;
	int r = 0;

	if (node_new(&node_config, &node) < 0)
		return recovery_fail(restoration->error, EX_OSERR, "not enough memory to load the backup");
	if (feed_node(restoration, node) < 0 || node_start(node, &clocks) < 0)
		r = recovery_fail(restoration->error, EX_DATAERR, "%s is not a usable backup: %s", restoration->backup,
				  node_error(node));
	if (r == 0) {
		describe_backup(restoration, node);
		describe_plan(restoration);
		recovery_describe_succession(config, restoration->out);
		recovery_describe_waiting_period(node_find_restore_waiting_period(node), restoration->out);
		administrators_describe(node, restoration->out);
		old_cluster_ask(&old, config, node, NULL);
		old_cluster_describe(&old, restoration->out);
		r = old_cluster_check(&old, config, restoration->error);
	}
	node_free(node);
	return r;
}

/* ---- The folder ---------------------------------------------------------------------------------------------------
 */

static int check_folder(struct restoration *restoration) {
	struct store_error error;
	int r = store_check_to_restore(restoration->config->data, &error);

	if (r == -EEXIST)
		return recovery_fail(restoration->error, EX_CANTCREAT, "%s", error.text);
	return r < 0 ? recovery_fail_store(restoration->error, r, &error) : 0;
}

static int fill_store(struct restoration *restoration, struct store *store) {
	const struct node_save *saves;
	struct store_error error;
	struct node *node;
	size_t n;
	int r = recovery_load_node(restoration->config, store, &node, restoration->error);

	if (r != 0)
		return r;
	r = recover_node(restoration, node, &saves, &n);
	if (r == 0)
		r = recovery_write(restoration->config, store, saves, n, restoration->error);
	node_free(node);
	if (r != 0)
		return r;
	r = store_restored(store, &error);
	return r < 0 ? recovery_fail_store(restoration->error, r, &error) : 0;
}

/* The folder itself may be new. */
static int sync_parent(struct restoration *restoration) {
	char *copy = strdup(restoration->config->data);
	int fd = copy ? open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1, r = 0;

	if (fd < 0 || fsync(fd) < 0)
		r = recovery_fail(restoration->error, EX_IOERR, "cannot sync the parent directory of %s: %s",
				  restoration->config->data, strerror(errno));
	if (fd >= 0)
		close(fd);
	free(copy);
	return r;
}

static int write_folder(struct restoration *restoration) {
	struct store_error error;
	struct store *store;
	int r = store_open_to_restore(restoration->config->data, &store, &error);

	if (r < 0)
		return recovery_fail_store(restoration->error, r, &error);
	r = sync_parent(restoration);
	if (r == 0)
		r = fill_store(restoration, store);
	store_close(store, r == 0);
	return r;
}

static int run(struct restoration *restoration) {
	int r = recovery_check_addresses(restoration->config, restoration->error);

	if (r == 0)
		r = read_file(restoration);
	if (r == 0)
		r = check_file(restoration);
	if (r == 0)
		r = choose_epoch(restoration);
	if (r == 0)
		r = check_folder(restoration);
	if (r == 0)
		r = rehearse(restoration);
	if (r == 0 && !restoration->config->confirmed)
		r = recovery_fail(restoration->error, EX_USAGE, "nothing was changed: add --yes to proceed");
	return r == 0 ? write_folder(restoration) : r;
}

int restoration_run(const struct recovery_config *config, const char *backup, FILE *out,
		    struct recovery_error *ret_error) {
	struct restoration restoration = {.config = config, .backup = backup, .out = out, .error = ret_error};
	struct store_error unused;
	int r;

	/* If the restore fails and the node is started anyway, it must not bootstrap an empty cluster. */
	if (config->confirmed && !config->drill && store_check_to_restore(config->data, &unused) == 0)
		reset_make_join_only(config->data);
	if (archive_init(&restoration.archive) < 0)
		return recovery_fail(ret_error, EX_OSERR, "not enough memory to start the restore");
	r = run(&restoration);
	archive_deinit(&restoration.archive);
	free(restoration.file);
	if (r == 0)
		fprintf(out, "\nDone. Start lockd with this directory, then add nodes: lockctl cluster add ID\n");
	return r;
}
