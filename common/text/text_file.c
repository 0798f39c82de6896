/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_BYTES_MAX = 1 << 20 };

char *text_file_read(const char *path, size_t *ret_n) {
	FILE *stream = fopen(path, "re");
	char *text;
	int error;

	if (!stream)
		return NULL;
	text = malloc(FILE_BYTES_MAX + 1);
	*ret_n = text ? fread(text, 1, FILE_BYTES_MAX, stream) : 0;
	error = !text || ferror(stream) ? errno : feof(stream) ? 0 : EFBIG;
	(void)fclose(stream);
	if (error)
		free(text);
	errno = error;
	return error ? NULL : text;
}

const char *text_file_error(void) {
	return errno == EFBIG ? "the file is too large; keep it below 1 MiB" : strerror(errno);
}
