/* SPDX-License-Identifier: Apache-2.0 */
/* setup export: arranges a host's installed files like a CA directory without the CA's key, for `setup merge`. */
#include "api/settings.h"
#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "cli/cert/directory.h"
#include "cli/setup/commands.h"
#include "cli/setup/inputs.h"
#include "cli/setup/parts.h"
#include "cli/setup/user_file.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* During a replacement, the host trusts two CAs. The export has the one that has certified the node. */
static int export_ca(const struct part *node, const char *directory) {
	STACK_OF(X509) *chain = NULL, *cas = NULL;
	STACK_OF(X509_CRL) *lists = NULL;
	char path[PATH_BYTES_MAX];
	X509_CRL *list = NULL;
	X509 *signer = NULL;
	int r;

	if ((r = files_path(path, node->directory, "ca.crt", NULL)) == 0 &&
	    (r = files_read_certificates(path, &cas)) == 0 &&
	    (r = files_path(path, node->directory, "ca.crl", NULL)) == 0 && (r = files_read_lists(path, &lists)) == 0 &&
	    (r = files_path(path, node->directory, "node.crt", NULL)) == 0 &&
	    (r = files_read_certificates(path, &chain)) == 0)
		signer = certificate_find_signer(sk_X509_value(chain, 0), cas);
	for (int i = 0; signer && i < sk_X509_CRL_num(lists); i++)
		if (crl_is_signed_by(sk_X509_CRL_value(lists, i), signer))
			list = sk_X509_CRL_value(lists, i);
	if (list) {
		/* What follows the node's certificate and its signer are the CAs above an intermediate CA. */
		X509_free(sk_X509_shift(chain));
		X509_free(sk_X509_shift(chain));
		if ((r = files_replace_certificate(directory, "ca.crt", signer, chain)) == 0)
			r = files_replace_list(directory, "ca.crl", list, NULL);
	} else if (r == 0) {
		report("setup export: %s lacks the certificate or the CRL of the node's CA; export another host",
		       node->directory);
		r = EXIT_OTHER;
	}
	sk_X509_pop_free(chain, X509_free);
	sk_X509_pop_free(cas, X509_free);
	sk_X509_CRL_pop_free(lists, X509_CRL_free);
	return r;
}

/* ---- Holders ---------------------------------------------------------------------------------------------------- */

static int copy_certificate(struct authority *authority, const char *path, const char *directory, const char *name) {
	X509 *cert;
	int r = files_read_certificate(path, &cert);

	if (r == 0 && (r = authority_keep(authority, cert)) == 0)
		r = files_copy(path, directory, name);
	X509_free(cert);
	return r;
}

/* Gets the identity in ret_who, which is empty if the file is missing or from another CA. Both gateways have the same
 * holders. `token` may be NULL. */
static int export_holder(struct authority *authority, const struct part *part, const char *cert_name, const char *key,
			 const char *token, char ret_who[WHO_BYTES_MAX]) {
	char path[PATH_BYTES_MAX], directory[PATH_BYTES_MAX];
	X509 *cert = NULL;
	int r = files_path(path, part->directory, cert_name, NULL);

	if (r || !files_are_there(path) || (r = files_read_certificate(path, &cert)) ||
	    !ca_has_issued(&authority->ca, cert) || !certificate_who(cert, ret_who))
		*ret_who = '\0';
	X509_free(cert);
	if (!*ret_who || holder_exists(authority, ret_who) ||
	    (r = directory_make_temporary(authority->directory, directory)))
		return r;
	if ((r = copy_certificate(authority, path, directory, holder_certificate_file(ret_who))) == 0 &&
	    (*key == '/' || (r = files_path(path, part->directory, key, NULL)) == 0))
		r = files_copy(*key == '/' ? key : path, directory, holder_key_file(ret_who));
	if (r == 0 && holder_kind_of(ret_who) == HOLDER_GATEWAY &&
	    (r = files_path(path, part->directory, GATEWAY_CLIENT_FILE, NULL)) == 0)
		r = copy_certificate(authority, path, directory, GATEWAY_CLIENT_FILE);
	if (r == 0 && token)
		r = files_replace_text(directory, "token", token, strlen(token));
	return r ? r : holder_adopt(authority, ret_who, directory);
}

/* The host keeps its copy of a removed file, because a gateway reads it until its restart. */
static int export_inputs(const struct authority *authority, const struct part *part) {
	char path[PATH_BYTES_MAX];
	struct listing listing __attribute__((cleanup(listing_free))) = {};
	int r = directory_list(part->directory, &listing);

	for (size_t i = 0; r == 0 && i < listing.n; i++) {
		const char *name = listing.entries[i]->d_name;

		if (input_is_copied(name) && input_is_recorded(&authority->history, name) &&
		    (r = files_path(path, part->directory, name, NULL)) == 0)
			r = files_copy(path, authority->directory, name);
	}
	return r;
}

static int export_gateway(struct authority *authority, const struct part *part) {
	char path[PATH_BYTES_MAX], who[WHO_BYTES_MAX], token[256], cert[256], key[256];
	struct settings settings;
	struct settings_pair pair;
	struct contents text;
	const char *workloads;
	int r;

	if ((r = export_holder(authority, part, "gateway.crt", "gateway.key", NULL, who)) ||
	    (r = export_inputs(authority, part)) || (r = files_path(path, part->directory, "users", NULL)) ||
	    (r = contents_read(path, true, &text)) || !text.bytes)
		return r;
	if ((workloads = strstr(text.bytes, WORKLOADS_HEADING)))
		r = files_replace_text(authority->directory, WORKLOADS_FILE, workloads + strlen(WORKLOADS_HEADING),
				       strlen(workloads) - strlen(WORKLOADS_HEADING));
	settings_init(&settings, text.bytes, text.n);
	while (r == 0 && settings_next(&settings, &pair) > 0) {
		if (sscanf(pair.value, "%*s %254s %255s %255s", token, cert, key) != 3 || !part_is_user_file(cert))
			continue;
		memcpy(token + strlen(token), "\n", 2);
		r = export_holder(authority, part, cert, key, token, who);
	}
	free(text.bytes);
	return r;
}

/* ---- Hosts and settings ----------------------------------------------------------------------------------------- */

static int export_host_list(const struct authority *authority, const struct part *node, struct host_list *ret) {
	struct nodes nodes;
	int r = nodes_read(node->settings, &nodes);

	*ret = (struct host_list){0};
	for (; r == 0 && ret->n < nodes.n; ret->n++) {
		ret->hosts[ret->n].id = nodes.nodes[ret->n].id;
		memcpy(ret->hosts[ret->n].name, nodes.nodes[ret->n].hosts.names[0], HOST_BYTES_MAX);
	}
	return r ? r : host_list_write(authority, ret);
}

static int export_settings(const struct authority *authority, const struct setup_host *host, const struct part *part) {
	char hosts[PATH_BYTES_MAX], own[PATH_BYTES_MAX], directory[PATH_BYTES_MAX];
	int r;

	if (!host || !files_are_there(part->settings) || !files_are_in(part->directory, part->certificate_name))
		return 0;
	if ((r = directory_enter(authority->directory, "hosts", hosts)) ||
	    (r = directory_enter(hosts, host->name, own)) || (r = directory_enter(own, part->name, directory)))
		return r;
	return files_copy(part->settings, directory, part->settings_name);
}

static int export_parts(struct authority *authority, const struct part parts[N_PARTS]) {
	char node[WHO_BYTES_MAX], root[WHO_BYTES_MAX];
	struct host_list list;
	int r;

	if ((r = export_holder(authority, &parts[PART_NODE], "node.crt", CREDENTIALS "/" NODE_KEY_CREDENTIAL, NULL,
			       node)) ||
	    (r = export_gateway(authority, &parts[PART_WEB])) || (r = export_gateway(authority, &parts[PART_REDIS])) ||
	    (r = export_holder(authority, &parts[PART_ROOT], "host.crt", "host.key", NULL, root)) ||
	    (r = export_host_list(authority, &parts[PART_NODE], &list)))
		return r;
	for (size_t i = 0; r == 0 && *node && i < PART_ROOT; i++)
		r = export_settings(authority, host_list_find_holder(&list, node), &parts[i]);
	return r;
}

static int export_all(const struct part parts[N_PARTS], const char *directory) {
	AUTHORITY_SCOPED(authority);
	int r;

	if ((r = export_ca(&parts[PART_NODE], directory)) ||
	    (files_are_there(INSTALLED_HISTORY) && (r = files_copy(INSTALLED_HISTORY, directory, HISTORY_FILE))) ||
	    (r = authority_open(directory, &authority)))
		return r;
	return export_parts(&authority, parts);
}

int setup_export(const struct arguments *arguments) {
	const char *directory = arguments->operands[0];
	struct part parts[N_PARTS];
	int r;

	if (geteuid() != 0) {
		report("setup export: only root can read the host's keys; use sudo");
		return EXIT_DENIED;
	}
	if (files_are_there(directory)) {
		report("setup export: %s exists; remove it, or give another name", directory);
		return EXIT_USAGE;
	}
	if (!files_are_there(INSTALLED_RECORDS)) {
		report("setup export: 'lockctl setup install' has not run on this machine; run the export on a host");
		return EXIT_USAGE;
	}
	if ((r = parts_locate(parts)) || (r = mkdir(directory, 0700) == 0 ? 0 : setup_fail("create", directory)))
		return r;
	r = export_all(parts, directory);
	if (r)
		directory_remove(directory);
	else
		puts("The export contains keys and bearer tokens. Copy it to the machine that has the CA\n"
		     "directory, give it to 'lockctl setup merge', and delete it in both places.");
	return r;
}
