/* SPDX-License-Identifier: Apache-2.0 */
#include "recovery.h"

#include "lockd/offline/check/examination.h"
#include "lockd/offline/check/list_admins.h"
#include "lockd/offline/dry_run/twin.h"
#include "lockd/offline/old_cluster.h"
#include "common/net/address.h"
#include "lockd/io/system/clock.h"
#include "lockd/state/state.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sysexits.h>
#include <unistd.h>

struct recovery {
	const struct recovery_config *config;
	FILE *out;
	struct recovery_error *error;
	struct store *store;
	uint32_t spent; /* epoch of a recovery that was interrupted; 0: none was */
	uint32_t epoch; /* the present one */
	struct old_cluster old;
};

int recovery_fail(struct recovery_error *error, int status, const char *format, ...) {
	va_list args;

	va_start(args, format);
	vsnprintf(error->text, sizeof error->text, format, args);
	va_end(args);
	return status;
}

/* What is damaged stays damaged; anything else may be better the next time. */
int recovery_fail_store(struct recovery_error *ret_error, int r, const struct store_error *error) {
	return recovery_fail(ret_error, r == -EBADMSG || r == -ENOTSUP || r == -ESTALE ? EX_DATAERR : EX_IOERR, "%s",
			     error->text);
}

int recovery_check_addresses(const struct recovery_config *config, struct recovery_error *ret_error) {
	if (address_is_dialable(config->peer_address) && address_is_dialable(config->client_address))
		return 0;
	return recovery_fail(ret_error, EX_USAGE,
			     "other hosts cannot connect to one or both of %s and %s: specify reachable addresses with "
			     "--listen-peer and --listen-client, or with --peer",
			     config->peer_address, config->client_address);
}

/* store_open() would create the folder. */
static int check_folder(struct recovery *recovery) {
	const char *data = recovery->config->data;
	char path[512];

	snprintf(path, sizeof path, "%s/superblock", data);
	if (access(path, F_OK) == 0)
		return 0;
	if (errno != ENOENT && errno != ENOTDIR)
		return recovery_fail(recovery->error, EX_IOERR, "cannot read %s: %s", path, strerror(errno));
	return recovery_fail(recovery->error, EX_DATAERR,
			     "%s is not a data directory: there is nothing to recover", data);
}

int recovery_load_node(const struct recovery_config *config, struct store *store, struct node **ret,
		       struct recovery_error *ret_error) {
	struct node_address address = {
		.node = config->node, .peer_address = config->peer_address, .client_address = config->client_address};
	struct node_config node_config = {
		.node = config->node, .timing = config->timing, .addresses = &address, .n_addresses = 1};
	struct store_error error;
	struct node *node;
	int r;

	store_get_uuid(store, &node_config.store);
	if (node_new(&node_config, &node) < 0)
		return recovery_fail(ret_error, EX_OSERR, "not enough memory to load the data directory");
	r = store_load(store, node, &error);
	if (r < 0) {
		node_free(node);
		return recovery_fail_store(ret_error, r, &error);
	}
	*ret = node;
	return 0;
}

/* ---- What there is ------------------------------------------------------------------------------------------------
 */

static int check_member(struct recovery *recovery, const struct node *node) {
	const struct recovery_config *config = recovery->config;
	struct node_member member;
	struct node_uuid store;

	store_get_uuid(recovery->store, &store);
	for (size_t i = 0; node_get_member(node, i, &member); i++) {
		if (memcmp(member.store.bytes, store.bytes, sizeof store.bytes) != 0)
			continue;
		if (member.node == config->node)
			return 0;
		return recovery_fail(recovery->error, EX_USAGE,
				     "data directory %s belongs to node %u, not to node %u: use --node %u", config->data,
				     member.node, config->node, member.node);
	}
	return recovery_fail(
		recovery->error, EX_DATAERR,
		"data directory %s does not belong to any current member of its cluster: the directory was copied, or "
		"the node was removed, or it has not yet received the log entry that adds it; recover from another node",
		config->data);
}

static void describe_members(const struct recovery *recovery, const struct node *node) {
	struct node_member member;

	fprintf(recovery->out, "members\n");
	for (size_t i = 0; node_get_member(node, i, &member); i++)
		fprintf(recovery->out, "  node %-5u %s, %s%s\n", member.node, member_role_name(&member),
			member.peer_address ? member.peer_address : "address not known",
			member.node == recovery->config->node ? ", this node" : "");
}

/* Where it has no copy, holders may still run, and nothing would keep their locks from others until they have stopped. */
static void describe_groups(const struct recovery *recovery, const struct node *node) {
	struct node_part part;
	bool gaps = false;

	for (uint32_t group = NODE_GROUP_MEMBERS + 1; node_get_part(node, group, &part); group++) {
		fprintf(recovery->out, "group %-8u last entry %llu, term %llu%s\n", group,
			(unsigned long long)part.raft.last, (unsigned long long)part.raft.term,
			part.absent ? ": NO COPY" : "");
		gaps = gaps || part.absent;
	}
	if (gaps)
		fprintf(recovery->out,
			"  This node is not a voter of the groups marked NO COPY. Their recent grants and\n"
			"  cooldowns are lost. Stop all other nodes before you start this one.\n");
}

/* After a power failure, the record of the acknowledged entries is only a lower bound. */
static void describe_missing_entries(const struct recovery *recovery) {
	uint64_t missing;

	if (!store_is_incomplete(recovery->store, &missing))
		return;
	fprintf(recovery->out, "WARNING: The log has lost its WAL, or was copied while the node ran.\n");
	if (missing > 0)
		fprintf(recovery->out, "It lacks at least %llu of the entries that the node has acknowledged.\n",
			(unsigned long long)missing);
	else
		fprintf(recovery->out, "No entry is known to be missing, but the latest ones may be.\n");
}

static int start_node(struct recovery *recovery, struct node *node) {
	struct raft_clocks clocks = {0};

	if (node_start(node, &clocks) < 0)
		return recovery_fail(recovery->error, EX_DATAERR, "data directory %s: %s", recovery->config->data,
				     node_error(node));
	if (node_is_blank(node))
		return recovery_fail(recovery->error, EX_DATAERR,
				     "data directory %s belongs to no cluster: there is nothing to recover",
				     recovery->config->data);
	return check_member(recovery, node);
}

static int inspect(struct recovery *recovery) {
	struct node_uuid incarnation, store;
	struct raft_status status;
	struct node *node;
	int r = recovery_load_node(recovery->config, recovery->store, &node, recovery->error);

	if (r != 0)
		return r;
	r = start_node(recovery, node);
	store_get_uuid(recovery->store, &store);
	if (r == 0 && recovery->old.n == 0)
		old_cluster_ask(&recovery->old, recovery->config, node, &store);
	if (r == 0) {
		raft_get_status(node_raft(node, NODE_GROUP_MEMBERS), &status);
		node_get_identity(node, &incarnation, &recovery->epoch);
		fprintf(recovery->out,
			"data directory %s\n"
			"last entry     %llu\n"
			"term           %llu\n"
			"epoch          %u\n",
			recovery->config->data, (unsigned long long)status.last, (unsigned long long)status.term,
			recovery->epoch);
		describe_members(recovery, node);
		describe_groups(recovery, node);
		describe_missing_entries(recovery);
	}
	node_free(node);
	return r;
}

/* ---- What becomes of it -------------------------------------------------------------------------------------------
 */

/* Tokens of the recovered cluster must be larger than all that were ever given: those of entries that are lost too, and
 * those of a cluster that was restored elsewhere. Hence the day counts as well. */
static uint32_t choose_epoch(const struct recovery *recovery, raft_usec wall) {
	uint32_t least = MAX(recovery->epoch, recovery->spent) + 1;

	return recovery->config->epoch > 0 ? recovery->config->epoch : MAX(least, clock_epoch_at(wall));
}

int recovery_write(const struct recovery_config *config, struct store *store, const struct node_save *saves, size_t n,
		   struct recovery_error *ret_error) {
	struct store_error error;
	int r = store_write(store, saves, n, &error);

	if (r == STORE_FULL)
		return recovery_fail(ret_error, EX_IOERR, "the disk of %s is full: free some space and run this "
							  "command again",
				     config->data);
	return r < 0 ? recovery_fail_store(ret_error, r, &error) : 0;
}

int recovery_draw(struct node_uuid *ret_incarnation, struct recovery_error *ret_error) {
	if (getrandom(ret_incarnation->bytes, sizeof ret_incarnation->bytes, 0) == sizeof ret_incarnation->bytes)
		return 0;
	return recovery_fail(ret_error, EX_OSERR, "cannot obtain random numbers");
}

void recovery_describe_succession(const struct recovery_config *config, FILE *out) {
	if (config->drill) {
		fprintf(out, "This is a drill: the new cluster never stops the old one. Both grant the same\n"
			     "locks, so give its address to no program that uses the old one.\n"
			     "Start lockd with the same address options as this command.\n");
		return;
	}
	fprintf(out,
		"The other members must never be started again with their old data directories:\n"
		"they could form a second cluster that grants the same locks. Shut them down\n"
		"permanently, or run 'lockd reset' on each and add them again. Before they start,\n"
		"their configuration needs this line, so that they find the new cluster:\n"
		"  peer = %u %s %s\n"
		"The old cluster stops serving if it finds the new one at a member's address.\n"
		"If the old cluster must keep running, use other addresses and add --drill.\n",
		config->node, config->peer_address, config->client_address);
}

void recovery_describe_waiting_period(uint32_t wait_ms, FILE *out) {
	if (wait_ms > 0)
		fprintf(out,
			"After its start, the cluster grants no locks for %u s, the longest TTL on record.\n"
			"If all earlier holders have stopped, 'lockctl cluster resume --yes' ends this waiting period.\n",
			(wait_ms + 999) / 1000);
	else
		fprintf(out, "No session is on record, so the cluster grants locks as soon as it starts.\n");
}

static void describe_plan(const struct recovery *recovery, const struct node *node, uint32_t epoch) {
	uint64_t sessions = 0, locks = 0;
	struct node_part part;

	for (uint32_t group = NODE_GROUP_MEMBERS; node_get_part(node, group, &part); group++) {
		sessions += part.sessions;
		locks += part.locks;
	}
	fprintf(recovery->out,
		"sessions       %llu\n"
		"locks          %llu\n\n"
		"Node %u becomes a single-node cluster with epoch %u.\n"
		"Its peer address is %s and its client address is %s.\n"
		"All entries in its log are committed. Entries stored only elsewhere are lost.\n"
		"Existing sessions cannot be renewed and expire after their TTL. New fencing\n"
		"tokens are larger than the old ones.\n",
		(unsigned long long)sessions, (unsigned long long)locks, recovery->config->node, epoch,
		recovery->config->peer_address, recovery->config->client_address);
}

static int recover(struct recovery *recovery) {
	const raft_usec wall = clock_wall();
	const uint32_t epoch = choose_epoch(recovery, wall);
	struct node_recovery change = {.epoch = epoch,
				       .token = clock_token_floor(epoch, wall),
				       .peer_address = recovery->config->peer_address,
				       .client_address = recovery->config->client_address,
				       .drill = recovery->config->drill};
	const struct node_save *saves;
	struct node *node;
	size_t n;
	int r = recovery_load_node(recovery->config, recovery->store, &node, recovery->error);

	if (r != 0)
		return r;
	r = recovery_draw(&change.incarnation, recovery->error);
	if (r == 0 && change.epoch <= recovery->spent) {
		r = recovery_fail(recovery->error, EX_USAGE,
				  "--epoch %u: must be greater than %u, which an earlier recovery used", change.epoch,
				  recovery->spent);
	} else if (r == 0) {
		r = node_recover(node, &change, &saves, &n);
		if (r < 0)
			r = recovery_fail(recovery->error, r == -EINVAL ? EX_USAGE : EX_DATAERR, "data directory %s: %s",
					  recovery->config->data, node_error(node));
	}
	if (r == 0) {
		describe_plan(recovery, node, change.epoch);
		recovery_describe_succession(recovery->config, recovery->out);
		recovery_describe_waiting_period(node_find_waiting_period(node), recovery->out);
		administrators_describe(node, recovery->out);
		old_cluster_describe(&recovery->old, recovery->out);
	}
	if (r == 0 && recovery->config->confirmed)
		r = old_cluster_check(&recovery->old, recovery->config, recovery->error);
	if (r == 0 && recovery->config->confirmed)
		r = recovery_write(recovery->config, recovery->store, saves, n, recovery->error);
	node_free(node);
	return r;
}

/* The recovered node would not serve either, and its cluster would be a rival of the existing successor. */
static int check_not_superseded(struct recovery *recovery) {
	char successor[ADDRESS_BYTES_MAX];
	struct store_error error;
	int r = store_check_superseded(recovery->store, successor, sizeof successor, &error);

	if (r == STORE_SUPERSEDED)
		return recovery_fail(recovery->error, EX_DATAERR, "%s", error.text);
	return r < 0 ? recovery_fail_store(recovery->error, r, &error) : 0;
}

/* Opening the directory counts as a start, so a refusal is decided on a read-only view of it. If there is no such view,
 * inspect() reports the cause or asks the members. */
static int check_old_cluster(struct recovery *recovery) {
	struct store_error error;
	struct twin twin = {0};
	struct node *node = NULL;
	struct node_uuid store;
	bool started = false;
	int r;

	if (twin_open(&twin, recovery->config->data, &error) != 0)
		return 0;
	if (store_open_to_recover(twin.path, &recovery->store, &error) == 0) {
		(void)store_take_back_identity(recovery->store);
		store_get_uuid(recovery->store, &store);
		started = check_not_superseded(recovery) == 0 &&
			  recovery_load_node(recovery->config, recovery->store, &node, recovery->error) == 0 &&
			  start_node(recovery, node) == 0;
		recovery->store = store_close(recovery->store, false);
	}
	twin_close(&twin);
	if (started)
		old_cluster_ask(&recovery->old, recovery->config, node, &store);
	node_free(node);
	r = old_cluster_check(&recovery->old, recovery->config, recovery->error);
	if (r != 0)
		old_cluster_describe(&recovery->old, recovery->out);
	return r;
}

int recovery_run(const struct recovery_config *config, FILE *out, struct recovery_error *ret_error) {
	struct recovery recovery = {.config = config, .out = out, .error = ret_error};
	struct store_error error;
	int r = recovery_check_addresses(config, ret_error);

	if (r == 0)
		r = check_folder(&recovery);
	if (r == 0 && config->confirmed && config->probe && !config->drill)
		r = check_old_cluster(&recovery);
	if (r != 0)
		return r;
	r = store_open_to_recover(config->data, &recovery.store, &error);
	if (r < 0)
		return recovery_fail_store(recovery.error, r, &error);
	recovery.spent = store_take_back_identity(recovery.store);
	r = check_not_superseded(&recovery);
	if (r == 0)
		r = inspect(&recovery);
	if (r == 0)
		r = recover(&recovery);
	if (r == 0 && config->confirmed && store_restored(recovery.store, &error) != 0)
		r = recovery_fail(ret_error, EX_IOERR, "%s", error.text);
	store_close(recovery.store, r == 0);
	if (r == 0 && !config->confirmed)
		r = old_cluster_check(&recovery.old, config, ret_error);
	if (r != 0)
		return r;
	if (!config->confirmed)
		return recovery_fail(recovery.error, EX_USAGE, "nothing was changed: add --yes to proceed");
	fprintf(out, "\nDone. Start lockd with this directory, then add nodes: lockctl cluster add ID\n");
	return 0;
}
