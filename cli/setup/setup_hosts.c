/* SPDX-License-Identifier: Apache-2.0 */
/* setup hosts: adds hosts, and changes the choices for some or all of them. */
#include "cli/base/report.h"
#include "cli/cert/name_choices.h"
#include "cli/cert/revocation.h"
#include "cli/setup/commands.h"
#include "cli/setup/features.h"
#include "cli/setup/generate.h"
#include "cli/setup/instructions.h"
#include "cli/setup/shared_choices.h"
#include "cli/setup/user_list.h"

#include <stdlib.h>
#include <string.h>

enum { GATEWAY_NAMES_MAX = 16 }; /* the --host options that lockd-web accepts */
enum { METRICS, NO_ANONYMOUS, ROOT_ACCESS, TUNNELS, N_FEATURES };

static const char *const feature_names[N_FEATURES + 1] = {FEATURE_METRICS, FEATURE_NO_ANONYMOUS, FEATURE_ROOT_ACCESS,
							  FEATURE_TUNNELS};

enum { N_HOST_KINDS = 3 };
static const enum holder_kind host_kinds[N_HOST_KINDS] = {HOLDER_GATEWAY, HOLDER_NODE, HOLDER_HOST};

struct request {
	struct hosts named;
	bool selects_all;               /* no host is named, so the choices are for all */
	uint32_t ids[ACTIVE_HOSTS_MAX]; /* of the named hosts; 0: not given */
	struct issuing_choices choices;
	enum feature_choice features[N_FEATURES];
};

/* ---- Arguments -------------------------------------------------------------------------------------------------- */

/* Parses "HOST" or "ID=HOST". */
static int take_host(const struct arguments *arguments, const char *text, struct request *request) {
	const size_t digits = strspn(text, "0123456789");
	const bool has_id = digits > 0 && text[digits] == '=';
	const unsigned long id = has_id ? strtoul(text, NULL, 10) : 0;
	struct hosts one;
	int r;

	if (has_id && (id == 0 || id > ARGUMENT_NODE_ID_MAX)) {
		report("setup hosts: '%s': expected a node ID from 1 to %d before the '='", text, ARGUMENT_NODE_ID_MAX);
		return EXIT_USAGE;
	}
	if ((r = issuing_parse_host(arguments, has_id ? text + digits + 1 : text, &one)))
		return r;
	for (size_t i = 0; i < request->named.n; i++) {
		if (strcmp(request->named.names[i], one.names[0]) == 0 || (id && request->ids[i] == id)) {
			report("setup hosts: '%s' is listed twice; each node needs its own host and ID", text);
			return EXIT_USAGE;
		}
	}
	request->ids[request->named.n] = (uint32_t)id;
	(void)hosts_add_all(&request->named, &one);
	return 0;
}

static int parse_request(const struct arguments *arguments, struct request *ret) {
	struct hosts one;
	int r = 0;

	*ret = (struct request){.selects_all = arguments->n_names == 0};
	if (arguments->n_names > ACTIVE_HOSTS_MAX) {
		report("setup hosts: too many hosts; a cluster has at most %d nodes", ACTIVE_HOSTS_MAX);
		return EXIT_USAGE;
	}
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		r = take_host(arguments, arguments->names[i], ret);
	if (r == 0)
		r = issuing_parse_choices(arguments, &ret->choices);
	for (size_t i = 0; r == 0 && i < ret->choices.also.n; i++)
		r = issuing_parse_host(arguments, ret->choices.also.names[i], &one);
	return r ? r : features_parse(arguments, feature_names, ret->features);
}

/* ---- Certificates ----------------------------------------------------------------------------------------------- */

struct plan {
	const struct request *request;
	struct hosts shared; /* names for all hosts that the history may not have yet */
	int days;            /* for the holders of a new host */
	bool has_root_access;
	bool is_new;  /* the cluster does not exist yet */
	bool dry_run; /* only checks the names, so that a refused command changes nothing */
	bool drops;   /* a certificate has a name of --drop */
};

static bool is_selected(const struct plan *plan, const struct setup_host *host) {
	return plan->request->selects_all || hosts_have(&plan->request->named, host->name);
}

static int choose_names(const struct authority *authority, struct plan *plan, const struct setup_host *host,
			const char *who, struct hosts *ret) {
	struct issuing_choices choices = {0};
	char subject[WHO_BYTES_MAX];
	struct hosts own = {0}, kept;
	int r = issuing_earlier_hosts(authority, who, host->name, ret);

	if (r)
		return r;
	if (is_selected(plan, host))
		choices = plan->request->choices;
	holder_format(holder_kind_of(who), host->name, subject);
	(void)hosts_add_all(ret, &plan->shared); /* A lower limit is checked below. */
	kept = *ret;
	hosts_remove_all(&kept, &choices.drop);
	plan->drops = plan->drops || kept.n < ret->n;
	name_choices_apply(&authority->history, subject, ret);
	(void)hosts_add(&own, host->name, strlen(host->name));
	if ((r = issuing_change_hosts(who, &own, &choices, ret)) || holder_kind_of(who) != HOLDER_GATEWAY ||
	    ret->n <= GATEWAY_NAMES_MAX)
		return r;
	report("setup hosts: %s would have more than %d names; give fewer to --also, or remove some with --drop",
	       host->name, GATEWAY_NAMES_MAX);
	return EXIT_USAGE;
}

/* A revoked holder returns only if the command names its host, or, for root, the feature. */
static bool is_wanted(const struct authority *authority, const struct plan *plan, const struct setup_host *host,
		      const char *who) {
	if (holder_kind_of(who) == HOLDER_HOST && !plan->has_root_access)
		return false;
	if (holder_exists(authority, who) || hosts_have(&plan->request->named, host->name))
		return true;
	return holder_kind_of(who) == HOLDER_HOST &&
	       (plan->request->features[ROOT_ACCESS] == FEATURE_ON || !history_get(&authority->history, who, "issued"));
}

static int certify(struct authority *authority, struct plan *plan, const struct setup_host *host,
		   enum holder_kind kind) {
	int days = is_selected(plan, host) ? plan->request->choices.days : 0, earlier = 0, r;
	char who[WHO_BYTES_MAX];
	struct hosts names, named;
	bool changed;
	size_t n;

	setup_host_who(host, kind, who);
	if (kind == HOLDER_HOST && !plan->has_root_access && !plan->dry_run && holder_exists(authority, who)) {
		if ((r = revocation_revoke(authority, who, &n)) == 0)
			printf("%-12s revoked\n", who);
		return r;
	}
	if (!is_wanted(authority, plan, host, who))
		return 0;
	if ((kind != HOLDER_HOST && (r = choose_names(authority, plan, host, who, &names))) ||
	    (r = holder_hosts(authority, who, &named)) || (r = holder_days(authority, who, &earlier)) || plan->dry_run)
		return r;
	/* The holders that the command neither names nor changes are not printed. */
	if (!is_selected(plan, host) && holder_exists(authority, who) &&
	    (kind == HOLDER_HOST || (hosts_have_all(&named, &names) && hosts_have_all(&names, &named))))
		return 0;
	/* A node ID that goes to another host does not bring its period along. */
	if (days == 0 && (earlier == 0 || (kind == HOLDER_NODE && !hosts_have(&named, host->name))))
		days = plan->days;
	return issuing_ensure(authority, who, kind == HOLDER_HOST ? NULL : &names, days, &changed);
}

static int certify_all(struct authority *authority, struct plan *plan, const struct host_list *list) {
	int r = 0;

	for (const struct setup_host *host = list->hosts; r == 0 && host < list->hosts + list->n; host++)
		for (size_t i = 0; r == 0 && host->active && i < N_HOST_KINDS; i++)
			r = certify(authority, plan, host, host_kinds[i]);
	return r;
}

static int days_for_new_hosts(const struct authority *authority, int shared) {
	const char *chosen = history_get(&authority->history, HISTORY_CLUSTER, "days");
	const int days = chosen ? (int)strtol(chosen, NULL, 10) : shared;

	return days > 0 ? days : HOLDER_DAYS_DEFAULT;
}

/* A period that one copy has chosen for all hosts also applies to the next certificates of the other copy's hosts. */
static int apply_later_days(struct authority *authority, const char *who) {
	const struct history *history = &authority->history;
	const char *for_all = NULL;
	int days, r;

	for (size_t i = history->n; !for_all && i > 0 && !history_value_in(history->lines[i - 1], who, "days"); i--)
		for_all = history_value_in(history->lines[i - 1], HISTORY_CLUSTER, "days");
	r = for_all ? holder_days(authority, who, &days) : 0;
	return r || !for_all || days == 0 || days == strtol(for_all, NULL, 10)
		       ? r
		       : authority_record(authority, who, "days", for_all);
}

int setup_hosts_apply_choices(struct authority *authority, const struct host_list *list) {
	const struct request nothing = {0};
	struct plan plan = {.request = &nothing, .days = days_for_new_hosts(authority, 0)};
	char who[WHO_BYTES_MAX];
	int r = 0;

	plan.has_root_access = history_is(&authority->history, HISTORY_CLUSTER, FEATURE_ROOT_ACCESS, "on");
	for (size_t i = 0; r == 0 && i < list->n * N_HOST_KINDS; i++) {
		setup_host_who(&list->hosts[i / N_HOST_KINDS], host_kinds[i % N_HOST_KINDS], who);
		r = apply_later_days(authority, who);
	}
	return r ? r : certify_all(authority, &plan, list);
}

/* ---- The record of the choices ---------------------------------------------------------------------------------- */

/* The period also applies to a holder that gets its certificate later: a revoked one, or root without root access. */
static int record_days(struct authority *authority, const struct plan *plan, const struct host_list *list,
		       bool is_first_run) {
	const int given = plan->request->choices.days;
	const bool is_for_all = given && (plan->request->selects_all || is_first_run);
	char text[16], who[WHO_BYTES_MAX];
	int r = 0;

	(void)snprintf(text, sizeof text, "%d", is_for_all ? given : plan->days);
	if (is_for_all || plan->days != HOLDER_DAYS_DEFAULT)
		r = authority_record(authority, HISTORY_CLUSTER, "days", text);
	(void)snprintf(text, sizeof text, "%d", given);
	for (const struct setup_host *host = list->hosts; given && host < list->hosts + list->n; host++) {
		for (size_t i = 0; r == 0 && is_selected(plan, host) && i < N_HOST_KINDS; i++) {
			setup_host_who(host, host_kinds[i], who);
			if (!holder_exists(authority, who))
				r = authority_record(authority, who, "days", text);
		}
	}
	return r;
}

/* The other names of a first host on its own may be that host's addresses. */
static int record_names(struct authority *authority, const struct request *request, bool is_first_run) {
	const struct issuing_choices *choices = &request->choices;
	char subject[WHO_BYTES_MAX];
	int r = 0;

	if (request->selects_all || (is_first_run && request->named.n > 1))
		return name_choices_record(authority, HISTORY_CLUSTER, &choices->also, &choices->drop);
	for (size_t i = 0; r == 0 && i < 2 * request->named.n; i++) {
		holder_format(i % 2 ? HOLDER_NODE : HOLDER_GATEWAY, request->named.names[i / 2], subject);
		r = name_choices_record(authority, subject, &choices->also, &choices->drop);
	}
	return r;
}

static int record_feature(struct authority *authority, const char *name, enum feature_choice choice) {
	return choice ? authority_record(authority, HISTORY_CLUSTER, name, choice == FEATURE_ON ? "on" : "off") : 0;
}

static int record_choices(struct authority *authority, const struct plan *plan, const struct host_list *list,
			  bool is_first_run) {
	const struct request *request = plan->request;
	const enum feature_choice root_access = plan->has_root_access ? FEATURE_ON : request->features[ROOT_ACCESS];
	int r = name_choices_record(authority, HISTORY_CLUSTER, &plan->shared, &(struct hosts){0});

	if (r || (r = record_names(authority, request, is_first_run)) ||
	    (r = record_days(authority, plan, list, is_first_run)) ||
	    (r = record_feature(authority, FEATURE_ROOT_ACCESS, root_access)) ||
	    (r = record_feature(authority, FEATURE_METRICS, request->features[METRICS])) ||
	    (r = record_feature(authority, FEATURE_NO_ANONYMOUS, request->features[NO_ANONYMOUS])) ||
	    (plan->is_new && (r = record_feature(authority, FEATURE_FIRST_RULES, FEATURE_ON))))
		return r;
	return record_feature(authority, FEATURE_TUNNELS, request->features[TUNNELS]);
}

/* ---- The command ------------------------------------------------------------------------------------------------ */

/* Explicit IDs come first, so that no other host of the command takes one. */
static int add_named(const struct authority *authority, const struct request *request, struct host_list *list) {
	int r = 0;

	for (size_t i = 0; r == 0 && i < request->named.n; i++)
		if (request->ids[i])
			r = host_list_add(authority, list, request->named.names[i], request->ids[i]);
	for (size_t i = 0; r == 0 && i < request->named.n; i++)
		if (!request->ids[i])
			r = host_list_add(authority, list, request->named.names[i], 0);
	return r;
}

/* A cluster that is adopted has node certificates already. */
static bool is_new_cluster(const struct authority *authority, const struct host_list *before) {
	return before->n == 0 && !files_are_in(authority->directory, "nodes");
}

static int check_tunnels(const struct request *request, const struct host_list *list) {
	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++)
		if (host->active && (host->has_gateway || hosts_have(&request->named, host->name)))
			return 0;
	report("setup hosts: tunnels need lockd-web, but no host has a gateway's certificate; name a host to give it one");
	return EXIT_USAGE;
}

static int make_plan(struct authority *authority, const struct host_list *before, const struct host_list *list,
		     struct plan *plan) {
	const struct request *request = plan->request;
	const enum feature_choice root_access = request->features[ROOT_ACCESS];
	struct issuing_choices shared;
	int r = shared_choices_find(authority, before, &shared);

	if (r || (request->features[TUNNELS] == FEATURE_ON && (r = check_tunnels(request, list))))
		return r;
	plan->shared = shared.also;
	plan->days = days_for_new_hosts(authority, shared.days);
	plan->is_new = is_new_cluster(authority, before);
	plan->has_root_access = root_access ? root_access == FEATURE_ON
					    : plan->is_new || history_is(&authority->history, HISTORY_CLUSTER,
									 FEATURE_ROOT_ACCESS, "on");
	plan->dry_run = true;
	if ((r = certify_all(authority, plan, list)))
		return r;
	if (request->choices.drop.n > 0 && !plan->drops)
		report("setup hosts: warning: no certificate has a name of --drop; see 'lockctl cert ls'");
	plan->dry_run = false;
	r = ca_require_key(&authority->ca);
	return r ? r : record_choices(authority, plan, list, before->n == 0);
}

static void instruct(const struct authority *authority, const struct plan *plan, const struct host_list *before,
		     const struct host_list *list) {
	const enum feature_choice *features = plan->request->features;

	instructions_to_install(authority->directory, list);
	if (before->n == 0)
		instructions_for_new_cluster(authority->directory);
	else
		instructions_for_new_nodes(list, before);
	if (plan->has_root_access && !plan->is_new && features[ROOT_ACCESS])
		instructions_for_root_access();
	if (before->n > 0 && features[METRICS])
		instructions_to_restart(list);
	else if (before->n > 0 && (features[NO_ANONYMOUS] || features[TUNNELS]))
		puts("\nThen run 'systemctl try-restart lockd-web' on one host at a time.");
	if (list->has_metrics)
		instructions_for_metrics(authority->directory);
}

static int add_hosts(struct authority *authority, const struct request *request) {
	struct plan plan = {.request = request};
	struct host_list before, list;
	bool changed;
	int r = host_list_read(authority, &before);

	list = before;
	if (r || (r = add_named(authority, request, &list)) || (r = make_plan(authority, &before, &list, &plan)))
		return r;
	issuing_warn_of_gateway_names(&request->named);
	issuing_warn_of_gateway_names(&request->choices.also);
	r = certify_all(authority, &plan, &list);
	/* Only the first run creates the administrator, so that a revoked one does not return. */
	if (r == 0 && before.n == 0)
		r = issuing_ensure(authority, "user:" SETUP_ADMINISTRATOR, NULL, request->choices.days, &changed);
	if (r || (r = host_list_write(authority, &list)) || (r = setup_generate(authority, &changed)) ||
	    (r = host_list_read(authority, &list)))
		return r;
	instruct(authority, &plan, &before, &list);
	return 0;
}

int setup_hosts(const struct arguments *arguments) {
	AUTHORITY_SCOPED(authority);
	struct request request;
	int r;

	if ((r = parse_request(arguments, &request)) || (request.selects_all && (r = setup_require_hosts(arguments))) ||
	    (r = issuing_open(arguments->dir, &authority)))
		return r;
	return add_hosts(&authority, &request);
}
