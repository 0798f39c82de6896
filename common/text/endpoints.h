/* SPDX-License-Identifier: Apache-2.0 */
/* Which nodes to ask when the command line does not say. */
#ifndef CLI_ENDPOINTS_H
#define CLI_ENDPOINTS_H

/* Takes LOCKD_ENDPOINTS, or else the endpoints in lockctl.conf. *ret is NULL if there are none, and the caller frees it.
 * Returns 0, or an exit status after a message. */
int endpoints_find(char **ret);

/* Takes out the blanks that people put around commas. */
void endpoints_trim(char *list);

#endif
