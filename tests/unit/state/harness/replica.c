/* SPDX-License-Identifier: Apache-2.0 */
#include "replica.h"

#include <stdlib.h>
#include <string.h>

void replica_init(struct replica *replica) {
	*replica = (struct replica){.term = 1};
	replica->state = state_new(&(struct state_config){.group = REPLICA_GROUP, .epoch = REPLICA_EPOCH});
	assert_non_null(replica->state);
}

void replica_init_narrow(struct replica *replica) {
	const struct state_config config = {
		.group = REPLICA_GROUP, .epoch = REPLICA_EPOCH, .sessions_max = 2, .locks_max = 2, .seats_max = 2};

	*replica = (struct replica){.term = 1};
	replica->state = state_new(&config);
	assert_non_null(replica->state);
}

void replica_init_latest(struct replica *replica) {
	struct script script;

	replica_init(replica);
	script_version(&script, replica->term, STATE_MACHINE_VERSION_MAX);
	replica_apply(replica, &script, 1);
}

void replica_deinit(struct replica *replica) {
	replica->state = state_free(replica->state);
}

static ProtobufCBinaryData script_text(const char *text) {
	return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
}

static void script_request(struct script *script, state_session_id session, uint64_t sequence) {
	command__command__init(&script->command);
	command__session_id__init(&script->session);
	script->session.epoch = REPLICA_EPOCH;
	script->session.group = REPLICA_GROUP;
	script->session.opened = session;
	script->command.session = &script->session;
	script->command.sequence = sequence;
}

void script_open(struct script *script, const uint8_t *nonce, uint32_t ttl_ms) {
	command__command__init(&script->command);
	command__open__init(&script->body.open);
	script->body.open.nonce = (ProtobufCBinaryData){.len = 16, .data = (uint8_t *)nonce};
	script->body.open.ttl_ms = ttl_ms;
	script->body.open.owner = script_text("owner");
	script->body.open.host = script_text("host");
	script->body.open.pid = 42;
	script->body.open.label = script_text("label");
	script->command.body_case = COMMAND__COMMAND__BODY_OPEN;
	script->command.open = &script->body.open;
}

void script_close(struct script *script, state_session_id session, uint64_t sequence) {
	script_request(script, session, sequence);
	command__close__init(&script->body.close);
	script->command.body_case = COMMAND__COMMAND__BODY_CLOSE;
	script->command.close = &script->body.close;
}

void script_acquire(struct script *script, state_session_id session, uint64_t sequence, const char *name,
		    uint32_t wait_ms, const char *value) {
	script_request(script, session, sequence);
	command__acquire__init(&script->body.acquire);
	script->body.acquire.name = script_text(name);
	script->body.acquire.wait_ms = wait_ms;
	script->body.acquire.value = script_text(value);
	script->command.body_case = COMMAND__COMMAND__BODY_ACQUIRE;
	script->command.acquire = &script->body.acquire;
}

void script_cancel(struct script *script, state_session_id session, uint64_t sequence, uint64_t target) {
	script_request(script, session, sequence);
	command__cancel__init(&script->body.cancel);
	script->body.cancel.target = target;
	script->command.body_case = COMMAND__COMMAND__BODY_CANCEL;
	script->command.cancel = &script->body.cancel;
}

void script_release(struct script *script, state_session_id session, uint64_t sequence, const char *name,
		    uint64_t token) {
	script_request(script, session, sequence);
	command__release__init(&script->body.release);
	script->body.release.name = script_text(name);
	script->body.release.token = token;
	script->command.body_case = COMMAND__COMMAND__BODY_RELEASE;
	script->command.release = &script->body.release;
}

void script_expire(struct script *script, uint64_t term, uint64_t *ids, size_t n) {
	command__command__init(&script->command);
	command__expire__init(&script->body.expire);
	script->body.expire.term = term;
	script->body.expire.opened = ids;
	script->body.expire.n_opened = n;
	script->command.body_case = COMMAND__COMMAND__BODY_EXPIRE;
	script->command.expire = &script->body.expire;
}

void script_timer(struct script *script, uint64_t term, state_session_id session, uint64_t sequence) {
	command__command__init(&script->command);
	command__timer__init(&script->body.timer);
	script->body.timer.term = term;
	script->body.timer.opened = session;
	script->body.timer.sequence = sequence;
	script->command.body_case = COMMAND__COMMAND__BODY_TIMER;
	script->command.timer = &script->body.timer;
}

void script_late(struct script *script, uint64_t term, uint64_t *ids, uint32_t *quarters, size_t n) {
	command__command__init(&script->command);
	command__late__init(&script->body.late);
	script->body.late.term = term;
	script->body.late.opened = ids;
	script->body.late.n_opened = n;
	script->body.late.quarters = quarters;
	script->body.late.n_quarters = n;
	script->command.body_case = COMMAND__COMMAND__BODY_LATE;
	script->command.late = &script->body.late;
}

void script_renewed(struct script *script, uint64_t term, uint64_t *ids, size_t n) {
	command__command__init(&script->command);
	command__renewed__init(&script->body.renewed);
	script->body.renewed.term = term;
	script->body.renewed.opened = ids;
	script->body.renewed.n_opened = n;
	script->command.body_case = COMMAND__COMMAND__BODY_RENEWED;
	script->command.renewed = &script->body.renewed;
}

void script_version(struct script *script, uint64_t term, uint32_t version) {
	command__command__init(&script->command);
	command__version__init(&script->body.version);
	script->body.version.term = term;
	script->body.version.version = version;
	script->command.body_case = COMMAND__COMMAND__BODY_VERSION;
	script->command.version = &script->body.version;
}

void script_verdict(struct script *script, uint64_t term, uint64_t index, uint8_t *hash) {
	command__command__init(&script->command);
	command__verdict__init(&script->body.verdict);
	script->body.verdict.term = term;
	script->body.verdict.index = index;
	script->body.verdict.hash = (ProtobufCBinaryData){.len = 16, .data = hash};
	script->command.body_case = COMMAND__COMMAND__BODY_VERDICT;
	script->command.verdict = &script->body.verdict;
}

void script_take(struct script *script, state_session_id session, uint64_t sequence, uint32_t wait_ms) {
	script_request(script, session, sequence);
	command__take__init(&script->body.take);
	script->body.take.wait_ms = wait_ms;
	script->body.take.value = script_text("value");
	script->body.take.parts = script->parts_list;
	script->command.body_case = COMMAND__COMMAND__BODY_TAKE;
	script->command.take = &script->body.take;
}

void script_part(struct script *script, const char *name, uint32_t permits, uint32_t of) {
	size_t i = script->body.take.n_parts++;

	assert_true(i < SCRIPT_PARTS_MAX);
	command__part__init(&script->parts[i]);
	script->parts[i].name = script_text(name);
	script->parts[i].permits = permits;
	script->parts[i].of = of;
	script->parts_list[i] = &script->parts[i];
}

void script_give(struct script *script, state_session_id session, uint64_t sequence, uint64_t target,
		 uint32_t rest_ms) {
	script_request(script, session, sequence);
	command__give__init(&script->body.give);
	script->body.give.target = target;
	script->body.give.rest_ms = rest_ms;
	script->command.body_case = COMMAND__COMMAND__BODY_GIVE;
	script->command.give = &script->body.give;
}

void script_downgrade(struct script *script, state_session_id session, uint64_t sequence, uint64_t target) {
	script_request(script, session, sequence);
	command__downgrade__init(&script->body.downgrade);
	script->body.downgrade.target = target;
	script->command.body_case = COMMAND__COMMAND__BODY_DOWNGRADE;
	script->command.downgrade = &script->body.downgrade;
}

void script_set_value(struct script *script, state_session_id session, uint64_t sequence, const char *name,
		      uint64_t token, const char *value) {
	script_request(script, session, sequence);
	command__set_value__init(&script->body.set_value);
	script->body.set_value.name = (ProtobufCBinaryData){strlen(name), (uint8_t *)name};
	script->body.set_value.token = token;
	script->body.set_value.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)value};
	script->command.body_case = COMMAND__COMMAND__BODY_SET_VALUE;
	script->command.set_value = &script->body.set_value;
}

void script_draw(struct script *script, state_session_id session, uint64_t sequence, uint64_t target) {
	script_request(script, session, sequence);
	command__draw__init(&script->body.draw);
	script->body.draw.target = target;
	script->command.body_case = COMMAND__COMMAND__BODY_DRAW;
	script->command.draw = &script->body.draw;
}

void script_use(struct script *script, state_session_id session, uint64_t sequence, uint64_t target) {
	script_request(script, session, sequence);
	command__use__init(&script->body.use);
	script->body.use.target = target;
	script->command.body_case = COMMAND__COMMAND__BODY_USE;
	script->command.use = &script->body.use;
}

void script_entrust(struct script *script, state_session_id session, uint64_t sequence, const uint8_t *digest,
		    uint32_t linger_ms) {
	script_request(script, session, sequence);
	command__entrust__init(&script->body.entrust);
	script->body.entrust.digest = (ProtobufCBinaryData){.len = digest ? 32 : 0, .data = (uint8_t *)digest};
	script->body.entrust.linger_ms = linger_ms;
	script->command.body_case = COMMAND__COMMAND__BODY_ENTRUST;
	script->command.entrust = &script->body.entrust;
}

void script_detach(struct script *script, state_session_id session, uint64_t sequence) {
	script_request(script, session, sequence);
	command__detach__init(&script->body.detach);
	script->command.body_case = COMMAND__COMMAND__BODY_DETACH;
	script->command.detach = &script->body.detach;
}

void script_inherit(struct script *script, const uint8_t *nonce, state_session_id from, const char *secret) {
	script_open(script, nonce, 10000);
	script->heir = script->body.open;
	command__inherit__init(&script->body.inherit);
	script->body.inherit.open = &script->heir;
	script->body.inherit.from = from;
	script->body.inherit.secret = script_text(secret);
	script->command.body_case = COMMAND__COMMAND__BODY_INHERIT;
	script->command.inherit = &script->body.inherit;
}

void script_order(struct script *script, Command__Order__Kind kind, const char *name, uint64_t token,
		  state_session_id session) {
	command__command__init(&script->command);
	command__order__init(&script->body.order);
	script->body.order.kind = kind;
	script->body.order.name = script_text(name);
	script->body.order.token = token;
	script->body.order.session = session;
	script->command.body_case = COMMAND__COMMAND__BODY_ORDER;
	script->command.order = &script->body.order;
}

void script_settle(struct script *script, uint64_t term, const char *name) {
	command__command__init(&script->command);
	command__settle__init(&script->body.settle);
	script->name = script_text(name);
	script->body.settle.term = term;
	script->body.settle.names = &script->name;
	script->body.settle.n_names = 1;
	script->command.body_case = COMMAND__COMMAND__BODY_SETTLE;
	script->command.settle = &script->body.settle;
}

void script_rested(struct script *script, uint64_t term, const char *name, state_revision began, uint32_t sixteenths) {
	command__command__init(&script->command);
	command__rested__init(&script->body.rested);
	script->body.rested.term = term;
	script->body.rested.name = script_text(name);
	script->body.rested.began = began;
	script->body.rested.sixteenths = sixteenths;
	script->command.body_case = COMMAND__COMMAND__BODY_RESTED;
	script->command.rested = &script->body.rested;
}

void script_overdue(struct script *script, uint64_t term, state_session_id session, uint64_t sequence) {
	command__command__init(&script->command);
	command__overdue__init(&script->body.overdue);
	script->body.overdue.term = term;
	script->body.overdue.opened = session;
	script->body.overdue.sequence = sequence;
	script->command.body_case = COMMAND__COMMAND__BODY_OVERDUE;
	script->command.overdue = &script->body.overdue;
}

void script_linger(struct script *script, uint64_t term, state_session_id session, uint32_t quarters) {
	command__command__init(&script->command);
	command__linger__init(&script->body.linger);
	script->lingering = session;
	script->quarters = quarters;
	script->body.linger.term = term;
	script->body.linger.opened = &script->lingering;
	script->body.linger.quarters = &script->quarters;
	script->body.linger.n_opened = script->body.linger.n_quarters = 1;
	script->command.body_case = COMMAND__COMMAND__BODY_LINGER;
	script->command.linger = &script->body.linger;
}

void script_sign(struct script *script, const char *principal) {
	Command__Command *command = &script->command;

	command__as__init(&script->as);
	script->as.principal = script_text(principal);
	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_OPEN: script->as.body_case = COMMAND__AS__BODY_OPEN; break;
	case COMMAND__COMMAND__BODY_INHERIT: script->as.body_case = COMMAND__AS__BODY_INHERIT; break;
	case COMMAND__COMMAND__BODY_LEASE: script->as.body_case = COMMAND__AS__BODY_LEASE; break;
	default: script->as.body_case = COMMAND__AS__BODY_ORDER; break;
	}
	script->as.open = command->open;
	command->body_case = COMMAND__COMMAND__BODY_AS;
	command->as = &script->as;
}

void script_rule(struct script *script, const char *principal, const char *prefix, const char *meant, uint32_t rights) {
	command__command__init(&script->command);
	command__as__init(&script->as);
	command__set_rule__init(&script->body.set_rule);
	record__rule__init(&script->rule);
	script->rule.prefix = script_text(prefix);
	script->rule.principal = script_text(meant);
	script->rule.rights = rights;
	script->body.set_rule.rule = &script->rule;
	script->as.principal = script_text(principal);
	script->as.body_case = COMMAND__AS__BODY_SET_RULE;
	script->as.set_rule = &script->body.set_rule;
	script->command.body_case = COMMAND__COMMAND__BODY_AS;
	script->command.as = &script->as;
}

void script_claim(struct script *script, const char *principal, state_session_id session) {
	command__command__init(&script->command);
	command__as__init(&script->as);
	command__claim__init(&script->body.claim);
	script->body.claim.opened = session;
	script->as.principal = script_text(principal);
	script->as.body_case = COMMAND__AS__BODY_CLAIM;
	script->as.claim = &script->body.claim;
	script->command.body_case = COMMAND__COMMAND__BODY_AS;
	script->command.as = &script->as;
}

uint8_t *script_pack(struct script *scripts, size_t n, size_t *ret_n) {
	Command__Batch batch = COMMAND__BATCH__INIT;
	Command__Command **commands = calloc(n, sizeof(*commands));
	uint8_t *bytes;

	assert_non_null(commands);
	for (size_t i = 0; i < n; i++)
		commands[i] = &scripts[i].command;
	batch.commands = commands;
	batch.n_commands = n;
	bytes = malloc(command__batch__get_packed_size(&batch) + 1);
	assert_non_null(bytes);
	*ret_n = command__batch__pack(&batch, bytes);
	free(commands);
	return bytes;
}

void replica_apply(struct replica *replica, struct script *scripts, size_t n) {
	size_t n_bytes;
	uint8_t *bytes = script_pack(scripts, n, &n_bytes);
	int r;

	r = state_apply(replica->state, ++replica->index, replica->term, bytes, n_bytes, &replica->outcomes,
			&replica->n);
	assert_int_equal(r, 0);
	free(bytes);
	assert_int_equal(state_applied(replica->state), replica->index);
	state_check(replica->state);
}

int replica_request(struct replica *replica, struct script *script) {
	script->command.floor = replica->floor;
	replica_apply(replica, script, 1);
	return replica_only(replica, STATE_ANSWERED)->status;
}

state_session_id replica_open(struct replica *replica, uint8_t id) {
	uint8_t nonce[16];
	struct script script;

	memset(nonce, id, sizeof(nonce));
	script_open(&script, nonce, 10000);
	assert_int_equal(replica_request(replica, &script), LOCKD_OK);
	return replica_only(replica, STATE_ANSWERED)->session;
}

int replica_close(struct replica *replica, state_session_id session, uint64_t sequence) {
	struct script script;

	script_close(&script, session, sequence);
	return replica_request(replica, &script);
}

int replica_acquire(struct replica *replica, state_session_id session, uint64_t sequence, const char *name,
		    uint32_t wait_ms) {
	struct script script;

	script_acquire(&script, session, sequence, name, wait_ms, "value");
	return replica_request(replica, &script);
}

int replica_cancel(struct replica *replica, state_session_id session, uint64_t sequence, uint64_t target) {
	struct script script;

	script_cancel(&script, session, sequence, target);
	return replica_request(replica, &script);
}

int replica_release(struct replica *replica, state_session_id session, uint64_t sequence, const char *name,
		    uint64_t token) {
	struct script script;

	script_release(&script, session, sequence, name, token);
	return replica_request(replica, &script);
}

void replica_expire(struct replica *replica, state_session_id session) {
	struct script script;

	script_expire(&script, replica->term, &session, 1);
	replica_apply(replica, &script, 1);
}

void replica_timer(struct replica *replica, state_session_id session, uint64_t sequence) {
	struct script script;

	script_timer(&script, replica->term, session, sequence);
	replica_apply(replica, &script, 1);
}

size_t replica_count(const struct replica *replica, enum state_outcome_kind kind) {
	size_t n = 0;

	for (size_t i = 0; i < replica->n; i++)
		n += replica->outcomes[i].kind == kind;
	return n;
}

const struct state_outcome *replica_only(const struct replica *replica, enum state_outcome_kind kind) {
	const struct state_outcome *outcome = replica->outcomes;

	assert_int_equal(replica_count(replica, kind), 1);
	while (outcome->kind != kind)
		outcome++;
	return outcome;
}

const struct state_outcome *replica_resolved(const struct replica *replica, state_session_id session, uint64_t sequence,
					     int status) {
	for (size_t i = 0; i < replica->n; i++) {
		const struct state_outcome *outcome = &replica->outcomes[i];
		if (outcome->kind != STATE_RESOLVED || outcome->session != session || outcome->sequence != sequence)
			continue;
		assert_int_equal(outcome->status, status);
		return outcome;
	}
	fail_msg("no result for sequence %llu", (unsigned long long)sequence);
	return NULL;
}

uint64_t replica_token(const struct replica *replica, const char *name) {
	struct state_lock lock;

	return state_get_lock(replica->state, name, strlen(name), &lock) ? lock.token : 0;
}

state_session_id replica_holder(const struct replica *replica, const char *name) {
	struct state_lock lock;

	return state_get_lock(replica->state, name, strlen(name), &lock) ? lock.holder : 0;
}

static int replica_compare_rows(const void *a, const void *b) {
	const struct state_row *x = a, *y = b;

	return (x->id > y->id) - (x->id < y->id);
}

void replica_copy(struct replica *replica, enum replica_ids ids, struct replica *ret) {
	struct state_cut cut;
	const struct state_row *rows;
	struct state_row *sorted;
	state_row_id id;
	size_t n;
	int r;

	state_cut(replica->state, &cut);
	while (!state_copy(replica->state, 7))
		;
	rows = state_cut_rows(replica->state, &n);
	sorted = malloc((n + 1) * sizeof(*sorted));
	assert_non_null(sorted);
	for (size_t i = 0; i < n; i++)
		sorted[i] = rows[i];
	qsort(sorted, n, sizeof(*sorted), replica_compare_rows);

	replica_init(ret);
	for (size_t i = 0; i < n; i++) {
		if (!sorted[i].record)
			continue;
		r = state_restore(ret->state, ids == REPLICA_KEEP_IDS ? sorted[i].id : 0, sorted[i].record, sorted[i].n,
				  &id);
		assert_int_equal(r, 0);
		if (ids == REPLICA_KEEP_IDS)
			assert_int_equal(id, sorted[i].id);
	}
	free(sorted);
	r = state_restored(ret->state, &cut);
	assert_int_equal(r, 0);
	/* The rows stay dirty: the next copy of this replica needs them all again. */
	state_cut_failed(replica->state);
	ret->index = replica->index;
	ret->term = replica->term;
	state_check(replica->state);
	state_check(ret->state);
	assert_hash_equal(state_get_hash(ret->state), state_get_hash(replica->state));
}
