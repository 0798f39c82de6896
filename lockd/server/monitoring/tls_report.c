/* SPDX-License-Identifier: Apache-2.0 */
#include "tls_report.h"

#include "common/log/log.h"
#include "lockd/io/metrics.h"
#include "lockd/io/system/clock.h"

enum { INTERVAL_US = 1000 * 1000, MISMATCH_US = 30 * INTERVAL_US, HOUR_S = 60 * 60 };

/* The warnings are not tied to an expiry time, because clients that come and go would then repeat them. */
static void warn_of_clients(struct tls_report *report) {
	const struct client_expiry *clients = &report->clients;
	int64_t now = report->files.now;
	bool expired = clients->n > 0 && clients->first[0].end <= now;

	if (clients->n_expiring == 0 || !tls_warning_take(expired ? &report->expired : &report->expiring, 0, 0, now))
		return;
	for (size_t i = 0; i < clients->n_expiring; i++) {
		const struct client_expiry_entry *client = &clients->first[i];

		if (client->end > now)
			log_warning("a connected client's certificate expires soon; renew it: principal=\"%s\" from=%s "
				    "hours=%lld",
				    client->principal, client->address, (long long)((client->end - now) / HOUR_S));
		else
			log_warning("a connected client's certificate has expired; renew it, or the client cannot "
				    "reconnect: principal=\"%s\" from=%s",
				    client->principal, client->address);
	}
}

void tls_report_tick(struct tls_report *report, struct security *security, const struct node *node, raft_usec now) {
	struct tls_validity validity;
	struct metrics metrics;
	int64_t wall;

	if (now < report->due)
		return;
	report->enabled = security_get_validity(security, &validity);
	report->due = report->enabled ? now + INTERVAL_US : UINT64_MAX;
	if (!report->enabled)
		return;
	metrics_read(&metrics);
	if (metrics.counters[METRICS_CA_MISMATCHES] > report->ca_mismatches)
		report->mismatch_until = now + MISMATCH_US;
	report->ca_mismatches = metrics.counters[METRICS_CA_MISMATCHES];
	wall = (int64_t)(clock_wall() / 1000000);
	report->files = (struct node_tls_files){.now = wall,
						.certificate_warning = validity.warning,
						.ca_warning = validity.ca_warning,
						.certificate_end = validity.end,
						.ca_end = validity.ca_end,
						.trusted_cas = validity.trusted_cas,
						.issuer = validity.issuer,
						.replaced_ca = validity.replaced_ca,
						.missing_revocations = validity.missing_revocations,
						.ca_mismatch = now < report->mismatch_until,
						.revoked = validity.revoked,
						.reload_failed = security->reload_failed};
	client_expiry_collect(node, wall, &report->clients);
	warn_of_clients(report);
}
