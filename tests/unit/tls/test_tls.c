/* SPDX-License-Identifier: Apache-2.0 */
/* Runs both ends of a TLS connection in one process, without a socket. Tests which peers are accepted, and which error
 * each end reports. */
#include "certificate_generator.h"

#include "tls/certificate.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

static const struct certificate *authority, *node, *user;
static struct tls_identity *node_identity, *user_identity;

/* Shifts the time that OpenSSL sees in this program. */
static time_t clock_offset;

__attribute__((visibility("default"))) time_t shifted_time(time_t *ret) __asm__("time");

time_t shifted_time(time_t *ret) {
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	now.tv_sec += clock_offset;
	if (ret)
		*ret = now.tv_sec;
	return now.tv_sec;
}

struct pair {
	struct tls *caller, *called;
	struct buffer to_caller, to_called; /* received plaintext */
	size_t proof; /* size of the caller's second flight, which has its certificate unless it resumed */
};

/* Delivers the pending output of `from` to `to`, in pieces of at most `part` bytes. */
static size_t carry(struct tls *from, struct tls *to, struct buffer *plain, size_t part) {
	struct buffer wire = {0};

	(void)tls_send(from, NULL, 0, &wire);
	for (size_t at = 0; at < wire.n; at += part)
		(void)tls_receive(to, wire.bytes + at, wire.n - at < part ? wire.n - at : part, plain);
	free(wire.bytes);
	return wire.n;
}

static void shake_hands(struct pair *pair, size_t part) {
	for (int i = 0; i < 4; i++) {
		size_t sent = carry(pair->caller, pair->called, &pair->to_called, part);

		if (i == 1)
			pair->proof = sent;
		carry(pair->called, pair->caller, &pair->to_caller, part);
	}
}

static struct pair meet(struct tls_identity *caller, struct tls_identity *called, const char *address,
			enum tls_callers callers) {
	struct pair pair = {.caller = tls_dial(caller, address), .called = tls_accept(called, callers)};

	assert_non_null(pair.caller);
	assert_non_null(pair.called);
	shake_hands(&pair, 1 << 20);
	return pair;
}

static void part(struct pair *pair) {
	tls_free(pair->caller);
	tls_free(pair->called);
	free(pair->to_caller.bytes);
	free(pair->to_called.bytes);
}

static void expect_in(struct pair pair) {
	if (!tls_is_ready(pair.caller) || !tls_is_ready(pair.called))
		fail_msg("caller: %s; called: %s", tls_reason(pair.caller), tls_reason(pair.called));
	part(&pair);
}

/* Checks that the handshake failed, and that each end reports its expected reason. */
static void expect_out(struct pair pair, const char *at_caller, const char *at_called) {
	if (tls_is_ready(pair.called) || tls_is_ready(pair.caller) || !strstr(tls_reason(pair.caller), at_caller) ||
	    !strstr(tls_reason(pair.called), at_called))
		fail_msg("caller: \"%s\"; called: \"%s\"", tls_reason(pair.caller), tls_reason(pair.called));
	part(&pair);
}

static const struct certificate *make(const char *name, const char *names, const char *use) {
	return certificate_make(&(struct certificate_spec){.name = name, .names = names, .use = use}, authority);
}

static void expect_caller_out(const struct certificate *own, const struct certificate *trusted, const char *at_caller,
			      const char *at_called) {
	struct tls_identity *identity = identity_of(TLS_USER, own, trusted, NULL);

	expect_out(meet(identity, node_identity, "n1:1", TLS_ANY_CALLER), at_caller, at_called);
	tls_identity_free(identity);
}

static void test_tls__refuses_callers_and_tells_them_why(void **state) {
	struct certificate_spec spec = {.name = "alice", .use = USER_KEY_USAGE, .from = -2 * DAY, .to = -DAY};
	const struct certificate *foreign = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);

	(void)state;
	expect_caller_out(certificate_make(&spec, authority), authority, "rejected our certificate, which has expired",
			  "expired at 20");
	spec.from = 600;
	spec.to = DAY;
	expect_caller_out(certificate_make(&spec, authority), authority, "rejected our certificate",
			  "not valid before 20");
	spec.from = -600;
	/* A different CA with the same name. */
	expect_caller_out(certificate_make(&spec, foreign), authority, "does not trust the issuing CA",
			  "not signed by a trusted CA");
	expect_caller_out(make(NULL, "DNS:n9", USER_KEY_USAGE), authority, "rejected our certificate",
			  "has no identity");
}

/* Returns how the user classifies the node's rejection. The node's clock is ahead by `node_offset` seconds. */
static enum tls_failure classify_rejection(const struct certificate_spec *spec, time_t node_offset,
					   const char *reason) {
	struct tls_identity *identity = identity_of(TLS_USER, certificate_make(spec, authority), authority, NULL);
	struct pair pair = {.caller = tls_dial(identity, "n1:1"), .called = tls_accept(node_identity, TLS_ANY_CALLER)};
	enum tls_failure failure;

	for (int i = 0; i < 4; i++) {
		clock_offset = node_offset;
		carry(pair.caller, pair.called, &pair.to_called, 1 << 20);
		clock_offset = 0;
		carry(pair.called, pair.caller, &pair.to_caller, 1 << 20);
	}
	failure = tls_get_failure(pair.caller);
	expect_out(pair, reason, "the peer's certificate");
	tls_identity_free(identity);
	return failure;
}

static void test_tls__takes_a_wrong_clock_for_an_outage(void **state) {
	struct certificate_spec spec = {.name = "alice", .use = USER_KEY_USAGE, .from = -3600, .to = 3600};

	(void)state;
	assert_int_equal(classify_rejection(&spec, -7200, "check the clocks"), TLS_FAILURE_OTHER);
	assert_int_equal(classify_rejection(&spec, 7200, "check the clocks"), TLS_FAILURE_OTHER);
	spec.from = 1800; /* both clocks are behind */
	assert_int_equal(classify_rejection(&spec, 0, "check the clocks"), TLS_FAILURE_OTHER);
	spec.from = -3600;
	spec.to = -1800;
	assert_int_equal(classify_rejection(&spec, 0, "which has expired"), TLS_FAILURE_REJECTED);
	/* A certificate without a principal gets the same alert as one that is not valid yet. */
	spec = (struct certificate_spec){.names = "DNS:n9", .use = USER_KEY_USAGE};
	assert_int_equal(classify_rejection(&spec, 0, "rejected our certificate"), TLS_FAILURE_REJECTED);
}

/* A node counts both kinds as a mismatch of the CAs. */
static void test_tls__reports_an_unknown_ca_as_a_kind_at_both_ends(void **state) {
	const struct certificate *other = certificate_make(&(struct certificate_spec){.name = "other"}, NULL);
	struct tls_identity *identity = identity_of(TLS_USER, user, other, NULL);
	struct pair pair = meet(identity, node_identity, "n1:1", TLS_ANY_CALLER);

	(void)state;
	assert_int_equal(tls_get_failure(pair.caller), TLS_FAILURE_UNTRUSTED);
	assert_int_equal(tls_get_failure(pair.called), TLS_FAILURE_CA_REJECTED);
	part(&pair);
	tls_identity_free(identity);
}

static void test_tls__lets_only_nodes_call_at_the_nodes_port(void **state) {
	(void)state;
	expect_out(meet(user_identity, node_identity, "n1:1", TLS_NODES_ONLY), "extended key usage",
		   "requires a node certificate");
	expect_in(meet(node_identity, node_identity, "n1:1", TLS_NODES_ONLY));
	expect_in(meet(user_identity, node_identity, "n1:1", TLS_ANY_CALLER));
	expect_in(meet(node_identity, node_identity, "n1:1", TLS_ANY_CALLER));
}

static void test_tls__dials_only_a_node_and_the_one_it_means(void **state) {
	static const struct {
		const char *name, *names, *address;
		bool is;
	} cases[] = {
		{"x", "DNS:n1.example", "n1.example:7600", true},
		{"x", "DNS:n1.example", "N1.Example:7600", true},
		{"x", "DNS:n1.example", "n1.example.:7600", true},
		{"x", "DNS:n2.example,DNS:n1.example", "n1.example:7600", true},
		{"x", "IP:127.0.0.1", "127.0.0.1:7600", true},
		{"x", "IP:::1", "[::1]:7600", true},
		{"x", "IP:fe80::1", "[fe80::1%eth0]:7600", true},
		{"n1.example", "DNS:n2.example", "n1.example:7600", false},
		{"n1.example", "URI:user:mallory", "n1.example:7600", false},
		{"n1.example", NULL, "n1.example:7600", false},
		{"127.0.0.1", "URI:user:mallory", "127.0.0.1:7600", false},
		{"x", "DNS:*.example", "n1.example:7600", false},
		{"x", "DNS:127.0.0.1", "127.0.0.1:7600", false},
		{"x", "DNS:n1.example.org", "n1.example:7600", false},
		{"x", "IP:127.0.0.1", "127.0.0.2:7600", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct certificate *own = make(cases[i].name, cases[i].names, NODE_KEY_USAGE);
		struct tls_identity *identity = identity_of(TLS_NODE, own, authority, NULL);
		struct pair pair = meet(user_identity, identity, cases[i].address, TLS_ANY_CALLER);

		if (tls_is_ready(pair.caller) != cases[i].is)
			fail_msg("%s, %s, dialled as %s: %s", cases[i].name, cases[i].names, cases[i].address,
				 tls_reason(pair.caller));
		part(&pair);
		/* The same host check applies to a node that connects and states its address. */
		pair = meet(identity, node_identity, "n1:1", TLS_NODES_ONLY);
		assert_true(tls_is_ready(pair.called));
		assert_int_equal(tls_peer_is_at(pair.called, cases[i].address), cases[i].is);
		part(&pair);
		tls_identity_free(identity);
	}
}

/* A server at a node's address presents a client certificate. */
static void test_tls__does_not_take_a_user_for_a_node(void **state) {
	struct tls_identity *identity = identity_of(TLS_USER, make("n1", "DNS:n1", USER_KEY_USAGE), authority, NULL);

	(void)state;
	expect_out(meet(user_identity, identity, "n1:1", TLS_ANY_CALLER), "extended key usage", "rejected our");
	tls_identity_free(identity);
}

static void test_tls__names_the_principal(void **state) {
	static const struct {
		const char *name, *names, *principal;
	} cases[] = {
		{"alice", NULL, "alice"},
		{"alice", "DNS:alice.example", "alice"},
		{"alice", "DNS:a,URI:spiffe://example/alice,URI:second", "spiffe://example/alice"},
		{"Zo\u00eb", NULL, "Zo\u00eb"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct certificate *own = make(cases[i].name, cases[i].names, USER_KEY_USAGE);
		struct tls_identity *identity = identity_of(TLS_USER, own, authority, NULL);
		struct pair pair = meet(identity, node_identity, "n1:1", TLS_ANY_CALLER);

		assert_string_equal(tls_principal(pair.called), cases[i].principal);
		assert_in_range(tls_peer_end(pair.called), time(NULL) + DAY - 600, time(NULL) + DAY);
		part(&pair);
		tls_identity_free(identity);
	}
	expect_caller_out(make("a\nb", NULL, USER_KEY_USAGE), authority, "rejected our certificate", "has no identity");
}

/* Checks the principal of a subject with the common names in `names`, each of which ends with '|'. */
static void expect_principal(const char *names, size_t n, int type, const char *expected) {
	X509 *certificate = X509_new();
	char principal[16];

	for (const char *name = names, *end; (end = memchr(name, '|', n - (size_t)(name - names))); name = end + 1)
		assert_true(X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), NID_commonName, type,
						       (const unsigned char *)name, (int)(end - name), -1, 0));
	assert_int_equal(certificate_principal(certificate, principal, sizeof principal), expected != NULL);
	if (expected)
		assert_string_equal(principal, expected);
	X509_free(certificate);
}

static void test_tls__joins_common_names(void **state) {
	static const char *const cases[][2] = {
		{"Users|Ann Admin|", "Users/Ann Admin"},
		{"Users|Ann Admins|", NULL}, /* one byte too long */
		{"Users|Ann Admi/|", NULL},
		{"Users/Ann Admin|x|", NULL},
		{"a/b\\c|", "a/b\\c"},
		{"a|b|c|", "a/b/c"},
		{"a|b/c|", "a/b\\/c"},
		{"a|b\\|c|", "a/b\\\\/c"},
		{"Users||", NULL},
		{"Users|a\nb|", NULL},
		{"Users|\xff|", NULL},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		expect_principal(cases[i][0], strlen(cases[i][0]), V_ASN1_UTF8STRING, cases[i][1]);
	expect_principal("Users|Ann\0x|", 12, V_ASN1_UTF8STRING, NULL);
	expect_principal("\0U|\0Z\0o\0\xeb|", 10, V_ASN1_BMPSTRING, "U/Zo\u00eb");
}

static void test_tls__refuses_the_revoked(void **state) {
	const struct certificate *bob = make("bob", NULL, USER_KEY_USAGE);
	struct tls_identity *bobs = identity_of(TLS_USER, bob, authority, NULL);

	(void)state;
	/* An expired CRL still rejects the certificates that it lists, and no others. */
	for (int days = -1; days <= 1; days += 2) {
		const char *list = certificates_revoke(authority, bob, days * DAY / 2);
		struct tls_identity *strict = identity_of(TLS_NODE, node, authority, list);

		struct pair before = meet(bobs, node_identity, "n1:1", TLS_ANY_CALLER);

		assert_non_null(tls_find_distrust(before.called, strict));
		assert_null(tls_find_distrust(before.called, node_identity));
		assert_null(tls_find_distrust(before.caller, strict));
		part(&before);
		expect_out(meet(bobs, strict, "n1:1", TLS_ANY_CALLER), "has been revoked", "has been revoked");
		expect_in(meet(user_identity, strict, "n1:1", TLS_ANY_CALLER));
		tls_identity_free(strict);
	}
	tls_identity_free(bobs);
}

static struct certificate with_file(const struct certificate *certificate, const struct certificate *appended) {
	struct certificate result = *certificate;

	snprintf(result.file, sizeof result.file, "%s", certificates_join(certificate->file, appended->file));
	return result;
}

/* Verification stops at an intermediate CA that is in the CA file, and a resumed connection presents no chain. */
static void test_tls__refuses_everything_below_a_revoked_ca(void **state) {
	const struct certificate *branch =
		certificate_make(&(struct certificate_spec){.name = "branch", .is_ca = true}, authority);
	const struct certificate eve = with_file(
		certificate_make(&(struct certificate_spec){.name = "eve", .use = USER_KEY_USAGE}, branch), branch);
	const struct certificate trusted[] = {*authority, with_file(authority, branch)};
	const char *list = certificates_revoke(authority, branch, DAY);

	(void)state;
	for (int i = 0; i < 2; i++) {
		struct tls_identity *eves = identity_of(TLS_USER, &eve, authority, NULL);
		struct tls_identity *before = identity_of(TLS_NODE, node, &trusted[i], NULL);
		struct tls_identity *same = identity_of(TLS_NODE, node, &trusted[i], NULL);
		struct tls_identity *after = identity_of(TLS_NODE, node, &trusted[i], list);

		for (int resumed = 0; resumed < 2; resumed++) {
			struct pair pair = meet(eves, before, "n1:1", TLS_ANY_CALLER);

			assert_int_equal(pair.proof < 200, resumed);
			assert_null(tls_find_distrust(pair.called, same));
			assert_string_equal(tls_find_distrust(pair.called, after),
					    "the peer's certificate has been revoked");
			part(&pair);
		}
		expect_out(meet(eves, after, "n1:1", TLS_ANY_CALLER), "has been revoked", "has been revoked");
		expect_in(meet(user_identity, after, "n1:1", TLS_ANY_CALLER));
		tls_identity_free(eves);
		tls_identity_free(before);
		tls_identity_free(same);
		tls_identity_free(after);
	}
}

static void test_tls__lets_a_client_distrust_a_node(void **state) {
	const struct certificate *other = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	const struct certificate both = with_file(other, authority);
	struct tls_identity *before = identity_of(TLS_USER, user, authority, NULL);
	struct tls_identity *revoking =
		identity_of(TLS_USER, user, authority, certificates_revoke(authority, node, DAY));
	struct tls_identity *moved = identity_of(TLS_USER, user, other, NULL);
	/* Another CA with the same name revokes the same serial number. */
	struct tls_identity *unrelated = identity_of(TLS_USER, user, &both, certificates_revoke(other, node, DAY));

	(void)state;
	for (int resumed = 0; resumed < 2; resumed++) {
		struct pair pair = meet(before, node_identity, "n1:1", TLS_ANY_CALLER);

		assert_int_equal(pair.proof < 200, resumed);
		assert_non_null(strstr(tls_find_distrust(pair.caller, revoking), "revoked"));
		assert_non_null(strstr(tls_find_distrust(pair.caller, moved), "no longer trusted"));
		assert_null(tls_find_distrust(pair.caller, unrelated));
		part(&pair);
	}
	expect_out(meet(revoking, node_identity, "n1:1", TLS_ANY_CALLER), "has been revoked", "has been revoked");
	tls_identity_free(before);
	tls_identity_free(revoking);
	tls_identity_free(moved);
	tls_identity_free(unrelated);
}

static bool resumes(struct tls_identity *caller, struct tls_identity *called) {
	struct pair pair = meet(caller, called, "n1:1", TLS_ANY_CALLER);
	bool resumed = pair.proof < 200;

	assert_string_equal(tls_principal(pair.called), "alice");
	expect_in(pair);
	return resumed;
}

static void test_tls__resumes_while_the_certificate_is_valid(void **state) {
	struct certificate_spec spec = {.name = "alice", .use = USER_KEY_USAGE, .from = -DAY, .to = 1800};
	struct tls_identity *caller = identity_of(TLS_USER, certificate_make(&spec, authority), authority, NULL);
	struct tls_identity *called = identity_of(TLS_NODE, node, authority, NULL);

	(void)state;
	assert_false(resumes(caller, called));
	for (int i = 0; i < 5; i++)
		assert_true(resumes(caller, called));
	/* A session ticket is valid for one address, and gives no access to the peer port. */
	expect_out(meet(caller, called, "n1:1", TLS_NODES_ONLY), "extended key usage", "requires a node certificate");
	assert_false(resumes(caller, called));
	assert_true(resumes(caller, called));
	clock_offset = 1801;
	expect_out(meet(caller, called, "n1:1", TLS_ANY_CALLER), "expired", "expired");
	clock_offset = 0;
	tls_identity_free(caller);
	tls_identity_free(called);
}

static struct tls_identity *node_for(const char *names, const char *patterns) {
	struct tls_identity *identity = identity_of(TLS_NODE, make(NULL, names, NODE_KEY_USAGE), authority, NULL);
	char principal[TLS_PRINCIPAL_BYTES_MAX];

	assert_true(tls_identity_restrict_nodes(identity, patterns, principal));
	return identity;
}

static void test_tls__accepts_only_matching_principals_as_nodes(void **state) {
	static const struct {
		const char *names;
		bool matches;
	} cases[] = {
		{"DNS:n1,URI:corp:lockd", true},
		{"DNS:n1,URI:node:", true},
		{"DNS:n1,URI:node:12", true},
		{"DNS:n1,URI:corp:lock", false},
		{"DNS:n1,URI:corp:lockd2", false},
		{"DNS:n1,URI:node", false},
		{"DNS:n1,URI:corp:wiki,URI:corp:lockd", false},
		{"DNS:n1", false},
	};
	struct tls_identity *original = node_for("DNS:n1,URI:node:1", "corp:lockd\nnode:*\n");
	struct tls_identity *own = tls_identity_copy(original); /* as after a CRL from a peer */

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct tls_identity *other = node_for(cases[i].names, "");

		/* A client needs only some principal. It gets a session ticket, which the peer port must check too. */
		if (strstr(cases[i].names, "URI:"))
			expect_in(meet(other, own, "n1:1", TLS_ANY_CALLER));
		if (cases[i].matches) {
			expect_in(meet(other, own, "n1:1", TLS_NODES_ONLY));
			expect_in(meet(own, other, "n1:1", TLS_NODES_ONLY));
		} else {
			expect_out(meet(other, own, "n1:1", TLS_NODES_ONLY), TLS_REASON_REJECTED, "node-principal");
			expect_out(meet(own, other, "n1:1", TLS_NODES_ONLY), "node-principal", TLS_REASON_REJECTED);
		}
		tls_identity_free(other);
	}
	tls_identity_free(own);
	tls_identity_free(original);
}

static void test_tls__distrusts_a_node_that_no_longer_matches(void **state) {
	struct tls_identity *wiki = node_for("DNS:n1,URI:corp:wiki", "");
	struct tls_identity *narrow = node_for("DNS:n1,URI:corp:lockd", "corp:lockd\n");
	struct tls_identity *wide = node_for("DNS:n1,URI:corp:lockd", "corp:*\n");
	struct pair peers = meet(wiki, wiki, "n1:1", TLS_NODES_ONLY), client = meet(wiki, wiki, "n1:1", TLS_ANY_CALLER);

	(void)state;
	assert_null(tls_find_distrust(peers.caller, wide));
	assert_null(tls_find_distrust(peers.called, wide));
	assert_non_null(tls_find_distrust(peers.caller, narrow));
	assert_non_null(tls_find_distrust(peers.called, narrow));
	assert_null(tls_find_distrust(client.called, narrow));
	expect_in(peers);
	expect_in(client);
	tls_identity_free(wiki);
	tls_identity_free(narrow);
	tls_identity_free(wide);
}

/* A trusted CA can be renewed while the connection is open, so only the CAs that the client sends count. */
static void test_tls__reports_the_expiry_of_the_certificates_that_the_peer_sent(void **state) {
	struct certificate_spec spec = {.name = "issuing", .is_ca = true, .from = -DAY, .to = 2L * DAY};
	const struct certificate *issuing = certificate_make(&spec, authority);
	struct tls_identity *caller;
	struct certificate leaf;

	(void)state;
	spec = (struct certificate_spec){.name = "alice", .use = USER_KEY_USAGE, .from = -DAY, .to = 3L * DAY};
	leaf = *certificate_make(&spec, issuing);
	(void)snprintf(leaf.file, sizeof leaf.file, "%s", certificates_join(leaf.file, issuing->file));
	caller = identity_of(TLS_USER, &leaf, authority, NULL);
	for (int i = 0; i < 2; i++) { /* the second connection resumes the session */
		struct pair pair = meet(caller, node_identity, "n1:1", TLS_ANY_CALLER);

		assert_in_range(tls_peer_end(pair.called), time(NULL) + 2L * DAY - 600, time(NULL) + 2L * DAY);
		part(&pair);
	}
	tls_identity_free(caller);
}

static struct tls_identity *user_for(const char *name, long from_days, long to_days) {
	struct certificate_spec spec = {
		.name = name, .use = USER_KEY_USAGE, .from = from_days * DAY, .to = to_days * DAY};

	return identity_of(TLS_USER, certificate_make(&spec, authority), authority, NULL);
}

static void test_tls__recognizes_a_usable_renewal_of_an_expiring_certificate(void **state) {
	static const struct {
		long used_to;
		const char *name;
		long from, to;
		bool renewed;
	} cases[] = {
		{27, "alice", -1, 90, true},  {-2, "alice", -1, 5, true},   {29, "alice", -1, 90, false},
		{27, "bob", -1, 90, false},   {27, "alice", 1, 90, false},  {90, "alice", -1, 20, true},
		{-2, "alice", -3, -1, false}, {90, "alice", -1, 29, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct tls_identity *used = user_for("alice", -9, cases[i].used_to);
		struct tls_identity *next = user_for(cases[i].name, cases[i].from, cases[i].to);
		struct tls *tls = tls_dial(used, "n1:1");

		assert_false(tls_is_renewed(tls, used));
		if (tls_is_renewed(tls, next) != cases[i].renewed)
			fail_msg("case %zu", i);
		tls_free(tls);
		tls_identity_free(used);
		tls_identity_free(next);
	}
}

static void test_tls__looks_at_the_authorities_again_after_an_hour(void **state) {
	struct tls_identity *caller = identity_of(TLS_USER, user, authority, NULL);

	(void)state;
	assert_false(resumes(caller, node_identity));
	for (clock_offset = 600; clock_offset < 3600; clock_offset += 600)
		assert_true(resumes(caller, node_identity));
	assert_false(resumes(caller, node_identity));
	clock_offset = 0;
	tls_identity_free(caller);
}

/* Certificates can be renewed while connections are open. */
static void test_tls__lives_on_without_its_identity(void **state) {
	struct tls_identity *caller = identity_of(TLS_USER, user, authority, NULL);
	struct tls_identity *called = identity_of(TLS_NODE, node, authority, NULL);
	struct pair pair = meet(caller, called, "n1:1", TLS_ANY_CALLER);
	struct buffer wire = {0};

	(void)state;
	tls_identity_free(called);
	tls_identity_free(caller);
	assert_int_equal(tls_send(pair.caller, "still here", 10, &wire), 0);
	assert_int_equal(tls_receive(pair.called, wire.bytes, wire.n, &pair.to_called), 0);
	assert_int_equal(pair.to_called.n, 10);
	free(wire.bytes);
	part(&pair);
}

static void test_tls__carries_any_size_in_any_parts(void **state) {
	static const size_t sizes[] = {1, 77, 16384, 16385, 1 << 20}, parts[] = {1, 1000, 65536};
	uint8_t *bytes = malloc(1 << 20);

	(void)state;
	for (size_t i = 0; i < 1 << 20; i++)
		bytes[i] = (uint8_t)(i * 7 + i / 251);
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		struct pair pair = {.caller = tls_dial(user_identity, "n1:1"),
				    .called = tls_accept(node_identity, TLS_ANY_CALLER)};
		struct buffer wire = {0};

		shake_hands(&pair, parts[i % 3]);
		assert_true(tls_is_ready(pair.called));
		assert_int_equal(tls_send(pair.called, bytes, sizes[i], &wire), 0);
		for (size_t at = 0, n; at < wire.n; at += n) {
			n = wire.n - at < parts[i % 3] ? wire.n - at : parts[i % 3];
			assert_int_equal(tls_receive(pair.caller, wire.bytes + at, n, &pair.to_caller), 0);
		}
		assert_int_equal(pair.to_caller.n, sizes[i]);
		assert_memory_equal(pair.to_caller.bytes, bytes, sizes[i]);
		free(wire.bytes);
		part(&pair);
	}
	free(bytes);
}

static void test_tls__notices_a_changed_byte(void **state) {
	struct pair pair = meet(user_identity, node_identity, "n1:1", TLS_ANY_CALLER);
	struct buffer wire = {0};

	(void)state;
	assert_int_equal(tls_send(pair.caller, "release", 7, &wire), 0);
	wire.bytes[wire.n - 1] ^= 1;
	assert_int_equal(tls_receive(pair.called, wire.bytes, wire.n, &pair.to_called), -1);
	assert_int_equal(pair.to_called.n, 0);
	assert_true(*tls_reason(pair.called));
	assert_int_equal(tls_receive(pair.called, "x", 1, &pair.to_called), -1);
	free(wire.bytes);
	part(&pair);
}

/* An error that another library left in the thread's OpenSSL error queue is ignored, and lockd leaves none there. */
static void test_tls__keeps_out_of_others_errors(void **state) {
	struct pair pair = meet(user_identity, node_identity, "n1:1", TLS_ANY_CALLER);

	(void)state;
	ERR_raise(ERR_LIB_X509, X509_R_CERT_ALREADY_IN_HASH_TABLE);
	assert_int_equal(tls_receive(pair.called, NULL, 0, &pair.to_called), 0);
	assert_int_equal(tls_receive(pair.called, "no TLS at all", 13, &pair.to_called), -1);
	assert_int_equal(ERR_peek_error(), 0);
	part(&pair);
}

/* ---- Third-party peers, using OpenSSL directly ---- */

static SSL *stranger(const struct certificate *own) {
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	SSL *ssl;

	if (own) {
		SSL_CTX_use_certificate(context, own->x509);
		SSL_CTX_use_PrivateKey(context, own->key);
	}
	ssl = SSL_new(context);
	SSL_CTX_free(context);
	SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	SSL_set_connect_state(ssl);
	return ssl;
}

static int talk(SSL *ssl, struct tls *called) {
	struct buffer wire = {0}, plain = {0};
	char bytes[4096];
	int n, r = 0;

	while (r == 0 && (n = BIO_read(SSL_get_wbio(ssl), bytes, sizeof bytes)) > 0)
		r = tls_receive(called, bytes, (size_t)n, &plain);
	(void)tls_send(called, NULL, 0, &wire);
	BIO_write(SSL_get_rbio(ssl), wire.bytes, (int)wire.n);
	free(wire.bytes);
	free(plain.bytes);
	return r;
}

static void test_tls__wants_a_certificate(void **state) {
	struct tls *called = tls_accept(node_identity, TLS_ANY_CALLER);
	SSL *ssl = stranger(NULL);
	char byte;

	(void)state;
	for (int i = 0; i < 3; i++) {
		(void)SSL_do_handshake(ssl);
		(void)talk(ssl, called);
	}
	assert_false(tls_is_ready(called));
	assert_string_equal(tls_reason(called), "the peer sent no certificate");
	ERR_clear_error();
	assert_true(SSL_read(ssl, &byte, 1) <= 0);
	assert_int_equal(ERR_GET_REASON(ERR_peek_error()), SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED);
	SSL_free(ssl);
	tls_free(called);
}

static void test_tls__speaks_nothing_older(void **state) {
	struct tls *called = tls_accept(node_identity, TLS_ANY_CALLER);
	SSL *ssl = stranger(user);

	(void)state;
	SSL_set_max_proto_version(ssl, TLS1_2_VERSION);
	(void)SSL_do_handshake(ssl);
	assert_int_equal(talk(ssl, called), -1);
	assert_string_equal(tls_reason(called), "the peer does not support TLS 1.3");
	SSL_free(ssl);
	tls_free(called);
}

/* Every key update request needs a reply. A peer that never reads the replies must not exhaust our memory. */
static void test_tls__ends_one_who_asks_and_never_reads(void **state) {
	struct tls *called = tls_accept(node_identity, TLS_ANY_CALLER);
	struct buffer plain = {0};
	SSL *ssl = stranger(user);
	char bytes[4096];
	int r = 0, n;

	(void)state;
	for (int i = 0; i < 3; i++) {
		(void)SSL_do_handshake(ssl);
		(void)talk(ssl, called);
	}
	assert_true(tls_is_ready(called));
	for (int i = 0; i < 20000 && r == 0; i++) {
		assert_int_equal(SSL_key_update(ssl, SSL_KEY_UPDATE_REQUESTED), 1);
		assert_int_equal(SSL_do_handshake(ssl), 1);
		n = BIO_read(SSL_get_wbio(ssl), bytes, sizeof bytes);
		r = tls_receive(called, bytes, (size_t)n, &plain);
		assert_true(tls_owed_bytes(called) <= 128 << 10);
	}
	assert_int_equal(r, -1);
	free(plain.bytes);
	SSL_free(ssl);
	tls_free(called);
}

static void test_tls__is_told_by_three_bytes(void **state) {
	struct tls *caller = tls_dial(user_identity, "n1:1");
	struct buffer wire = {0};

	(void)state;
	assert_int_equal(tls_send(caller, NULL, 0, &wire), 0);
	assert_true(tls_is_hello(wire.bytes));
	/* No little-endian length of a plain first frame looks like a ClientHello. */
	for (uint32_t length = 0; length <= 64 << 10; length++)
		assert_false(
			tls_is_hello((uint8_t[]){(uint8_t)length, (uint8_t)(length >> 8), (uint8_t)(length >> 16)}));
	free(wire.bytes);
	tls_free(caller);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tls__refuses_callers_and_tells_them_why),
		cmocka_unit_test(test_tls__takes_a_wrong_clock_for_an_outage),
		cmocka_unit_test(test_tls__reports_an_unknown_ca_as_a_kind_at_both_ends),
		cmocka_unit_test(test_tls__lets_only_nodes_call_at_the_nodes_port),
		cmocka_unit_test(test_tls__dials_only_a_node_and_the_one_it_means),
		cmocka_unit_test(test_tls__does_not_take_a_user_for_a_node),
		cmocka_unit_test(test_tls__names_the_principal),
		cmocka_unit_test(test_tls__joins_common_names),
		cmocka_unit_test(test_tls__refuses_the_revoked),
		cmocka_unit_test(test_tls__refuses_everything_below_a_revoked_ca),
		cmocka_unit_test(test_tls__lets_a_client_distrust_a_node),
		cmocka_unit_test(test_tls__resumes_while_the_certificate_is_valid),
		cmocka_unit_test(test_tls__accepts_only_matching_principals_as_nodes),
		cmocka_unit_test(test_tls__distrusts_a_node_that_no_longer_matches),
		cmocka_unit_test(test_tls__reports_the_expiry_of_the_certificates_that_the_peer_sent),
		cmocka_unit_test(test_tls__recognizes_a_usable_renewal_of_an_expiring_certificate),
		cmocka_unit_test(test_tls__looks_at_the_authorities_again_after_an_hour),
		cmocka_unit_test(test_tls__lives_on_without_its_identity),
		cmocka_unit_test(test_tls__carries_any_size_in_any_parts),
		cmocka_unit_test(test_tls__notices_a_changed_byte),
		cmocka_unit_test(test_tls__keeps_out_of_others_errors),
		cmocka_unit_test(test_tls__wants_a_certificate),
		cmocka_unit_test(test_tls__speaks_nothing_older),
		cmocka_unit_test(test_tls__ends_one_who_asks_and_never_reads),
		cmocka_unit_test(test_tls__is_told_by_three_bytes),
	};
	int failed;

	certificates_begin();
	authority = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	node = make("n1", "DNS:n1", NODE_KEY_USAGE);
	user = make("alice", NULL, USER_KEY_USAGE);
	node_identity = identity_of(TLS_NODE, node, authority, NULL);
	user_identity = identity_of(TLS_USER, user, authority, NULL);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	tls_identity_free(node_identity);
	tls_identity_free(user_identity);
	certificates_end();
	return failed;
}
