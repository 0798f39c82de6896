/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/tls_plugin.h"

#include "client-lib/src/driver/process_exit.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#ifndef LOCKD__PLUGIN_FOLDER /* not defined when the library is built inside another project */
#define LOCKD__PLUGIN_FOLDER "/usr/local/lib"
#endif

/* Returns false for the static library, and if the plug-in is not in the directory of the shared one. */
static bool find_beside_library(char ret[PATH_MAX]) {
	static const char library[] = "/liblockd.so";
	const char *name;
	Dl_info self;

	if (!dladdr(library, &self) || self.dli_fname[0] != '/')
		return false;
	name = strrchr(self.dli_fname, '/');
	if (strncmp(name, library, strlen(library)) != 0)
		return false;
	(void)snprintf(ret, PATH_MAX, "%.*s/%s", (int)(name - self.dli_fname), self.dli_fname, LOCKD__PLUGIN_FILE);
	return access(ret, F_OK) == 0;
}

/* The plug-in beside the library belongs to the same installation, so LD_LIBRARY_PATH must not replace it. Without one,
 * this tries the dynamic loader's search path and then the installation directory: a statically linked program has no
 * run path that leads to the plug-in. */
static void *open_any(int flags) {
	char path[PATH_MAX];
	void *handle;

	if (find_beside_library(path))
		return dlopen(path, flags);
	handle = dlopen(LOCKD__PLUGIN_FILE, flags);
	return handle ? handle : dlopen(LOCKD__PLUGIN_FOLDER "/" LOCKD__PLUGIN_FILE, flags);
}

const struct lockd__plugin *lockd__plugin_load(char *why) {
	static const struct lockd__plugin *_Atomic loaded;
	const struct lockd__plugin *plugin = loaded;
	int flags = RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE;
	void *handle;

	if (plugin)
		return plugin;
#ifdef RTLD_DEEPBIND /* musl has none */
	/* With DEEPBIND, the plug-in prefers its own OpenSSL to one that the program exports; see also
	 * plugin/allocator.c. Sanitizers reject the flag. */
	if (!dlsym(RTLD_DEFAULT, "__sanitizer_print_stack_trace"))
		flags |= RTLD_DEEPBIND;
#endif
	/* No mutex is used: a forked child could inherit it locked, and loading twice is harmless. */
	handle = open_any(flags);
	plugin = handle ? dlsym(handle, LOCKD__PLUGIN_SYMBOL) : NULL;
	if (plugin && plugin->size >= sizeof *plugin) {
		lockd__exit_precede_openssl();
		loaded = plugin;
		return plugin;
	}
	if (plugin)
		(void)snprintf(why, LOCKD__PLUGIN_WHY_BYTES_MAX, "%s is older than liblockd; upgrade it",
			       LOCKD__PLUGIN_FILE);
	else
		(void)snprintf(why, LOCKD__PLUGIN_WHY_BYTES_MAX, "%s", dlerror());
	return NULL;
}
