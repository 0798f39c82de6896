/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the simulator into a recorder of logs: `record-log --seed N` writes the file gG.log for each group G into the
 * working directory. test_logs.c describes the format. An entry is recorded only if it continues the recorded state, so
 * a log ends where a recovery changes the state in another way. A trial recovery of a checker can still spoil a log, which
 * then fails that test. */
#include "lockd/state/machine.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* The linker's --wrap needs these symbols. */
__typeof__(state_apply) apply __asm__("__real_state_apply"), apply_and_record __asm__("__wrap_state_apply");

int apply_and_record(struct state *state, uint64_t index, uint64_t term, const void *bytes, size_t n,
		     const struct state_outcome **ret_outcomes, size_t *ret_n) {
	static struct {
		FILE *file;
		uint64_t index, hash;
	} logs[LIMIT_GROUPS_MAX + 1];
	uint32_t group = state->config.group;
	bool continues = index > logs[group].index && state_get_hash(state).low == logs[group].hash;
	int r = apply(state, index, term, bytes, n, ret_outcomes, ret_n);

	if (r < 0 || !continues)
		return r;
	if (!logs[group].file) {
		char name[32];

		(void)snprintf(name, sizeof name, "g%" PRIu32 ".log", group);
		logs[group].file = fopen(name, "we");
		if (!logs[group].file) {
			perror(name);
			abort();
		}
		setlinebuf(logs[group].file);
		(void)fprintf(logs[group].file, "%" PRIu32 " %" PRIu32 "\n", group, state->config.epoch);
	}
	logs[group].index = index;
	logs[group].hash = state_get_hash(state).low;
	(void)fprintf(logs[group].file, "%" PRIu64 " %" PRIu64 " %016" PRIx64 " %zu ", index, term, logs[group].hash,
		      n);
	for (size_t i = 0; i < n; i++)
		(void)fprintf(logs[group].file, "%02x", ((const uint8_t *)bytes)[i]);
	(void)fputc('\n', logs[group].file);
	return r;
}
