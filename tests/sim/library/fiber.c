/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/fiber.h"

#include "tests/sim/util/memory.h"

#include <assert.h>
#include <stdlib.h>
#include <ucontext.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif

enum { STACK_BYTES = 256 << 10 };

struct fiber {
	ucontext_t context;
	const void *stack;
	size_t stack_bytes;
	void (*run)(void *argument);
	void *argument;
	bool done;
	struct fiber *next_unused;
};

/* A process runs one simulation at a time. Finished fibers are kept for their stacks. */
static struct fiber simulator, *current, *unused;

/* AddressSanitizer must be told about every change of stack. */
static void begin_switch(void **ret_state, const struct fiber *to) {
#ifdef __SANITIZE_ADDRESS__
	__sanitizer_start_switch_fiber(ret_state, to->stack, to->stack_bytes);
#else
	(void)ret_state;
	(void)to;
#endif
}

static void end_switch(void *state) {
#ifdef __SANITIZE_ADDRESS__
	__sanitizer_finish_switch_fiber(state, current ? &simulator.stack : NULL,
					current ? &simulator.stack_bytes : NULL);
#else
	(void)state;
#endif
}

/* AddressSanitizer warns about any use of swapcontext(). */
static void switch_to(struct fiber *from, struct fiber *to) {
	volatile bool resumed = false;
	void *state = NULL;

	(void)getcontext(&from->context);
	if (!resumed) {
		resumed = true;
		begin_switch(from->done ? NULL : &state, to);
		(void)setcontext(&to->context);
	}
	end_switch(state);
}

static void start(void) {
	end_switch(NULL);
	current->run(current->argument);
	current->done = true;
	fiber_yield();
}

static struct fiber *take_unused(void) {
	struct fiber *fiber = unused;

	if (fiber) {
		unused = fiber->next_unused;
		return fiber;
	}
	fiber = memory_new(sizeof *fiber);
	fiber->stack = memory_new(STACK_BYTES);
	fiber->stack_bytes = STACK_BYTES;
	return fiber;
}

static void prepare(struct fiber *fiber) {
#ifdef __SANITIZE_ADDRESS__
	__asan_unpoison_memory_region(fiber->stack, fiber->stack_bytes);
#endif
	(void)getcontext(&fiber->context);
	fiber->context.uc_stack = (stack_t){.ss_sp = (void *)fiber->stack, .ss_size = fiber->stack_bytes};
	fiber->context.uc_link = NULL;
	makecontext(&fiber->context, start, 0);
}

struct fiber *fiber_new(void (*run)(void *argument), void *argument) {
	struct fiber *fiber = take_unused();

	fiber->run = run;
	fiber->argument = argument;
	fiber->done = false;
	prepare(fiber);
	return fiber;
}

bool fiber_resume(struct fiber *fiber) {
	assert(!current);
	current = fiber;
	switch_to(&simulator, fiber);
	if (!fiber->done)
		return true;
	fiber->next_unused = unused;
	unused = fiber;
	return false;
}

void fiber_yield(void) {
	struct fiber *fiber = current;

	current = NULL;
	switch_to(fiber, &simulator);
}
