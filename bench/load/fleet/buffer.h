/* SPDX-License-Identifier: Apache-2.0 */
/* Appends bytes and the big-endian numbers of TLS to a buffer. Aborts if out of memory. */
#ifndef BENCH_FLEET_BUFFER_H
#define BENCH_FLEET_BUFFER_H

#include "api/buffer.h"

/* Appends `n` bytes for the caller to fill, and returns them. */
uint8_t *buffer_extend(struct buffer *buffer, size_t n);
void buffer_put(struct buffer *buffer, const void *bytes, size_t n);
void buffer_put_number(struct buffer *buffer, uint32_t number, int width);

#endif
