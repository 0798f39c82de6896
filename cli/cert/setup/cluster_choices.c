/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/cluster_choices.h"

#include <stdlib.h>
#include <string.h>

#define NO_NAMES "-"

/* Keeps in `shared` what the host has too. */
static int intersect(const struct authority *authority, const struct setup_host *host, bool is_first,
		     struct cluster_choices *shared) {
	char who[WHO_BYTES_MAX];
	struct hosts named, lacking = shared->also;
	int days, r;

	setup_host_who(host, HOLDER_NODE, who);
	if ((r = holder_hosts(authority, who, &named)) || (r = holder_days(authority, who, &days)))
		return r;
	if (is_first) {
		*shared = (struct cluster_choices){.also = named, .days = days};
		return 0;
	}
	hosts_remove_all(&lacking, &named);
	hosts_remove_all(&shared->also, &lacking);
	shared->days = shared->days == days ? days : 0;
	return 0;
}

int cluster_choices_read(const struct authority *authority, const struct host_list *list, struct cluster_choices *ret) {
	const char *also = history_get(&authority->history, HISTORY_CLUSTER, "also");
	const char *days = history_get(&authority->history, HISTORY_CLUSTER, "days");
	size_t n_active = 0;
	int r = 0;

	*ret = (struct cluster_choices){0};
	for (size_t i = 0; r == 0 && i < list->n; i++)
		if (list->hosts[i].active)
			r = intersect(authority, &list->hosts[i], n_active++ == 0, ret);
	if (n_active < 2)
		*ret = (struct cluster_choices){0};
	if (days)
		ret->days = (int)strtol(days, NULL, 10);
	if (r == 0 && also && strcmp(also, NO_NAMES) != 0)
		r = hosts_add_list(&ret->also, "the history's name", also);
	return r;
}

int cluster_choices_write(struct authority *authority, const struct cluster_choices *choices,
			  const struct cluster_choices *before) {
	char text[HOSTS_TEXT_BYTES_MAX];
	int r = 0;

	hosts_join(&choices->also, text);
	if (!hosts_have_all(&choices->also, &before->also) || !hosts_have_all(&before->also, &choices->also))
		r = authority_record(authority, HISTORY_CLUSTER, "also", *text ? text : NO_NAMES);
	(void)snprintf(text, sizeof text, "%d", choices->days);
	return r || choices->days == before->days ? r : authority_record(authority, HISTORY_CLUSTER, "days", text);
}
