/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a fuzz target as a regular test, on well-formed inputs from seeds, on corrupted copies of them, and on files.
 *
 *   fuzz-NAME [FROM..TO]     run the inputs of these seeds; a failure reports its seed
 *   fuzz-NAME FILE…          run each file as one input
 *   fuzz-NAME --kept FILE …  run a corpus file, in which each input follows its length (4 bytes, little-endian), and
 *                            then any further files as above
 *   fuzz-NAME --keep FILE…   write a corpus file of these inputs to stdout
 *   fuzz-NAME --make DIR     write initial inputs for a search; with --kept FILE, also those of that corpus file
 */
#include "tests/fuzz/target.h"

#include "api/bytes.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SEEDS = 300, MADE = 200, DAMAGES = 4, SPLICES_MAX = 4 };

/* The message to print on a crash. */
static char current[256];

static void tell_current(int number) {
	(void)!write(STDERR_FILENO, current, strlen(current));
	(void)signal(number, SIG_DFL);
	(void)raise(number);
}

static void set_current(const char *what, uint64_t seed) {
	if (what)
		(void)snprintf(current, sizeof current, "failed with the input %s\n", what);
	else
		(void)snprintf(current, sizeof current, "failed with seed %" PRIu64 "\n", seed);
}

/* Runs the target on a copy of the exact size, so that a sanitizer detects reads past the end. */
static void run(const uint8_t *bytes, size_t n) {
	uint8_t *copy = malloc(n > 0 ? n : 1);

	if (n > 0)
		memcpy(copy, bytes, n);
	target_run(copy, n);
	free(copy);
}

/* ---- From seeds ------------------------------------------------------------------------------------------------- */

static size_t make(struct prng *prng, uint8_t out[TARGET_BYTES_MAX]) {
	size_t n = 0;

	for (uint64_t left = prng_range(prng, 1, 4); left > 0; left--)
		n += target_make(prng, out + n, TARGET_BYTES_MAX - n);
	return n;
}

/* Flips, overwrites, repeats and truncates bytes, as a faulty network, a faulty disk or an attacker might. */
static size_t damage(struct prng *prng, uint8_t *bytes, size_t n) {
	static const uint8_t telling[] = {0, 1, 0x7f, 0x80, 0xff};
	size_t at, from;

	for (uint64_t left = prng_range(prng, 1, SPLICES_MAX); left > 0 && n > 0; left--) {
		at = prng_range(prng, 0, n - 1);
		from = prng_range(prng, 0, n - 1);
		switch (prng_range(prng, 0, 3)) {
		case 0: bytes[at] ^= (uint8_t)(1u << prng_range(prng, 0, 7)); break;
		case 1: bytes[at] = telling[prng_range(prng, 0, sizeof telling - 1)]; break;
		case 2: memmove(bytes + at, bytes + from, n - (at > from ? at : from)); break;
		default: n = prng_chance(prng, 300000) ? at : n; break;
		}
	}
	return n;
}

static void run_seed(uint64_t seed) {
	static uint8_t made[TARGET_BYTES_MAX], damaged[TARGET_BYTES_MAX];
	struct prng prng;
	size_t n;

	set_current(NULL, seed);
	prng_init(&prng, seed);
	n = make(&prng, made);
	run(made, n);
	for (int i = 0; i < DAMAGES; i++) {
		memcpy(damaged, made, n);
		run(damaged, damage(&prng, damaged, n));
	}
}

/* ---- From files ------------------------------------------------------------------------------------------------- */

[[noreturn]] static void fail(const char *path) {
	perror(path);
	exit(1);
}

static uint8_t *read_file(const char *path, size_t *ret_n) {
	FILE *file = fopen(path, "re");
	uint8_t *bytes;
	long n;

	if (!file || fseek(file, 0, SEEK_END) != 0 || (n = ftell(file)) < 0)
		fail(path);
	rewind(file);
	bytes = malloc((size_t)n + 1);
	if (!bytes || fread(bytes, 1, (size_t)n, file) != (size_t)n)
		fail(path);
	(void)fclose(file);
	*ret_n = (size_t)n;
	return bytes;
}

static void write_file(const char *folder, unsigned number, const uint8_t *bytes, size_t n) {
	char path[4096];
	FILE *file;

	(void)snprintf(path, sizeof path, "%s/made-%04u", folder, number);
	file = fopen(path, "we");
	if (!file || fwrite(bytes, 1, n, file) != n || fclose(file) != 0)
		fail(path);
}

/* Writes the inputs of a corpus file into `folder`, or runs the target on them if `folder` is NULL. */
static void use_kept(const char *path, const char *folder) {
	size_t n, at = 0, bytes;
	uint8_t *kept = read_file(path, &n);
	char name[300];

	for (unsigned number = MADE; at < n; number++, at += bytes) {
		bytes = n - at < 4 ? n : bytes_get_u32(kept + at);
		at += 4;
		if (at > n || bytes > n - at) {
			fprintf(stderr, "%s: ends in the middle of an input\n", path);
			exit(1);
		}
		(void)snprintf(name, sizeof name, "number %u of %.200s", number - MADE, path);
		set_current(name, 0);
		if (folder)
			write_file(folder, number, kept + at, bytes);
		else
			run(kept + at, bytes);
	}
	free(kept);
}

static void keep(char *const *paths) {
	uint8_t length[4], *bytes;
	size_t n;

	for (; *paths; paths++) {
		bytes = read_file(*paths, &n);
		bytes_put_u32(length, (uint32_t)n);
		(void)fwrite(length, 1, sizeof length, stdout);
		(void)fwrite(bytes, 1, n, stdout);
		free(bytes);
	}
	if (fflush(stdout) != 0)
		fail("stdout");
}

static void write_made(const char *folder) {
	static uint8_t made[TARGET_BYTES_MAX];
	struct prng prng;

	for (unsigned i = 0; i < MADE; i++) {
		prng_init(&prng, i);
		write_file(folder, i, made, make(&prng, made));
	}
}

static void run_files(char *const *paths) {
	uint8_t *bytes;
	size_t n;

	for (; *paths; paths++) {
		set_current(*paths, 0);
		bytes = read_file(*paths, &n);
		run(bytes, n);
		free(bytes);
	}
}

/* Parses "FROM..TO". Returns false if the text has another form. */
static bool read_seeds(const char *text, uint64_t *ret_from, uint64_t *ret_to) {
	char *end;

	*ret_from = strtoull(text, &end, 10);
	if (end == text || strncmp(end, "..", 2) != 0)
		return false;
	text = end + 2;
	*ret_to = strtoull(text, &end, 10);
	return end > text && !*end;
}

int main(int argc, char **argv) {
	uint64_t from = 1, to = SEEDS;

	(void)signal(SIGABRT, tell_current);
	(void)signal(SIGSEGV, tell_current);
	if (argc > 2 && strcmp(argv[1], "--make") == 0) {
		write_made(argv[2]);
		if (argc == 5)
			use_kept(argv[4], argv[2]);
	} else if (argc > 2 && strcmp(argv[1], "--kept") == 0) {
		use_kept(argv[2], NULL);
		run_files(argv + 3);
	} else if (argc > 1 && strcmp(argv[1], "--keep") == 0) {
		keep(argv + 2);
	} else if (argc > 1 && !read_seeds(argv[1], &from, &to)) {
		run_files(argv + 1);
	} else {
		for (uint64_t seed = from; seed <= to; seed++)
			run_seed(seed);
	}
	return 0;
}
