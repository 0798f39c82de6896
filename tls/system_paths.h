/* SPDX-License-Identifier: Apache-2.0 */
/* Where the operating system keeps its CAs. A library's own defaults are those of the system that built it. */
#ifndef TLS_SYSTEM_PATHS_H
#define TLS_SYSTEM_PATHS_H

/* Returns NULL if there is no bundle. */
const char *system_ca_file(void);
const char *system_ca_directory(void);

#endif
