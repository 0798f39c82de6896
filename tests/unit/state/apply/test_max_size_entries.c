/* SPDX-License-Identifier: Apache-2.0 */
/* Property test: an entry that is filled with valid commands applies, and the resulting state can be restored from its
 * checkpoint. The optional argument is the number of seeds. */
#include "tests/unit/state/harness/command_generator.h"
#include "tests/unit/state/harness/replica.h"

#include "lockd/state/apply/batch.h"

#include <stdlib.h>
#include <string.h>

#define REQUEST "session{epoch=7 group=1 opened=S} sequence=Q "
#define OPEN "open{nonce=16 ttl_ms=3000}"

/* Every command needs a row with its densest valid form: the shortest texts, the smallest numbers and the longest lists.
 * command_generator.h describes the syntax. */
static const char *const forms[] = {
	OPEN,
	REQUEST "close{}",
	REQUEST "acquire{name=1 value=1}",
	REQUEST "acquire{name=512 value=4096 wait_ms=1}",
	REQUEST "cancel{target=1}",
	REQUEST "release{name=1 token=1}",
	"expire{term=1 opened*1024=S}",
	"timer{term=1 opened=S sequence=1}",
	"late{term=1 opened*1024=S quarters*1024=1}",
	"renewed{term=1 opened*1024=S}",
	"version{term=1 version=2}",
	"verdict{term=1 index=1 hash=16}",
	"settle{term=1 names*64=1}",
	"rested{term=1 name=1 began=1 sixteenths=1}",
	"overdue{term=1 opened=S sequence=1}",
	"linger{term=1 opened*1024=S quarters*1024=1}",
	REQUEST "take{parts*64{name=1}}",
	REQUEST "take{parts*64{name=1} wait_ms=1}",
	REQUEST "take{parts{name=1} keep=1}",
	REQUEST "take{parts*64{name=64 permits=4294967294 of=4294967294} value=4096 wait_ms=1}",
	REQUEST "give{target=1}",
	REQUEST "downgrade{target=1}",
	REQUEST "draw{target=1}",
	REQUEST "use{target=1}",
	REQUEST "entrust{}",
	REQUEST "detach{}",
	"inherit{" OPEN " from=S secret=1}",
	"order{name=1 token=1}",
	"as{principal=1 " OPEN "}",
	"as{principal=1 inherit{" OPEN " from=S secret=1}}",
	"as{principal=1 order{name=1 token=1}}",
	"as{principal=1 set_rule{rule{principal=1 rights=15}}}",
	"as{principal=1 claim{opened=S}}",
	"open{nonce=16 ttl_ms=3000 guest{}} stay=1",
	"move{slots*1024=0 groups*1024=1}",
	"move{step=1 from=1 to=64 founding=8192}",
	"move{step=4 parcel{move=1 to=1 of=1}}",
	"tick{term=1}",
	"sync_rules{version=1 last=1 rules*64{principal=1 rights=15}}",
	"sync_rules{version=1 rules*64{prefix=512 principal=256}}",
	"terminate{number=1 session=S}",
	"recover{record{group=2 generation=1 phase=1}}",
	"lease{name=1 nonce=16 ttl_ms=3000 queue_ttl_ms=3000 wait=1}",
	"lease{action=2 name=1 token=1}",
	"as{principal=256 lease{name=512 nonce=16 ttl_ms=3000 queue_ttl_ms=3000 value=4096 label=256}}",
	"lease{action=1 name=1 token=1 ttl_version=1 set_value=1}",
	"lease{action=4 name=1 nonce=16 call=1 queue_ttl_ms=3000}",
	REQUEST "set_value{name=1 token=1}",
	REQUEST "set_value{name=512 target=1 value=4096}",
	"order{kind=6 name=1 value=1}",
	"as{principal=256 order{kind=6 name=512 token=1 value=4096}}",
};

enum {
	FORMS = sizeof forms / sizeof *forms,
	MIXED = FORMS, /* in place of a form's index: a random form for each command */
	SESSIONS = 80,
};

static unsigned long seeds = 3;
static state_session_id sessions[SESSIONS];
static uint8_t entry[LIMIT_ENTRY_BYTES_MAX];

static void open_sessions(struct replica *replica) {
	replica_init_latest(replica);
	assert_int_equal(replica->term, 1);
	for (unsigned i = 0; i < SESSIONS; i++)
		sessions[i] = replica_open(replica, (uint8_t)(i + 1));
}

/* Fills `entry` up to the limits and returns its length. Seed 0 gives the longest lists and seed 1 the shortest. */
static size_t fill_entry(size_t form, uint64_t seed) {
	struct form_context context = {.random = seed};
	size_t n = 0, bytes = 0;

	context.list_percent = seed < 2 ? 100 * (seed == 0) : form_random(&context, 101);
	for (size_t i = 0; i < LIMIT_COMMANDS_PER_ENTRY_MAX && n + bytes <= LIMIT_ENTRY_BYTES_MAX; i++) {
		const char *chosen = forms[form == MIXED ? form_random(&context, FORMS) : form];
		Command__Batch batch = COMMAND__BATCH__INIT;
		Command__Command *command;

		context.session = sessions[i % SESSIONS];
		context.sequence = 2 + i / SESSIONS;
		command = form_generate(chosen, &context);
		batch.commands = &command;
		batch.n_commands = 1;
		bytes = command__batch__get_packed_size(&batch);
		assert_true(bytes <= LIMIT_ENTRY_BYTES_MAX);
		if (n + bytes <= LIMIT_ENTRY_BYTES_MAX)
			n += command__batch__pack(&batch, entry + n);
		command__command__free_unpacked(command, NULL);
	}
	return n;
}

static const char *form_text(size_t form) {
	return form == MIXED ? "all forms mixed" : forms[form];
}

static bool is_covered(const ProtobufCMessageDescriptor *schema, uint32_t id) {
	bool covered = false;

	for (size_t i = 0; i < FORMS && !covered; i++) {
		Command__Command *command = form_generate(forms[i], &(struct form_context){0});

		if (schema == &command__command__descriptor)
			covered = command->body_case == id;
		else
			covered = command->body_case == COMMAND__COMMAND__BODY_AS && command->as->body_case == id;
		command__command__free_unpacked(command, NULL);
	}
	return covered;
}

static void expect_covered(const ProtobufCMessageDescriptor *schema) {
	for (unsigned i = 0; i < schema->n_fields; i++)
		if ((schema->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) &&
		    !is_covered(schema, schema->fields[i].id))
			fail_msg("%s.%s is not covered: add a row to forms[]", schema->name, schema->fields[i].name);
}

static void test_max_size_entries__cover_the_schema(void **unused) {
	(void)unused;
	expect_covered(&command__command__descriptor);
	expect_covered(&command__as__descriptor);
}

static void apply_and_restore(size_t form, unsigned long seed) {
	struct replica replica, restored;
	size_t n;

	open_sessions(&replica);
	n = fill_entry(form, seed);
	if (state_apply(replica.state, ++replica.index, replica.term, entry, n, &replica.outcomes, &replica.n) != 0)
		fail_msg("seed %lu: the entry does not apply: %s", seed, form_text(form));
	for (size_t i = 0; i < replica.n; i++)
		if (replica.outcomes[i].kind == STATE_ANSWERED && replica.outcomes[i].status == LOCKD_INVALID)
			fail_msg("seed %lu: the form is not valid: %s", seed, form_text(form));
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &restored);
	replica_deinit(&restored);
	replica_deinit(&replica);
}

static void test_max_size_entries__apply_and_restore(void **unused) {
	(void)unused;
	for (unsigned long seed = 0; seed < seeds; seed++)
		for (size_t form = 0; form <= MIXED; form++)
			apply_and_restore(form, seed);
}

int main(int argc, char **argv) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_max_size_entries__cover_the_schema),
		cmocka_unit_test(test_max_size_entries__apply_and_restore),
	};

	if (argc > 1)
		seeds = strtoul(argv[1], NULL, 10);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
