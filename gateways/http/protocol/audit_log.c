/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/audit_log.h"
#include "api/log_quote.h"
#include "common/log/log.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/user_file.h"
#include "gateways/http/protocol/client_address.h"
#include "gateways/http/protocol/request.h"

#include <string.h>

/* The line lacks the program's name, because the log reserves space for lines that begin with event=audit. */
void audit_log_write(const struct request *request, const char *kind, const char *target, size_t n, uint64_t token,
		     const char *status) {
	const char *name = request->user->name ? user_file_loggable_name(request->user->name) : "";
	char user[LIMIT_OWNER_BYTES_MAX + 5], quoted[2 * LIMIT_NAME_BYTES_MAX + 5], address[INET6_ADDRSTRLEN];
	const struct in6_addr from = client_peer(request->connection);

	log_info("event=audit user=\"%s\" workload=\"%s\" from=%s request=%s %s=\"%s\" token=%llu status=%s",
		 log_quote(name, strlen(name), sizeof user, user), request->sign_in.workload,
		 ip_address_format(&from, address), request->route->path, kind,
		 log_quote(n ? target : "", n, sizeof quoted, quoted), (unsigned long long)token, status);
}
