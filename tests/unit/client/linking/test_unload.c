/* SPDX-License-Identifier: Apache-2.0 */
/* Usage: test_unload LIBRARY. Checks that the library stays loaded after dlclose(). */
#include <dlfcn.h>
#include <stdio.h>

int main(int argc, char **argv) {
	void *library = argc == 2 ? dlopen(argv[1], RTLD_NOW) : NULL;

	if (!library || dlclose(library) != 0) {
		(void)fprintf(stderr, "cannot load it: %s\n", argc == 2 ? dlerror() : "which?");
		return 1;
	}
	if (!dlopen(argv[1], RTLD_NOW | RTLD_NOLOAD)) {
		(void)fprintf(stderr, "dlclose() has unloaded it, below the feet of its threads\n");
		return 1;
	}
	return 0;
}
