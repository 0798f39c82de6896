/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/generate.h"

#include "cli/cert/issuing.h"
#include "cli/cert/setup/managed_file.h"
#include "cli/cert/setup/templates.h"
#include "cli/cert/setup/user_list.h"

#include <stdlib.h>
#include <string.h>

struct generator {
	const struct authority *authority;
	const struct host_list *hosts;
	struct user_list users;
	char records[PATH_BYTES_MAX];
	char directory[PATH_BYTES_MAX]; /* the directory that is being filled */
	FILE *out;                      /* collects the text of the next file in `text` */
	struct contents text;
	bool changed;
};

static int put(struct generator *generator, const char *name, struct contents contents, mode_t mode) {
	char path[PATH_BYTES_MAX];
	/* The key is relative, so that the CA directory can be moved. */
	const struct managed_file file = {.path = path,
					  .records = generator->records,
					  .key = path + strlen(generator->authority->directory),
					  .contents = contents,
					  .mode = mode};
	int r = files_path(path, generator->directory, name, NULL);

	return r ? r : managed_file_write(&file, &generator->changed);
}

/* Writes the text that has been printed to generator->out since the previous call. */
static int put_text(struct generator *generator, const char *name, mode_t mode) {
	int r = fflush(generator->out) != 0 || ferror(generator->out) ? setup_fail("generate", name)
								      : put(generator, name, generator->text, mode);

	rewind(generator->out);
	return r;
}

/* Copies one file of a holder. */
static int put_copy(struct generator *generator, const char *who, const char *source, const char *name) {
	char directory[PATH_BYTES_MAX], path[PATH_BYTES_MAX];
	struct contents contents;
	int r;

	if ((r = authority_directory_of(generator->authority, who, directory)) ||
	    (r = files_path(path, directory, source, NULL)) || (r = contents_read(path, false, &contents)))
		return r;
	r = put(generator, name, contents, strstr(source, ".key") ? MODE_PRIVATE_FILE : MODE_PUBLIC_FILE);
	free(contents.bytes);
	return r;
}

static int put_copies(struct generator *generator, const char *who, const char *const *names) {
	int r = 0;

	for (; r == 0 && *names; names++)
		r = put_copy(generator, who, *names, *names);
	return r;
}

/* Creates hosts/HOST/SERVICE, and makes it the directory that is being filled. */
static int enter(struct generator *generator, const struct setup_host *host, const char *service) {
	char hosts[PATH_BYTES_MAX], own[PATH_BYTES_MAX];
	int r;

	if ((r = files_path(hosts, generator->authority->directory, "hosts", NULL)) ||
	    (r = directory_make(hosts, 0700)) || (r = files_path(own, hosts, host->name, NULL)) ||
	    (r = directory_make(own, 0700)) || (r = files_path(generator->directory, own, service, NULL)))
		return r;
	return directory_make(generator->directory, 0700);
}

static int generate_node(struct generator *generator, const struct setup_host *host) {
	static const char *const copies[] = {"ca.crt", "ca.crl", "node.crt", "node.key", NULL};
	char who[WHO_BYTES_MAX];
	int r;

	setup_host_who(host, HOLDER_NODE, who);
	if ((r = enter(generator, host, "node")) || (r = put_copies(generator, who, copies)))
		return r;
	template_node(generator->out, generator->hosts, host);
	return put_text(generator, "lockd.conf", MODE_PUBLIC_FILE);
}

static int generate_user_file(struct generator *generator) {
	(void)fputs("# Written by `lockctl setup`. See USERS in lockd-web(1).\n", generator->out);
	for (size_t i = 0; i < generator->users.n; i++) {
		const struct setup_user *user = &generator->users.users[i];
		char who[WHO_BYTES_MAX], cert[WHO_BYTES_MAX], key[WHO_BYTES_MAX];
		int r;

		if (!user->token)
			continue;
		(void)snprintf(who, sizeof who, "user:%s", user->name);
		(void)snprintf(cert, sizeof cert, "user-%s.crt", user->name);
		(void)snprintf(key, sizeof key, "user-%s.key", user->name);
		if ((r = put_copy(generator, who, "user.crt", cert)) || (r = put_copy(generator, who, "user.key", key)))
			return r;
		/* The gateways of 0.4.0 do not know the key `user`. */
		(void)fprintf(generator->out, "visitor = %s %s %s %s\n", user->name, user->token, cert, key);
	}
	return put_text(generator, "users", MODE_PRIVATE_FILE);
}

static int generate_gateway(struct generator *generator, const struct setup_host *host, const char *service) {
	static const char *const copies[] = {"ca.crt",      "ca.crl", "gateway.crt", "gateway-client.crt",
					     "gateway.key", NULL};
	char who[WHO_BYTES_MAX];
	struct hosts names;
	int r;

	setup_host_who(host, HOLDER_GATEWAY, who);
	r = issuing_hosts_of(generator->authority, who, &names);
	if (r || names.n == 0) /* A revoked gateway has no files until `setup hosts` issues new ones. */
		return r;
	if ((r = enter(generator, host, service)) || (r = put_copies(generator, who, copies)) ||
	    (r = generate_user_file(generator)))
		return r;
	if (strcmp(service, "web") == 0)
		template_web(generator->out, generator->hosts, &names);
	else
		template_redis(generator->out, generator->hosts, host);
	return put_text(generator, "options", MODE_PUBLIC_FILE);
}

static int generate_client(struct generator *generator, const struct setup_user *user) {
	int r = files_path(generator->directory, generator->authority->directory, "users", user->name);

	if (r)
		return r;
	template_lockctl(generator->out, generator->hosts);
	if ((r = put_text(generator, "lockctl.conf", MODE_PUBLIC_FILE)))
		return r;
	template_client_environment(generator->out, generator->hosts, user->token);
	return put_text(generator, "client.env", MODE_PRIVATE_FILE);
}

static int generate_all(struct generator *generator, bool *ret_changed) {
	int r;

	if ((r = files_path(generator->records, generator->authority->directory, ".written", NULL)) ||
	    (r = user_list_read(generator->authority, &generator->users)))
		return r;
	for (size_t i = 0; i < generator->hosts->n; i++) {
		const struct setup_host *host = &generator->hosts->hosts[i];

		if (host->active &&
		    ((r = generate_node(generator, host)) || (r = generate_gateway(generator, host, "web")) ||
		     (r = generate_gateway(generator, host, "redis"))))
			return r;
	}
	*ret_changed = generator->changed;
	for (size_t i = 0; r == 0 && i < generator->users.n; i++)
		r = generate_client(generator, &generator->users.users[i]);
	return r;
}

int setup_generate(const struct authority *authority, const struct host_list *list, bool *ret_changed) {
	struct generator generator = {.authority = authority, .hosts = list};
	int r;

	generator.out = open_memstream(&generator.text.bytes, &generator.text.n);
	if (!generator.out)
		return setup_fail("generate the files in", authority->directory);
	r = generate_all(&generator, ret_changed);
	(void)fclose(generator.out);
	free(generator.text.bytes);
	user_list_free(&generator.users);
	return r;
}
