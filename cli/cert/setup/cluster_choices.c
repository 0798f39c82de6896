/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/cluster_choices.h"

#include <stdlib.h>
#include <string.h>

/* Each line adds ("+NAME") or removes ("-NAME") one name, so that a merge keeps the changes of both copies. */
#define NAME "name"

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
	for (size_t i = 0; i < authority->history.n; i++) {
		const char *change = history_value_in(authority->history.lines[i], HISTORY_CLUSTER, NAME);
		struct hosts one;

		if (!change || !*change || !issuing_is_host(change + 1, &one))
			continue;
		if (*change == '+')
			(void)hosts_add_all(&ret->also, &one); /* Each host's certificate has a lower limit. */
		else
			hosts_remove_all(&ret->also, &one);
	}
	return r;
}

/* Records the `names` that `except` lacks. */
static int record_names(struct authority *authority, char sign, const struct hosts *names, const struct hosts *except) {
	char change[1 + HOST_BYTES_MAX];
	int r = 0;

	for (size_t i = 0; r == 0 && i < names->n; i++) {
		(void)snprintf(change, sizeof change, "%c%s", sign, names->names[i]);
		if (!hosts_have(except, names->names[i]))
			r = authority_record(authority, HISTORY_CLUSTER, NAME, change);
	}
	return r;
}

int cluster_choices_write(struct authority *authority, const struct cluster_choices *choices,
			  const struct cluster_choices *before) {
	char text[16];
	int r = record_names(authority, '+', &choices->also, &before->also);

	if (r == 0)
		r = record_names(authority, '-', &before->also, &choices->also);
	(void)snprintf(text, sizeof text, "%d", choices->days);
	return r || choices->days == before->days ? r : authority_record(authority, HISTORY_CLUSTER, "days", text);
}
