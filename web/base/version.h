/* SPDX-License-Identifier: Apache-2.0 */
/* The version of lockd-web. It has a file of its own because every commit recompiles that file. */
#ifndef WEB_BASE_VERSION_H
#define WEB_BASE_VERSION_H

extern const char web_version[];

#endif
