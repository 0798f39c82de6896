/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the text that the library reads for a tunnel. The input is an HTTP response, and its words are also URLs and
 * values of HTTPS_PROXY and NO_PROXY. */
#include "tests/fuzz/target.h"
#include "tests/fuzz/words.h"

#include "client-lib/src/driver/tunnel/response.h"
#include "client-lib/src/driver/tunnel/url.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { SUCCESS = 101 };

/* Returns the number of bytes that the response has taken. */
static size_t read_in_parts(struct lockd__response *response, const uint8_t *bytes, size_t n, size_t step) {
	char text[40];
	size_t at = 0;

	while (at < n && !response->is_complete)
		at += lockd__response_take(response, bytes + at, MIN(step, n - at));
	REQUIRE(at <= n);
	REQUIRE(response->n_head <= response->n);
	REQUIRE(response->n <= LOCKD__RESPONSE_BYTES_MAX);
	lockd__response_describe(response, text, sizeof text);
	REQUIRE(strlen(text) < sizeof text);
	return at;
}

static void run_response(const uint8_t *bytes, size_t n) {
	struct lockd__response *whole = calloc(1, sizeof *whole), *split = calloc(1, sizeof *split);
	const size_t taken = read_in_parts(whole, bytes, n, n),
		     taken_split = read_in_parts(split, bytes, n, 1 + n / 200);

	REQUIRE(whole->is_complete == split->is_complete);
	REQUIRE(whole->status == split->status);
	REQUIRE(whole->status != SUCCESS || (taken == taken_split && taken >= whole->n_head));
	REQUIRE(lockd__response_has_header(whole, "Upgrade", "websocket") ==
		lockd__response_has_header(split, "Upgrade", "websocket"));
	free(whole);
	free(split);
}

/* No value may add a line or a word to a request. */
static void run_word(const char *word, const char *list) {
	struct lockd__https_proxy proxy;
	struct lockd__url url;

	lockd__https_proxy_parse(word, &proxy);
	REQUIRE(strlen(proxy.header) < sizeof proxy.header);
	REQUIRE(!*proxy.header || strcmp(strpbrk(proxy.header, "\r\n"), "\r\n") == 0);
	if (!lockd__url_parse(word, &url))
		return;
	REQUIRE(!strpbrk(url.address, " \r\n/"));
	REQUIRE(!strpbrk(url.host, " \r\n/"));
	REQUIRE(!strpbrk(url.prefix, " \r\n?#"));
	REQUIRE(lockd__url_is_listed(&url, "*"));
	(void)lockd__url_is_listed(&url, list);
}

void target_run(const uint8_t *bytes, size_t n) {
	struct words words = {0};

	run_response(bytes, n);
	words_split(&words, bytes, n);
	for (int i = 0; i < words.n; i++)
		run_word(words.at[i], words.at[(i + 1) % words.n]);
	words_free(&words);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const statuses[] = {"101 Switching Protocols", "101", "103 Hints\n\nHTTP/1.1 101", "200 OK",
					       "401 Unauthorized",        "502"};
	static const char *const headers[] = {"", "Upgrade: websocket\r\n", "Content-Length: 20\r\n",
					      "content-length:0\r\n"};
	static const char *const bodies[] = {"", "\x82\x01x", "{\"error\":{\"message\": \"a \\\"b\\\"\"}}", "<html>"};
	static const char *const hosts[] = {"a.corp.test", "10.1.2.3:7680", "[fd00::1]", "[::1]:443"};
	static const char *const lists[] = {"*.corp.test", "x, 10.0.0.0/9", "fc00::/7", "[::1]:443"};
	size_t n = words_print(out, room, "HTTP/1.1 %s\r\n%s%s\r\n%s", PICK(prng, statuses), PICK(prng, headers),
			       PICK(prng, headers), PICK(prng, bodies));

	n += words_print(out + n, room - n, "https://%s/%s", PICK(prng, hosts), words_value(prng));
	n += words_print(out + n, room - n, "%s,%s", words_value(prng), PICK(prng, lists));
	return n + words_print(out + n, room - n, "http://ann:%%40%s@%s", words_value(prng), PICK(prng, hosts));
}
