/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the subcommands that run other programs of lockd. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"

int verb_companion(const struct arguments *arguments) {
	report("%s: the static lockctl lacks the programs for this subcommand; use the lockctl of the binary archive, "
	       "lockd-VERSION-linux-ARCH.tar.gz",
	       arguments->verb->name);
	return EXIT_OTHER;
}

int verb_dev(const struct arguments *arguments) {
	return verb_companion(arguments);
}

int verb_singleton(const struct arguments *arguments) {
	return verb_companion(arguments);
}
