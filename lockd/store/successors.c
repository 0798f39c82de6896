/* SPDX-License-Identifier: Apache-2.0 */
#include "successors.h"

#include "failure.h"
#include "folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	CLUSTER_DIGITS = 2 * LIMIT_UUID_BYTES,
	ENTRY_BYTES_MAX = LIMIT_DIAL_ADDRESS_BYTES_MAX + CLUSTER_DIGITS + sizeof "  4294967295\n",
};

static_assert(LIMIT_DIAL_ADDRESS_BYTES_MAX == 127 && CLUSTER_DIGITS == 32, "the field widths in read_entry()");

/* Advances *text past the entry. Returns false if the entry is incomplete. It then has at most an address. */
static bool read_entry(const char **text, struct successor *ret) {
	char cluster[CLUSTER_DIGITS + 1], round[10];
	int used = 0;

	*ret = (struct successor){0};
	if (sscanf(*text, "%127s %32[0-9a-f] %9[0-9]%n", ret->address, cluster, round, &used) != 3 ||
	    strlen(cluster) != CLUSTER_DIGITS)
		return false;
	for (size_t i = 0; i < LIMIT_UUID_BYTES; i++)
		ret->cluster.bytes[i] = (uint8_t)strtoul((char[]){cluster[2 * i], cluster[2 * i + 1], '\0'}, NULL, 16);
	ret->round = (uint32_t)strtoul(round, NULL, 10);
	*text += used;
	return true;
}

/* Returns the length. `out` has ENTRY_BYTES_MAX bytes. */
static size_t format_entry(const struct successor *successor, char separator, char *out) {
	char cluster[CLUSTER_DIGITS + 1];

	for (size_t i = 0; i < LIMIT_UUID_BYTES; i++)
		(void)snprintf(cluster + 2 * i, 3, "%02x", successor->cluster.bytes[i]);
	return (size_t)snprintf(out, ENTRY_BYTES_MAX, "%s%c%s %u", successor->address, separator, cluster,
				successor->round);
}

/* The text is empty if the file cannot be read. */
static void read_file(const char *path, const char *name, char *ret, size_t bytes) {
	char *file_path = folder_path(&(struct folder){.path = (char *)path}, name);
	int fd = file_path ? open(file_path, O_RDONLY | O_CLOEXEC) : -1;
	ssize_t n = fd < 0 ? 0 : read(fd, ret, bytes - 1);

	if (fd >= 0)
		(void)close(fd);
	free(file_path);
	ret[n > 0 ? n : 0] = '\0';
}

static int write_file(const char *path, const char *name, const char *text, struct store_error *error) {
	struct folder folder = {.path = (char *)path, .fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
	int r;

	if (folder.fd < 0)
		return failure_errno(error, "open the data directory", path);
	r = folder_write_line(&folder, name, text, error);
	(void)close(folder.fd);
	return r;
}

void successors_read(const char *path, struct successors *ret) {
	char text[SUCCESSORS_MAX * ENTRY_BYTES_MAX];
	const char *rest = text;

	read_file(path, FOLDER_SUCCESSORS, text, sizeof text);
	ret->n = 0;
	while (ret->n < SUCCESSORS_MAX && read_entry(&rest, &ret->all[ret->n]))
		ret->n++;
}

void successors_read_marker(const char *path, struct successor *ret) {
	char text[ENTRY_BYTES_MAX];
	const char *rest = text;

	read_file(path, FOLDER_SUPERSEDED, text, sizeof text);
	(void)read_entry(&rest, ret); /* The marker of an earlier release has only the address. */
}

int successors_write_marker(const char *path, const struct successor *successor, struct store_error *error) {
	char text[ENTRY_BYTES_MAX];

	(void)format_entry(successor, '\n', text);
	return write_file(path, FOLDER_SUPERSEDED, text, error);
}

static bool is_same(const struct successor *a, const struct successor *b) {
	return strcmp(a->address, b->address) == 0 && a->round == b->round &&
	       memcmp(a->cluster.bytes, b->cluster.bytes, sizeof a->cluster.bytes) == 0;
}

int successors_add(const char *path, const struct successor *successor, struct store_error *error) {
	char text[SUCCESSORS_MAX * ENTRY_BYTES_MAX];
	struct successors known;
	size_t n = 0;

	successors_read(path, &known);
	if (!*successor->address)
		return 0;
	for (size_t i = 0; i < known.n; i++)
		if (is_same(&known.all[i], successor))
			return 0;
	for (size_t i = known.n == SUCCESSORS_MAX ? 1 : 0; i < known.n; i++) {
		n += format_entry(&known.all[i], ' ', text + n);
		text[n++] = '\n';
	}
	(void)format_entry(successor, ' ', text + n);
	return write_file(path, FOLDER_SUCCESSORS, text, error);
}
