/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/shared_choices.h"

#include "cli/cert/name_choices.h"

#include <string.h>

/* Keeps in `shared` what the host has too. */
static int intersect(const struct authority *authority, const struct setup_host *host, bool is_first,
		     struct issuing_choices *shared) {
	char who[WHO_BYTES_MAX];
	struct hosts named, lacking = shared->also;
	int days, r;

	setup_host_who(host, HOLDER_NODE, who);
	if ((r = holder_hosts(authority, who, &named)) || (r = holder_days(authority, who, &days)))
		return r;
	for (size_t i = 0; is_first && i < named.n; i++)
		if (!name_choices_mention(&authority->history, named.names[i]))
			(void)hosts_add(&shared->also, named.names[i], strlen(named.names[i]));
	hosts_remove_all(&lacking, &named);
	hosts_remove_all(&shared->also, &lacking);
	if (days == HOLDER_DAYS_DEFAULT || history_get(&authority->history, who, "days"))
		days = 0;
	shared->days = is_first || shared->days == days ? days : 0;
	return 0;
}

int shared_choices_find(const struct authority *authority, const struct host_list *list, struct issuing_choices *ret) {
	size_t n_active = 0;
	int r = 0;

	*ret = (struct issuing_choices){0};
	for (size_t i = 0; r == 0 && i < list->n; i++)
		if (list->hosts[i].active)
			r = intersect(authority, &list->hosts[i], n_active++ == 0, ret);
	if (n_active < 2)
		*ret = (struct issuing_choices){0};
	return r;
}
