/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/service.h"

#include "cli/base/report.h"
#include "cli/setup/managed_file.h"
#include "common/system/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OUTPUT_BYTES_MAX = SERVICE_OUTPUT_BYTES_MAX, START_MS_MAX = 60000, POLL_MS = 50, TCP_STATE_LISTEN = 10 };
enum { DYNAMIC_ID_MIN = 61184, DYNAMIC_ID_MAX = 65519 }; /* see DynamicUser= in systemd.exec(5) */

static int spawn(char *const *argv, char *const *environment, int output, pid_t *ret) {
	posix_spawn_file_actions_t actions;
	int error = posix_spawn_file_actions_init(&actions);

	if (error)
		return error;
	error = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	if (!error && environment)
		error = posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
	if (!error)
		error = posix_spawnp(ret, argv[0], &actions, NULL, argv, environment ? environment : environ);
	(void)posix_spawn_file_actions_destroy(&actions);
	return error;
}

int service_run(char *const *argv, char *const *environment, char ret_output[OUTPUT_BYTES_MAX], bool *ret_succeeded) {
	char surplus[512];
	int ends[2], status = -1, error;
	size_t n = 0;
	ssize_t got;
	pid_t pid = -1;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return setup_fail("run", argv[0]);
	(void)fflush(stdout);
	error = spawn(argv, environment, ends[1], &pid);
	(void)close(ends[1]);
	while ((got = read(ends[0], ret_output + n, OUTPUT_BYTES_MAX - 1 - n)) > 0)
		n += (size_t)got;
	while (read(ends[0], surplus, sizeof surplus) > 0)
		continue;
	(void)close(ends[0]);
	ret_output[n] = '\0';
	errno = error;
	if (error || waitpid(pid, &status, 0) < 0)
		return setup_fail("run", argv[0]);
	*ret_succeeded = status == 0;
	return 0;
}

/* Runs a program that has at least one argument, and gets the first line of its output. */
static int run(const char *const *argv, char ret[OUTPUT_BYTES_MAX]) {
	bool succeeded = false;
	int r = service_run((char *const *)argv, NULL, ret, &succeeded);

	if (r)
		return r;
	ret[strcspn(ret, "\n")] = '\0';
	if (succeeded)
		return 0;
	report("setup install: '%s %s%s%s' failed; correct the cause and repeat the command", argv[0], argv[1],
	       argv[2] ? " " : "", argv[2] ? argv[2] : "");
	return EXIT_OTHER;
}

static int control(const char *command, const char *unit) {
	char output[OUTPUT_BYTES_MAX];

	return run((const char *[]){"systemctl", command, unit, "--quiet", NULL}, output);
}

static int show(const char *unit, const char *property, char ret[OUTPUT_BYTES_MAX]) {
	return run((const char *[]){"systemctl", "show", unit, "--value", "--property", property, NULL}, ret);
}

int service_load_units(void) {
	if (files_are_there("/run/systemd/system"))
		return control("daemon-reload", NULL);
	report("setup install: this host does not run systemd; install the files as SETUP.md in share/doc/lockd "
	       "describes");
	return EXIT_OTHER;
}

static int is_available(const char *unit, bool *ret) {
	char state[OUTPUT_BYTES_MAX];
	int r = show(unit, "LoadState", state);

	*ret = r == 0 && strcmp(state, "not-found") != 0 && strcmp(state, "masked") != 0;
	return r;
}

/* ExecStart has the form "{ path=... ; argv[]=/usr/sbin/lockd --config FILE ; ... }", and EnvironmentFiles the form
 * "FILE (ignore_errors=yes)". */
int service_settings_file(const char *unit, char ret[PATH_BYTES_MAX]) {
	static const char option[] = " --config ";
	const bool is_node = strcmp(unit, "lockd") == 0;
	char output[OUTPUT_BYTES_MAX];
	const char *path = output;
	bool available;
	int r = is_available(unit, &available);

	*ret = '\0';
	if (!available)
		return r;
	if ((r = show(unit, is_node ? "ExecStart" : "EnvironmentFiles", output)))
		return r;
	if (is_node)
		path = strstr(output, option) ? strstr(output, option) + strlen(option) : "";
	if (*path != '/') {
		report("setup install: %s.service names no configuration file; undo its changes ('systemctl revert "
		       "%s'), or install the files as SETUP.md in share/doc/lockd describes",
		       unit, unit);
		return EXIT_OTHER;
	}
	(void)snprintf(ret, PATH_BYTES_MAX, "%.*s", (int)strcspn(path, " "), path);
	return 0;
}

int service_program(const char *unit, char ret[PATH_BYTES_MAX]) {
	char output[OUTPUT_BYTES_MAX];
	int r = show(unit, "ExecStart", output);
	const char *path = r == 0 && strstr(output, "path=") ? strstr(output, "path=") + strlen("path=") : "";
	const char *end = strstr(path, " ; ");

	(void)snprintf(ret, PATH_BYTES_MAX, "%.*s", end ? (int)(end - path) : 0, path);
	return r;
}

int service_group(const char *unit, gid_t *ret) {
	char file[64], output[OUTPUT_BYTES_MAX];
	const struct group *group = getgrnam(unit);

	/* A unit that runs without its account has a temporary group, which must not own files. */
	if (group && group->gr_gid >= DYNAMIC_ID_MIN && group->gr_gid <= DYNAMIC_ID_MAX) {
		report("setup install: %s runs without its system account; stop it, and repeat the command", unit);
		return EXIT_USAGE;
	}
	(void)snprintf(file, sizeof file, "%s.conf", unit);
	if (!group && run((const char *[]){"systemd-sysusers", file, NULL}, output) == 0)
		group = getgrnam(unit);
	if (!group) {
		report("setup install: the group %s does not exist; run systemd-sysusers with lib/sysusers.d/%s of "
		       "the installation",
		       unit, file);
		return EXIT_OTHER;
	}
	*ret = group->gr_gid;
	return 0;
}

/* ---- Starting --------------------------------------------------------------------------------------------------- */

static bool is_listening_socket(const char *table, ino_t inode) {
	FILE *stream = fopen(table, "re");
	char line[512], state[16], number[32];
	bool found = false;

	while (stream && !found && fgets(line, sizeof line, stream))
		found = sscanf(line, "%*s %*s %*s %15s %*s %*s %*s %*s %*s %31s", state, number) == 2 &&
			strtoul(state, NULL, 16) == TCP_STATE_LISTEN && strtoull(number, NULL, 10) == inode;
	if (stream)
		(void)fclose(stream);
	return found;
}

static bool listens(const char *pid) {
	char pattern[64];
	glob_t descriptors;
	bool found = false;

	(void)snprintf(pattern, sizeof pattern, "/proc/%.20s/fd/*", pid);
	if (glob(pattern, GLOB_NOSORT, NULL, &descriptors) != 0)
		return false;
	for (size_t i = 0; !found && i < descriptors.gl_pathc; i++) {
		struct stat status;

		/* A root without CAP_SYS_PTRACE, as in some containers, cannot tell, and trusts systemd. */
		if (stat(descriptors.gl_pathv[i], &status) < 0)
			found = errno == EACCES;
		else
			found = S_ISSOCK(status.st_mode) && (is_listening_socket("/proc/net/tcp", status.st_ino) ||
							     is_listening_socket("/proc/net/tcp6", status.st_ino));
	}
	globfree(&descriptors);
	return found;
}

/* systemd considers a gateway started before it has read its files. A gateway listens only after that. */
static bool await_listening(const char *unit) {
	const int64_t end_ms = clock_ms() + START_MS_MAX;
	char pid[OUTPUT_BYTES_MAX];

	while (show(unit, "MainPID", pid) == 0 && strcmp(pid, "0") != 0 && clock_ms() < end_ms) {
		if (listens(pid))
			return true;
		(void)poll(NULL, 0, POLL_MS);
	}
	return false;
}

static int start(const char *unit, const char *state, bool is_timer) {
	int r;

	/* An earlier failure may have exhausted the unit's start limit. */
	if (strcmp(state, "failed") == 0 && (r = control("reset-failed", unit)))
		return r;
	if (control("start", unit) == 0 && (is_timer || await_listening(unit)))
		return 0;
	report("setup install: %s has not started; see 'journalctl -u %s'", unit, unit);
	return EXIT_OTHER;
}

int service_activate(const char *unit, bool enables, enum service_activation *ret) {
	const bool is_timer = files_name_ends_with(unit, ".timer");
	char state[OUTPUT_BYTES_MAX], file_state[OUTPUT_BYTES_MAX];
	bool available, runs, is_disabled;
	int r = is_available(unit, &available);

	*ret = SERVICE_UNAVAILABLE;
	if (!available || (enables && (r = control("enable", unit))) || (r = show(unit, "ActiveState", state)) ||
	    (r = show(unit, "UnitFileState", file_state)))
		return r;
	runs = strcmp(state, "active") == 0 || strcmp(state, "reloading") == 0;
	is_disabled = strcmp(file_state, "disabled") == 0;
	if (runs && !is_timer) {
		*ret = is_disabled ? SERVICE_RELOADED_BUT_DISABLED : SERVICE_RELOADED;
		return control("reload", unit);
	}
	*ret = is_disabled ? SERVICE_DISABLED : is_timer ? SERVICE_SCHEDULED : SERVICE_STARTED;
	return is_disabled || runs ? 0 : start(unit, state, is_timer);
}

const char *service_activation_text(enum service_activation activation) {
	static const char *const texts[] = {
		[SERVICE_STARTED] = "enabled and started",
		[SERVICE_RELOADED] = "enabled and reloaded",
		[SERVICE_RELOADED_BUT_DISABLED] = "reloaded; it stays disabled",
		[SERVICE_SCHEDULED] = "enabled",
		[SERVICE_DISABLED] = "not started, because it is disabled; its files are up to date",
		[SERVICE_UNAVAILABLE] = "skipped: its unit is masked or not installed",
	};

	return texts[activation];
}

int service_deactivate(const char *unit, bool *ret_was_disabled) {
	char state[OUTPUT_BYTES_MAX] = "";
	bool available;
	int r = is_available(unit, &available);

	if (available && (r = show(unit, "UnitFileState", state)) == 0 && (r = control("disable", unit)) == 0)
		r = control("stop", unit);
	*ret_was_disabled = strcmp(state, "disabled") == 0;
	return r;
}
