/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/file_warnings.h"
#include "common/views/expiry.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/users.h"

#include <stdio.h>
#include <time.h>

struct collection {
	json_t *warnings;
	int64_t now;
	struct tls_file_status others; /* the worst state and the earliest expiry of the other users' certificates */
};

static void warn(const struct collection *collection, const char *subject, const struct tls_file_status *file) {
	if (file->state != TLS_FILE_LOADED)
		(void)json_array_append_new(collection->warnings,
					    json_sprintf("%s %s; see the gateway's log, and correct the file", subject,
							 file->state == TLS_FILE_REJECTED
								 ? "cannot be loaded"
								 : "is revoked or not meant for this use"));
	/* An outdated CRL still applies, so it stops nothing. */
	if (file->kind != TLS_FILE_CRL && expiry_is_near(file->warning, file->end, collection->now))
		(void)json_array_append_new(
			collection->warnings,
			json_sprintf("%s %s; renew it and install the files%s", subject,
				     expiry_describe(file->end, collection->now).text,
				     file->kind == TLS_FILE_CA ? ", or remove it if it is unused" : ""));
}

static void collect(void *arg, const struct tls_file_status *file) {
	static const char *const nouns[] = {
		[TLS_FILE_CERTIFICATE] = "the certificate", [TLS_FILE_CA] = "a CA", [TLS_FILE_CRL] = "the CRL"};
	struct collection *collection = arg;
	char subject[80];

	switch (file->owner) {
	case TLS_OWNER_GATEWAY:
		(void)snprintf(subject, sizeof subject, "%s in --%s of this gateway", nouns[file->kind], file->label);
		warn(collection, subject, file);
		break;
	case TLS_OWNER_USER: warn(collection, "your certificate on this gateway", file); break;
	case TLS_OWNER_OTHER_USER:
		if (file->state > collection->others.state)
			collection->others.state = file->state;
		if (file->warning <= collection->now && file->end < collection->others.end) {
			collection->others.warning = file->warning;
			collection->others.end = file->end;
		}
		break;
	}
}

void file_warnings_append(json_t *warnings, const char *reader) {
	struct collection collection = {.warnings = warnings,
					.now = time(NULL),
					.others = {.kind = TLS_FILE_CERTIFICATE,
						   .state = TLS_FILE_LOADED,
						   .end = INT64_MAX,
						   .warning = INT64_MAX}};

	tls_status_visit(reader, collect, &collection);
	warn(&collection, "the certificate of a user of this gateway, whom its log names,", &collection.others);
	if (users_file_is_rejected())
		(void)json_array_append_new(
			warnings, json_string("this gateway rejects its changed user file or JWKS, and keeps the "
					      "previous one; see the gateway's log, and correct the file"));
}
