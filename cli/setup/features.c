/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/features.h"

#include "cli/base/report.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static int refuse_unknown(const struct arguments *arguments, const char *word, size_t n, const char *const *names) {
	char expected[128] = "";

	for (size_t i = 0, used = 0; names[i] && used < sizeof expected; i++)
		used += (size_t)snprintf(expected + used, sizeof expected - used, "%s%s", i ? " or " : "", names[i]);
	report("%s: unknown feature '%.*s'; expected %s", arguments->verb->name, (int)n, word, expected);
	return EXIT_USAGE;
}

static int take_list(const struct arguments *arguments, const char *list, enum feature_choice choice,
		     const char *const *names, enum feature_choice *ret) {
	for (const char *word = list; word; word = strchr(word, ',') ? strchr(word, ',') + 1 : NULL) {
		size_t i = 0, n;

		word += strspn(word, " ");
		n = strcspn(word, ",");
		while (names[i] && (strlen(names[i]) != n || strncasecmp(names[i], word, n) != 0))
			i++;
		if (!names[i])
			return refuse_unknown(arguments, word, n, names);
		if (ret[i] != FEATURE_UNCHANGED && ret[i] != choice) {
			report("%s: %s is given to both --with and --without; choose one", arguments->verb->name,
			       names[i]);
			return EXIT_USAGE;
		}
		ret[i] = choice;
	}
	return 0;
}

int features_parse(const struct arguments *arguments, const char *const *names, enum feature_choice *ret) {
	int r;

	for (size_t i = 0; names[i]; i++)
		ret[i] = FEATURE_UNCHANGED;
	r = take_list(arguments, arguments->with, FEATURE_ON, names, ret);
	return r ? r : take_list(arguments, arguments->without, FEATURE_OFF, names, ret);
}
