/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the holders of a lock within a message. */
#ifndef CLI_FORMAT_HOLDER_TEXT_H
#define CLI_FORMAT_HOLDER_TEXT_H

#include <lockd/lockd.h>

enum { HOLDER_TEXT_BYTES = 1024 };

/* Returns "alice on build1, pid 4242 (make)", followed by " and 2 more" if there are other holders. The lock must have
 * a holder. */
const char *holder_text(const struct lockd_view *lock, char text[HOLDER_TEXT_BYTES]);

#endif
