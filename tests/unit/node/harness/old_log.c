/* SPDX-License-Identifier: Apache-2.0 */
#include "old_log.h"

#include "api/checksum.h"

#include <stdlib.h>

static struct cluster_disk *disk_of(struct cluster_node *node, uint32_t group) {
	return group == CLUSTER_GROUP ? &node->disk : &node->further[group - 2];
}

static void fill_entry(struct node_entry *entry, uint32_t group, const Command__Batch *batch) {
	uint8_t *data = malloc(command__batch__get_packed_size(batch) + 1);

	assert_non_null(data);
	free((void *)entry->data);
	entry->type = batch->n_commands > 0 ? RAFT_ENTRY_COMMANDS : RAFT_ENTRY_NOOP;
	entry->data = data;
	entry->n = command__batch__pack(batch, data);
	entry->checksum = checksum_entry(group, entry->index, entry->term, entry->type, data, entry->n);
}

static void rewrite_entry(struct node_entry *entry, uint32_t group, uint32_t version) {
	Command__Batch *batch = command__batch__unpack(NULL, entry->n, entry->data);
	size_t kept = 0;

	assert_non_null(batch);
	for (size_t i = 0; i < batch->n_commands; i++) {
		Command__Command *command = batch->commands[i];

		if (command->body_case == COMMAND__COMMAND__BODY_VERSION)
			command->version->version = version;
		if (command->body_case == COMMAND__COMMAND__BODY_TICK ||
		    command->body_case == COMMAND__COMMAND__BODY_SYNC_RULES)
			command__command__free_unpacked(command, NULL);
		else
			batch->commands[kept++] = command;
	}
	batch->n_commands = kept;
	fill_entry(entry, group, batch);
	command__batch__free_unpacked(batch, NULL);
}

static void rewrite_disk(struct cluster_disk *disk, uint32_t group, uint32_t version) {
	assert_int_equal(disk->base, 0);
	while (disk->n_rows > 0)
		free(disk->rows[--disk->n_rows].bytes);
	free(disk->header);
	disk->header = NULL;
	disk->header_bytes = 0;
	for (size_t i = 0; i < disk->n_entries; i++)
		if (disk->entries[i].type == RAFT_ENTRY_COMMANDS)
			rewrite_entry(&disk->entries[i], group, version);
}

void old_log_rewrite(struct cluster *cluster, uint32_t version) {
	for (uint32_t id = 1; id <= cluster->n; id++) {
		cluster_stop(cluster, id);
		for (uint32_t group = 1; group <= CLUSTER_GROUPS_MAX; group++)
			rewrite_disk(disk_of(cluster_node(cluster, id), group), group, version);
	}
}

void old_log_append(struct cluster *cluster, uint32_t group, Command__Command *command) {
	Command__Batch batch = COMMAND__BATCH__INIT;

	batch.commands = &command;
	batch.n_commands = 1;
	for (uint32_t id = 1; id <= cluster->n; id++) {
		struct cluster_disk *disk = disk_of(cluster_node(cluster, id), group);
		size_t n = disk->n_entries++;

		disk->entries = realloc(disk->entries, (n + 1) * sizeof *disk->entries);
		assert_non_null(disk->entries);
		disk->entries[n] = (struct node_entry){.index = n + 1, .term = disk->entries[n - 1].term};
		fill_entry(&disk->entries[n], group, &batch);
	}
}
