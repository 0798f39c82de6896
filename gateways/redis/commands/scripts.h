/* SPDX-License-Identifier: Apache-2.0 */
/* EVAL, EVALSHA and SCRIPT, and the cache of compiled scripts that all clients share. */
#ifndef GATEWAYS_REDIS_COMMANDS_SCRIPTS_H
#define GATEWAYS_REDIS_COMMANDS_SCRIPTS_H

struct scripts;

/* Returns NULL if out of memory. */
struct scripts *scripts_new(void);
/* NULL is ignored. */
void scripts_free(struct scripts *scripts);
/* Drops the references to removed users. Their scripts stay, because other users may need them. */
void scripts_sweep(struct scripts *scripts);

#endif
