/* SPDX-License-Identifier: Apache-2.0 */
/* confined-lock COMMAND ARGUMENT: loses access to files as soon as lockd_open() has returned. It prints
 * lockd_last_error(), and again after it has taken a lock for each line of its input. The commands are `rename
 * DIRECTORY`, `chroot DIRECTORY` and `setuid NUMBER`; any other does nothing. */
#include <lockd/lockd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATIENCE_MS = 60000 };

static int confine(const char *command, const char *argument) {
	if (strcmp(command, "rename") == 0)
		return rename(argument, "renamed");
	if (strcmp(command, "chroot") == 0)
		return chroot(argument) < 0 ? -1 : chdir("/");
	return strcmp(command, "setuid") == 0 ? setuid((uid_t)strtoul(argument, nullptr, 10)) : 0;
}

static int work(void *, struct lockd_hold *) {
	return LOCKD_OK;
}

static void report(struct lockd_client *client, const char *event) {
	char text[512];

	lockd_last_error(client, text, sizeof text);
	printf("%s [%s]\n", event, text);
	(void)fflush(stdout);
}

int main(int argc, char **argv) {
	struct lockd_client *client;
	char line[64];
	int r = 0;

	if (argc != 3 || lockd_open(nullptr, &client) != LOCKD_OK || confine(argv[1], argv[2]) < 0)
		return 2;
	report(client, "opened");
	while (r == 0 && fgets(line, sizeof line, stdin)) {
		line[strcspn(line, "\n")] = '\0';
		r = lockd_run(client, line, PATIENCE_MS, nullptr, work, nullptr);
		report(client, r == 0 ? line : lockd_status_text(r));
	}
	lockd_close(client);
	return r != 0;
}
