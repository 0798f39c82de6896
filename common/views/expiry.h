/* SPDX-License-Identifier: Apache-2.0 */
/* When an expiry needs a warning, and how the warning words it. Times are in seconds since the Unix epoch. */
#ifndef COMMON_VIEWS_EXPIRY_H
#define COMMON_VIEWS_EXPIRY_H

#include <stdint.h>

enum { EXPIRY_DAY_S = 24 * 60 * 60 };

struct expiry_text {
	char text[96];
};

/* True from `warning` on, as in the alert LockdCertificateExpiresSoon. False if `end` or `now` is 0 (unknown). */
bool expiry_is_near(int64_t warning, int64_t end, int64_t now);
/* Returns "expires on 2027-01-31 UTC (in 12 days)" or "expired on 2027-01-31 UTC". */
struct expiry_text expiry_describe(int64_t end, int64_t now);

#endif
