/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { FILE_BYTES_MAX = 1 << 20 };

static char *read_stream(FILE *stream, size_t *ret_n) {
	char *text = malloc(FILE_BYTES_MAX + 1);

	if (!text)
		return NULL;
	*ret_n = fread(text, 1, FILE_BYTES_MAX, stream);
	if (!ferror(stream) && feof(stream))
		return text;
	errno = ferror(stream) ? errno : EFBIG;
	free(text);
	return NULL;
}

char *text_file_read(const char *path, size_t *ret_n) {
	FILE *stream = fopen(path, "re");
	char *text;
	int error;

	if (!stream)
		return NULL;
	text = read_stream(stream, ret_n);
	error = errno;
	(void)fclose(stream);
	errno = error;
	return text;
}
