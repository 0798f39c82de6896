/* SPDX-License-Identifier: Apache-2.0 */
#include "relations.h"

#include "lockd/store/failure.h"
#include "wal.h"

#include <errno.h>
#include <string.h>

#define RECOVERABLE "the node must not vote (if no quorum of other nodes has the data, run `lockd recover`)"

int relations_check_wal(const struct folder *folder, const struct superblock *superblock, bool *ret_missing,
			struct store_error *error) {
	uint64_t frames;
	int r = wal_scan(folder, "raft.db-wal", &frames, error);

	if (r == 0)
		r = folder_find(folder, FOLDER_INCOMPLETE, ret_missing, error);
	if (r != 0)
		return r;
	*ret_missing = *ret_missing || (frames == 0 && !superblock->clean && !folder_file_bytes(folder, "raft.db-wal"));
	if (*ret_missing)
		return failure(error, -EBADMSG,
			       "%s/raft.db-wal is missing after an unclean stop (sqlite3 removes it): the log may lack "
			       "entries, so " RECOVERABLE,
			       folder->path);
	return 0;
}

int relations_check_identity(const struct relations *relations, struct store_error *error) {
	const struct superblock *superblock = relations->superblock;
	const struct logdb_identity *log = &relations->log->identity;
	const char *path = relations->log->database.path;

	if (memcmp(&superblock->uuid, &log->uuid, sizeof log->uuid) != 0)
		return failure(error, -EBADMSG, "%s belongs to another data directory", path);
	if (log->boot_count != superblock->boot_count && log->boot_count != superblock->boot_count + 1)
		return failure(error, -EBADMSG,
			       "%s and %s are from different points in time: their boot counters are %llu and %llu",
			       superblock->path, path, (unsigned long long)superblock->boot_count,
			       (unsigned long long)log->boot_count);
	if (log->epoch > superblock->epoch ||
	    (node_uuid_is_set(&log->incarnation) && log->epoch == superblock->epoch &&
	     memcmp(&log->incarnation, &superblock->incarnation, sizeof log->incarnation) != 0))
		return failure(error, -EBADMSG, "%s is corrupt: its cluster ID differs from that in %s",
			       superblock->path, path);
	return 0;
}

/* The superblock is written first, so it may be ahead, and its vote may be cast where the log does not know of it yet.
 */
int relations_check_hard(const struct relations *relations, const struct logdb_group *log, struct store_error *error) {
	const struct superblock *superblock = relations->superblock;
	const struct superblock_group *hard = superblock_find_group(superblock, log->group);
	const char *path = relations->log->database.path;
	raft_term term = hard ? hard->term : 0;
	uint32_t vote = hard ? hard->vote : 0;

	if (log->term > term)
		return failure(error, -EBADMSG, "%s is corrupt: it records term %llu for group %u, but %s records "
						"term %llu",
			       superblock->path, (unsigned long long)term, log->group, path,
			       (unsigned long long)log->term);
	if (log->promise_ms > (hard ? hard->promise_ms : 0))
		return failure(error, -EBADMSG,
			       "%s is corrupt: it has lost the promise-ms value of group %u, which %s records as %u ms",
			       superblock->path, log->group, path, log->promise_ms);
	if (log->term == term && log->vote && log->vote != vote)
		return failure(error, -EBADMSG,
			       "%s is corrupt: in term %llu of group %u it records a vote for node %u, but %s "
			       "records a vote for node %u",
			       superblock->path, (unsigned long long)term, log->group, vote, path, log->vote);
	return 0;
}

int relations_check_mark(const struct relations *relations, const struct superblock_mark *mark,
			 struct store_error *error) {
	const struct logdb_group *log = logdb_find(relations->log, mark->group);
	raft_index last = log ? log->last.index : 0;

	if (last >= mark->index)
		return 0;
	return failure(error, -EBADMSG,
		       "the log of group %u in %s ends at %llu, but entries up to %llu were acknowledged: entries "
		       "were lost, so " RECOVERABLE,
		       mark->group, relations->log->database.path, (unsigned long long)last,
		       (unsigned long long)mark->index);
}

int relations_check_checkpoint(const struct relations *relations, const struct logdb_group *log,
			       struct store_error *error) {
	const struct statedb_group *state = statedb_find(relations->state, log->group);
	const char *log_path = relations->log->database.path, *state_path = relations->state->database.path;
	raft_index index = state ? state->index : 0;

	if (log->base.index > index)
		return failure(error, -EBADMSG,
			       "the log of group %u in %s begins after entry %llu, but the checkpoint in %s ends at "
			       "entry %llu: the entries in between are missing",
			       log->group, log_path, (unsigned long long)log->base.index, state_path,
			       (unsigned long long)index);
	if (log->last.index < index)
		return failure(
			error, -EBADMSG,
			"the log of group %u in %s ends at %llu, but the checkpoint in %s covers entries up to %llu: "
			"entries were lost, so " RECOVERABLE,
			log->group, log_path, (unsigned long long)log->last.index, state_path,
			(unsigned long long)index);
	return 0;
}

int relations_check_log(const struct relations *relations, const struct statedb_group *state,
			struct store_error *error) {
	if (logdb_find(relations->log, state->group))
		return 0;
	return failure(error, -EBADMSG, "%s has no log for group %u, although %s has a checkpoint for it",
		       relations->log->database.path, state->group, relations->state->database.path);
}

bool relations_are_half_recovered(const struct relations *relations) {
	const struct node_uuid *log = &relations->log->identity.incarnation;

	return node_uuid_is_set(log) && memcmp(log, &relations->superblock->incarnation, sizeof *log) != 0;
}
