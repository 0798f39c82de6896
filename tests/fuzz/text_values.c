/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parsers of single values: durations, slot lists, addresses, host lists, session IDs and watch cursors, and
 * the code that escapes text for a terminal or a JSON log. Each word of the input goes to all of them. */
#include "tests/fuzz/fake_socket.h"
#include "tests/fuzz/words.h"

#include "api/text.h"
#include "cli/base/report.h"
#include "cli/base/slots.h"
#include "cli/cert/hosts.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/session.h"
#include "common/log/log_json.h"
#include "common/net/address.h"
#include "common/text/duration.h"
#include "common/text/escape.h"

#include <jansson.h>
#include <lockd/watch.h>
#include <stdlib.h>
#include <string.h>

/* Replaces lockctl's report(), which would flood the terminal. */
void report(const char *format, ...) {
	(void)format;
}

/* An accepted value is parsed to the same result again after it has been formatted. */
static void check_duration(const char *text) {
	char formatted[32];
	int ms, again;

	if (duration_parse(text, &ms) < 0)
		return;
	REQUIRE(ms >= 0);
	duration_format_exactly(ms, formatted, sizeof formatted);
	REQUIRE(duration_parse(formatted, &again) == 0 && again == ms);
}

static void check_slots(const char *text) {
	char formatted[LOCKD_SLOTS * sizeof "1023,"];
	struct slots slots, again;

	if (!slots_parse(text, &slots))
		return;
	REQUIRE(slots_format(&slots, formatted, sizeof formatted) > 0);
	REQUIRE(slots_parse(formatted, &again) && memcmp(slots.has, again.has, sizeof slots.has) == 0);
}

static void check_addresses(const char *text) {
	char address[LOCKD__ADDRESS_BYTES_MAX], again[LOCKD__ADDRESS_BYTES_MAX];
	struct lockd__transport transport = {};
	struct hosts hosts = {0};

	if (lockd__address_parse(text, strlen(text), address) == 0)
		REQUIRE(lockd__address_parse(address, strlen(address), again) == 0 && strcmp(address, again) == 0);
	REQUIRE(lockd__transport_init(&transport, &(struct lockd_client){}, text) < 0 || transport.paths[0].address[0]);
	REQUIRE(!address_is_dialable(text) || (address_is_valid(text) && !address_is_wildcard(text)));
	if (hosts_add_list(&hosts, "--also", text) == 0)
		for (size_t i = 0; i < hosts.n; i++)
			REQUIRE(hosts.names[i][0]);
}

static void check_escaping(const char *text) {
	char *escaped = visible_text(text), *line = malloc(LOG_JSON_GROWTH * strlen(text) + LOG_JSON_OVERHEAD);
	json_t *object;

	REQUIRE(escaped && line);
	REQUIRE(text_is_valid(escaped, strlen(escaped)));
	REQUIRE(visible_is_whole(text) == (strcmp(text, escaped) == 0));
	object = json_loadb(line, log_json_format("time", "info", text, line), JSON_REJECT_DUPLICATES, NULL);
	REQUIRE(json_is_string(json_object_get(object, "message")));
	json_decref(object);
	free(line);
	free(escaped);
}

static void ignore_event(void *user, const struct lockd_news *news) {
	(void)user;
	(void)news;
}

static void check_identifiers(struct lockd_client *client, const char *text) {
	const struct lockd_watch_options options = {.size = sizeof options, .resume = text, .on_news = ignore_event};
	struct lockd_watcher *watcher = NULL;
	enum lockd_status status = lockd_watch_with(client, &options, &watcher);

	REQUIRE(status == LOCKD_OK || status == LOCKD_MISUSE);
	lockd_watch_stop(watcher);
	REQUIRE(strchr(text, '.') || (lockd__session_read_id(text) == 0 && lockd__session_read_group(text) == 0));
}

void target_run(const uint8_t *bytes, size_t n) {
	static const struct lockd_options options = {.endpoints = "node:1", .owner = "o", .host = "h"};
	static bool begun;
	struct lockd_client *client;
	struct words words = {0};

	if (!begun)
		fake_socket_begin();
	begun = true;
	REQUIRE(lockd_open(&options, &client) == LOCKD_OK);
	words_split(&words, bytes, n);
	for (char **word = words.at; *word; word++) {
		check_duration(*word);
		check_slots(*word);
		check_addresses(*word);
		check_escaping(*word);
		check_identifiers(client, *word);
	}
	words_free(&words);
	lockd_close(client);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	const char *value = words_value(prng);

	if (prng_chance(prng, 200000))
		return words_print(out, room, "granted: name=\"%s\\\"\" value=%s", value, words_value(prng));
	return words_print(out, room, "%s", value);
}
