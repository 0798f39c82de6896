/* SPDX-License-Identifier: Apache-2.0 */
/* From the bytes of an entry to calls. Nothing is applied before the whole entry has been found known to this version:
 * half an entry would be a state that no log describes. */
#include "batch.h"
#include "lockd/state/alloc/oom.h"
#include "lockd/state/access/authorize.h"
#include "lockd/state/machine.h"

#include "api/bytes.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <lockd/status.h>
#include <string.h>
#include <xxhash.h>

enum {
	/* The arena's initial allowance for each command, in addition to the allowance for its bytes. */
	COMMAND_BYTES_DECODED = 256,
};

static bool command_message_is_known(const ProtobufCMessage *message) {
	return !message || message->n_unknown_fields == 0;
}

static uint32_t command_lease_version(const Command__Lease *lease) {
	if (lease->permits || lease->of || lease->holder.len)
		return STATE_MACHINE_VERSION_LEASE_MODES;
	return lease->action == COMMAND__LEASE__ACTION__ABANDON || lease->call || lease->deferred || lease->ttl_version ||
			       lease->set_value
		       ? STATE_MACHINE_VERSION_UPDATES
		       : STATE_MACHINE_VERSION_NAMED_LEASES;
}

static bool command_is_switchover(const Command__Order *order) {
	return order->kind == COMMAND__ORDER__KIND__SWITCHOVER || order->value.len > 0;
}

/* The machine version that brought the command. The switch has no default, so the compiler reports a new command. */
static uint32_t command_version(const Command__Command *command) {
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY__NOT_SET:
	case COMMAND__COMMAND__BODY_OPEN:
	case COMMAND__COMMAND__BODY_CLOSE:
	case COMMAND__COMMAND__BODY_ACQUIRE:
	case COMMAND__COMMAND__BODY_CANCEL:
	case COMMAND__COMMAND__BODY_RELEASE:
	case COMMAND__COMMAND__BODY_EXPIRE:
	case COMMAND__COMMAND__BODY_TIMER:
	case COMMAND__COMMAND__BODY_LATE:
	case COMMAND__COMMAND__BODY_RENEWED:
	case COMMAND__COMMAND__BODY_VERSION: return 1;
	case COMMAND__COMMAND__BODY_VERDICT: return STATE_MACHINE_VERSION_VERDICT;
	case COMMAND__COMMAND__BODY_ORDER:
		return command_is_switchover(command->order) ? STATE_MACHINE_VERSION_SWITCHOVER
							     : STATE_MACHINE_VERSION_TERMS;
	case COMMAND__COMMAND__BODY_AS:
		if (command->as->body_case == COMMAND__AS__BODY_ORDER && command_is_switchover(command->as->order))
			return STATE_MACHINE_VERSION_SWITCHOVER;
		return command->as->body_case == COMMAND__AS__BODY_LEASE ? command_lease_version(command->as->lease)
									 : STATE_MACHINE_VERSION_RULES;
	case COMMAND__COMMAND__BODY_LEASE: return command_lease_version(command->lease);
	case COMMAND__COMMAND__BODY_SET_VALUE: return STATE_MACHINE_VERSION_UPDATES;
	case COMMAND__COMMAND__BODY_MOVE: return STATE_MACHINE_VERSION_MOVES;
	case COMMAND__COMMAND__BODY_TICK: return STATE_MACHINE_VERSION_CLOCK;
	case COMMAND__COMMAND__BODY_SYNC_RULES:
	case COMMAND__COMMAND__BODY_TERMINATE: return STATE_MACHINE_VERSION_SYNC;
	case COMMAND__COMMAND__BODY_RECOVER: return STATE_MACHINE_VERSION_RECOVERY;
	case COMMAND__COMMAND__BODY_SETTLE:
	case COMMAND__COMMAND__BODY_RESTED:
	case COMMAND__COMMAND__BODY_OVERDUE:
	case COMMAND__COMMAND__BODY_LINGER:
	case COMMAND__COMMAND__BODY_TAKE:
	case COMMAND__COMMAND__BODY_GIVE:
	case COMMAND__COMMAND__BODY_DOWNGRADE:
	case COMMAND__COMMAND__BODY_DRAW:
	case COMMAND__COMMAND__BODY_USE:
	case COMMAND__COMMAND__BODY_ENTRUST:
	case COMMAND__COMMAND__BODY_DETACH:
	case COMMAND__COMMAND__BODY_INHERIT: return STATE_MACHINE_VERSION_TERMS;
	case INT_MAX: break; /* protobuf-c adds this value to every enumeration */
	}
	return UINT32_MAX;
}

/* What somebody asks for stands one level deeper. */
static bool command_as_is_known(const Command__As *as) {
	return as->body_case != COMMAND__AS__BODY__NOT_SET && command_message_is_known(&as->open->base);
}

/* Every member of the oneof is a message pointer in the same place. */
static bool command_is_known(const struct state *state, const Command__Command *command) {
	return command->body_case != COMMAND__COMMAND__BODY__NOT_SET && command_message_is_known(&command->base) &&
	       command_message_is_known((const ProtobufCMessage *)command->session) &&
	       command_message_is_known((const ProtobufCMessage *)command->open) &&
	       command_version(command) <= state->version &&
	       (state->version >= STATE_MACHINE_VERSION_PARKING ||
		!(command->park || command->window_start || command->acknowledged)) &&
	       (command->body_case != COMMAND__COMMAND__BODY_AS || command_as_is_known(command->as));
}

/* Whoever does not know what may follow must not go on, even if nothing of it is there yet. */
static bool command_is_beyond_us(const struct state *state, const Command__Command *command) {
	return command->body_case == COMMAND__COMMAND__BODY_VERSION &&
	       command->version->version > state->config.machine_version_max;
}

static Command__Batch *command_unpack(struct state *state, const void *bytes, size_t n) {
	size_t budget = n + LIMIT_COMMANDS_PER_ENTRY_MAX * COMMAND_BYTES_DECODED / LIMIT_ARENA_FACTOR;
	Command__Batch *batch;

	/* A committed entry must apply, so the arena grows until the entry fits. The loop ends because the decoded size is
	 * linear in the encoded size. */
	do {
		if (arena_reset(&state->arena, budget) < 0)
			memory_exhausted();
		batch = batch_unpack(&state->arena.allocator, bytes, n);
		budget *= 2;
	} while (!batch && state->arena.exhausted);
	return batch;
}

bool state_may_change_rules(struct state *state, const void *bytes, size_t n) {
	const Command__Batch *batch = command_unpack(state, bytes, n);

	for (size_t i = 0; batch && i < batch->n_commands; i++) {
		const Command__Command *command = batch->commands[i];

		if (command->body_case == COMMAND__COMMAND__BODY_SYNC_RULES ||
		    (command->body_case == COMMAND__COMMAND__BODY_AS && command->as->body_case == COMMAND__AS__BODY_SET_RULE))
			return true;
	}
	return false;
}

int command_decode(struct state *state, const void *bytes, size_t n, Command__Batch **ret_batch) {
	Command__Batch *batch = command_unpack(state, bytes, n);

	if (!batch)
		return -EBADMSG;

	state->refused = 0;
	if (!command_message_is_known(&batch->base))
		return -ENOTSUP;
	for (size_t i = 0; i < batch->n_commands; i++) {
		if (!command_is_known(state, batch->commands[i]))
			return -ENOTSUP;
		if (command_is_beyond_us(state, batch->commands[i])) {
			state->refused = batch->commands[i]->version->version;
			return -ENOTSUP;
		}
	}
	*ret_batch = batch;
	return 0;
}

/* ---- Content: admission has checked it, but a command that slipped through must not find a replica unprepared ---- */

static bool command_open_is_valid(const Command__Open *open) {
	return open->nonce.len == LIMIT_NONCE_BYTES && open->ttl_ms >= LIMIT_TTL_MS_MIN &&
	       open->ttl_ms <= LIMIT_TTL_MS_MAX && open->owner.len <= LIMIT_OWNER_BYTES_MAX &&
	       open->host.len <= LIMIT_HOST_BYTES_MAX && open->label.len <= LIMIT_LABEL_BYTES_MAX;
}

static bool command_name_is_valid(ProtobufCBinaryData name) {
	return name.len > 0 && name.len <= LIMIT_NAME_BYTES_MAX;
}

static bool command_ms_is_valid(uint32_t ms) {
	return ms / (24 * 60 * 60 * 1000) < LIMIT_REST_DAYS_MAX;
}

static bool command_part_is_valid(const Command__Part *part, const Command__Part *before) {
	return command_name_is_valid(part->name) && part->permits <= part->of && (part->permits > 0 || part->of == 0) &&
	       (!before || text_compare(text_of(before->name), text_of(part->name)) < 0);
}

/* A lock that is kept is one that its session holds alone. */
static bool command_take_is_valid(const Command__Take *take) {
	size_t bytes = 0;

	if (take->n_parts == 0 || take->n_parts > LIMIT_NAMES_MAX || take->value.len > LIMIT_VALUE_BYTES_MAX ||
	    !command_ms_is_valid(take->delay_ms) || !command_ms_is_valid(take->hold_ms))
		return false;
	for (size_t i = 0; i < take->n_parts; i++) {
		if (!command_part_is_valid(take->parts[i], i > 0 ? take->parts[i - 1] : NULL))
			return false;
		bytes += take->parts[i]->name.len;
	}
	return bytes <= LIMIT_NAMES_BYTES_MAX && (!take->keep || (take->n_parts == 1 && take->parts[0]->of <= 1));
}

static bool command_entrust_is_valid(const Command__Entrust *entrust) {
	return (entrust->digest.len == HEIR_DIGEST_BYTES && entrust->linger_ms >= LIMIT_TTL_MS_MIN &&
		entrust->linger_ms <= LIMIT_TTL_MS_MAX) ||
	       (entrust->digest.len == 0 && entrust->linger_ms == 0);
}

static bool command_lease_is_valid(const Command__Lease *lease) {
	bool has_ttl = lease->ttl_ms >= LIMIT_TTL_MS_MIN && lease->ttl_ms <= LIMIT_TTL_MS_MAX;

	if (!command_name_is_valid(lease->name) || lease->permits > lease->of || (lease->permits == 0 && lease->of > 0))
		return false;
	if (lease->holder.len > 0 && (lease->holder.len != LIMIT_NONCE_BYTES || lease->nonce.len > 0))
		return false;
	switch (lease->action) {
	case COMMAND__LEASE__ACTION__ACQUIRE:
		return has_ttl && lease->queue_ttl_ms >= LIMIT_TTL_MS_MIN && lease->queue_ttl_ms <= lease->ttl_ms &&
		       lease->nonce.len == LIMIT_NONCE_BYTES && lease->owner.len <= LIMIT_OWNER_BYTES_MAX &&
		       lease->host.len <= LIMIT_HOST_BYTES_MAX && lease->label.len <= LIMIT_LABEL_BYTES_MAX &&
		       lease->value.len <= LIMIT_VALUE_BYTES_MAX && command_ms_is_valid(lease->delay_ms) &&
		       command_ms_is_valid(lease->hold_ms);
	case COMMAND__LEASE__ACTION__RENEW:
		return lease->nonce.len == 0 &&
		       (lease->ttl_version == 0 ||
			((has_ttl || lease->ttl_ms == 0) && lease->value.len <= LIMIT_VALUE_BYTES_MAX));
	case COMMAND__LEASE__ACTION__ABANDON:
		return lease->nonce.len == LIMIT_NONCE_BYTES && lease->call > 0 && lease->queue_ttl_ms >= LIMIT_TTL_MS_MIN;
	case COMMAND__LEASE__ACTION__RELEASE:
		return (lease->nonce.len == 0 || lease->nonce.len == LIMIT_NONCE_BYTES) &&
		       command_ms_is_valid(lease->rest_ms);
	case COMMAND__LEASE__ACTION__DECLARE: return has_ttl;
	default: return false;
	}
}

static bool command_target_is_valid(const Command__Command *command, uint64_t target) {
	return target > 0 && target != command->sequence;
}

static bool command_request_is_valid(const Command__Command *command) {
	if (command->sequence == 0)
		return false;
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_CLOSE: return true;
	case COMMAND__COMMAND__BODY_ACQUIRE:
		return command_name_is_valid(command->acquire->name) &&
		       command->acquire->value.len <= LIMIT_VALUE_BYTES_MAX;
	case COMMAND__COMMAND__BODY_CANCEL: return command_target_is_valid(command, command->cancel->target);
	case COMMAND__COMMAND__BODY_RELEASE: return command_name_is_valid(command->release->name);
	case COMMAND__COMMAND__BODY_TAKE: return command_take_is_valid(command->take);
	case COMMAND__COMMAND__BODY_GIVE:
		return command_target_is_valid(command, command->give->target) &&
		       command_ms_is_valid(command->give->rest_ms);
	case COMMAND__COMMAND__BODY_DOWNGRADE: return command_target_is_valid(command, command->downgrade->target);
	case COMMAND__COMMAND__BODY_DRAW: return command_target_is_valid(command, command->draw->target);
	case COMMAND__COMMAND__BODY_USE: return command_target_is_valid(command, command->use->target);
	case COMMAND__COMMAND__BODY_SET_VALUE:
		return command_name_is_valid(command->set_value->name) &&
		       command->set_value->value.len <= LIMIT_VALUE_BYTES_MAX;
	case COMMAND__COMMAND__BODY_ENTRUST: return command_entrust_is_valid(command->entrust);
	case COMMAND__COMMAND__BODY_DETACH: return true;
	default: return false;
	}
}

/* ---- Digest: XXH3-64 of kind and fields ---- */

struct digest {
	size_t n;
	uint8_t bytes[1 + 8 * 8 + LIMIT_NAMES_BYTES_MAX + LIMIT_NAMES_MAX * (4 + 8 + 8) + 4 + LIMIT_VALUE_BYTES_MAX];
};

static void digest_number(struct digest *digest, uint64_t number) {
	bytes_put_u64(digest->bytes + digest->n, number);
	digest->n += 8;
}

static void digest_text(struct digest *digest, ProtobufCBinaryData text) {
	bytes_put_u32(digest->bytes + digest->n, (uint32_t)text.len);
	digest->n += 4;
	if (text.len > 0)
		memcpy(digest->bytes + digest->n, text.data, text.len);
	digest->n += text.len;
}

static void digest_take(struct digest *digest, const Command__Take *take) {
	digest_number(digest, take->wait_ms);
	digest_number(digest, take->delay_ms);
	digest_number(digest, take->hold_ms);
	digest_number(digest, (uint64_t)take->keep << 2 | (uint64_t)take->decline_rest << 1 | take->decline_circle);
	for (size_t i = 0; i < take->n_parts; i++) {
		digest_text(digest, take->parts[i]->name);
		digest_number(digest, take->parts[i]->permits);
		digest_number(digest, take->parts[i]->of);
	}
	digest_text(digest, take->value);
}

static uint64_t command_digest(const Command__Command *command) {
	struct digest digest;
	uint64_t hash;

	digest.bytes[0] = (uint8_t)command->body_case;
	digest.n = 1;
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_ACQUIRE:
		digest_number(&digest, command->acquire->wait_ms);
		digest_text(&digest, command->acquire->name);
		digest_text(&digest, command->acquire->value);
		break;
	case COMMAND__COMMAND__BODY_CANCEL: digest_number(&digest, command->cancel->target); break;
	case COMMAND__COMMAND__BODY_RELEASE:
		digest_number(&digest, command->release->token);
		digest_text(&digest, command->release->name);
		break;
	case COMMAND__COMMAND__BODY_TAKE: digest_take(&digest, command->take); break;
	case COMMAND__COMMAND__BODY_GIVE:
		digest_number(&digest, command->give->target);
		digest_number(&digest, command->give->rest_ms);
		break;
	case COMMAND__COMMAND__BODY_DOWNGRADE: digest_number(&digest, command->downgrade->target); break;
	case COMMAND__COMMAND__BODY_DRAW: digest_number(&digest, command->draw->target); break;
	case COMMAND__COMMAND__BODY_USE: digest_number(&digest, command->use->target); break;
	case COMMAND__COMMAND__BODY_SET_VALUE:
		digest_number(&digest, command->set_value->token);
		digest_number(&digest, command->set_value->target);
		digest_text(&digest, command->set_value->name);
		digest_text(&digest, command->set_value->value);
		break;
	case COMMAND__COMMAND__BODY_ENTRUST:
		digest_text(&digest, command->entrust->digest);
		digest_number(&digest, command->entrust->linger_ms);
		break;
	default: break;
	}
	hash = XXH3_64bits(digest.bytes, digest.n);
	return hash != RESULT_DIGEST_ANY ? hash : 1;
}

/* ---- Requests of clients ---- */

static struct session *command_session(const struct state *state, const Command__SessionId *id) {
	struct session *session = id ? session_find(state, id->opened) : NULL;

	if (session && session_is_named_lease(session))
		return NULL;
	/* What a detached one held belongs to whom it is entrusted to. */
	return session && session->epoch == id->epoch && session->group == id->group && !session->detached ? session
													  : NULL;
}

static void command_run(struct state *state, struct session *session, const Command__Command *command,
			uint64_t digest) {
	uint64_t sequence = command->sequence;

	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_CLOSE: session_close(state, session, sequence); break;
	case COMMAND__COMMAND__BODY_ACQUIRE: lock_acquire(state, session, sequence, digest, command->acquire); break;
	case COMMAND__COMMAND__BODY_CANCEL:
		seat_cancel(state, session, sequence, digest, command->cancel->target);
		break;
	case COMMAND__COMMAND__BODY_RELEASE: lock_release(state, session, sequence, digest, command->release); break;
	case COMMAND__COMMAND__BODY_TAKE: take_run(state, session, sequence, digest, command->take); break;
	case COMMAND__COMMAND__BODY_GIVE: take_give(state, session, sequence, digest, command->give); break;
	case COMMAND__COMMAND__BODY_DOWNGRADE:
		take_downgrade(state, session, sequence, digest, command->downgrade->target);
		break;
	case COMMAND__COMMAND__BODY_DRAW: take_draw(state, session, sequence, digest, command->draw->target); break;
	case COMMAND__COMMAND__BODY_USE: take_use(state, session, sequence, digest, command->use->target); break;
	case COMMAND__COMMAND__BODY_SET_VALUE: value_set(state, session, sequence, digest, command->set_value); break;
	case COMMAND__COMMAND__BODY_ENTRUST: heir_entrust(state, session, sequence, digest, command->entrust); break;
	case COMMAND__COMMAND__BODY_DETACH: session_detach(state, session, sequence); break;
	default: assert(false);
	}
}

/* Discards the results that the client no longer needs. Returns the start of the client's window, or 0 if unknown. */
static uint64_t command_advance_window(struct state *state, struct session *session, const Command__Command *command) {
	uint64_t start = command->window_start > command->floor ? command->window_start : command->floor;

	if (start > command->sequence)
		start = command->sequence;
	if (session->n_parked == 0) {
		session_raise_floor(state, session, start);
		return start;
	}
	parking_raise_floor(state, session, start);
	parking_acknowledge(state, session, command->floor < start ? command->floor : start, command->acknowledged);
	return start;
}

/* A request that ends its session stores no result, so it needs no room in the window. */
static bool command_bypasses_window(const struct state *state, const struct session *session,
				    const Command__Command *command) {
	return command->sequence - session->floor >= LIMIT_SEQUENCE_WINDOW && command->sequence > session->floor &&
	       state->version >= STATE_MACHINE_VERSION_PARKING &&
	       (command->body_case == COMMAND__COMMAND__BODY_CLOSE || command->body_case == COMMAND__COMMAND__BODY_DETACH);
}

static bool command_parks(const Command__Command *command) {
	return command->park &&
	       (command->body_case == COMMAND__COMMAND__BODY_ACQUIRE || command->body_case == COMMAND__COMMAND__BODY_TAKE);
}

static void command_request(struct state *state, const Command__Command *command) {
	struct session *session = command_session(state, command->session);
	uint64_t floor, digest;
	int status;

	if (!session) {
		outcome_answer(state, command->session ? command->session->opened : 0, command->sequence,
			       LOCKD_SESSION_EXPIRED, state->revision);
		return;
	}
	if (!command_request_is_valid(command)) {
		outcome_answer(state, session->id, command->sequence, LOCKD_INVALID, state->revision);
		return;
	}
	if (state->moves.row.id && place_is_left(state, session, command)) {
		outcome_answer(state, session->id, command->sequence, LOCKD_MOVED, state->revision);
		return;
	}

	floor = command_advance_window(state, session, command);
	digest = command_digest(command);
	if (!command_bypasses_window(state, session, command) &&
	    !result_admit(state, session, command->sequence, floor, digest)) {
		if (command_parks(command))
			parking_park(state, session, command->sequence, true);
		return;
	}
	status = judge_command(state, principal_name(session->principal), command, &state->outcomes.limit);
	if (session->evicted && state->version >= STATE_MACHINE_VERSION_CLOSED &&
	    (command->body_case == COMMAND__COMMAND__BODY_ACQUIRE || command->body_case == COMMAND__COMMAND__BODY_TAKE))
		status = LOCKD_CANCELLED;
	if (state->moves.row.id && place_is_scattered(state, command) && slot_nonce_is_marked(session->nonce))
		status = LOCKD_MOVED;
	if (status == LOCKD_OK)
		command_run(state, session, command, digest);
	else
		outcome_answer_result(state, result_add(state, session, command->sequence, digest, status, 0, 0));
	if (command_parks(command))
		parking_park(state, session, command->sequence, false);
}

static void command_open(struct state *state, struct state_text principal, const Command__Open *open) {
	if (!command_open_is_valid(open))
		outcome_answer(state, 0, 0, LOCKD_INVALID, state->revision);
	else if (open->guest)
		guest_open(state, principal, open);
	else
		session_open(state, principal, open);
}

static void command_inherit(struct state *state, struct state_text principal, const Command__Inherit *inherit) {
	if (inherit->open && command_open_is_valid(inherit->open) && !inherit->open->guest &&
	    inherit->secret.len <= LIMIT_SECRET_BYTES_MAX)
		heir_inherit(state, principal, inherit);
	else
		outcome_answer(state, 0, 0, LOCKD_INVALID, state->revision);
}

static void command_lease(struct state *state, struct state_text principal, const Command__Lease *lease) {
	if (command_lease_is_valid(lease))
		named_lease_apply(state, principal, lease);
	else
		outcome_answer(state, 0, 0, LOCKD_INVALID, state->revision);
}

static void command_as(struct state *state, const Command__As *as) {
	struct state_text principal = text_of(as->principal);

	switch (as->body_case) {
	case COMMAND__AS__BODY_OPEN: command_open(state, principal, as->open); break;
	case COMMAND__AS__BODY_INHERIT: command_inherit(state, principal, as->inherit); break;
	case COMMAND__AS__BODY_ORDER: order_run(state, as->order); break;
	case COMMAND__AS__BODY_SET_RULE: rule_set(state, principal, as->set_rule); break;
	case COMMAND__AS__BODY_LEASE: command_lease(state, principal, as->lease); break;
	case COMMAND__AS__BODY_CLAIM: principal_claim(state, principal, as->claim); break;
	default: assert(false);
	}
}

/* Without a session: of anybody, if it does not say of whom. */
static void command_outside(struct state *state, const Command__Command *command) {
	const struct state_text anybody = {0};
	int status = place_is_left(state, NULL, command) ? LOCKD_MOVED
							 : judge_command(state, anybody, command, &state->outcomes.limit);

	if (status != LOCKD_OK) {
		outcome_answer(state, 0, 0, status, state->revision);
		return;
	}
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_OPEN: command_open(state, anybody, command->open); break;
	case COMMAND__COMMAND__BODY_INHERIT: command_inherit(state, anybody, command->inherit); break;
	case COMMAND__COMMAND__BODY_ORDER: order_run(state, command->order); break;
	case COMMAND__COMMAND__BODY_LEASE: command_lease(state, anybody, command->lease); break;
	default: command_as(state, command->as); break;
	}
}

/* ---- Commands of the leader: what it knew holds in its own term only ---- */

static void command_late(struct state *state, const Command__Late *late) {
	for (size_t i = 0; i < late->n_opened && i < late->n_quarters; i++)
		if (late->quarters[i] >= 1 && late->quarters[i] <= 3)
			session_mark(state, late->opened[i], late->quarters[i]);
}

static void command_renewed(struct state *state, const Command__Renewed *renewed) {
	for (size_t i = 0; i < renewed->n_opened; i++)
		session_mark(state, renewed->opened[i], 0);
}

void command_raise(struct state *state, uint32_t version) {
	uint32_t before = state->version;

	if (version <= before)
		return;
	state->version = version;
	if (before < STATE_MACHINE_VERSION_CLOCK)
		timers_upgrade(state);
	if (before < STATE_MACHINE_VERSION_SYNC)
		rules_upgrade(state);
	outcome_note(state, STATE_RAISED);
}

static void command_judge(struct state *state, const Command__Verdict *verdict) {
	struct state_hash hash;

	if (verdict->hash.len != 2 * sizeof(uint64_t))
		return;
	hash.low = bytes_get_u64(verdict->hash.data);
	hash.high = bytes_get_u64(verdict->hash.data + sizeof(uint64_t));
	outcome_judge(state, verdict->index, hash);
}

void command_apply(struct state *state, uint64_t term, const Command__Command *command) {
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_OPEN:
	case COMMAND__COMMAND__BODY_INHERIT:
	case COMMAND__COMMAND__BODY_ORDER:
	case COMMAND__COMMAND__BODY_LEASE:
	case COMMAND__COMMAND__BODY_AS: command_outside(state, command); break;
	case COMMAND__COMMAND__BODY_CLOSE:
	case COMMAND__COMMAND__BODY_ACQUIRE:
	case COMMAND__COMMAND__BODY_CANCEL:
	case COMMAND__COMMAND__BODY_RELEASE:
	case COMMAND__COMMAND__BODY_TAKE:
	case COMMAND__COMMAND__BODY_GIVE:
	case COMMAND__COMMAND__BODY_DOWNGRADE:
	case COMMAND__COMMAND__BODY_DRAW:
	case COMMAND__COMMAND__BODY_USE:
	case COMMAND__COMMAND__BODY_SET_VALUE:
	case COMMAND__COMMAND__BODY_ENTRUST:
	case COMMAND__COMMAND__BODY_DETACH: command_request(state, command); break;
	case COMMAND__COMMAND__BODY_MOVE: move_apply(state, command->move); break;
	case COMMAND__COMMAND__BODY_SYNC_RULES: rules_sync(state, command->sync_rules); break;
	case COMMAND__COMMAND__BODY_TERMINATE: termination_apply(state, command->terminate); break;
	case COMMAND__COMMAND__BODY_RECOVER: recovery_apply(state, command->recover); break;
	case COMMAND__COMMAND__BODY_TICK:
		if (command->tick->term == term)
			timers_tick(state, command->tick);
		break;
	case COMMAND__COMMAND__BODY_EXPIRE:
		if (command->expire->term == term)
			session_expire(state, command->expire);
		break;
	case COMMAND__COMMAND__BODY_TIMER:
		if (command->timer->term == term)
			seat_expire(state, command->timer);
		break;
	case COMMAND__COMMAND__BODY_LATE:
		if (command->late->term == term)
			command_late(state, command->late);
		break;
	case COMMAND__COMMAND__BODY_RENEWED:
		if (command->renewed->term == term)
			command_renewed(state, command->renewed);
		break;
	case COMMAND__COMMAND__BODY_VERSION:
		if (command->version->term == term)
			command_raise(state, command->version->version);
		break;
	case COMMAND__COMMAND__BODY_VERDICT:
		if (command->verdict->term == term)
			command_judge(state, command->verdict);
		break;
	case COMMAND__COMMAND__BODY_SETTLE:
		if (command->settle->term == term)
			lock_settle_all(state, command->settle);
		break;
	case COMMAND__COMMAND__BODY_RESTED:
		if (command->rested->term == term)
			rest_pass(state, command->rested);
		break;
	case COMMAND__COMMAND__BODY_OVERDUE:
		if (command->overdue->term == term)
			order_overdue(state, command->overdue);
		break;
	case COMMAND__COMMAND__BODY_LINGER:
		if (command->linger->term == term)
			heir_linger(state, command->linger);
		break;
	default: assert(false);
	}
}
