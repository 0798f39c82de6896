/* SPDX-License-Identifier: Apache-2.0 */
/* A growing byte buffer, with the big-endian numbers of TLS. It is initialised to zero. Aborts if out of memory. */
#ifndef BENCH_FLEET_BUFFER_H
#define BENCH_FLEET_BUFFER_H

#include <stddef.h>
#include <stdint.h>

struct buffer {
	uint8_t *bytes;
	size_t n, n_max;
};

/* Appends `n` bytes for the caller to fill, and returns them. */
uint8_t *buffer_extend(struct buffer *buffer, size_t n);
void buffer_put(struct buffer *buffer, const void *bytes, size_t n);
void buffer_put_number(struct buffer *buffer, uint32_t number, int width);

/* Removes the first `n` bytes. */
void buffer_consume(struct buffer *buffer, size_t n);

#endif
