/* SPDX-License-Identifier: Apache-2.0 */
/* EVAL, EVALSHA and SCRIPT, and the cache of compiled scripts that all clients share. */
#ifndef GATEWAYS_REDIS_COMMANDS_SCRIPTS_H
#define GATEWAYS_REDIS_COMMANDS_SCRIPTS_H

/* Returns false if out of memory. */
bool scripts_start(void);
/* Call once after each start, even a failed one. */
void scripts_stop(void);
/* Drops the references to removed users. Their scripts stay, because other users may need them. */
void scripts_sweep(void);

#endif
