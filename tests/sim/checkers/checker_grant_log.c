/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_grant_log.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { WRITE_US_MAX = 200000, FINISH_US = 60000000 };

static uint64_t number_after(const char *line, const char *key) {
	const char *at = strstr(line, key);

	return at ? strtoull(at + strlen(key), nullptr, 10) : 0;
}

/* The model can order the records of one command differently. */
static bool match_record(struct model *model, const char *line, uint64_t number) {
	const char *name = strchr(line, '"') + 1;
	const uint32_t lock = model_lock_of(name, strcspn(name, "\""));
	const uint64_t session = number_after(strchr(strstr(line, " session="), '.') + 1, ".");
	const uint64_t revision = number_after(line, " revision="), token = number_after(line, " token=");
	const bool ends = strstr(line, "event=grant-end ") != nullptr;
	struct model_record *unmatched = nullptr;
	size_t i = number - 1;

	while (i > 0 && model->records[i - 1].revision == revision)
		i--;
	for (; i < model->n_records && model->records[i].revision == revision; i++) {
		struct model_record *record = &model->records[i];
		const bool same = record->lock == lock && record->token == token && record->session == session &&
				  record->ends == ends;

		if (record->number == number)
			return same;
		if (same && record->number == 0)
			unmatched = record;
	}
	if (unmatched)
		unmatched->number = number;
	return unmatched != nullptr;
}

static void queue_line(struct sim *sim, struct host *host, const struct node_trace *trace) {
	const uint64_t number = number_after(trace->text, " number=");
	const struct host_line line = {trace->group, number > 0 ? number : number_after(trace->text, " first="),
				       number > 0 ? number : number_after(trace->text, " last=")};

	if (!sim->unchecked) {
		(void)groups_turn_to(sim, trace->group);
		if (line.last > sim->model.n_records || (number > 0 && !match_record(&sim->model, trace->text, number)))
			verdict_fail(VERDICT_SAFETY, "P15 grant-misreported", "n%u logs '%s', which has not happened",
				     host->id, trace->text);
		(void)groups_turn_to(sim, SIM_GROUP);
	}
	if (host->n_lines == 0)
		host->lines_written_at = sim->now + prng_range(&host->prng, 0, WRITE_US_MAX);
	host->lines = memory_fit(host->lines, &host->lines_size, host->n_lines + 1, sizeof *host->lines);
	host->lines[host->n_lines++] = line;
}

void checker_grant_log_step(struct sim *sim, struct host *host, const struct node_effects *effects) {
	for (size_t i = 0; i < effects->n_traces; i++)
		if (strncmp(effects->traces[i].text, "event=grant", strlen("event=grant")) == 0)
			queue_line(sim, host, &effects->traces[i]);
	if (!effects->log_pending || host->n_lines == 0 || sim->now < host->lines_written_at)
		return;
	for (const struct host_line *line = host->lines; line < host->lines + host->n_lines; line++)
		for (uint64_t number = line->first; number <= line->last && !sim->unchecked; number++)
			groups_model(sim, line->group)->records[number - 1].covered = true;
	host->n_lines = 0;
	host_post(sim, host->id, &(struct node_event){.kind = NODE_LOG_WRITTEN});
}

void checker_grant_log_finish(struct sim *sim) {
	const sim_usec deadline = sim->now + FINISH_US;

	for (uint32_t group = 1; group <= plan_groups(&sim->plan) && !sim->unchecked; group++) {
		for (size_t i = 0, n = groups_model(sim, group)->n_records; i < n; i++) {
			while (!groups_model(sim, group)->records[i].covered && sim->now < deadline)
				sim_step(sim);
			if (!groups_model(sim, group)->records[i].covered)
				verdict_fail(VERDICT_SAFETY, "P15 grant-not-logged",
					     "record %zu of group %u, at revision %" PRIu64
					     ", has neither a line nor a gap record",
					     i + 1, group, groups_model(sim, group)->records[i].revision);
		}
	}
}
