/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/top/model.h"

#include <string.h>

const struct lockd_node_info *model_leader(const struct model *model) {
	return model->nodes_status == LOCKD_OK && model->nodes ? cluster_find_leader(model->nodes->nodes) : NULL;
}

void model_take_nodes(struct model *model, struct answer *answer) {
	uint64_t before = model->summary.commit;

	model->nodes_status = answer->status;
	if (answer->status != LOCKD_OK) {
		answer_free(answer);
		return;
	}
	cluster_summarize(answer->nodes, &model->summary);
	model->commits_per_s = 0;
	if (model->nodes && model->summary.commit > before && answer->at_ms > model->nodes->at_ms)
		model->commits_per_s =
			(double)(model->summary.commit - before) * 1000 / (double)(answer->at_ms - model->nodes->at_ms);
	answer_free(model->nodes);
	model->nodes = answer;
}

void model_take_locks(struct model *model, struct answer *answer) {
	model->locks_status = answer->status;
	if (answer->status != LOCKD_OK || !ranking_update(&model->ranking, &answer->locks)) {
		answer_free(answer);
		return;
	}
	answer_free(model->locks);
	model->locks = answer;
	model_arrange(model);
}

void model_take_lock(struct model *model, struct answer *answer) {
	bool useful = answer->status == LOCKD_OK || answer->status == LOCKD_NOT_FOUND;

	if (!useful || strcmp(answer->name, model->chosen) != 0) {
		answer_free(answer);
		return;
	}
	answer_free(model->lock);
	model->lock = answer;
}

static const char *name_at(const struct model *model, size_t place) {
	return model->ranking.locks.rows[model->ranking.shown[place]].name;
}

static void choose(struct model *model, size_t place) {
	model->place = place;
	memset(model->chosen, 0, sizeof model->chosen);
	if (model->ranking.n_shown > 0)
		strncpy(model->chosen, name_at(model, place), sizeof model->chosen - 1);
}

void model_arrange(struct model *model) {
	size_t n;

	if (!model->ranking.locks.rows)
		return;
	ranking_arrange(&model->ranking, model->order, model->search);
	n = model->ranking.n_shown;
	if (model->inside)
		return;
	/* A selection in the top row stays there, so that the highest-ranked lock remains visible. */
	if (model->place > 0)
		for (size_t i = 0; i < n; i++)
			if (!strcmp(name_at(model, i), model->chosen)) {
				model->place = i;
				return;
			}
	choose(model, model->place < n ? model->place : n > 0 ? n - 1 : 0);
}

void model_move(struct model *model, long by) {
	long n = (long)model->ranking.n_shown, to = (long)model->place + by;

	if (n > 0)
		choose(model, (size_t)(to < 0 ? 0 : to >= n ? n - 1 : to));
}
