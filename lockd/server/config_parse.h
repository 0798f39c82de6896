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
	bool failed; /* the first error stands */
	const char *file;
	unsigned line;
	char former[2 * CONFIG_TEXT_BYTES_MAX]; /* the data folder as read with the comment behind it; empty: there is
						   none */
	char advice[256];                       /* of config_find_folder_fault() */
	enum config_source source;              /* the source that is being read */
	bool recovers;                          /* the command line begins with the word recover, or with … */
	bool restores;                          /* … the word restore, which takes a FILE */
	bool node_from_ordinal;                 /* node = ordinal */
	struct origin *origins;                 /* one per key */
};

/* The first error stands. -1. */
int config_fail(struct parse *parse, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* NULL: there is none. */
const struct key *config_find_key(const char *name);
/* The key that may have been meant; NULL: none is near. */
const char *config_nearest(const char *name);
bool config_parse_number(const char *text, uint32_t max, uint32_t *ret);
/* 0, or -1: config_fail() has said why. */
int config_set(struct parse *parse, const struct key *key, const char *value);
/* Typed as in a shell or a programming language. */
bool config_begins_with_quote(const char *value);
/* Why it cannot be meant as the name of the data folder; NULL: it can. */
const char *config_find_folder_fault(struct parse *parse, const char *name);
/* Keeps what earlier versions took for the name of the data folder, … */
void config_note_comment(struct parse *parse, const struct settings_pair *pair);
/* … and when all is read: 0, or -1: that folder holds the data. */
int config_check_former_folder(struct parse *parse);
int config_read_file(struct parse *parse, const char *file);
int config_read_environment(struct parse *parse);
/* Writes the name of the environment variable that sets the key `name`, and returns `out`. */
const char *config_variable_name(const char *name, char out[CONFIG_VARIABLE_BYTES_MAX]);
/* *ret_outcome: as of config_parse(). */
int config_read_arguments(struct parse *parse, int argc, char *const argv[], int *ret_outcome);
/* `lockd check DIR` asks for no configuration: the folder may be of any node, and lie anywhere. */
int config_read_examination(struct parse *parse, int argc, char *const argv[]);

#endif
