/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/commands.h"

#include "cli/base/report.h"
#include "cli/cert/issuing.h"
#include "cli/cert/setup/generate.h"
#include "cli/cert/setup/instructions.h"
#include "cli/cert/setup/user_list.h"

#include <string.h>

enum { GATEWAY_NAMES_MAX = 16 }; /* the --host options that lockd-web accepts */

static int require_hosts(const struct arguments *arguments) {
	if (host_list_exists(arguments->dir))
		return 0;
	report("%s: %s has no hosts; run 'lockctl setup hosts HOST...', or select another directory with --dir",
	       arguments->verb->name, arguments->dir);
	return EXIT_USAGE;
}

/* ---- setup hosts ------------------------------------------------------------------------------------------------ */

/* Parses the operands and --also. */
static int parse_hosts(const struct arguments *arguments, struct hosts *ret_named, struct hosts *ret_also) {
	struct hosts one;
	int r;

	ret_named->n = ret_also->n = 0;
	if (arguments->n_names > ACTIVE_HOSTS_MAX) {
		report("setup hosts: too many hosts; a cluster has at most %d nodes", ACTIVE_HOSTS_MAX);
		return EXIT_USAGE;
	}
	for (size_t i = 0; i < arguments->n_names; i++) {
		if ((r = issuing_parse_host(arguments, arguments->names[i], &one)))
			return r;
		if (hosts_have(ret_named, one.names[0])) {
			report("setup hosts: '%s' is listed twice; each node needs its own host", one.names[0]);
			return EXIT_USAGE;
		}
		memcpy(ret_named->names[ret_named->n++], one.names[0], HOST_BYTES_MAX);
	}
	if (arguments->also && (r = hosts_add_list(ret_also, arguments->also)))
		return r;
	for (size_t i = 0; i < ret_also->n; i++)
		if ((r = issuing_parse_host(arguments, ret_also->names[i], &one)))
			return r;
	return 0;
}

/* A certificate keeps the names of earlier runs, because clients may use them. */
static int certify(struct authority *authority, const struct setup_host *host, enum holder_kind kind,
		   const struct hosts *also, int days) {
	char who[WHO_BYTES_MAX];
	struct hosts names;
	const char *fault;
	bool changed;
	int r;

	setup_host_who(host, kind, who);
	if ((r = issuing_hosts_of(authority, who, &names)))
		return r;
	fault = hosts_add(&names, host->name, strlen(host->name));
	for (size_t i = 0; !fault && i < also->n; i++)
		fault = hosts_add(&names, also->names[i], strlen(also->names[i]));
	if (fault || (kind == HOLDER_GATEWAY && names.n > GATEWAY_NAMES_MAX)) {
		report("setup hosts: %s would have more than %d names; give fewer to --also", host->name,
		       GATEWAY_NAMES_MAX);
		return EXIT_USAGE;
	}
	return issuing_ensure(authority, who, &names, days, &changed);
}

static int add_hosts(struct authority *authority, const struct hosts *named, const struct hosts *also, int days) {
	struct host_list list;
	size_t n_before;
	bool changed;
	int r = host_list_read(authority, &list);

	n_before = list.n;
	for (size_t i = 0; r == 0 && i < named->n; i++)
		r = host_list_add(authority, &list, named->names[i]);
	for (const struct setup_host *host = list.hosts; r == 0 && host < list.hosts + list.n; host++) {
		if (!host->active || (named->n > 0 && !hosts_have(named, host->name)))
			continue;
		r = certify(authority, host, HOLDER_GATEWAY, also, days);
		if (r == 0)
			r = certify(authority, host, HOLDER_NODE, also, days);
	}
	/* Only the first run creates the administrator, so that a revoked one does not return. */
	if (r == 0 && n_before == 0)
		r = issuing_ensure(authority, "user:" SETUP_ADMINISTRATOR, NULL, days, &changed);
	if (r == 0 && list.n > n_before)
		r = host_list_write(authority, &list);
	if (r || (r = setup_generate(authority, &list, &changed)))
		return r;
	instructions_to_install(authority->directory, &list);
	if (n_before == 0)
		instructions_for_new_cluster(authority->directory);
	else
		instructions_for_new_nodes(&list, n_before);
	return 0;
}

int setup_hosts(const struct arguments *arguments) {
	struct authority authority;
	struct hosts named, also;
	int r;

	if ((r = parse_hosts(arguments, &named, &also)) || (named.n == 0 && (r = require_hosts(arguments))) ||
	    (r = issuing_open(arguments->dir, &authority)))
		return r;
	r = add_hosts(&authority, &named, &also, issuing_days(arguments));
	authority_close(&authority);
	return r;
}

/* ---- setup user ------------------------------------------------------------------------------------------------- */

static int check_capacity(const struct authority *authority, const char *name) {
	struct user_list list;
	size_t others = 0;
	int r = user_list_read(authority, &list);

	for (size_t i = 0; i < list.n; i++)
		others += list.users[i].token && strcmp(list.users[i].name, name) != 0;
	user_list_free(&list);
	if (r || others < GATEWAY_USERS_MAX)
		return r;
	report("setup user: cannot add %s: a gateway has at most %d users; remove one with 'lockctl cert revoke "
	       "user:NAME', or use 'lockctl cert user' for a client that needs no gateway",
	       name, GATEWAY_USERS_MAX);
	return EXIT_USAGE;
}

static int add_user(struct authority *authority, const char *name, int days) {
	char who[WHO_BYTES_MAX];
	struct host_list list;
	bool changed;
	int r;

	(void)snprintf(who, sizeof who, "user:%s", name);
	if ((r = host_list_read(authority, &list)) || (r = check_capacity(authority, name)) ||
	    (r = issuing_ensure(authority, who, NULL, days, &changed)) || (r = user_token_ensure(authority, name)) ||
	    (r = setup_generate(authority, &list, &changed)))
		return r;
	instructions_to_install(authority->directory, &list);
	instructions_for_user(authority->directory, &list, name);
	return 0;
}

int setup_user(const struct arguments *arguments) {
	struct authority authority;
	int r;

	if (!*arguments->operands[0]) {
		report("setup user: USER is empty; give a name, as in 'lockctl setup user app'");
		return EXIT_USAGE;
	}
	if ((r = issuing_check_user(arguments, arguments->operands[0])) || (r = require_hosts(arguments)) ||
	    (r = authority_open(arguments->dir, &authority)))
		return r;
	r = add_user(&authority, arguments->operands[0], issuing_days(arguments));
	authority_close(&authority);
	return r;
}

/* ---- After `lockctl cert` --------------------------------------------------------------------------------------- */

int setup_refresh(const char *directory) {
	struct authority authority;
	struct host_list list;
	bool changed = false;
	int r;

	if (!host_list_exists(directory))
		return 0;
	if ((r = authority_open(directory, &authority)))
		return r;
	r = host_list_read(&authority, &list);
	if (r == 0)
		r = setup_generate(&authority, &list, &changed);
	if (r == 0 && changed)
		instructions_to_install(authority.directory, &list);
	authority_close(&authority);
	return r;
}
