/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/host_list.h"

#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/cert/issuing.h"
#include "cli/cert/setup/managed_file.h"

#include <stdlib.h>
#include <string.h>

#define LIST_FILE "setup-hosts.conf"

void setup_host_who(const struct setup_host *host, enum holder_kind kind, char ret[WHO_BYTES_MAX]) {
	if (kind == HOLDER_NODE)
		(void)snprintf(ret, WHO_BYTES_MAX, "node:%u", host->id);
	else
		(void)snprintf(ret, WHO_BYTES_MAX, "gateway:%s", host->name);
}

bool host_list_exists(const char *directory) {
	char path[PATH_BYTES_MAX];

	return files_path(path, directory, LIST_FILE, NULL) == 0 && files_are_there(path);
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
	host->active = authority_has_holder(authority, who);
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

/* Skips the IDs for which `lockctl cert nodes` has issued a certificate to another host. */
static int choose_id(const struct authority *authority, const struct host_list *list, struct setup_host *host) {
	host->id = 1;
	for (size_t i = 0; i < list->n; i++)
		if (list->hosts[i].id >= host->id)
			host->id = list->hosts[i].id + 1;
	for (;; host->id++) {
		char who[WHO_BYTES_MAX];
		struct hosts named;
		int r;

		setup_host_who(host, HOLDER_NODE, who);
		r = issuing_hosts_of(authority, who, &named);
		if (r || named.n == 0 || hosts_have(&named, host->name))
			return r;
	}
}

int host_list_add(const struct authority *authority, struct host_list *list, const char *name) {
	struct setup_host added = {.active = true}, *known = NULL;
	size_t others = 0;
	int r;

	for (struct setup_host *host = list->hosts; host < list->hosts + list->n; host++) {
		if (strcmp(host->name, name) == 0)
			known = host;
		else
			others += host->active;
	}
	if (others >= ACTIVE_HOSTS_MAX) {
		report("setup hosts: cannot add %s: a cluster has at most %d nodes; name fewer hosts, or retire one "
		       "with 'lockctl cert revoke node:ID gateway:HOST'",
		       name, ACTIVE_HOSTS_MAX);
		return EXIT_USAGE;
	}
	if (known) {
		known->active = true;
		return 0;
	}
	(void)snprintf(added.name, sizeof added.name, "%s", name);
	if ((r = choose_id(authority, list, &added)))
		return r;
	if (list->n == HOST_LIST_MAX || added.id > UINT16_MAX) {
		report("setup hosts: cannot add %s: no node ID is left; delete retired hosts from %s/" LIST_FILE, name,
		       authority->directory);
		return EXIT_USAGE;
	}
	list->hosts[list->n++] = added;
	return 0;
}
