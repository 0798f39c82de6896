/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reports/failures.h"

#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void failures_add(struct failures *failures, uint64_t seed, const char *violation) {
	struct failure_kind added = {0}, *kind;
	size_t i = 0;

	(void)snprintf(added.name, sizeof added.name, "%.*s", (int)strcspn(violation, ":"), violation);
	while (i < failures->n_kinds && strcmp(failures->kinds[i].name, added.name) != 0)
		i++;
	if (i == failures->n_kinds) {
		failures->kinds = memory_fit(failures->kinds, &failures->kinds_size, ++failures->n_kinds, sizeof added);
		failures->kinds[i] = added;
	}
	kind = &failures->kinds[i];
	if (kind->n < FAILURE_SEEDS_MAX)
		kind->seeds[kind->n] = seed;
	kind->n++;
}

void failures_finish(struct failures *failures) {
	for (size_t i = 0; i < failures->n_kinds; i++) {
		const struct failure_kind *kind = &failures->kinds[i];

		printf("%6" PRIu64 " failed with %s: seeds", kind->n, kind->name);
		for (size_t k = 0; k < kind->n && k < FAILURE_SEEDS_MAX; k++)
			printf(" %" PRIu64, kind->seeds[k]);
		puts(kind->n > FAILURE_SEEDS_MAX ? " ..." : "");
	}
	free(failures->kinds);
}
