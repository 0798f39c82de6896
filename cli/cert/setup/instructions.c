/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/setup/instructions.h"

#include "cli/base/escape.h"
#include "cli/cert/setup/templates.h"

#include <string.h>

/* scp takes a leading dash for an option, and a colon before the first slash for the end of a host name. */
static void print_directory(const char *before, const char *directory) {
	printf("%s%s", before, *directory == '-' || directory[strcspn(directory, ":/")] == ':' ? "./" : "");
	shell_word_print(stdout, directory);
}

void instructions_to_install(const char *directory, const struct host_list *list) {
	puts("\nInstall the files on each host:");
	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++) {
		const bool is_ipv6 = strchr(host->name, ':') != NULL;

		if (!host->active)
			continue;
		print_directory("  scp -r ", directory);
		printf("/hosts/%s %s%s%s\n", host->name, is_ipv6 ? "'root@[" : "root@", host->name,
		       is_ipv6 ? "]:'" : ":");
		printf("  ssh root@%s lockctl setup install %s\n", host->name, host->name);
	}
}

void instructions_for_new_cluster(const char *directory) {
	puts("\nThen set the first access rule. Until then, every user may do everything:");
	print_directory("  install -bD -m 600 -t ~/.config/lockd ", directory);
	puts("/users/" SETUP_ADMINISTRATOR "/*\n"
	     "  lockctl rule set user:" SETUP_ADMINISTRATOR " all --timeout 1m\n"
	     "\n"
	     "Add a user for your programs with 'lockctl setup user NAME'.");
}

void instructions_for_new_nodes(const struct host_list *list, size_t first) {
	if (first < list->n)
		puts("\nIf the cluster already runs, then make each new node a member:");
	for (size_t i = first; i < list->n; i++)
		printf("  lockctl cluster add %u\n", list->hosts[i].id);
}

void instructions_for_user(const char *directory, const struct host_list *list, const char *name) {
	printf("\nAs the administrator, grant permissions, here for all names:\n"
	       "  lockctl rule set user:%s see,lock\n",
	       name);
	print_directory("\nCopy ", directory);
	printf("/users/%s to the client's machine.\n"
	       "In that directory, this command sets the variables below:\n"
	       "  set -a; . ./client.env; set +a\n"
	       "\n"
	       "Go, Java, Node.js and the status page\n"
	       "  gateways      LOCKD_GATEWAYS=",
	       name);
	template_addresses(stdout, list, "https://", PORT_WEB);
	printf("\n"
	       "  bearer token  LOCKD_BEARER_TOKEN, which is also in the file token\n"
	       "  CA            the file ca.crt\n"
	       "  Go            lockd.Config{Gateways: gateways, BearerToken: token,\n"
	       "                    TLS: &tls.Config{RootCAs: poolWithCA}}\n"
	       "  Java          LockdClient.builder(gateways).bearerToken(token).caFile(caPath)\n"
	       "  Node.js       new Client({gateways, bearerToken, tls: {ca: caContents}})\n"
	       "Redis clients, with TLS\n"
	       "  Sentinels     LOCKD_REDIS_SENTINELS=");
	template_addresses(stdout, list, "", PORT_REDIS);
	printf("\n"
	       "  master name   mymaster\n"
	       "  password      the bearer token\n"
	       "  CA            the file ca.crt, also for the Sentinels\n"
	       "Python, C and lockctl\n"
	       "  nodes         LOCKD_ENDPOINTS=");
	template_addresses(stdout, list, "", PORT_CLIENT);
	puts("\n  certificate   found if the files are in ~/.config/lockd");
}
