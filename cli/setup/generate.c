/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/generate.h"

#include "cli/base/report.h"
#include "cli/cert/directory.h"
#include "cli/setup/inputs.h"
#include "cli/setup/parts.h"
#include "cli/setup/templates.h"
#include "cli/setup/user_file.h"
#include "cli/setup/user_list.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RECORDS ".written"

struct generator {
	const struct authority *authority;
	struct host_list hosts;
	struct user_list users;
	struct inputs inputs;
	char directory[PATH_BYTES_MAX]; /* the directory that is being filled */
	FILE *out;                      /* collects the text of the next file in `text` */
	struct contents text;
	bool changed;
	bool withheld; /* an edited file lacks an update, which has been reported */
};

/* A managed file with the strings that it points to. */
struct place {
	struct managed_file file;
	char path[PATH_BYTES_MAX], records[PATH_BYTES_MAX];
};

static int locate(const struct authority *authority, const char *directory, const char *name, struct place *ret) {
	int r = files_path(ret->records, authority->directory, RECORDS, NULL);

	/* The key is relative, so that the CA directory can be moved. */
	ret->file = (struct managed_file){.path = ret->path,
					  .records = ret->records,
					  .key = ret->path + strlen(authority->directory),
					  .mode = MODE_PUBLIC_FILE};
	return r ? r : files_path(ret->path, directory, name, NULL);
}

/* `source` is the file that has the contents, or NULL. */
static int put(struct generator *generator, const char *name, struct contents contents, mode_t mode,
	       const char *source) {
	struct place place;
	int r = locate(generator->authority, generator->directory, name, &place);

	place.file.contents = contents;
	place.file.mode = mode;
	if (r == 0)
		r = managed_file_write(&place.file, &generator->changed);
	if (r == 0 && strcmp(name, USER_FILE) == 0)
		r = user_file_correct(&place.file, &generator->authority->history);
	if (r == 0 && managed_file_check_withheld(place.path, source) != 0)
		generator->withheld = true;
	return r;
}

/* Writes the text that has been printed to generator->out since the previous call. */
static int put_text(struct generator *generator, const char *name, mode_t mode) {
	int r;

	/* A stream that was rewound does not end its buffer with a NUL. */
	if (fputc('\0', generator->out) == EOF || fflush(generator->out) != 0 || ferror(generator->out))
		return setup_fail("generate", name);
	r = put(generator, name, (struct contents){.bytes = generator->text.bytes, .n = generator->text.n - 1}, mode,
		NULL);
	rewind(generator->out);
	return r;
}

/* Copies one file of a holder. */
static int put_copy(struct generator *generator, const char *who, const char *source, const char *name) {
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	struct contents contents;
	int r;

	if ((r = holder_directory(generator->authority, who, directory)) ||
	    (r = files_path(path, directory, source, NULL)) || (r = contents_read(path, false, &contents)))
		return r;
	r = put(generator, name, contents, strstr(source, ".key") ? MODE_PRIVATE_FILE : MODE_PUBLIC_FILE, path);
	free(contents.bytes);
	return r;
}

static int put_copies(struct generator *generator, const char *who, const char *const *names) {
	int r = 0;

	for (; r == 0 && *names; names++)
		r = put_copy(generator, who, *names, *names);
	return r;
}

/* Gets the path of hosts/HOST/PART, or of hosts/HOST if `part` is NULL. */
static int host_directory(const struct authority *authority, const struct setup_host *host, const char *part,
			  char ret[PATH_BYTES_MAX]) {
	char hosts[PATH_BYTES_MAX];
	int r = files_path(hosts, authority->directory, "hosts", NULL);

	return r ? r : files_path(ret, hosts, host->name, part);
}

static int enter(struct generator *generator, const struct setup_host *host, const char *part) {
	int r = host_directory(generator->authority, host, part, generator->directory);

	return r ? r : directory_make(generator->directory, 0700);
}

/* Whether the file is the certificate or the key of a user without a bearer token. */
static bool is_of_former_user(const struct generator *generator, const char *name) {
	const size_t n = strlen(name) - strlen("user-.crt");

	if (!part_is_user_file(name))
		return false;
	for (const struct setup_user *user = generator->users.users; user < generator->users.users + generator->users.n;
	     user++)
		if (user->token && strlen(user->name) == n && strncmp(user->name, name + strlen("user-"), n) == 0)
			return false;
	return true;
}

static bool is_former_input(const struct generator *generator, const char *name) {
	for (size_t i = 0; i < generator->inputs.n; i++)
		if (generator->inputs.files[i].contents.bytes && strcmp(generator->inputs.files[i].name, name) == 0)
			return false;
	return input_is_copied(name);
}

enum removal { REMOVE_FORMER, REMOVE_ALL };

/* Files that the operator has added or edited stay, and with them the directory. */
static int remove_files(struct generator *generator, enum removal removal) {
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = directory_list(generator->directory, &listing);

	for (size_t i = 0; r == 0 && i < listing.n; i++) {
		const char *name = listing.entries[i]->d_name;
		struct place place;
		enum managed_state state;
		bool recorded = false;

		if (listing.entries[i]->d_type == DT_DIR ||
		    (removal != REMOVE_ALL && !is_of_former_user(generator, name) && !is_former_input(generator, name)))
			continue;
		if ((r = locate(generator->authority, generator->directory, name, &place)) == 0 &&
		    (r = managed_file_state(&place.file, &state, &recorded)) == 0 && recorded)
			r = managed_file_remove(&place.file);
	}
	if (removal == REMOVE_ALL)
		(void)rmdir(generator->directory);
	return r;
}

static int remove_part(struct generator *generator, const struct setup_host *host, const char *part) {
	int r = host_directory(generator->authority, host, part, generator->directory);

	return r ? r : remove_files(generator, REMOVE_ALL);
}

/* ---- Hosts ------------------------------------------------------------------------------------------------------ */

static int generate_node(struct generator *generator, const struct setup_host *host) {
	static const char *const copies[] = {"ca.crt", "ca.crl", "node.crt", "node.key", NULL};
	char who[WHO_BYTES_MAX];
	int r;

	setup_host_who(host, HOLDER_NODE, who);
	if ((r = enter(generator, host, "node")) || (r = put_copies(generator, who, copies)))
		return r;
	template_node(generator->out, &generator->hosts, host);
	return put_text(generator, "lockd.conf", MODE_PUBLIC_FILE);
}

static int generate_user_file(struct generator *generator) {
	const struct input *inputs = generator->inputs.files;
	const struct contents *workloads = &inputs[INPUT_WORKLOADS].contents;
	int r;

	for (const struct input *input = &inputs[INPUT_COMPANY_CA]; input < inputs + generator->inputs.n; input++)
		if (input->contents.bytes && (r = put(generator, input->name, input->contents, MODE_PUBLIC_FILE, NULL)))
			return r;
	(void)fputs("# Written by `lockctl setup`. See USERS in lockd-web(1).\n", generator->out);
	for (size_t i = 0; i < generator->users.n; i++) {
		const struct setup_user *user = &generator->users.users[i];
		char who[WHO_BYTES_MAX], cert[WHO_BYTES_MAX], key[WHO_BYTES_MAX];

		if (!user->token)
			continue;
		(void)snprintf(who, sizeof who, "user:%s", user->name);
		(void)snprintf(cert, sizeof cert, "user-%s.crt", user->name);
		(void)snprintf(key, sizeof key, "user-%s.key", user->name);
		if ((r = put_copy(generator, who, "user.crt", cert)) || (r = put_copy(generator, who, "user.key", key)))
			return r;
		(void)fprintf(generator->out, "user = %s %s %s %s\n", user->name, user->token, cert, key);
		if (user->next_token)
			(void)fprintf(generator->out, "user = %s %s %s %s\n", user->name, user->next_token, cert, key);
	}
	if (workloads->n > 0)
		(void)fprintf(generator->out, WORKLOADS_HEADING "%s%s", workloads->bytes,
			      workloads->bytes[workloads->n - 1] == '\n' ? "" : "\n");
	return put_text(generator, USER_FILE, MODE_PRIVATE_FILE);
}

static int generate_gateway(struct generator *generator, const struct setup_host *host, const char *service) {
	static const char *const copies[] = {"ca.crt",      "ca.crl", "gateway.crt", "gateway-client.crt",
					     "gateway.key", NULL};
	char who[WHO_BYTES_MAX];
	struct hosts names;
	int r;

	setup_host_who(host, HOLDER_GATEWAY, who);
	if (!host->has_gateway)
		return remove_part(generator, host, service);
	if ((r = holder_hosts(generator->authority, who, &names)) || (r = enter(generator, host, service)) ||
	    (r = put_copies(generator, who, copies)) || (r = generate_user_file(generator)) ||
	    (r = remove_files(generator, REMOVE_FORMER)))
		return r;
	if (strcmp(service, "web") == 0)
		template_web(generator->out, &generator->hosts, &names);
	else
		template_redis(generator->out, &generator->hosts, host);
	return put_text(generator, "options", MODE_PUBLIC_FILE);
}

static int generate_root_access(struct generator *generator, const struct setup_host *host) {
	static const char *const copies[] = {"ca.crt", "ca.crl", "host.crt", "host.key", NULL};
	char who[WHO_BYTES_MAX];
	int r;

	setup_host_who(host, HOLDER_HOST, who);
	if (!holder_exists(generator->authority, who))
		return remove_part(generator, host, "host");
	if ((r = enter(generator, host, "host")) || (r = put_copies(generator, who, copies)))
		return r;
	template_root_lockctl(generator->out, &generator->hosts);
	return put_text(generator, "lockctl.conf", MODE_PUBLIC_FILE);
}

/* A change of the history alone needs no installation. */
static int copy_history(struct generator *generator) {
	char path[PATH_BYTES_MAX];
	struct contents contents;
	const bool changed = generator->changed;
	int r;

	if ((r = files_path(path, generator->authority->directory, HISTORY_FILE, NULL)) ||
	    (r = contents_read(path, true, &contents)) || !contents.bytes)
		return r;
	r = put(generator, HISTORY_FILE, contents, MODE_PUBLIC_FILE, NULL);
	generator->changed = changed;
	free(contents.bytes);
	return r;
}

static int generate_host(struct generator *generator, const struct setup_host *host) {
	static const char *const parts[] = {"node", "web", "redis", "host", NULL /* the directory itself */};
	int r = 0;

	for (size_t i = 0; r == 0 && !host->active && i < sizeof parts / sizeof *parts; i++)
		r = remove_part(generator, host, parts[i]);
	if (r || !host->active || (r = enter(generator, host, NULL)) || (r = copy_history(generator)) ||
	    (r = generate_node(generator, host)) || (r = generate_gateway(generator, host, "web")) ||
	    (r = generate_gateway(generator, host, "redis")))
		return r;
	return generate_root_access(generator, host);
}

/* ---- Clients ---------------------------------------------------------------------------------------------------- */

static int generate_prometheus(struct generator *generator) {
	struct place place;
	int r = locate(generator->authority, generator->authority->directory, "prometheus.yml", &place);

	if (r || !generator->hosts.has_metrics)
		return r ? r : managed_file_remove(&place.file);
	memcpy(generator->directory, generator->authority->directory, PATH_BYTES_MAX);
	template_prometheus(generator->out, &generator->hosts);
	return put_text(generator, "prometheus.yml", MODE_PUBLIC_FILE);
}

static int generate_client(struct generator *generator, const struct setup_user *user) {
	int r = files_path(generator->directory, generator->authority->directory, "users", user->name);

	if (r)
		return r;
	template_lockctl(generator->out, &generator->hosts);
	if ((r = put_text(generator, "lockctl.conf", MODE_PUBLIC_FILE)))
		return r;
	template_client_environment(generator->out, &generator->hosts, user->token);
	return put_text(generator, "client.env", MODE_PRIVATE_FILE);
}

/* A pattern for a missing user refuses its workloads, even those that a shorter pattern has admitted so far. */
static void warn_of_missing_users(const struct generator *generator) {
	for (const struct pattern *pattern = generator->inputs.patterns.list; pattern; pattern = pattern->next) {
		bool is_known = pattern->form == PATTERN_IDENTIFY;

		for (size_t i = 0; i < generator->users.n; i++)
			is_known |= generator->users.users[i].token &&
				    !strcmp(generator->users.users[i].name, pattern->user);
		if (!is_known)
			report("warning: %s/" WORKLOADS_FILE
			       ":%u: the gateways lack this user, and will refuse the pattern's "
			       "workloads; correct the name, or run 'lockctl setup user'",
			       generator->authority->directory, pattern->line);
	}
}

static int generate_all(struct generator *generator, bool *ret_changed) {
	int r;

	if ((r = host_list_read(generator->authority, &generator->hosts)) ||
	    (r = user_list_read(generator->authority, &generator->users)) ||
	    (r = directory_enter(generator->authority->directory, "hosts", generator->directory)))
		return r;
	warn_of_missing_users(generator);
	for (size_t i = 0; r == 0 && i < generator->hosts.n; i++)
		r = generate_host(generator, &generator->hosts.hosts[i]);
	*ret_changed = generator->changed;
	for (size_t i = 0; r == 0 && i < generator->users.n; i++)
		r = generate_client(generator, &generator->users.users[i]);
	if (r == 0)
		r = generate_prometheus(generator);
	return r == 0 && generator->withheld ? EXIT_OTHER : r;
}

int setup_generate(struct authority *authority, bool *ret_changed) {
	struct generator generator = {.authority = authority};
	int r;

	generator.out = open_memstream(&generator.text.bytes, &generator.text.n);
	if (!generator.out)
		return setup_fail("generate the files in", authority->directory);
	if ((r = inputs_read(authority->directory, &generator.inputs)) == 0 &&
	    (r = inputs_record(authority, &generator.inputs)) == 0)
		r = generate_all(&generator, ret_changed);
	inputs_free(&generator.inputs);
	(void)fclose(generator.out);
	free(generator.text.bytes);
	user_list_free(&generator.users);
	return r;
}

/* ---- Edits in another copy -------------------------------------------------------------------------------------- */

/* An export has no records, so its settings may just be older. They are used only where this copy has none. */
static int adopt_edit(const struct authority *authority, const struct authority *other, const struct setup_host *host,
		      const char *part, const char *name) {
	char directory[PATH_BYTES_MAX], hosts[PATH_BYTES_MAX], parent[PATH_BYTES_MAX];
	enum managed_state state, own_state;
	bool is_recorded, is_own_recorded;
	struct place own, theirs;
	int r;

	if ((r = host_directory(other, host, part, directory)) || (r = locate(other, directory, name, &theirs)) ||
	    (r = host_directory(authority, host, part, directory)) || (r = locate(authority, directory, name, &own)) ||
	    (r = managed_file_state(&theirs.file, &state, &is_recorded)) ||
	    (r = managed_file_state(&own.file, &own_state, &is_own_recorded)))
		return r;
	if (state < MANAGED_EDITED || own_state >= MANAGED_EDITED || (!is_recorded && files_are_there(own.path)))
		return 0;
	/* Without a record, the next run offers its own version as NAME.new, in case the edited one is out of date. */
	if ((r = managed_file_remove(&own.file)) || (r = directory_enter(authority->directory, "hosts", hosts)) ||
	    (r = directory_enter(hosts, host->name, parent)) || (r = directory_make(directory, 0700)) ||
	    (r = contents_read(theirs.path, false, &own.file.contents)))
		return r;
	r = managed_file_replace(&own.file);
	free(own.file.contents.bytes);
	return r;
}

int setup_generate_adopt_edits(const struct authority *authority, const struct authority *other,
			       const struct host_list *list) {
	int r = 0;

	for (const struct setup_host *host = list->hosts; r == 0 && host < list->hosts + list->n; host++)
		if (host->active && (r = adopt_edit(authority, other, host, "node", "lockd.conf")) == 0 &&
		    (r = adopt_edit(authority, other, host, "web", "options")) == 0)
			r = adopt_edit(authority, other, host, "redis", "options");
	return r;
}
