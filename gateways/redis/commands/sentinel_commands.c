/* SPDX-License-Identifier: Apache-2.0 */
/* The answers of Redis Sentinel. A client that is given all gateways as its Sentinels asks them in turn for the master.
 * Each gateway names itself unless it cannot reach the cluster, so the client fails over without a load balancer.
 *
 * These commands need no authentication, because they reveal only the address that the client has connected to. */
#include "gateways/base/ip_address.h"
#include "gateways/redis/commands/command.h"

static void reply_host(const struct call *call) {
	const char *announced = call->gateway->options->announced_host;
	char text[INET6_ADDRSTRLEN];

	reply_text(call->reply, *announced ? announced : ip_address_format(&call->client->local_address, text));
}

static void reply_port(const struct call *call) {
	const struct redis_options *options = call->gateway->options;

	reply_decimal(call->reply, *options->announced_host ? options->announced_port : call->client->local_port);
}

static void reply_master(const struct call *call, struct slice name) {
	struct reply *reply = call->reply;

	reply_map(reply, 7);
	reply_text(reply, "name");
	reply_bytes(reply, name);
	reply_text(reply, "ip");
	reply_host(call);
	reply_text(reply, "port");
	reply_port(call);
	reply_text(reply, "flags");
	reply_text(reply, call->gateway->cut_off ? "s_down,master" : "master");
	reply_text(reply, "num-slaves");
	reply_text(reply, "0");
	reply_text(reply, "num-other-sentinels");
	reply_text(reply, "0");
	reply_text(reply, "quorum");
	reply_text(reply, "1");
}

static void sentinel(const struct call *call) {
	const struct request *request = call->request;
	const struct slice what = request->words[1];

	if (request->n == 3 && slice_is(what, "get-master-addr-by-name")) {
		/* A null reply means that the name is unknown, so Predis would not ask another Sentinel. */
		if (call->gateway->cut_off) {
			reply_error(call->reply, "IDONTKNOW lockd-redis cannot reach the cluster; ask another gateway");
			return;
		}
		reply_array(call->reply, 2);
		reply_host(call);
		reply_port(call);
	} else if (request->n == 2 && slice_is(what, "masters")) {
		reply_array(call->reply, 1);
		reply_master(call, slice_of(call->gateway->options->master_name));
	} else if (request->n == 3 && slice_is(what, "master")) {
		reply_master(call, request->words[2]);
	} else if (request->n == 3 &&
		   (slice_is(what, "sentinels") || slice_is(what, "replicas") || slice_is(what, "slaves"))) {
		reply_array(call->reply, 0);
	} else {
		command_refuse_subcommand(
			call, "MASTERS, and with a name GET-MASTER-ADDR-BY-NAME, MASTER, SENTINELS and REPLICAS");
	}
}

static void confirm(const struct call *call, const char *kind, const struct slice *channel) {
	reply_push(call->reply, 3);
	reply_text(call->reply, kind);
	if (channel)
		reply_bytes(call->reply, *channel);
	else
		reply_null(call->reply);
	reply_integer(call->reply, call->client->subscriptions);
}

/* Sentinel's channels begin with + or -. Nothing is ever published on them. */
static void subscribe(const struct call *call) {
	const struct request *request = call->request;

	for (size_t i = 1; i < request->n; i++) {
		if (request->words[i].n == 0 || (*request->words[i].bytes != '+' && *request->words[i].bytes != '-')) {
			transaction_refuse(call->transaction,
					   "REFUSED lockd-redis has only Sentinel's channels, and cannot "
					   "notify waiters; use a lock that polls");
			return;
		}
	}
	for (size_t i = 1; i < request->n; i++) {
		call->client->subscriptions++;
		confirm(call, "subscribe", &request->words[i]);
	}
}

static void unsubscribe(const struct call *call) {
	if (call->request->n == 1) {
		call->client->subscriptions = 0;
		confirm(call, "unsubscribe", NULL);
	}
	for (size_t i = 1; i < call->request->n; i++) {
		call->client->subscriptions -= call->client->subscriptions > 0;
		confirm(call, "unsubscribe", &call->request->words[i]);
	}
}

const struct command sentinel_commands[] = {
	{"sentinel", sentinel, 2, 0, COMMAND_PUBLIC},
	{"subscribe", subscribe, 2, 0, COMMAND_PUBLIC},
	{"unsubscribe", unsubscribe, 1, 0, COMMAND_PUBLIC},
	{0},
};
