/* SPDX-License-Identifier: Apache-2.0 */
/* Detects changes of a set of files by polling, which also works when a symbolic link in their path is replaced. */
#ifndef GATEWAYS_BASE_FILE_WATCH_H
#define GATEWAYS_BASE_FILE_WATCH_H

#include <stddef.h>
#include <stdint.h>

/* Hashes of the files' metadata. */
struct file_watch {
	uint64_t loaded, polled;
};

/* Call before reading the files. NULL paths are ignored. */
void file_watch_reset(struct file_watch *watch, const char *const *paths, size_t n);
/* Returns true once per change, when the files have stayed the same since the previous poll. A certificate and its key
 * are therefore loaded together. */
bool file_watch_poll(struct file_watch *watch, const char *const *paths, size_t n);
/* Call after reading the files. Returns false if they have changed meanwhile, which a later poll then reports. */
bool file_watch_confirm(struct file_watch *watch, const char *const *paths, size_t n);
/* Logs whether the changed TLS files, which `files` describes, were loaded. */
void file_watch_report(bool loaded, const char *files);

#endif
