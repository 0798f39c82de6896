/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a test set `machine_version_max` to the version of the next release, so that rolling upgrades are tested
 * before that version exists. It behaves like the latest one. Link with --wrap=state_new. */
#include "lockd/state/machine.h"

/* NOLINTBEGIN(*-reserved-identifier): the linker defines these names */
struct state *__real_state_new(const struct state_config *config);
struct state *__wrap_state_new(const struct state_config *config);
/* NOLINTEND(*-reserved-identifier) */

struct state *__wrap_state_new(const struct state_config *config) {
	struct state_config latest = *config;
	struct state *state;

	if (config->machine_version_max != STATE_MACHINE_VERSION_MAX + 1)
		return __real_state_new(config);
	latest.machine_version_max = STATE_MACHINE_VERSION_MAX;
	state = __real_state_new(&latest);
	if (state)
		state->config.machine_version_max = config->machine_version_max;
	return state;
}
