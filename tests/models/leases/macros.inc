/* SPDX-License-Identifier: Apache-2.0 */
/* Macros for all models. Each model lists its rules as `mtype:rule`, and -DWITHOUT=NAME omits one of them. */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define HAS(rule) (WITHOUT != rule)

/* In Promela, (a -> b : c) is C's a ? b : c. */
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)
#define EACH(x, count) for (x : 0 .. count - 1)

/* WHEN(condition) statements END is an `if` that does nothing otherwise. Promela's own `if` would block. */
#define WHEN(condition) if :: (condition) ->
#define END :: else fi
