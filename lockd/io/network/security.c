/* SPDX-License-Identifier: Apache-2.0 */
#include "security.h"

#include "lockd/io/system/mutex.h"

#include <assert.h>

void security_init(struct security *security) {
	*security = (struct security){.mode = SECURITY_OFF};
	pthread_mutex_init(&security->lock, NULL);
	handshakes_init(&security->handshakes);
}

void security_deinit(struct security *security) {
	handshakes_deinit(&security->handshakes);
	tls_identity_free(security->identity);
	pthread_mutex_destroy(&security->lock);
}

void security_change(struct security *security, enum security_mode mode, struct tls_identity *identity) {
	struct tls_identity *former;

	assert((mode == SECURITY_OFF) == (identity == NULL));
	if (identity)
		handshakes_start(&security->handshakes);
	pthread_mutex_lock(&security->lock);
	former = security->identity;
	security->identity = identity;
	security->mode = mode;
	pthread_mutex_unlock(&security->lock);
	tls_identity_free(former);
}

enum security_mode security_get_mode(struct security *security) {
	MUTEX_LOCK_SCOPED(&security->lock);
	return security->mode;
}

bool security_get_validity(struct security *security, struct tls_validity *ret) {
	MUTEX_LOCK_SCOPED(&security->lock);
	if (security->identity)
		*ret = tls_identity_validity(security->identity);
	return security->identity != NULL;
}

struct tls *security_accept(struct security *security, enum tls_callers callers) {
	MUTEX_LOCK_SCOPED(&security->lock);
	return security->identity ? tls_accept(security->identity, callers) : NULL;
}

struct tls *security_dial(struct security *security, const char *address) {
	MUTEX_LOCK_SCOPED(&security->lock);
	return security->identity ? tls_dial(security->identity, address) : NULL;
}

bool security_knows_node(struct security *security, const char *principal) {
	MUTEX_LOCK_SCOPED(&security->lock);
	return security->identity && principal && tls_identity_knows_node(security->identity, principal);
}

const char *security_find_distrust(struct security *security, const struct tls *tls) {
	MUTEX_LOCK_SCOPED(&security->lock);
	return security->identity ? tls_find_distrust(tls, security->identity) : NULL;
}
