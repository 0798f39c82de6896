/* SPDX-License-Identifier: Apache-2.0 */
/* One TLS connection. OpenSSL uses a BIO that has no buffers of its own: it reads directly from the caller's receive
 * buffer, and writes records directly into the caller's send buffer.
 *
 * Only tls_send() may write to the send buffer, because the stream may be sending that buffer at any other time. Output
 * that OpenSSL produces while it reads (handshake messages, alerts, key updates) is deferred until the next
 * tls_send(). */
#include "tls.h"

#include "certificate.h"
#include "credential_files.h"
#include "error_text.h"
#include "exit_guard.h"
#include "expiry_warning.h"

#include <assert.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

enum {
	OWED_BYTES_MAX = 128 << 10, /* bounds the output for a peer that requests key updates but never reads */
	PLAIN_BYTES_MIN = 1 << 10,  /* minimum space for each read; a record holds up to 16 KiB */
};

struct tls {
	SSL *ssl;
	struct tls_identity *identity;
	enum tls_callers callers;
	char *address; /* the dialled address; NULL for an inbound connection */
	bool ready, over;

	const uint8_t *received; /* input that OpenSSL has not read yet */
	size_t received_n;
	struct buffer owed;
	struct buffer *out; /* OpenSSL's output buffer: `owed`, or the buffer of tls_send() */

	char principal[TLS_PRINCIPAL_BYTES_MAX];
	int64_t peer_end, peer_warning;
	uint64_t peer_issuer;
	char reason[TLS_REASON_BYTES_MAX];
	enum tls_failure failure;
};

bool tls_is_hello(const uint8_t *bytes) {
	return bytes[0] == SSL3_RT_HANDSHAKE && bytes[1] == 3 && bytes[2] > 0;
}

/* Ends the connection for a cause at this end, unless it already has a reason. Returns -1. */
static int end(struct tls *tls, enum tls_failure failure, const char *reason) {
	tls->over = true;
	if (!tls->reason[0]) {
		tls->failure = failure;
		snprintf(tls->reason, sizeof tls->reason, "%s", reason);
	}
	return -1;
}

/* ---- Buffers ---- */

static int bio_read(BIO *bio, char *out, int n) {
	struct tls *tls = BIO_get_data(bio);
	size_t taken = tls->received_n < (size_t)n ? tls->received_n : (size_t)n;

	BIO_clear_retry_flags(bio);
	if (taken == 0) {
		BIO_set_retry_read(bio);
		return -1;
	}
	memcpy(out, tls->received, taken);
	tls->received += taken;
	tls->received_n -= taken;
	return (int)taken;
}

static int bio_write(BIO *bio, const char *in, int n) {
	struct tls *tls = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	if (tls->out == &tls->owed && tls->owed.n + (size_t)n > OWED_BYTES_MAX)
		return end(tls, TLS_FAILURE_OTHER, "TLS cannot buffer more data: the peer has stopped reading");
	return buffer_append(tls->out, in, (size_t)n) ? n : end(tls, TLS_FAILURE_NO_MEMORY, "out of memory");
}

static long bio_control(BIO *bio, int command, long number, void *pointer) {
	(void)bio;
	(void)number;
	(void)pointer;
	return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void make_method(void) {
	BIO_METHOD *made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "lockd buffers");

	if (made && BIO_meth_set_read(made, bio_read) && BIO_meth_set_write(made, bio_write) &&
	    BIO_meth_set_ctrl(made, bio_control))
		method = made;
}

static BIO *bio_new(struct tls *tls) {
	static pthread_once_t made = PTHREAD_ONCE_INIT;
	BIO *bio;

	pthread_once(&made, make_method);
	bio = method ? BIO_new(method) : NULL;
	if (!bio)
		return NULL;
	BIO_set_data(bio, tls);
	BIO_set_init(bio, 1);
	return bio;
}

/* ---- Peer authentication ---- */

static bool expects_node(const struct tls *tls) {
	return tls->address || tls->callers == TLS_NODES_ONLY;
}

/* Checks the certificate's role, host and principal. Its chain and dates have already been verified. Returns 0, or the
 * X509_V_ERR_ value that determines the alert for the peer. */
static int judge(struct tls *tls, X509 *certificate) {
	char principal[TLS_PRINCIPAL_BYTES_MAX];
	bool is_node = certificate_is_for(certificate, CERTIFICATE_SERVER);

	if (!certificate_principal(certificate, principal, sizeof principal))
		principal[0] = 0;
	if (is_node && expects_node(tls) && !identity_accepts_node(tls->identity, principal)) {
		/* The log puts the reason in double quotes. */
		snprintf(tls->reason, sizeof tls->reason, "the peer's principal '%.*s' does not match node-principal",
			 (int)MIN(strcspn(principal, "\"\\"), 128), principal);
		return X509_V_ERR_CERT_REJECTED;
	}
	if (tls->address && !is_node) {
		snprintf(tls->reason, sizeof tls->reason,
			 "the peer's certificate is not a node certificate: it lacks serverAuth");
		return X509_V_ERR_INVALID_PURPOSE;
	}
	/* A gateway often runs on a node's host, so its server certificate names that host too. */
	if (tls->address && strncmp(principal, "gateway:", strlen("gateway:")) == 0) {
		snprintf(tls->reason, sizeof tls->reason,
			 "the peer's certificate is not a node certificate: it was issued for a gateway");
		return X509_V_ERR_INVALID_PURPOSE;
	}
	if (tls->address && !certificate_is_at(certificate, tls->address)) {
		snprintf(tls->reason, sizeof tls->reason, "the peer's certificate does not match the host of %.200s",
			 tls->address);
		return X509_V_ERR_HOSTNAME_MISMATCH;
	}
	if (tls->address)
		return 0;

	if (!certificate_is_for(certificate, CERTIFICATE_CLIENT)) {
		snprintf(tls->reason, sizeof tls->reason,
			 "the peer's certificate is not a client certificate: it lacks clientAuth");
		return X509_V_ERR_INVALID_PURPOSE;
	}
	if (tls->callers == TLS_NODES_ONLY && !is_node) {
		snprintf(tls->reason, sizeof tls->reason,
			 "this port requires a node certificate, but the peer sent a client certificate");
		return X509_V_ERR_INVALID_PURPOSE;
	}
	if (tls->callers == TLS_ANY_CALLER && !*principal) {
		snprintf(tls->reason, sizeof tls->reason,
			 "the peer's certificate has no identity: it needs a URI alternative name or common names "
			 "of at most %d bytes in all",
			 TLS_PRINCIPAL_BYTES_MAX - 1);
		return X509_V_ERR_CERT_REJECTED;
	}
	return 0;
}

/* Checks the verified chain against the CRLs, and stores it in the TLS session. Tickets inherit it from there, so a
 * resumed connection has the chain and the time of the last full handshake. Returns 0 or an X509_V_ERR_ value. */
static int accept_chain(struct tls *tls, const X509_STORE_CTX *verification) {
	struct trust_chain chain;
	int error = trust_accept(&tls->identity->trust, verification, !tls->address, &chain);

	if (!error &&
	    SSL_SESSION_set1_ticket_appdata(SSL_get_session(tls->ssl), &chain, trust_chain_bytes(&chain)) != 1)
		error = X509_V_ERR_OUT_OF_MEM;
	if (error)
		tls->failure = error_text_of_certificate(error, X509_STORE_CTX_get0_cert(verification), tls->reason,
							 sizeof tls->reason);
	return error;
}

static bool get_chain(SSL_SESSION *session, struct trust_chain *ret) {
	void *bytes;
	size_t n;

	if (SSL_SESSION_get0_ticket_appdata(session, &bytes, &n) != 1 || n == 0 || n > sizeof *ret)
		return false;
	*ret = (struct trust_chain){0};
	memcpy(ret, bytes, n);
	return trust_chain_bytes(ret) == n;
}

/* OpenSSL calls this for each verification error, and for each certificate of a valid chain, ending with the leaf. */
int verify_certificate(int ok, X509_STORE_CTX *chain) {
	SSL *ssl = X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx());
	struct tls *tls = SSL_get_app_data(ssl);
	int error = X509_STORE_CTX_get_error(chain);

	if (!ok) {
		tls->failure = error_text_of_certificate(error, X509_STORE_CTX_get_current_cert(chain), tls->reason,
							 sizeof tls->reason);
		return 0;
	}
	if (X509_STORE_CTX_get_error_depth(chain) > 0 || tls->identity->uses_system_roots)
		return 1;
	error = accept_chain(tls, chain);
	if (!error && !tls->identity->is_https)
		error = judge(tls, X509_STORE_CTX_get0_cert(chain));
	if (error)
		X509_STORE_CTX_set_error(chain, error);
	return error == 0;
}

/* Each resumption issues the next ticket, so without a limit the chain would never be verified again. */
static bool is_recent(SSL_SESSION *session) {
	struct trust_chain chain;
	int64_t now = time(NULL);

	return get_chain(session, &chain) && now - chain.verified < TICKET_SECONDS_MAX && now < chain.end;
}

/* A ticket does not bypass the checks: its certificate may have expired since, or a user may present it on the peer
 * port. Ignoring the ticket forces a full handshake, in which OpenSSL can report the problem to the peer. */
SSL_TICKET_RETURN verify_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *name, size_t n,
				SSL_TICKET_STATUS status, void *none) {
	struct tls *tls = SSL_get_app_data(ssl);
	X509 *certificate = session ? SSL_SESSION_get0_peer(session) : NULL;

	(void)name;
	(void)n;
	(void)none;
	if ((status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) || !certificate)
		return SSL_TICKET_RETURN_IGNORE_RENEW;
	if (!is_recent(session) || !certificate_is_current(certificate) || judge(tls, certificate) != 0) {
		tls->reason[0] = 0;
		return SSL_TICKET_RETURN_IGNORE_RENEW;
	}
	return SSL_TICKET_RETURN_USE_RENEW;
}

int connection_keep_ticket(SSL *ssl, SSL_SESSION *session) {
	struct tls *tls = SSL_get_app_data(ssl);

	if (!tls->address)
		return 0;
	tickets_put(&tls->identity->tickets, tls->address, session);
	return 1;
}

/* ---- Creation and destruction ---- */

/* Inside the exit guard. */
static void free_all(struct tls *tls) {
	/* OpenSSL invalidates the ticket of a connection that was not shut down, but these connections simply end with
	 * their stream. */
	if (tls->ssl && !tls->over)
		SSL_set_shutdown(tls->ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
	SSL_free(tls->ssl);
	identity_unref(tls->identity);
	free(tls->owed.bytes);
	free(tls->address);
	free(tls);
}

/* Inside the exit guard. */
static struct tls *new(struct tls_identity *identity) {
	struct tls *tls = calloc(1, sizeof *tls);
	BIO *bio;

	if (!tls)
		return NULL;
	tls->identity = identity_ref(identity);
	tls->out = &tls->owed;
	tls->ssl = SSL_new(identity->context);
	bio = tls->ssl ? bio_new(tls) : NULL;
	if (!bio) {
		free_all(tls);
		return NULL;
	}
	SSL_set_bio(tls->ssl, bio, bio);
	SSL_set_app_data(tls->ssl, tls);
	return tls;
}

struct tls *tls_accept(struct tls_identity *identity, enum tls_callers callers) {
	struct tls *tls;

	if (!exit_guard_enter())
		return NULL;
	tls = new(identity);
	if (tls) {
		tls->callers = callers;
		SSL_set_accept_state(tls->ssl);
	}
	exit_guard_leave();
	return tls;
}

static bool expect_https_host(SSL *ssl, const char *address) {
	const char *port = strrchr(address, ':');
	const int bracket = *address == '[', dot = port[-1] == '.'; /* SNI and certificates have no final dot */
	char host[TICKET_ADDRESS_BYTES_MAX];

	snprintf(host, sizeof host, "%.*s", (int)(port - address) - 2 * bracket - dot, address + bracket);
	SSL_set_hostflags(ssl, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1 ||
	       (SSL_set1_host(ssl, host) == 1 && SSL_set_tlsext_host_name(ssl, host) == 1);
}

struct tls *tls_dial(struct tls_identity *identity, const char *address) {
	struct tls *tls;

	if (!exit_guard_enter())
		return NULL;
	tls = new(identity);
	if (tls)
		tls->address = strdup(address);
	if (tls && tls->address && (!identity->is_https || expect_https_host(tls->ssl, address))) {
		SSL_set_connect_state(tls->ssl);
		tickets_use(&identity->tickets, address, tls->ssl);
		(void)SSL_do_handshake(tls->ssl); /* writes the ClientHello, then waits for input */
	} else if (tls) {
		free_all(tls);
		tls = NULL;
	}
	exit_guard_leave();
	return tls;
}

void tls_free(struct tls *tls) {
	if (!tls || !exit_guard_enter())
		return;
	free_all(tls);
	exit_guard_leave();
}

/* ---- Sending and receiving ---- */

/* Handles the unsuccessful `result` of an OpenSSL call. Returns 0 if OpenSSL only needs more input. Otherwise ends the
 * connection, records the reason and returns -1. */
static int explain(struct tls *tls, int result) {
	const struct tls_identity *own = tls->identity;
	int error = SSL_get_error(tls->ssl, result);

	if (error == SSL_ERROR_WANT_READ)
		return 0;
	tls->over = true;
	if (tls->address && error != SSL_ERROR_ZERO_RETURN)
		tickets_put(&tls->identity->tickets, tls->address, NULL);
	if (tls->reason[0])
		return -1;
	if (error == SSL_ERROR_ZERO_RETURN)
		snprintf(tls->reason, sizeof tls->reason, "the peer closed the connection");
	else
		tls->failure =
			error_text_of_error(ERR_peek_error(), own->principal[0] && time(NULL) < own->validity.end,
					    tls->reason, sizeof tls->reason);
	return -1;
}

static int shake_hands(struct tls *tls) {
	int result = SSL_do_handshake(tls->ssl);
	struct trust_chain chain;
	X509 *certificate;

	if (result != 1)
		return explain(tls, result);
	certificate = SSL_get0_peer_certificate(tls->ssl);
	assert(certificate);
	tls->peer_end = certificate_time(X509_get0_notAfter(certificate));
	tls->peer_warning = tls_warning_time(certificate_time(X509_get0_notBefore(certificate)), tls->peer_end);
	if (get_chain(SSL_get_session(tls->ssl), &chain)) {
		tls->peer_end = chain.sent_end;
		tls->peer_warning = chain.warning;
		tls->peer_issuer = trust_digest_issuer(&chain);
	}
	if (!certificate_principal(certificate, tls->principal, sizeof tls->principal))
		tls->principal[0] = 0;
	tls->ready = true;
	return 0;
}

static int take_plain(struct tls *tls, struct buffer *plain) {
	size_t taken;
	int result;

	do {
		if (!buffer_reserve(plain, PLAIN_BYTES_MIN))
			return end(tls, TLS_FAILURE_NO_MEMORY, "out of memory");
		result = SSL_read_ex(tls->ssl, plain->bytes + plain->n, plain->max - plain->n, &taken);
		if (result != 1)
			return explain(tls, result);
		plain->n += taken;
		/* A read without input would allocate a record buffer only to fail. */
	} while (tls->received_n > 0 || SSL_has_pending(tls->ssl));
	return 0;
}

int tls_receive(struct tls *tls, const void *bytes, size_t n, struct buffer *plain) {
	int r = 0;

	if (tls->over)
		return -1;
	if (!exit_guard_enter())
		return end(tls, TLS_FAILURE_OTHER, "the process is exiting");
	tls->received = bytes;
	tls->received_n = n;
	if (!tls->ready)
		r = shake_hands(tls);
	if (r == 0 && tls->ready)
		r = take_plain(tls, plain);
	assert(r < 0 || tls->received_n == 0);
	exit_guard_leave();
	return r;
}

int tls_send(struct tls *tls, const void *plain, size_t n, struct buffer *out) {
	size_t written;

	assert(n == 0 || tls->ready);
	if (n == 0 && tls->owed.n == 0)
		return tls->over ? -1 : 0;
	if (!exit_guard_enter())
		return end(tls, TLS_FAILURE_OTHER, "the process is exiting");
	if (tls->owed.n > 0) {
		if (!buffer_append(out, tls->owed.bytes, tls->owed.n))
			(void)end(tls, TLS_FAILURE_NO_MEMORY, "out of memory");
		free(tls->owed.bytes);
		tls->owed = (struct buffer){0};
	}
	if (n > 0 && !tls->over) {
		tls->out = out;
		if (SSL_write_ex(tls->ssl, plain, n, &written) != 1)
			(void)explain(tls, 0);
		tls->out = &tls->owed;
	}
	exit_guard_leave();
	return tls->over ? -1 : 0;
}

size_t tls_owed_bytes(const struct tls *tls) {
	return tls->owed.n;
}

/* ---- Queries about the peer ---- */

bool tls_is_ready(const struct tls *tls) {
	return tls->ready && !tls->over;
}

const char *tls_principal(const struct tls *tls) {
	return tls->principal;
}

int64_t tls_peer_end(const struct tls *tls) {
	return tls->peer_end;
}

int64_t tls_peer_warning(const struct tls *tls) {
	return tls->peer_warning;
}

uint64_t tls_peer_issuer(const struct tls *tls) {
	return tls->peer_issuer;
}

bool tls_peer_is_at(const struct tls *tls, const char *address) {
	bool is;

	if (!tls->ready || !exit_guard_enter())
		return false;
	is = certificate_is_at(SSL_get0_peer_certificate(tls->ssl), address);
	exit_guard_leave();
	return is;
}

const char *tls_find_distrust(const struct tls *tls, const struct tls_identity *by) {
	enum trust_verdict verdict = TRUST_UNKNOWN_CA;
	struct trust_chain chain;

	if (!tls->ready || by == tls->identity || !exit_guard_enter())
		return NULL;
	if (get_chain(SSL_get_session(tls->ssl), &chain))
		verdict = trust_check(&by->trust, &chain);
	exit_guard_leave();
	if (expects_node(tls) && !identity_accepts_node(by, tls->principal))
		return "the peer's principal no longer matches node-principal";
	if (verdict == TRUST_VALID)
		return NULL;
	return verdict == TRUST_REVOKED ? "the peer's certificate has been revoked"
					: "the CA of the peer's certificate is no longer trusted";
}

bool tls_is_renewed(const struct tls *tls, const struct tls_identity *by) {
	const struct tls_identity *used = tls->identity;
	int64_t now = time(NULL);

	/* Another principal could not continue the sessions, and an invalid certificate could not connect. */
	if (strcmp(used->principal, by->principal) != 0 || now < by->validity.begin || by->validity.end <= now)
		return false;
	if (used->issuer_name != by->issuer_name)
		return true;
	return MIN(used->validity.end, by->validity.end) < now + TLS_WARNING_PERIOD_S &&
	       (used->validity.end != by->validity.end || used->leaf_end != by->leaf_end);
}

const char *tls_reason(const struct tls *tls) {
	return tls->reason;
}

enum tls_failure tls_get_failure(const struct tls *tls) {
	return tls->failure;
}
