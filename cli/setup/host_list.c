/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/host_list.h"

#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/cert/issuing.h"
#include "cli/setup/inputs.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define LIST_FILE "setup-hosts.conf"

void setup_host_who(const struct setup_host *host, enum holder_kind kind, char ret[WHO_BYTES_MAX]) {
	if (kind == HOLDER_NODE)
		(void)snprintf(ret, WHO_BYTES_MAX, "node:%u", host->id);
	else
		holder_format(kind, host->name, ret);
}

const struct setup_host *host_list_find_holder(const struct host_list *list, const char *who) {
	char own[WHO_BYTES_MAX];

	for (size_t i = 0; holder_kind_of(who) != HOLDER_USER && i < list->n; i++) {
		setup_host_who(&list->hosts[i], holder_kind_of(who), own);
		if (strcmp(own, who) == 0)
			return &list->hosts[i];
	}
	return NULL;
}

bool host_list_exists(const char *directory) {
	return files_are_in(directory, LIST_FILE);
}

static bool take_host(const struct authority *authority, const struct settings_pair *pair, struct host_list *list) {
	struct setup_host *host = &list->hosts[list->n];
	char who[WHO_BYTES_MAX], *name;
	unsigned long id = strtoul(pair->value, &name, 10);
	struct hosts parsed;

	if (strcmp(pair->key, "host") != 0 || list->n == HOST_LIST_MAX || id == 0 || id > UINT16_MAX ||
	    !issuing_is_host(name + strspn(name, " \t"), &parsed))
		return false;
	for (size_t i = 0; i < list->n; i++)
		if (list->hosts[i].id == id || strcmp(list->hosts[i].name, parsed.names[0]) == 0)
			return false;
	host->id = (uint32_t)id;
	memcpy(host->name, parsed.names[0], sizeof host->name);
	setup_host_who(host, HOLDER_NODE, who);
	host->active = holder_exists(authority, who);
	setup_host_who(host, HOLDER_GATEWAY, who);
	host->has_gateway = holder_exists(authority, who);
	list->n++;
	return true;
}

int host_list_read(const struct authority *authority, struct host_list *ret) {
	char path[PATH_BYTES_MAX];
	struct settings settings;
	struct settings_pair pair;
	struct contents text;
	int r;

	ret->n = 0;
	ret->has_metrics = history_is(&authority->history, HISTORY_CLUSTER, FEATURE_METRICS, "on");
	ret->has_root_rule = history_is(&authority->history, HISTORY_CLUSTER, FEATURE_FIRST_RULES, "on") &&
			     history_is(&authority->history, HISTORY_CLUSTER, FEATURE_ROOT_ACCESS, "on");
	ret->serves_anonymous = history_is(&authority->history, HISTORY_CLUSTER, FEATURE_NO_ANONYMOUS, "off");
	ret->has_tunnels = history_is(&authority->history, HISTORY_CLUSTER, FEATURE_TUNNELS, "on");
	ret->has_company_ca = input_is_recorded(&authority->history, COMPANY_CA_FILE);
	if ((r = files_path(path, authority->directory, LIST_FILE, NULL)) || (r = contents_read(path, true, &text)) ||
	    !text.bytes)
		return r;
	settings_init(&settings, text.bytes, text.n);
	do
		r = settings_next(&settings, &pair);
	while (r > 0 && take_host(authority, &pair, ret));
	if (r != 0)
		report("setup: %s:%u: expected 'host = ID NAME' with a unique ID and name; correct the line", path,
		       settings.line);
	free(text.bytes);
	return r ? EXIT_USAGE : 0;
}

int host_list_write(const struct authority *authority, const struct host_list *list) {
	char path[PATH_BYTES_MAX], text[(HOST_LIST_MAX + 1) * (HOST_BYTES_MAX + 16)];
	struct managed_file file = {.path = path, .contents = {.bytes = text}, .mode = MODE_PUBLIC_FILE};
	int r = files_path(path, authority->directory, LIST_FILE, NULL);
	int n = snprintf(text, sizeof text, "# The node ID of each host. `lockctl setup hosts` maintains this file.\n");

	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++)
		n += snprintf(text + n, sizeof text - (size_t)n, "host = %u %s\n", host->id, host->name);
	file.contents.n = (size_t)n;
	return r ? r : managed_file_replace(&file);
}

/* ---- Node IDs --------------------------------------------------------------------------------------------------- */

static const struct setup_host *find(const struct host_list *list, uint32_t id, const char *name) {
	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++)
		if (name ? strcmp(host->name, name) == 0 : host->id == id)
			return host;
	return NULL;
}

/* Sets *ret_taken if the node has a valid certificate, and *ret_own if that lists the host. */
static int examine_id(const struct authority *authority, const struct setup_host *host, bool *ret_taken,
		      bool *ret_own) {
	char who[WHO_BYTES_MAX];
	struct hosts named = {0};
	int r;

	setup_host_who(host, HOLDER_NODE, who);
	*ret_taken = holder_exists(authority, who);
	r = *ret_taken ? holder_hosts(authority, who, &named) : 0;
	*ret_own = hosts_have(&named, host->name);
	return r;
}

/* Finds the node outside the list to which `lockctl cert nodes` has issued a certificate for this host. */
static int find_certified_id(const struct authority *authority, const struct host_list *list, const char *name,
			     uint32_t *ret) {
	struct holder_list holders;
	int r = holder_list_read(authority, &holders);

	*ret = 0;
	for (size_t i = 0; r == 0 && *ret == 0 && i < holders.n; i++) {
		const uint32_t id = (uint32_t)strtoul(holder_name_of(holders.who[i]), NULL, 10);
		struct hosts named;

		if (holder_kind_of(holders.who[i]) == HOLDER_NODE && !find(list, id, NULL) &&
		    (r = holder_hosts(authority, holders.who[i], &named)) == 0 && hosts_have(&named, name))
			*ret = id;
	}
	free(holders.who);
	return r;
}

/* After a recovery from exports, only the history has the retired hosts. */
static bool was_used(const struct authority *authority, const struct setup_host *host) {
	char who[WHO_BYTES_MAX];

	setup_host_who(host, HOLDER_NODE, who);
	return history_get(&authority->history, who, "revoked") != NULL;
}

/* Skips the IDs for which `lockctl cert nodes` has issued a certificate to another host. */
static int choose_id(const struct authority *authority, const struct host_list *list, struct setup_host *host) {
	const struct setup_host *known = find(list, 0, host->name);
	bool taken, own;
	int r = known ? 0 : find_certified_id(authority, list, host->name, &host->id);

	if (known)
		host->id = known->id;
	if (r || host->id)
		return r;
	for (size_t i = 0; i < list->n; i++)
		host->id = MAX(host->id, list->hosts[i].id);
	do {
		host->id++;
		r = examine_id(authority, host, &taken, &own);
	} while (r == 0 && (taken || was_used(authority, host)));
	return r;
}

/* Two hosts with one ID, or one host with two, would act as different machines for the same vote. */
static int check_chosen_id(const struct authority *authority, const struct host_list *list,
			   const struct setup_host *host) {
	const struct setup_host *other = find(list, host->id, NULL), *named = find(list, 0, host->name);
	bool taken, own;
	int r;

	if (named && named != other && named->active)
		other = named;
	if (other && other->active && (other->id != host->id || other != named)) {
		report("setup hosts: cannot make %s node %u, because %s is node %u; if that is a mistake, run 'lockctl "
		       "cert revoke node:%u gateway:%s' first",
		       host->name, host->id, other->name, other->id, other->id, other->name);
		return EXIT_USAGE;
	}
	if ((r = examine_id(authority, host, &taken, &own)) || !taken || own)
		return r;
	report("setup hosts: cannot make %s node %u, whose certificate is for another host; see 'lockctl cert ls'",
	       host->name, host->id);
	return EXIT_USAGE;
}

static size_t count_active(const struct host_list *list) {
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++)
		n += list->hosts[i].active;
	return n;
}

/* Replaces the entries that have the host's ID or name. */
static int put(const struct authority *authority, struct host_list *list, const struct setup_host *host) {
	size_t n = 0;
	bool placed = false;

	for (size_t i = 0; i < list->n; i++) {
		if (list->hosts[i].id != host->id && strcmp(list->hosts[i].name, host->name) != 0) {
			list->hosts[n++] = list->hosts[i];
		} else if (!placed) {
			list->hosts[n++] = *host;
			placed = true;
		}
	}
	list->n = n;
	if (!placed && (n == HOST_LIST_MAX || host->id > UINT16_MAX)) {
		report("setup: cannot add %s: no node ID is left; delete retired hosts from %s/" LIST_FILE, host->name,
		       authority->directory);
		return EXIT_USAGE;
	}
	if (!placed)
		list->hosts[list->n++] = *host;
	return 0;
}

static int refuse_tenth(const char *name) {
	report("setup: cannot add %s: a cluster has at most %d nodes; name fewer hosts, or retire one with 'lockctl "
	       "cert revoke node:ID gateway:HOST'",
	       name, ACTIVE_HOSTS_MAX);
	return EXIT_USAGE;
}

int host_list_add(const struct authority *authority, struct host_list *list, const char *name, uint32_t id) {
	struct setup_host added = {.id = id, .active = true};
	int r;

	(void)snprintf(added.name, sizeof added.name, "%s", name);
	if ((r = id ? check_chosen_id(authority, list, &added) : choose_id(authority, list, &added)) ||
	    (r = put(authority, list, &added)))
		return r;
	return count_active(list) > ACTIVE_HOSTS_MAX ? refuse_tenth(name) : 0;
}

/* Where the lists disagree, the node certificates that have survived the merge decide. */
int host_list_merge(const struct authority *authority, struct host_list *list, const struct host_list *other) {
	int r = 0;

	for (size_t i = 0; r == 0 && i < other->n; i++) {
		struct setup_host host = other->hosts[i];
		bool taken;

		r = examine_id(authority, &host, &taken, &host.active);
		if (r == 0 && (host.active || (!find(list, host.id, NULL) && !find(list, 0, host.name))))
			r = put(authority, list, &host);
	}
	return r;
}

int host_list_check_return(const struct authority *authority, const struct host_list *list, const char *who) {
	const struct setup_host *host = host_list_find_holder(list, who);
	struct hosts named;
	int r;

	if (!host || host->active || holder_kind_of(who) != HOLDER_NODE)
		return 0;
	if (count_active(list) >= ACTIVE_HOSTS_MAX)
		return refuse_tenth(host->name);
	if ((r = holder_hosts(authority, who, &named)) || named.n == 0 || hosts_have(&named, host->name))
		return r;
	report("cert reinstate: the last key of %s was not for its host %s; issue a new one with 'lockctl setup hosts "
	       "%s'",
	       who, host->name, host->name);
	return EXIT_USAGE;
}
