/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/hosts.h"

#include "api/settings.h"
#include "cli/base/report.h"
#include "common/text/plain.h"
#include "common/text/text_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The settings that describe a single-node cluster, used if the file has no `peer` lines. */
struct alone {
	char id[16], client_address[256], peer_address[256];
};

bool hosts_have(const struct hosts *hosts, const char *name) {
	for (size_t i = 0; i < hosts->n; i++)
		if (strcasecmp(hosts->names[i], name) == 0)
			return true;
	return false;
}

void hosts_join(const struct hosts *hosts, char ret[HOSTS_TEXT_BYTES_MAX]) {
	size_t at = 0;

	ret[0] = '\0';
	for (size_t i = 0; i < hosts->n; i++)
		at += (size_t)snprintf(ret + at, HOSTS_TEXT_BYTES_MAX - at, "%s%s", i ? "," : "", hosts->names[i]);
}

const char *hosts_add(struct hosts *hosts, const char *name, size_t n) {
	static const char allowed[] = "%:._-0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
	char text[HOST_BYTES_MAX];
	bool bracketed = n > 2 && name[0] == '[' && name[n - 1] == ']';

	if (bracketed) {
		name++;
		n -= 2;
	}
	if (n == 0 || n >= sizeof text)
		return "invalid host name or address";
	memcpy(text, name, n);
	text[n] = '\0';
	if (strcmp(text, "0.0.0.0") == 0 || strcmp(text, "::") == 0 || strcmp(text, "*") == 0)
		return "a certificate cannot use a wildcard address; specify the host that clients and peers connect "
		       "to";
	if (text[strspn(text, allowed)] != '\0')
		return "invalid host name or address";
	text[strcspn(text, "%")] = '\0'; /* an IPv6 zone names an interface, not a host */
	n = strlen(text);
	if (n == 0)
		return "invalid host name or address";
	if (n > 1 && text[n - 1] == '.')
		text[n - 1] = '\0';
	if (hosts_have(hosts, text))
		return NULL;
	if (hosts->n == HOSTS_MAX)
		return "too many hosts for one certificate";
	memcpy(hosts->names[hosts->n++], text, sizeof text);
	return NULL;
}

bool hosts_add_all(struct hosts *hosts, const struct hosts *more) {
	for (size_t i = 0; i < more->n; i++)
		if (hosts_add(hosts, more->names[i], strlen(more->names[i])))
			return false;
	return true;
}

void hosts_remove_all(struct hosts *hosts, const struct hosts *removed) {
	size_t n = 0;

	for (size_t i = 0; i < hosts->n; i++)
		if (!hosts_have(removed, hosts->names[i]))
			memmove(hosts->names[n++], hosts->names[i], HOST_BYTES_MAX);
	hosts->n = n;
}

bool hosts_have_all(const struct hosts *hosts, const struct hosts *wanted) {
	for (size_t i = 0; i < wanted->n; i++)
		if (!hosts_have(hosts, wanted->names[i]))
			return false;
	return true;
}

int hosts_add_list(struct hosts *hosts, const char *option, const char *list) {
	for (const char *text = list;; text++) {
		size_t n = strcspn(text, ",");
		const char *fault = hosts_add(hosts, text, n);

		if (fault) {
			report("%s '%.*s': %s", option, (int)n, text, fault);
			return EXIT_USAGE;
		}
		text += n;
		if (*text == '\0')
			return 0;
	}
}

/* Adds the host part of "host:port". */
static const char *add_address(struct hosts *hosts, const char *address) {
	const char *colon = strrchr(address, ':');

	return colon ? hosts_add(hosts, address, (size_t)(colon - address)) : "expected HOST:PORT";
}

static const char *add_node(struct nodes *nodes, const char *id, const char *peer_address, const char *client_address) {
	struct node *node = &nodes->nodes[nodes->n];
	const char *fault;
	uint64_t number;

	if (nodes->n == NODES_MAX)
		return "too many nodes for one cluster";
	if (!parse_number(id, 1, UINT16_MAX, &number))
		return "invalid node ID; expected a number from 1 to 65535";
	*node = (struct node){.id = (uint32_t)number};
	for (size_t i = 0; i < nodes->n; i++)
		if (nodes->nodes[i].id == node->id)
			return "duplicate node ID";
	fault = add_address(&node->hosts, peer_address);
	if (!fault)
		fault = add_address(&node->hosts, client_address);
	if (!fault)
		nodes->n++;
	return fault;
}

/* Returns NULL, or an error message. */
static const char *take_pair(const struct settings_pair *pair, struct nodes *nodes, struct alone *alone) {
	char id[16], peer_address[256], client_address[256], rest[2];

	if (strcmp(pair->key, "node") == 0)
		(void)snprintf(alone->id, sizeof alone->id, "%s", pair->value);
	else if (strcmp(pair->key, "listen-client") == 0)
		(void)snprintf(alone->client_address, sizeof alone->client_address, "%s", pair->value);
	else if (strcmp(pair->key, "listen-peer") == 0)
		(void)snprintf(alone->peer_address, sizeof alone->peer_address, "%s", pair->value);
	if (strcmp(pair->key, "peer") != 0)
		return NULL;
	if (sscanf(pair->value, "%15s %255s %255s %1s", id, peer_address, client_address, rest) != 3)
		return "expected ID PEER_ADDRESS CLIENT_ADDRESS";
	return add_node(nodes, id, peer_address, client_address);
}

static int read_pairs(const char *path, struct settings *settings, struct nodes *ret) {
	struct alone alone = {"1", "127.0.0.1:7600", "127.0.0.1:7601"};
	struct settings_pair pair;
	const char *fault;
	int r;

	while ((r = settings_next(settings, &pair)) > 0) {
		fault = take_pair(&pair, ret, &alone);
		if (!fault)
			continue;
		report("%s:%u: %s = %s: %s", path, settings->line, pair.key, pair.value, fault);
		return EXIT_USAGE;
	}
	if (r < 0) {
		report("%s:%u: %s", path, settings->line, settings->fault);
		return EXIT_USAGE;
	}
	if (ret->n > 0)
		return 0;
	fault = add_node(ret, alone.id, alone.peer_address, alone.client_address);
	if (!fault)
		return 0;
	report("%s has no peer line, and the fallback addresses listen-client (%s) and listen-peer (%s) cannot be "
	       "used: %s",
	       path, alone.client_address, alone.peer_address, fault);
	return EXIT_USAGE;
}

int nodes_read(const char *path, struct nodes *ret) {
	struct settings settings;
	size_t n;
	char *text = text_file_read(path, &n);
	int r;

	*ret = (struct nodes){0};
	if (!text) {
		report("cannot read %s: %s", path, text_file_error());
		return EXIT_USAGE;
	}
	settings_init(&settings, text, n);
	r = read_pairs(path, &settings, ret);
	free(text);
	return r;
}
