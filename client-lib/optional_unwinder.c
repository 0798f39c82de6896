/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the shared library of the binary archive load on a system without libgcc_s.
 *
 * The files that clean up during an exception or a thread's cancellation refer to two functions of the unwinder. A
 * process must have only one unwinder, so the archive cannot bring its own. These definitions forward the calls to that
 * of the process. Without one, nothing can unwind the stack, and they are never called. */
#include <assert.h>
#include <dlfcn.h>
#include <unwind.h>

static _Unwind_Personality_Fn personality;
static __typeof__(_Unwind_Resume) *resume;

static void *find(void *library, const char *name) {
	void *function = dlsym(RTLD_DEFAULT, name);

	return function || !library ? function : dlsym(library, name);
}

/* A lookup during the unwinding could wait forever for the dynamic loader's lock. */
__attribute__((constructor)) static void find_unwinder(void) {
	void *library = dlopen("libgcc_s.so.1", RTLD_LAZY);

	personality = (_Unwind_Personality_Fn)find(library, "__gcc_personality_v0");
	resume = (__typeof__(resume))find(library, "_Unwind_Resume");
	(void)dlerror();
}

/* NOLINTBEGIN(*-reserved-identifier): the compiler generates these names */

_Unwind_Reason_Code __gcc_personality_v0(int version, _Unwind_Action actions, _Unwind_Exception_Class kind,
					 struct _Unwind_Exception *exception, struct _Unwind_Context *context);

_Unwind_Reason_Code __gcc_personality_v0(int version, _Unwind_Action actions, _Unwind_Exception_Class kind,
					 struct _Unwind_Exception *exception, struct _Unwind_Context *context) {
	assert(personality);
	return personality(version, actions, kind, exception, context);
}

void _Unwind_Resume(struct _Unwind_Exception *exception) {
	assert(resume);
	resume(exception);
}

/* NOLINTEND(*-reserved-identifier) */
