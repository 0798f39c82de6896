/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the object that contains the library loaded, such as a plug-in that links liblockd.a. A thread that is blocked
 * in a DNS lookup cannot be interrupted, and would return into unmapped code after dlclose(). */
#include <dlfcn.h>
#include <link.h>

#ifdef __GLIBC__ /* musl never unloads an object */
[[gnu::constructor]] static void prevent_unloading(void) {
	static const char inside = 0;
	struct link_map *object;
	Dl_info info;

	if (dladdr1(&inside, &info, (void **)&object, RTLD_DL_LINKMAP) && *object->l_name) /* a program has no name */
		(void)dlopen(object->l_name, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}
#endif
