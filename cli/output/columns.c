/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/columns.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* Lets peer_address and Peer-Address match "PEER ADDRESS", because a space needs quoting in a shell. */
static char normalize(char c) {
	return c == ' ' || c == '-' ? '_' : (char)tolower((unsigned char)c);
}

static bool name_matches(const char *name, const char *word, size_t n) {
	size_t i = 0;

	while (i < n && name[i] && normalize(name[i]) == normalize(word[i]))
		i++;
	return i == n && !name[i];
}

int sheet_choose(const struct sheet *sheet, const char *list, size_t *ret) {
	size_t chosen[SHEET_COLUMNS_MAX], n_chosen = 0;
	bool is_chosen[SHEET_COLUMNS_MAX] = {};
	bool all = name_matches("all", list, strlen(list));

	assert(sheet->n <= SHEET_COLUMNS_MAX);
	while (all && n_chosen < sheet->n) {
		chosen[n_chosen] = n_chosen;
		n_chosen++;
	}
	for (const char *word = list; !all; word++) {
		size_t n = strcspn(word, ","), i = 0;

		while (i < sheet->n && !name_matches(sheet->columns[i].title, word, n) &&
		       !name_matches(sheet->columns[i].key, word, n))
			i++;
		if (i == sheet->n || is_chosen[i])
			return -1;
		is_chosen[i] = true;
		chosen[n_chosen++] = i;
		word += n;
		if (!*word)
			break;
	}
	if (ret)
		memcpy(ret, chosen, n_chosen * sizeof *chosen);
	return (int)n_chosen;
}

void sheet_list(const struct sheet *sheet, char *text, size_t n) {
	size_t used = 0;

	*text = '\0';
	for (size_t i = 0; i < sheet->n && used < n; i++) {
		char title[64];
		size_t j = 0;

		for (; sheet->columns[i].title[j] && j + 1 < sizeof title; j++)
			title[j] = sheet->columns[i].title[j] == ' ' ? '_' : sheet->columns[i].title[j];
		title[j] = '\0';
		used += (size_t)snprintf(text + used, n - used, "%s%s", i > 0 ? ", " : "", title);
	}
}
