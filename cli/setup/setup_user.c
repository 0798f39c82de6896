/* SPDX-License-Identifier: Apache-2.0 */
/* setup user: a user with a certificate and, normally, a bearer token. */
#include "cli/base/report.h"
#include "cli/cert/issuing.h"
#include "cli/setup/commands.h"
#include "cli/setup/features.h"
#include "cli/setup/generate.h"
#include "cli/setup/instructions.h"
#include "cli/setup/user_list.h"

#include <string.h>

static int check_capacity(const struct authority *authority, const char *name) {
	struct user_list list __attribute__((cleanup(user_list_free))) = {};
	size_t others = 0;
	int r = user_list_read(authority, &list);

	for (size_t i = 0; i < list.n; i++)
		others += list.users[i].token && strcmp(list.users[i].name, name) != 0;
	if (r || others < LIMIT_GATEWAY_USERS_MAX)
		return r;
	report("setup user: cannot add %s: a gateway has at most %d users; remove one with 'lockctl cert revoke "
	       "user:NAME', or use 'lockctl cert user' for a client that needs no gateway",
	       name, LIMIT_GATEWAY_USERS_MAX);
	return EXIT_USAGE;
}

static int add_user(struct authority *authority, const char *name, int days, enum feature_choice token) {
	char who[WHO_BYTES_MAX];
	struct host_list list;
	bool changed, has_token = token == FEATURE_ON;
	int r;

	holder_format(HOLDER_USER, name, who);
	if ((r = host_list_read(authority, &list)) ||
	    (token == FEATURE_UNCHANGED && (r = user_token_is_default(authority, who, &has_token))) ||
	    (has_token && (r = check_capacity(authority, name))) ||
	    (r = issuing_ensure(authority, who, NULL, days, &changed)) ||
	    (r = user_token_set(authority, who, has_token)) || (r = setup_generate(authority, &changed)))
		return r;
	if (token == FEATURE_ON && strcmp(name, SETUP_ADMINISTRATOR) == 0)
		report("setup user: warning: every gateway gets the administrator's key; to undo that before the "
		       "installation, use --without token");
	instructions_to_install(authority->directory, &list);
	instructions_for_user(authority->directory, &list, name, has_token);
	return 0;
}

int setup_user(const struct arguments *arguments) {
	static const char *const features[] = {FEATURE_TOKEN, NULL};
	AUTHORITY_SCOPED(authority);
	enum feature_choice token;
	int r;

	if (!*arguments->operands[0]) {
		report("setup user: USER is empty; give a name, as in 'lockctl setup user app'");
		return EXIT_USAGE;
	}
	if ((r = issuing_check_user(arguments, arguments->operands[0])) ||
	    (r = features_parse(arguments, features, &token)) || (r = setup_require_hosts(arguments)) ||
	    (r = authority_open(arguments->dir, &authority)))
		return r;
	return add_user(&authority, arguments->operands[0], (int)arguments->days, token);
}
