/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the configuration parser's files: config.c defines the keys, config_file.c reads the file,
 * config_environment.c reads the environment, and config_arguments.c reads the command line. */
#ifndef LOCKD_SERVER_CONFIG_PARSE_H
#define LOCKD_SERVER_CONFIG_PARSE_H

#include "config.h"

#include <stdio.h>

struct key;
struct settings_pair;

#define CONFIG_VARIABLE_PREFIX "LOCKD_CONF_"

enum { CONFIG_VARIABLE_BYTES_MAX = 64 };

/* The sources are read in this order, and each overrides the earlier ones. */
enum config_source { SOURCE_DEFAULT, SOURCE_FILE, SOURCE_ENVIRONMENT, SOURCE_FLAG };

/* Where the value of a key came from, for messages. */
struct origin {
	enum config_source source;
	unsigned line; /* of the file */
};

struct parse {
	struct config *config;
	struct config_error *error;
	bool failed; /* only the first error is reported */
	const char *file;
	unsigned line;
	/* The data directory as earlier versions read it, with the trailing comment; empty if there is none. */
	char former[2 * CONFIG_TEXT_BYTES_MAX];
	char advice[256];          /* message of config_find_folder_fault() */
	enum config_source source; /* the source that is being read */
	bool recovers;             /* the command is recover or restore */
	bool resets;               /* the command is reset */
	bool restores;             /* the command is restore, which takes a FILE */
	bool node_from_ordinal;    /* node = ordinal */
	struct origin *origins;    /* one per key */
};

/* Records the error unless an earlier one exists. Returns -1. */
int config_fail(struct parse *parse, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns NULL if there is no such key. */
const struct key *config_find_key(const char *name);
/* Returns the key for which `name` is probably a typo, or NULL if no key is similar. */
const char *config_nearest(const char *name);
bool config_parse_number(const char *text, uint32_t max, uint32_t *ret);
/* Returns 0, or -1 after config_fail(). */
int config_set(struct parse *parse, const struct key *key, const char *value);
/* Whether the value begins with a quote, as it would in a shell or a programming language. */
bool config_begins_with_quote(const char *value);
/* Like settings_find_stray_text(), but accepts any names in the path's parent directory if that directory exists. */
const char *config_find_stray_text_in_path(const char *path);
/* Likewise for a data directory, which may have any name if it already contains data. */
const char *config_find_stray_text_in_data(const char *path);
/* Returns the reason why `name` is probably a mistake as the name of the data directory, or NULL if it is
 * acceptable. */
const char *config_find_folder_fault(struct parse *parse, const char *name);
/* Records the data directory that earlier versions would have used, because they read a comment as part of its name. */
void config_note_comment(struct parse *parse, const struct settings_pair *pair);
/* Called after all sources have been read. Returns -1 if that directory contains data, and otherwise 0. */
int config_check_former_folder(struct parse *parse);
/* Returns NULL, or what is wrong with this value of first-rule. */
const char *config_add_rule(struct config *config, const char *value);
void config_complete_rules(struct config *config);
int config_read_file(struct parse *parse, const char *file);
int config_read_environment(struct parse *parse);
/* Writes the name of the environment variable that sets the key `name`, and returns `out`. */
const char *config_variable_name(const char *name, char out[CONFIG_VARIABLE_BYTES_MAX]);
/* *ret_outcome receives the result for config_parse(). */
int config_read_arguments(struct parse *parse, int argc, char *const argv[], int *ret_outcome);
/* Parses the arguments of `lockd check`. With DIR, it reads no configuration, because DIR can be any node's data
 * directory, in any location. */
int config_read_examination(struct parse *parse, int argc, char *const argv[]);

#endif
