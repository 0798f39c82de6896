/* SPDX-License-Identifier: Apache-2.0 */
/* Writes files that an administrator may edit. A directory of records holds the SHA-256 hash of the contents that were
 * last provided for each file. A file with other contents has been edited, and is never replaced: newer contents go to
 * NAME.new. All files are text, and their line ends and a byte order mark make no difference.
 *
 * Functions return 0, or print an error and return an exit status. */
#ifndef CLI_SETUP_MANAGED_FILE_H
#define CLI_SETUP_MANAGED_FILE_H

#include <stddef.h>
#include <sys/types.h>

#define MANAGED_NEW_SUFFIX ".new"

enum { MODE_PUBLIC_FILE = 0644, MODE_PRIVATE_FILE = 0600, MODE_GROUP_FILE = 0640 };
enum { HASH_TEXT_BYTES = 65 };

/* `bytes` is allocated, and is followed by a NUL and one spare byte. */
struct contents {
	char *bytes;
	size_t n;
	bool converted; /* the file has CRLF line ends or a byte order mark, which `bytes` has not */
};

struct managed_file {
	const char *path;
	const char *records; /* the directory of records; it is created when needed */
	const char *key;     /* identifies the file among the records */
	struct contents contents;
	mode_t mode;
	bool sets_owner; /* the file belongs to root and `group`, and gets `mode` even if its contents are current */
	gid_t group;
};

enum managed_state {
	MANAGED_ABSENT,
	MANAGED_CURRENT,  /* it has the wanted contents */
	MANAGED_OUTDATED, /* it has the contents that were provided earlier */
	MANAGED_EDITED,   /* a file in this state or the next is never replaced */
	MANAGED_FOREIGN,  /* it has other contents, and no record */
};

/* Leaves ret->bytes NULL if `optional` is set and the file does not exist. */
int contents_read(const char *path, bool optional, struct contents *ret);
void contents_hash(const char *bytes, size_t n, char ret[HASH_TEXT_BYTES]);
/* Replaces the file atomically, whatever it contains. It uses only the path, the contents, the mode and the owner. */
int managed_file_replace(const struct managed_file *file);

/* A file that is given without contents is never current. */
int managed_file_state(const struct managed_file *file, enum managed_state *ret, bool *ret_recorded);
/* Brings the file up to date unless it was edited. Sets *changed if it writes the file, and otherwise leaves it. */
int managed_file_write(const struct managed_file *file, bool *changed);
/* Removes the file and its record, unless it was edited. A key is removed in any case. Does not use the contents. */
int managed_file_remove(const struct managed_file *file);

/* Whether the file is a certificate, key, key set, CRL or user file. */
bool managed_file_grants_access(const char *path);
/* After managed_file_write(): fails if an edit keeps such a file from being updated. `source` has the wanted contents, and may be NULL. */
int managed_file_check_withheld(const char *path, const char *source);

/* Reports errno for the operation on the path, and returns the exit status. */
int setup_fail(const char *operation, const char *path);

#endif
