/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/user_certificates.h"
#include "gateways/base/client_trust.h"
#include "gateways/base/cluster_files.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "gateways/base/tls_status.h"
#include "gateways/base/user_record.h"

#include <string.h>

/* The library keeps the last usable files, so a later error does not shut the user out. */
static bool check_files(const struct users *users, struct user_record *record) {
	const bool has_none = cluster_files_lack_certificate(users->anonymous->files);
	bool usable;

	/* The gateway needs no certificate of its own if its users have theirs. */
	if (record == users->anonymous && users->options->user_file && has_none)
		return true;
	if (!record->files)
		return true;
	usable = cluster_files_check(record->files);
	if (usable)
		record->user->lacks_files = false;
	return usable;
}

bool users_check_files(struct users *users, enum check_scope scope) {
	struct user_record *record = users->anonymous;
	bool usable = true;

	if (scope == CHECK_ALL || cluster_files_have_changed(record->files))
		usable = check_files(users, record);
	TAILQ_FOREACH (record, &users->active, next) {
		if (!record->files)
			record->user->lacks_files = users->anonymous->user->lacks_files;
		if (scope == CHECK_ALL || (scope == CHECK_NEW && record->user->lacks_files) ||
		    (record->files && cluster_files_have_changed(record->files)))
			usable = check_files(users, record) && usable;
	}
	return usable;
}

bool users_can_serve(const struct users *users) {
	const struct user_record *record;

	TAILQ_FOREACH (record, &users->active, next)
		if (!record->user->lacks_files)
			return true;
	return !users->anonymous->user->lacks_files || strchr(users->endpoints, '/');
}

#define TRUST_FILES(options) (const char *[]){(options)->server_ca, (options)->server_crl}, 2

bool users_reload_cas(struct users *users) {
	const struct options *options = users->options;
	struct tls_verifier *trust, *old = users->trust;
	enum tls_file_state state;

	file_watch_reset(&users->trust_watch, TRUST_FILES(users->options));
	if (!users->options->server_ca)
		return true;
	state = client_trust_read(options->server_ca, options->server_crl, &trust) ? TLS_FILE_LOADED
										   : TLS_FILE_REJECTED;
	tls_status_note(&(struct tls_file){program.tls_prefix, TLS_FILE_CA, NULL, options->server_ca}, state);
	tls_status_note(&(struct tls_file){program.tls_prefix, TLS_FILE_CRL, NULL, options->server_crl}, state);
	if (state == TLS_FILE_REJECTED)
		return false;
	(void)pthread_mutex_lock(&users->mutex);
	users->trust = trust;
	users_forget_verifications(IDENTITY_CERTIFICATE);
	(void)pthread_mutex_unlock(&users->mutex);
	tls_verifier_free(old);
	return true;
}

void users_poll_certificates(struct users *users) {
	struct user_record *record;

	(void)users_check_files(users, CHECK_CHANGED);
	tls_status_warn();
	if (file_watch_poll(&users->trust_watch, TRUST_FILES(users->options)))
		file_watch_report(users_reload_cas(users), "CA and revocation lists");
	TAILQ_FOREACH (record, &users->active, next) {
		struct user_credentials *credentials = &record->credentials;
		struct tls_summary certificate;

		if (!file_watch_poll(&credentials->certificate_watch, (const char *[]){record->entry.cert}, 1))
			continue;
		/* users_check_files() does not read the certificate if the cluster has no TLS. */
		if (certificate_read(record->entry.cert, &certificate)) {
			tls_status_note(&(struct tls_file){"user", TLS_FILE_CERTIFICATE, record->entry.name,
							   record->entry.cert},
					TLS_FILE_REJECTED);
			continue;
		}
		(void)pthread_mutex_lock(&users->mutex);
		credentials->certificate = certificate;
		(void)pthread_mutex_unlock(&users->mutex);
		gateway_log(LOG_LEVEL_INFO, "reloaded the certificate of user %s",
			    user_file_loggable_name(record->entry.name));
	}
}
