/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/endpoints.h"
#include "common/discovery/client_file.h"
#include "common/report.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int endpoints_find(char **ret) {
	const char *variable = getenv("LOCKD_ENDPOINTS");
	struct client_file_endpoints found;
	int r;

	if (variable && *variable)
		r = (found.list = strdup(variable)) ? 0 : -ENOMEM;
	else
		r = client_file_find_endpoints(false, &found);
	if (r == 0) {
		*ret = found.list;
		return 0;
	}
	report("%s", r == -ENOMEM ? "cannot store the list of endpoints: out of memory" : found.fault);
	return r == -ENOMEM ? EXIT_OTHER : EXIT_USAGE;
}

void endpoints_trim(char *list) {
	static const char blanks[] = " \t";
	char *end = list;

	for (const char *c = list; *c; c++) {
		const char *next = c + strspn(c, blanks);

		if (next > c && (end == list || end[-1] == ',' || *next == ',' || !*next))
			c = next - 1;
		else
			*end++ = *c;
	}
	*end = '\0';
}
