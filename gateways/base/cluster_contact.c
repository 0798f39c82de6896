/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/cluster_contact.h"
#include "common/system/clock.h"
#include "gateways/base/log.h"
#include "gateways/base/prometheus.h"
#include "tls/tls.h"

#include <stdatomic.h>
#include <string.h>

enum { REPEAT_MS = 60 * 1000 }; /* the reason can change during an outage */

static _Atomic enum { CONTACT_UNTRIED, CONTACT_ANSWERED, CONTACT_FAILED } state;
static _Atomic int64_t next_warning_ms;

void cluster_contact_note(const char *failure) {
	const bool had_failed = atomic_exchange(&state, failure ? CONTACT_FAILED : CONTACT_ANSWERED) == CONTACT_FAILED;

	if (!failure && had_failed)
		gateway_log(LOG_LEVEL_INFO, "the cluster answers again");
	if (!failure || (had_failed && clock_ms() < next_warning_ms))
		return;
	next_warning_ms = clock_ms() + REPEAT_MS;
	gateway_log(LOG_LEVEL_WARNING,
		    "cannot poll the cluster; check the nodes, the endpoints and the TLS settings: %s", failure);
}

bool cluster_contact_is_tls_mismatch(const char *failure) {
	return strstr(failure, "requires TLS") || strstr(failure, TLS_REASON_UNTRUSTED) ||
	       strstr(failure, TLS_REASON_REJECTED) || strstr(failure, "may have TLS disabled");
}

void cluster_contact_write_metrics(FILE *out) {
	prometheus_write(out, "lockd_gateway_cluster_reachable", "gauge",
			 "1 if the gateway's last poll of the cluster was answered.", state == CONTACT_ANSWERED);
}
