/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/instructions.h"

#include "cli/setup/templates.h"
#include "cli/setup/user_list.h"
#include "common/text/escape.h"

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
	puts("\nThen connect as the administrator, and wait for the cluster:");
	print_directory("  install -bD -m 600 -t ~/.config/lockd ", directory);
	puts("/users/" SETUP_ADMINISTRATOR "/*\n"
	     "  lockctl health --wait 1m\n"
	     "Add a user for your programs with 'lockctl setup user NAME'.");
}

void instructions_for_root_access(void) {
	puts("\nAs the administrator, allow root on the hosts to check the cluster and back it up:\n"
	     "  lockctl rule set 'host:*' see,lock,admin --recursive");
}

void instructions_for_new_nodes(const struct host_list *list, const struct host_list *before) {
	const char *heading = "\nIf the cluster already runs, then make each new node a member:\n";

	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++) {
		char who[WHO_BYTES_MAX];
		const struct setup_host *earlier;

		setup_host_who(host, HOLDER_NODE, who);
		earlier = host_list_find_holder(before, who);
		if (!host->active || (earlier && earlier->active))
			continue;
		printf("%s  lockctl cluster add %u\n", heading, host->id);
		heading = "";
	}
	if (!*heading)
		puts("If it has not formed yet, restart lockd on the other hosts instead.");
}

void instructions_to_restart(const struct host_list *list) {
	puts("\nThen restart the services that already run, one host at a time:");
	for (const struct setup_host *host = list->hosts; host < list->hosts + list->n; host++)
		if (host->active)
			printf("  lockctl health --can-stop %u --wait 10m && ssh root@%s systemctl try-restart lockd "
			       "lockd-web lockd-redis\n",
			       host->id, host->name);
}

void instructions_for_metrics(const char *directory) {
	print_directory("\nGive Prometheus the scrape configuration ", directory);
	printf("/prometheus.yml.\n"
	       "The ports %d, %d and %d have no authentication; open them only to Prometheus.\n",
	       PORT_NODE_METRICS, PORT_WEB_METRICS, PORT_REDIS_METRICS);
}

void instructions_for_clients(const char *directory) {
	print_directory("\nCopy the renewed directories in ", directory);
	puts("/users to their clients again.");
}

void instructions_for_user(const char *directory, const struct host_list *list, const char *name, bool has_token) {
	printf("\nAs the administrator, grant permissions, here for all names:\n"
	       "  lockctl rule set user:%s see,lock\n",
	       name);
	print_directory("\nCopy ", directory);
	if (!has_token) {
		printf("/users/%s to ~/.config/lockd on the client's machine.\n"
		       "This user has no bearer token, so the gateways do not get its key. To change\n"
		       "that, add --with token.\n",
		       name);
		return;
	}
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
	       "                    CAFile: caPath}\n"
	       "  Java          LockdClient.builder(gateways).bearerToken(token).caFile(caPath)\n"
	       "  Node.js       new Client({gateways, bearerToken, caFile: caPath})\n"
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

/* ---- After a revocation ----------------------------------------------------------------------------------------- */

static void print_directory_option(const struct authority *authority) {
	if (strcmp(authority->directory, "lockd-certs") != 0)
		print_directory(" --dir ", authority->directory);
}

static int name_exposed_users(const struct authority *authority) {
	const char *heading = "\nThat host still has the keys and bearer tokens of these users, and they stay valid.\n"
			      "Unless you erase its disk, replace each user, and give its clients the new files:\n";
	struct user_list list __attribute__((cleanup(user_list_free))) = {};
	int r = user_list_read(authority, &list);

	for (size_t i = 0; r == 0 && i < list.n; i++) {
		if (!list.users[i].token)
			continue;
		printf("%s  lockctl cert revoke user:%s", heading, list.users[i].name);
		print_directory_option(authority);
		printf(" && lockctl setup user %s", list.users[i].name);
		print_directory_option(authority);
		putchar('\n');
		heading = "";
	}
	return r;
}

int instructions_after_revocation(const struct authority *authority, const struct host_list *list,
				  const char *const *holders, const bool *revoked, size_t n) {
	bool exposes_users = false;

	for (size_t i = 0; i < n; i++) {
		const struct setup_host *host = revoked[i] ? host_list_find_holder(list, holders[i]) : NULL;
		char gateway[WHO_BYTES_MAX];

		if (revoked[i] && holder_kind_of(holders[i]) == HOLDER_USER)
			printf("The rules and leases of %s remain, and a new user of that name gets them.\n"
			       "To remove the user for good, run 'lockctl rule remove %s', which names the rest.\n",
			       holders[i], holders[i]);
		if (!host || holder_kind_of(holders[i]) == HOLDER_HOST)
			continue;
		exposes_users = true;
		setup_host_who(host, HOLDER_GATEWAY, gateway);
		if (holder_exists(authority, gateway))
			printf("The certificate of %s stays valid. To retire the host, revoke it too.\n", gateway);
	}
	return exposes_users ? name_exposed_users(authority) : 0;
}
