/* SPDX-License-Identifier: Apache-2.0 */
/* The names and the exit status that a singleton's drop-in shares with the programs in cli/singleton/. Installed
 * drop-ins depend on them, so they must not change. */
#ifndef CLI_BASE_SINGLETON_NAMES_H
#define CLI_BASE_SINGLETON_NAMES_H

#define SINGLETON_LOCK_PREFIX "services/"
#define SINGLETON_HOLDER_PREFIX "lockd-singleton-"
#define SINGLETON_DIRECTORY "/run/lockd-singleton"
#define SINGLETON_ENVIRONMENT_SUFFIX ".env"

/* The gate's status when the service must not start. systemd also applies the service's SuccessExitStatus= to the
 * gate, so the value is one that services are unlikely to list. */
enum { SINGLETON_EXIT_CLOSED = 199 };

#endif
