/* SPDX-License-Identifier: Apache-2.0 */
/* Forms the union of CRLs from several sources. Numbers and dates do not decide which revocations apply, because copies
 * of a CA issue their lists independently. The lists are kept as they were signed, so that another node can verify
 * them. */
#include "certificate.h"
#include "credential_files.h"
#include "exit_guard.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

/* The parsed CRL is not kept, because it is several times as large as its text. */
struct list {
	struct trust
		entries; /* their digests include the signer's key, so lists of different CAs have none in common */
	int64_t issued;
	BIO *pem;
	const char *text; /* borrowed from `pem` */
	size_t n_text;
	bool included;
};

struct merge {
	struct tls_identity *identity;
	struct list *lists; /* none has a subset of another's entries */
	size_t n_lists;
	struct tls_crl_union result;
};

static void list_deinit(struct list *list) {
	trust_deinit(&list->entries);
	BIO_free(list->pem);
}

/* Call list_deinit() whatever the result is. */
static bool list_init(struct list *list, X509_CRL *crl, const X509 *signer) {
	char *text;

	*list = (struct list){.issued = certificate_time(X509_CRL_get0_lastUpdate(crl)), .pem = BIO_new(BIO_s_mem())};
	if (!list->pem || PEM_write_bio_X509_CRL(list->pem, crl) != 1)
		return false;
	list->n_text = (size_t)BIO_get_mem_data(list->pem, &text);
	list->text = text;
	return trust_add_crl(&list->entries, crl, signer);
}

/* A total order, with the latest list first. */
static int compare_lists(const void *first, const void *second) {
	const struct list *a = first, *b = second;

	if (a->issued != b->issued)
		return a->issued > b->issued ? -1 : 1;
	if (a->n_text != b->n_text)
		return a->n_text > b->n_text ? -1 : 1;
	return memcmp(a->text, b->text, a->n_text);
}

/* Between lists with the same entries, the order decides, so that all nodes keep the same one. */
static bool supersedes(const struct list *a, const struct list *b) {
	return trust_includes_revocations(&a->entries, &b->entries) &&
	       (a->entries.n_revoked > b->entries.n_revoked || compare_lists(a, b) <= 0);
}

static bool is_needed(const struct merge *merge, const struct list *list) {
	for (size_t i = 0; i < merge->n_lists; i++)
		if (supersedes(&merge->lists[i], list))
			return false;
	return list->entries.n_revoked > 0;
}

/* Takes ownership of the list on success. */
static bool insert(struct merge *merge, const struct list *list) {
	struct list *lists = realloc(merge->lists, (merge->n_lists + 1) * sizeof *lists);
	size_t n = 0;

	if (!lists)
		return false;
	for (size_t i = 0; i < merge->n_lists; i++) {
		if (supersedes(list, &lists[i]))
			list_deinit(&lists[i]);
		else
			lists[n++] = lists[i];
	}
	lists[n] = *list;
	merge->lists = lists;
	merge->n_lists = n + 1;
	return true;
}

static bool add_crl(struct merge *merge, X509_CRL *crl) {
	const X509 *signer = trust_find_signer(crl, merge->identity->issuers);
	struct list list;
	bool ok;

	if (!signer) {
		merge->result.n_ignored++;
		return true;
	}
	ok = list_init(&list, crl, signer);
	if (ok && list.n_text > TLS_UNION_BYTES_MAX) {
		merge->result.n_excess++;
	} else if (ok && is_needed(merge, &list)) {
		if (insert(merge, &list))
			return true;
		ok = false;
	}
	list_deinit(&list);
	return ok;
}

/* An unreadable CRL does not hide those after it. */
static bool add_text(struct merge *merge, const struct buffer *text) {
	char no_passphrase[] = ""; /* prevents a prompt on the terminal */
	bool ok = true;
	BIO *input;

	if (text->n == 0)
		return true;
	input = BIO_new_mem_buf(text->bytes, (int)text->n);
	if (!input)
		return false;
	for (size_t left = SIZE_MAX; ok && BIO_ctrl_pending(input) > 0 && BIO_ctrl_pending(input) < left;) {
		X509_CRL *crl;

		left = BIO_ctrl_pending(input);
		crl = PEM_read_bio_X509_CRL(input, NULL, NULL, no_passphrase);
		if (crl)
			ok = add_crl(merge, crl);
		else
			merge->result.n_ignored++;
		X509_CRL_free(crl);
		ERR_clear_error();
	}
	BIO_free(input);
	return ok;
}

/* A total order in which a list precedes those that supersede it. */
static int compare_by_size(const void *first, const void *second) {
	const struct list *a = first, *b = second;

	if (a->entries.n_revoked != b->entries.n_revoked)
		return a->entries.n_revoked < b->entries.n_revoked ? -1 : 1;
	return compare_lists(b, a);
}

/* counts[i] is the number of lists that contain all->revoked[i]. Adds `change` for each entry of the list, and returns
 * whether all of them are still in some list. */
static bool count_entries(const struct trust *all, int *counts, const struct list *list, int change) {
	bool covered = true;

	for (size_t i = 0; i < list->entries.n_revoked; i++) {
		int *count = &counts[trust_find_revocation(all, &list->entries.revoked[i])];

		*count += change;
		covered = covered && *count > 0;
	}
	return covered;
}

/* Drops each list whose entries are all in the remaining ones. If a CA removes expired entries, that applies to most of
 * its lists, although none is a subset of another. All nodes drop in the same order, so their exchange ends. */
static bool drop_redundant(struct merge *merge) {
	struct trust all = {0};
	bool ok = true;
	int *counts;
	size_t n = 0;

	if (merge->n_lists < 3)
		return true;
	for (size_t i = 0; ok && i < merge->n_lists; i++)
		ok = trust_add_revocations(&all, &merge->lists[i].entries);
	counts = ok ? calloc(all.n_revoked, sizeof *counts) : NULL;
	if (!counts) {
		trust_deinit(&all);
		return false;
	}
	qsort(merge->lists, merge->n_lists, sizeof *merge->lists, compare_by_size);
	for (size_t i = 0; i < merge->n_lists; i++)
		(void)count_entries(&all, counts, &merge->lists[i], 1);
	for (size_t i = 0; i < merge->n_lists; i++) {
		if (count_entries(&all, counts, &merge->lists[i], -1)) {
			list_deinit(&merge->lists[i]);
		} else {
			(void)count_entries(&all, counts, &merge->lists[i], 1);
			merge->lists[n++] = merge->lists[i];
		}
	}
	merge->n_lists = n;
	free(counts);
	trust_deinit(&all);
	return true;
}

/* Appends the remaining lists that fit within `bytes_max` to the result, and returns their number. */
static unsigned include(struct merge *merge, size_t bytes_max, unsigned n_max) {
	struct buffer *pem = &merge->result.pem;
	unsigned n = 0;

	for (size_t i = 0; i < merge->n_lists && n < n_max; i++) {
		struct list *list = &merge->lists[i];

		if (list->included || pem->n + list->n_text > bytes_max)
			continue;
		memcpy(pem->bytes + pem->n, list->text, list->n_text);
		pem->n += list->n_text;
		list->included = true;
		n++;
	}
	return n;
}

static bool write_union(struct merge *merge) {
	struct tls_crl_union *result = &merge->result;
	unsigned n_sent;

	for (size_t i = 0; i < merge->n_lists; i++)
		result->pem.max += merge->lists[i].n_text;
	if (result->pem.max == 0)
		return true;
	result->pem.bytes = malloc(result->pem.max);
	if (!result->pem.bytes)
		return false;
	qsort(merge->lists, merge->n_lists, sizeof *merge->lists, compare_lists);
	n_sent = include(merge, TLS_UNION_SENT_BYTES_MAX, TLS_UNION_CRLS_MAX);
	result->sent_bytes = result->pem.n;
	result->n_unsent = include(merge, TLS_UNION_BYTES_MAX, TLS_UNION_CRLS_MAX - n_sent);
	result->n_excess += (unsigned)merge->n_lists - n_sent - result->n_unsent;
	return true;
}

static bool enforce(const struct merge *merge) {
	struct tls_identity *identity = merge->identity;
	struct trust *trust = &identity->trust;
	size_t n_own = trust->n_revoked;

	for (size_t i = 0; i < merge->n_lists; i++)
		if (merge->lists[i].included && !trust_add_revocations(trust, &merge->lists[i].entries))
			return false;
	if (!trust_set_anchors(trust, identity->authorities, identity->issuers))
		return false;
	identity->validity.missing_revocations = (uint32_t)(trust->n_revoked - n_own);
	identity->validity.revoked = trust_check(trust, &identity->chain) == TRUST_REVOKED;
	return true;
}

int tls_identity_enforce(struct tls_identity *identity, const struct buffer *inputs, size_t n_inputs,
			 struct tls_crl_union *ret) {
	struct merge merge = {.identity = identity};
	bool ok = true;

	if (!exit_guard_enter())
		return -ENOMEM;
	for (int i = 0; ok && i < sk_X509_CRL_num(identity->crls); i++)
		ok = add_crl(&merge, sk_X509_CRL_value(identity->crls, i));
	for (size_t i = 0; ok && i < n_inputs; i++)
		ok = add_text(&merge, &inputs[i]);
	ok = ok && drop_redundant(&merge) && write_union(&merge) && enforce(&merge);
	for (size_t i = 0; i < merge.n_lists; i++)
		list_deinit(&merge.lists[i]);
	free(merge.lists);
	exit_guard_leave();
	if (!ok) {
		free(merge.result.pem.bytes);
		return -ENOMEM;
	}
	*ret = merge.result;
	return 0;
}
