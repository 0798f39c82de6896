/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/file_watch.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"

#include <sys/stat.h>

static uint64_t mix(uint64_t hash, uint64_t value) {
	hash = (hash ^ value) * UINT64_C(0x100000001b3); /* the FNV prime */
	return hash ^ hash >> 32;
}

static uint64_t hash_files(const char *const *paths, size_t n) {
	uint64_t hash = 1;

	for (size_t i = 0; i < n; i++) {
		struct stat file;

		if (!paths[i] || stat(paths[i], &file) < 0)
			file = (struct stat){0};
		hash = mix(mix(mix(hash, file.st_dev), file.st_ino), (uint64_t)file.st_size);
		hash = mix(mix(hash, (uint64_t)file.st_ctim.tv_sec), (uint64_t)file.st_ctim.tv_nsec);
	}
	return hash;
}

void file_watch_reset(struct file_watch *watch, const char *const *paths, size_t n) {
	watch->loaded = watch->polled = hash_files(paths, n);
}

bool file_watch_poll(struct file_watch *watch, const char *const *paths, size_t n) {
	const uint64_t previous = watch->polled;

	watch->polled = hash_files(paths, n);
	if (watch->polled == watch->loaded || watch->polled != previous)
		return false;
	watch->loaded = watch->polled;
	return true;
}

bool file_watch_confirm(struct file_watch *watch, const char *const *paths, size_t n) {
	if (hash_files(paths, n) == watch->loaded)
		return true;
	*watch = (struct file_watch){0};
	return false;
}

void file_watch_report(bool loaded, const char *files) {
	if (loaded)
		gateway_log(LOG_LEVEL_INFO, "reloaded the %s %s after a change", program.tls_name, files);
	else
		gateway_log(LOG_LEVEL_ERROR, "cannot reload the %s %s; the previous files stay in effect",
			    program.tls_name, files);
}
