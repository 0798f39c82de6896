/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the plug-in and its libraries use the program's allocator.
 *
 * With RTLD_DEEPBIND, they look for every symbol among the plug-in's dependencies first. They would thus call the C
 * library's free() even if the program uses jemalloc, whose memory they get from functions such as strdup(). The
 * plug-in precedes the C library in that search, so it defines the allocation functions and forwards them. The rest of
 * the program never sees these definitions, because the plug-in is loaded with RTLD_LOCAL. */
#include <dlfcn.h>
#include <malloc.h>
#include <stdlib.h>

#ifdef RTLD_DEEPBIND

static void *find_in_program(const char *name) {
	void *program = dlopen(NULL, RTLD_LAZY); /* RTLD_DEFAULT would search the plug-in first */
	void *function = program ? dlsym(program, name) : NULL;

	return function ? function : dlsym(RTLD_NEXT, name); /* a statically linked program exports nothing */
}

#define ALLOCATOR_FUNCTIONS(X)                                                                                         \
	X(malloc) X(calloc) X(realloc) X(free) X(aligned_alloc) X(posix_memalign) X(memalign) X(malloc_usable_size)

#define DECLARE(name) static typeof(name) *program_##name;
ALLOCATOR_FUNCTIONS(DECLARE)

/* The constructors of OpenSSL run before this one and may allocate. Later calls only read the pointers. */
__attribute__((constructor)) static void find_allocator(void) {
	if (program_malloc)
		return;
#define FIND(name) program_##name = (typeof(name) *)find_in_program(#name);
	ALLOCATOR_FUNCTIONS(FIND)
}

#pragma GCC visibility push(default)
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library uses reserved names */

void *malloc(size_t bytes) {
	find_allocator();
	return program_malloc(bytes);
}

void *calloc(size_t n, size_t bytes) {
	find_allocator();
	return program_calloc(n, bytes);
}

void *realloc(void *memory, size_t bytes) {
	find_allocator();
	return program_realloc(memory, bytes);
}

void free(void *memory) {
	find_allocator();
	program_free(memory);
}

void *aligned_alloc(size_t alignment, size_t bytes) {
	find_allocator();
	return program_aligned_alloc(alignment, bytes);
}

int posix_memalign(void **ret, size_t alignment, size_t bytes) {
	find_allocator();
	return program_posix_memalign(ret, alignment, bytes);
}

void *memalign(size_t alignment, size_t bytes) {
	find_allocator();
	return program_memalign(alignment, bytes);
}

size_t malloc_usable_size(void *memory) {
	find_allocator();
	return program_malloc_usable_size(memory);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
#pragma GCC visibility pop

#endif
