/* SPDX-License-Identifier: Apache-2.0 */
/* Limits on every resource of lockd-redis that a client can consume. */
#ifndef GATEWAYS_REDIS_PROTOCOL_LIMITS_H
#define GATEWAYS_REDIS_PROTOCOL_LIMITS_H

enum {
	REDIS_CONNECTIONS_MAX = 8192,
	REDIS_REQUEST_BYTES_MAX = 128 << 10,
	REDIS_INLINE_BYTES_MAX = 4 << 10,
	/* The command's name and its arguments. */
	REDIS_WORDS_MAX = 256,
	/* Keys in one MGET or EXISTS. */
	REDIS_KEYS_MAX = 64,
	REDIS_DATABASES = 65536,
	/* Commands between MULTI and EXEC. They run without interruption, and each can be a script. */
	REDIS_QUEUED_MAX = 16,
	/* Unanswered commands of one connection that the gateway works on. */
	REDIS_OVERLAPPING_MAX = 64,
	/* A connection runs no commands while it has this much unsent output. */
	REDIS_OUTPUT_BYTES_HIGH = 64 << 10,

	REDIS_SCRIPT_BYTES_MAX = 16 << 10,
	REDIS_SCRIPTS_MAX = 1024,
	/* The eviction of a script that has been unused for this long does not count as reaching the limit. */
	REDIS_SCRIPT_IDLE_MS = 60 * 1000,
	/* Per run of a script. The time limit covers instructions that work on long strings, and is shared by the scripts
	 * of a transaction. */
	REDIS_SCRIPT_INSTRUCTIONS_MAX = 100 * 1000,
	REDIS_SCRIPT_ALLOCATED_BYTES_MAX = 1 << 20,
	REDIS_SCRIPT_CPU_MS_MAX = 50,
	/* A script is slow if it exceeds either of these; see slow_queue.h. Lock libraries need about 100 instructions.
	 * The second limit counts the milliseconds in which the script ran, so a pause of the process counts once. */
	REDIS_SCRIPT_QUICK_INSTRUCTIONS_MAX = 2000,
	REDIS_SCRIPT_QUICK_TICKS_MAX = 2,
	REDIS_SCRIPT_REPLY_BYTES_MAX = 256 << 10,
	REDIS_SCRIPT_REPLY_DEPTH_MAX = 16,
};

#endif
