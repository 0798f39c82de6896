/* SPDX-License-Identifier: Apache-2.0 */
#include "exposure.h"

#include "common/net/address.h"
#include "lockd/store/folder.h"

#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

/* A name that does not resolve counts as outside, because the node would wait until it does. */
static bool stays_on_loopback(const char *address) {
	char host[CONFIG_TEXT_BYTES_MAX], number[NI_MAXHOST];
	struct addrinfo *list;
	bool stays = true;

	if (address_is_loopback(address))
		return true;
	if (address_is_wildcard(address) || !address_split(address, host, sizeof host) ||
	    getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &list) != 0)
		return false;
	for (const struct addrinfo *each = list; each && stays; each = each->ai_next)
		stays = getnameinfo(each->ai_addr, each->ai_addrlen, number, sizeof number, NULL, 0, NI_NUMERICHOST) ==
				0 &&
			address_is_loopback(number);
	freeaddrinfo(list);
	return stays;
}

int exposure_check(const struct config *config, struct config_error *error) {
	const char *const addresses[] = {config->listen_client, config->listen_peer};
	const bool changes = config->tls == SECURITY_REQUIRE && config_directory_has(config->data, "superblock") &&
			     !config_directory_has(config->data, FOLDER_TLS_REQUIRED);

	*error->text = '\0';
	if (changes && !config->sets_tls)
		(void)snprintf(error->text, sizeof error->text,
			       "TLS files are configured, but tls is not set, and the node in %s has run without TLS; "
			       "set 'tls = off' to go on without it, or switch with accept, dial and require as in "
			       "SECURITY.md",
			       config->data);
	else if (changes && config->is_service && !config->sets_listen_local)
		(void)snprintf(
			error->text, sizeof error->text,
			"listen-local is not set, so tls = require would turn off the Unix socket that the node in "
			"%s has had; set 'listen-local = off', or 'listen-local = /run/lockd/socket' to keep serving "
			"local accounts without a certificate",
			config->data);
	for (size_t i = 0; i < 2 && !*error->text && config->tls == SECURITY_OFF && !config->sets_tls; i++)
		if (!stays_on_loopback(addresses[i]))
			(void)snprintf(
				error->text, sizeof error->text,
				"%s is not a loopback address, nor does it resolve to one, so without TLS any host "
				"could take locks, read them and change the membership; create certificates with "
				"'lockctl setup hosts', or set 'tls = off' to run an open cluster on a trusted network",
				addresses[i]);
	return *error->text ? -1 : 0;
}

/* If this fails, the next start asks for explicit settings. */
void exposure_record(const struct config *config) {
	const struct folder folder = {.path = (char *)config->data,
				      .fd = open(config->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
	struct store_error unused;

	if (folder.fd < 0)
		return;
	if (config->tls != SECURITY_REQUIRE)
		(void)folder_remove(&folder, FOLDER_TLS_REQUIRED, &unused);
	else if (!config_directory_has(config->data, FOLDER_TLS_REQUIRED))
		(void)folder_write_line(&folder, FOLDER_TLS_REQUIRED, "the node has last run with tls = require",
					&unused);
	(void)close(folder.fd);
}
