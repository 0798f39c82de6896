/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the shared library to the unwinder, which runs its cleanups during a C++ exception or a thread's
 * cancellation. */
#include <assert.h>
#include <dlfcn.h>
#include <stddef.h>
#include <unwind.h>

#ifdef LOCKD__SELF_CONTAINED

/* The library of the binary archive must load on a system without libgcc_s. It cannot bring its own copy, because it
 * must use the same one as glibc and the program. These definitions therefore forward the compiler's calls to the
 * system's. Where there is none, glibc cannot cancel a thread, and the shared C++ runtime cannot load. */
static _Unwind_Personality_Fn personality;
static typeof(_Unwind_Resume) *resume;
static typeof(_Unwind_Backtrace) *walk_stack;

static void *find(void *library, const char *name) {
	void *function = dlsym(RTLD_DEFAULT, name);

	return function || !library ? function : dlsym(library, name);
}

/* A lookup during the unwinding could wait forever for the dynamic loader's lock. */
__attribute__((constructor(101))) static void find_unwinder(void) {
	void *library = dlopen("libgcc_s.so.1", RTLD_LAZY);

	personality = (_Unwind_Personality_Fn)find(library, "__gcc_personality_v0");
	resume = (typeof(resume))find(library, "_Unwind_Resume");
	walk_stack = (typeof(walk_stack))find(library, "_Unwind_Backtrace");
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

#else
static typeof(_Unwind_Backtrace) *walk_stack = _Unwind_Backtrace;
#endif

static _Unwind_Reason_Code stop_walking(struct _Unwind_Context *context, void *user) {
	(void)context, (void)user;
	return _URC_END_OF_STACK;
}

/* libgcc_s initialises a table when it first walks a stack. A program that is linked with -static-libgcc throws with
 * its own unwinder, and libgcc_s would then abort in the library's cleanups, because that table is still empty. */
__attribute__((constructor)) static void initialise_unwinder(void) {
	if (walk_stack)
		(void)walk_stack(stop_walking, NULL);
}
