/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the options --with and --without. */
#ifndef CLI_SETUP_FEATURES_H
#define CLI_SETUP_FEATURES_H

#include "cli/args/arguments.h"

enum feature_choice { FEATURE_UNCHANGED, FEATURE_ON, FEATURE_OFF };

/* `names` ends with NULL, and `ret` gets one choice for each name. Returns 0, or an exit status after an error. */
int features_parse(const struct arguments *arguments, const char *const *names, enum feature_choice *ret);

#endif
