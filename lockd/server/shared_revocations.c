/* SPDX-License-Identifier: Apache-2.0 */
#include "shared_revocations.h"

#include "common/log/log.h"
#include "lockd/io/disk/revocation_file.h"
#include "lockd/io/logging/fatal.h"

#include <stdlib.h>
#include <string.h>

static void forget(struct shared_revocations *shared) {
	free(shared->lists.pem.bytes);
	shared->lists = (struct tls_crl_union){0};
	shared->store_due = true;
}

void shared_revocations_init(struct shared_revocations *shared, const char *directory, bool enabled) {
	int r;

	*shared = (struct shared_revocations){.directory = directory, .enabled = enabled, .store_due = !enabled};
	crl_exchange_init(&shared->exchange);
	r = enabled ? revocation_file_read(directory, &shared->lists.pem) : 0;
	if (r < 0)
		log_warning("cannot read the stored revocation lists; the node learns them again from its peers: "
			    "data=%s error=\"%s\"",
			    directory, strerror(-r));
}

void shared_revocations_deinit(struct shared_revocations *shared) {
	forget(shared);
	crl_exchange_deinit(&shared->exchange);
}

static bool is_same_text(const struct buffer *a, const struct buffer *b) {
	return a->n == b->n && (a->n == 0 || memcmp(a->bytes, b->bytes, a->n) == 0);
}

static void warn_of_limits(const struct tls_crl_union *before, const struct tls_crl_union *after) {
	if (after->n_unsent > before->n_unsent)
		log_warning("revocation lists are too large to send to other nodes; install them as tls-crl on every "
			    "node: lists=%u bytes_max=%d",
			    after->n_unsent, TLS_UNION_SENT_BYTES_MAX);
	if (after->n_excess > before->n_excess)
		log_warning("revocation lists are too large or too many to keep and to send, so they apply only where "
			    "tls-crl contains them: lists=%u lists_max=%d bytes_max=%d",
			    after->n_excess, TLS_UNION_CRLS_MAX, TLS_UNION_BYTES_MAX);
}

/* `delivery` may be NULL. */
static void merge(struct shared_revocations *shared, struct tls_identity *identity,
		  const struct crl_delivery *delivery) {
	const struct buffer inputs[] = {shared->lists.pem, delivery ? delivery->pem : (struct buffer){0}};
	uint64_t trusted_cas = tls_identity_validity(identity).trusted_cas;
	struct tls_crl_union lists;
	bool changed;

	if (tls_identity_enforce(identity, inputs, 2, &lists) < 0)
		fatal_stop("reason=\"out of memory for the revocation lists\"");
	if (lists.n_ignored > 0 && delivery)
		log_info("ignored revocation lists that no trusted CA has signed: peer=%u lists=%u", delivery->peer,
			 lists.n_ignored);
	else if (lists.n_ignored > 0)
		log_warning(
			"dropped stored revocation lists that are corrupt, or whose CA is no longer trusted: lists=%u",
			lists.n_ignored);
	warn_of_limits(&shared->lists, &lists);

	changed = !is_same_text(&lists.pem, &shared->lists.pem);
	shared->store_due = shared->store_due || changed;
	shared->offer_due = shared->offer_due || changed || trusted_cas != shared->trusted_cas;
	shared->trusted_cas = trusted_cas;
	free(shared->lists.pem.bytes);
	shared->lists = lists;
}

void shared_revocations_apply(struct shared_revocations *shared, struct tls_identity *identity) {
	if (shared->enabled && identity)
		merge(shared, identity, NULL);
}

/* An identity that is in use cannot change, so a copy replaces it. Returns true if that was necessary. */
static bool reapply(struct shared_revocations *shared, struct security *security, const struct crl_delivery *delivery) {
	struct tls_identity *identity = tls_identity_copy(security->identity);

	if (!identity)
		fatal_stop("reason=\"out of memory for the revocation lists\"");
	if (shared->enabled)
		merge(shared, identity, delivery);
	if (tls_identity_has_same_trust(identity, security->identity)) {
		tls_identity_free(identity);
		return false;
	}
	security_change(security, security_get_mode(security), identity);
	return true;
}

void shared_revocations_enable(struct shared_revocations *shared, struct security *security, bool enabled) {
	if (enabled == shared->enabled)
		return;
	shared->enabled = enabled;
	shared->offer_due = true;
	forget(shared);
	if (security->identity)
		(void)reapply(shared, security, NULL); /* the offer makes the event loop check its connections */
	log_info("TLS: share-revocations=%s", enabled ? "yes" : "no");
}

static bool learn(struct shared_revocations *shared, struct security *security, const struct crl_delivery *delivery) {
	if (!shared->enabled || !security->identity || is_same_text(&delivery->pem, &shared->lists.pem) ||
	    !reapply(shared, security, delivery))
		return false;
	log_info("TLS: learned revocations that tls-crl lacks: peer=%u missing=%u", delivery->peer,
		 tls_identity_validity(security->identity).missing_revocations);
	return true;
}

bool shared_revocations_update(struct shared_revocations *shared, struct security *security) {
	struct crl_delivery *delivery;
	struct buffer sent;
	bool learned = false;

	while ((delivery = crl_exchange_take(&shared->exchange))) {
		learned = learn(shared, security, delivery) || learned;
		free(delivery);
	}
	if (!shared->offer_due)
		return learned;
	shared->offer_due = false;
	sent = (struct buffer){.bytes = shared->lists.pem.bytes, .n = shared->lists.sent_bytes};
	crl_exchange_offer(&shared->exchange, shared->enabled ? &sent : NULL);
	return true;
}

void shared_revocations_store(struct shared_revocations *shared) {
	int r;

	if (!shared->store_due)
		return;
	r = revocation_file_write(shared->directory, &shared->lists.pem);
	if (r < 0 && r != shared->store_error)
		log_error("cannot store the revocation lists; the node enforces them and tries again: data=%s "
			  "error=\"%s\"",
			  shared->directory, strerror(-r));
	shared->store_error = r;
	shared->store_due = r < 0;
}
