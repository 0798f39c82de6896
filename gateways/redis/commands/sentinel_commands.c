/* SPDX-License-Identifier: Apache-2.0 */
/* The answers of Redis Sentinel. A client that is given all gateways as its Sentinels asks them in turn for the master.
 * Each gateway names itself unless it cannot reach the cluster, so the client fails over without a load balancer.
 *
 * These commands need no authentication, because they reveal only the address that the client has connected to. */
#include "gateways/base/ip_address.h"
#include "gateways/redis/commands/command.h"

#include <stdio.h>

/* The pattern with which node-redis subscribes to the failure of a master. */
#define DOWN_PATTERN "[-+]sdown"

static const char *host_of(const struct call *call, char text[INET6_ADDRSTRLEN]) {
	const char *announced = call->gateway->options->announced_host;

	return *announced ? announced : ip_address_format(&call->client->local_address, text);
}

static unsigned port_of(const struct call *call) {
	const struct redis_options *options = call->gateway->options;

	return *options->announced_host ? options->announced_port : call->client->local_port;
}

static void reply_host(const struct call *call) {
	char text[INET6_ADDRSTRLEN];

	reply_text(call->reply, host_of(call, text));
}

static void reply_master(const struct call *call, struct slice name) {
	struct reply *reply = call->reply;

	reply_map(reply, 7);
	reply_text(reply, "name");
	reply_bytes(reply, name);
	reply_text(reply, "ip");
	reply_host(call);
	reply_text(reply, "port");
	reply_decimal(reply, port_of(call));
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
	const bool wants_address = request->n == 3 && slice_is(what, "get-master-addr-by-name");
	const bool wants_master = request->n == 3 && slice_is(what, "master");

	/* Predis and node-redis ask the next Sentinel only after an error. redis-py, which sends MASTERS, does so only
	 * after a reply. */
	if ((wants_address || wants_master) && call->gateway->cut_off) {
		reply_error(call->reply, "IDONTKNOW lockd-redis cannot reach the cluster; ask another gateway");
	} else if (wants_address) {
		reply_array(call->reply, 2);
		reply_host(call);
		reply_decimal(call->reply, port_of(call));
	} else if (request->n == 2 && slice_is(what, "masters")) {
		reply_array(call->reply, 1);
		reply_master(call, slice_of(call->gateway->options->master_name));
	} else if (wants_master) {
		reply_master(call, request->words[2]);
	} else if (request->n == 3 &&
		   (slice_is(what, "sentinels") || slice_is(what, "replicas") || slice_is(what, "slaves"))) {
		reply_array(call->reply, 0);
	} else {
		command_refuse_subcommand(
			call, "MASTERS, and with a name GET-MASTER-ADDR-BY-NAME, MASTER, SENTINELS and REPLICAS");
	}
}

static void confirm(const struct call *call, const struct slice *channel) {
	reply_push(call->reply, 3);
	reply_text(call->reply, command_name(call->request));
	if (channel)
		reply_bytes(call->reply, *channel);
	else
		reply_null(call->reply);
	reply_integer(call->reply, call->client->subscriptions);
}

/* Sentinel's channels begin with + or -. The exceptions are patterns of node-redis. */
static bool is_sentinel_channel(struct slice name) {
	return (name.n > 0 && (*name.bytes == '+' || *name.bytes == '-')) || slice_is(name, DOWN_PATTERN) ||
	       slice_is(name, "[-+]odown") || slice_is(name, "switch-master");
}

static void subscribe(const struct call *call) {
	const struct request *request = call->request;
	const bool is_pattern = slice_is(request->words[0], "psubscribe");

	for (size_t i = 1; i < request->n; i++) {
		if (!is_sentinel_channel(request->words[i])) {
			transaction_refuse(call->transaction,
					   "%s lockd-redis has only Sentinel's channels, and cannot "
					   "notify waiters; use a lock that polls",
					   is_pattern ? "ERR" : "REFUSED");
			return;
		}
	}
	for (size_t i = 1; i < request->n; i++) {
		call->client->subscriptions++;
		if (is_pattern && slice_is(request->words[i], DOWN_PATTERN))
			call->client->wants_down_events = true;
		confirm(call, &request->words[i]);
	}
}

static void unsubscribe(const struct call *call) {
	if (call->request->n == 1) {
		call->client->subscriptions = 0;
		call->client->wants_down_events = false;
		confirm(call, NULL);
	}
	for (size_t i = 1; i < call->request->n; i++) {
		call->client->subscriptions -= call->client->subscriptions > 0;
		call->client->wants_down_events &= !slice_is(call->request->words[i], DOWN_PATTERN);
		confirm(call, &call->request->words[i]);
	}
}

void sentinel_write_down_event(const struct call *call) {
	char host[INET6_ADDRSTRLEN], text[1024];

	(void)snprintf(text, sizeof text, "master %s %s %u", call->gateway->options->master_name, host_of(call, host),
		       port_of(call));
	reply_push(call->reply, 4);
	reply_text(call->reply, "pmessage");
	reply_text(call->reply, DOWN_PATTERN);
	reply_text(call->reply, "+sdown");
	reply_text(call->reply, text);
}

const struct command sentinel_commands[] = {
	{"sentinel", sentinel, 2, 0, COMMAND_PUBLIC},        {"subscribe", subscribe, 2, 0, COMMAND_PUBLIC},
	{"unsubscribe", unsubscribe, 1, 0, COMMAND_PUBLIC},  {"psubscribe", subscribe, 2, 0, COMMAND_PUBLIC},
	{"punsubscribe", unsubscribe, 1, 0, COMMAND_PUBLIC}, {0},
};
