/* SPDX-License-Identifier: Apache-2.0 */
#include "tls_setup.h"

#include "common/net/address.h"
#include "lockd/io/system/clock.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

static int load(const struct config *config, char *ret_why, struct tls_identity **ret) {
	struct tls_files files = {.ca = config->tls_ca,
				  .certificate = config->tls_cert,
				  .key = config->tls_key,
				  .crl = *config->tls_crl ? config->tls_crl : NULL};
	char principal[TLS_PRINCIPAL_BYTES_MAX];

	*ret = NULL;
	if (config->tls == SECURITY_OFF)
		return 0;
	if (tls_identity_new(TLS_NODE, &files, ret_why, ret) < 0)
		return -1;
	if (tls_identity_restrict_nodes(*ret, config->node_principals, principal))
		return 0;
	(void)snprintf(ret_why, TLS_SETUP_REASON_BYTES_MAX,
		       "%s: the certificate's principal '%s' does not match node-principal; correct node-principal, or "
		       "issue a certificate with a matching URI or common name",
		       config->tls_cert, principal);
	tls_identity_free(*ret);
	*ret = NULL;
	return -1;
}

static int fail_host(const struct config *config, const struct tls_identity *identity, const char *wanted,
		     char *ret_why) {
	const char *hosts = tls_identity_hosts(identity);

	(void)snprintf(ret_why, TLS_SETUP_REASON_BYTES_MAX,
		       "%s: the certificate is for %s, but this node is reached at %.127s; issue a certificate that "
		       "lists this host as a subject alternative name%s",
		       config->tls_cert, *hosts ? hosts : "no host", wanted,
		       strchr(hosts, '*') ? " (wildcards are not supported)" : "");
	return -1;
}

/* If `current` is not NULL, only the hosts that it is valid for are required. */
static int check_hosts(const struct config *config, const struct tls_identity *identity,
		       const struct tls_identity *current, char *ret_why) {
	const struct config_peer *self = config_find_peer(config, config->node.node);
	const char *const addresses[] = {self ? self->peer_address : config->listen_peer,
					 self ? self->client_address : config->listen_client};
	bool verified = false;

	/* Without a peer list, clients may use a host name that the configuration does not contain. */
	if (!self && !current)
		return 0;
	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
		if (!address_is_dialable(addresses[i]))
			continue;
		if (tls_identity_is_at(identity, addresses[i]))
			verified = true;
		else if (!current || tls_identity_is_at(current, addresses[i]))
			return fail_host(config, identity, addresses[i], ret_why);
	}
	if (!self && !verified && *tls_identity_hosts(current) && !tls_identity_shares_host(current, identity))
		return fail_host(config, identity, tls_identity_hosts(current), ret_why);
	return 0;
}

static bool is_current(const struct tls_identity *identity) {
	struct tls_validity validity = tls_identity_validity(identity);
	int64_t now = (int64_t)(clock_wall() / 1000000);

	return validity.begin <= now && now < validity.end;
}

static int check_period(const struct config *config, const struct tls_identity *identity, char *ret_why) {
	struct tls_validity validity = tls_identity_validity(identity);
	bool early = validity.begin > (int64_t)(clock_wall() / 1000000);
	time_t limit = early ? validity.begin : validity.end;
	char date[32] = "an unknown date";
	struct tm tm;

	if (is_current(identity))
		return 0;
	if (gmtime_r(&limit, &tm))
		(void)strftime(date, sizeof date, "%Y-%m-%d %H:%M UTC", &tm);
	(void)snprintf(ret_why, TLS_SETUP_REASON_BYTES_MAX, "%s: the certificate or a CA in its chain %s %s; %s",
		       config->tls_cert, early ? "is not valid before" : "expired at", date,
		       early ? "check the clocks" : "renew it");
	return -1;
}

int tls_setup_start(const struct config *config, struct security *security, struct shared_revocations *shared,
		    char ret_why[TLS_SETUP_REASON_BYTES_MAX]) {
	char fault[TLS_SETUP_REASON_BYTES_MAX];
	struct tls_identity *identity;

	if (load(config, ret_why, &identity) < 0)
		return -1;
	if (identity && (check_hosts(config, identity, NULL, fault) < 0 || check_period(config, identity, fault) < 0))
		log_warning("peers and clients may refuse this node's certificate: reason=\"%s\"", fault);
	shared_revocations_apply(shared, identity);
	security_change(security, config->tls, identity);
	return 0;
}

/* Applies the CA file and the CRLs together with the certificate in use. If the CA file is invalid, or does not cover
 * that certificate, only the CRLs are applied. The same holds while a change of node-principal is not in effect,
 * because a new CA may be safe only with that change. */
static void reload_trust(const struct config *config, struct security *security, struct shared_revocations *shared) {
	struct tls_files files = {.ca = config->tls_ca, .crl = *config->tls_crl ? config->tls_crl : NULL};
	const struct tls_identity *current = security->identity;
	bool same_nodes = strcmp(config->node_principals, tls_identity_node_patterns(current)) == 0;
	struct tls_identity *identity = same_nodes ? tls_identity_derive(current, &files) : NULL;

	if (identity && is_current(current) && !is_current(identity)) { /* the new file has an expired copy of a CA */
		tls_identity_free(identity);
		identity = NULL;
	}
	if (!identity) {
		files.ca = NULL;
		identity = tls_identity_derive(current, &files);
	}
	shared_revocations_apply(shared, identity);
	if (!identity || tls_identity_has_same_trust(identity, current)) {
		tls_identity_free(identity);
		return;
	}
	security_change(security, security_get_mode(security), identity);
	log_info("TLS: applied the changed CA or revocation lists, but kept the previous certificate: keys=\"%s\"",
		 files.ca ? "tls-ca tls-crl" : "tls-crl");
}

/* A fault of the certificate, whether it is in use or new, must not prevent a new CRL from taking effect. */
int tls_setup_reload(const struct config *config, struct security *security, struct shared_revocations *shared,
		     char ret_why[TLS_SETUP_REASON_BYTES_MAX]) {
	const struct tls_identity *current = security->identity;
	struct tls_identity *identity;
	int r = load(config, ret_why, &identity);

	if (identity)
		r = check_hosts(config, identity, current, ret_why);
	if (identity && r == 0 && (!current || is_current(current)))
		r = check_period(config, identity, ret_why);
	if (r == 0) {
		shared_revocations_apply(shared, identity);
		security_change(security, config->tls, identity);
		return 0;
	}
	tls_identity_free(identity);
	if (current)
		reload_trust(config, security, shared);
	return r;
}

int tls_setup_check(const struct config *config, char ret_why[TLS_SETUP_REASON_BYTES_MAX]) {
	struct tls_identity *identity;
	int r = load(config, ret_why, &identity);

	if (!identity)
		return r;
	r = check_hosts(config, identity, NULL, ret_why);
	if (r == 0)
		r = check_period(config, identity, ret_why);
	if (r == 0 && tls_identity_validity(identity).revoked) {
		(void)snprintf(ret_why, TLS_SETUP_REASON_BYTES_MAX,
			       "%s: the certificate or a CA in its chain is revoked by %s; issue a new certificate",
			       config->tls_cert, config->tls_crl);
		r = -1;
	}
	tls_identity_free(identity);
	return r;
}
