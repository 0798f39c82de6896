/* SPDX-License-Identifier: Apache-2.0 */
#include "web/base/version.h"

#include <lockd_version.h>

const char web_version[] = LOCKD_VERSION;
