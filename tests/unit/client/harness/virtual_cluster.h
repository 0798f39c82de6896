/* SPDX-License-Identifier: Apache-2.0 */
/* A driver for the library's core with simulated time and three scripted nodes. By default, the client can reach the
 * nodes only through the address VIRTUAL_BALANCER, which picks a backend at random for each connection. */
#ifndef TESTS_CLIENT_VIRTUAL_CLUSTER_H
#define TESTS_CLIENT_VIRTUAL_CLUSTER_H

#include "api/client.pb-c.h"
#include "client-lib/src/transport/connection.h"

#include <lockd/lockd.h>
#include <setjmp.h>
#include <stdint.h>

#define VIRTUAL_BALANCER "balancer:7600"

enum { VIRTUAL_NODES = 3, VIRTUAL_GROUPS_MAX = 3, VIRTUAL_GATEWAYS = 2 };

enum virtual_state {
	VIRTUAL_UP,
	VIRTUAL_STOPPED,  /* its connections are closed */
	VIRTUAL_VANISHED, /* its connections stay open and carry nothing; new ones are not established */
	VIRTUAL_FROZEN,   /* the same, but new ones are established */
	VIRTUAL_ISOLATED, /* it serves clients, but reaches no other node and knows no leader */
	VIRTUAL_BLANK,    /* it has an empty data directory and has not joined the cluster */
};

struct virtual_cluster {
	uint32_t n_groups, leaders[VIRTUAL_GROUPS_MAX];
	enum virtual_state states[VIRTUAL_NODES + 1];  /* by node ID, like `ejected` */
	bool ejected[VIRTUAL_NODES + 1];               /* the balancer does not pick this node */
	bool unreachable[VIRTUAL_NODES + 1];           /* packets between the client and this node are dropped */
	bool greets_only[VIRTUAL_NODES + 1];           /* the same, from the end of each connection's handshake */
	bool connects_only[VIRTUAL_NODES + 1];         /* the same, once a connection is established */
	bool drops_renewals[VIRTUAL_NODES + 1];        /* on the client's connections to this node */
	unsigned loss_percent[VIRTUAL_NODES + 1];      /* of the round trips with this node; TCP repeats them */
	bool refuses_to_proxy[VIRTUAL_NODES + 1];      /* although it names the leader */
	bool is_full[VIRTUAL_NODES + 1];               /* it refuses each HELLO with BUSY */
	int queue_ms[VIRTUAL_NODES + 1];               /* each TLS handshake waits for this long */
	unsigned node_dials[VIRTUAL_NODES + 1];        /* attempts that were bound for this node so far */
	unsigned questions;                            /* status requests so far */
	int64_t outage_end_us;                         /* every connection of before this time stays silent */
	bool withholds_news;                           /* the client learns of a leader only by asking */
	unsigned proxy_requests[VIRTUAL_NODES + 1];    /* that this node has received so far */
	bool advertises_balancer;                      /* as the client address of every node */
	int idle_ms;                                   /* the balancer closes a connection after this; 0: never */
	int dial_delay_ms;                             /* a new connection stays in LOCKD__CREATED for this long */
	int round_trip_ms;                             /* the delay of each step of a connection, and of each reply */
	uint32_t moved_slot, moved_to;                 /* this slot has moved to that group; 0: to none */
	unsigned refusals;                             /* a leader answers this many further requests with BUSY */
	unsigned dials;                                /* connections to the balancer so far */
	unsigned picks_of_node_1;                      /* the balancer picks node 1 for this many further connections */
	uint32_t last_reader;                          /* the node that answered the latest List request */
	bool direct;                                   /* the nodes' own addresses are reachable too */
	uint64_t term;                                 /* of every group */
	enum lockd_status renewal;                     /* the result of each keep-alive */
	enum lockd_status open_status;                 /* the result of each Open request */
	unsigned redirects;                            /* NOT_LEADER replies so far */
	enum virtual_state gateways[VIRTUAL_GATEWAYS]; /* ISOLATED: it opens tunnels, but reaches no node */
	unsigned gateway_dials[VIRTUAL_GATEWAYS];      /* so far */
	unsigned attempts;                             /* at any address so far */
	unsigned handshake_round_trips;                /* between TCP's handshake and the HELLO */
	unsigned handshakes;                           /* first round trips of these so far */
	uint32_t spread_ms;                            /* that every node reports */
	/* By node ID: how the TLS handshake fails. It succeeds with LOCKD__FAILURE_OTHER. */
	enum lockd__failure tls_failures[VIRTUAL_NODES + 1];
	/* If set, fills a leader's reply to a Lease request. It returns false to send no reply. */
	bool (*answer_lease)(const Client__Request *request, Client__Reply *reply);
	/* If set, fills a leader's reply to a session's other requests than Open and KeepAlive. */
	void (*answer_session)(const Client__Request *request, Client__Reply *reply);
	/* If set, returns the status of a leader's reply to a Take, Order or ChangeMembers request. */
	enum lockd_status (*answer_command)(void);
	/* If set, the thread is cancelled in its next cancellable wait that ends, and continues here. */
	jmp_buf *cancelled;
};

extern struct virtual_cluster virtual_cluster;

/* Resets the cluster to one group that node 1 leads, and opens a client. */
struct lockd_client *virtual_begin(unsigned seed);
/* The same without a balancer. The client is given the address of node 1. */
struct lockd_client *virtual_begin_direct(unsigned seed);
/* The same, but the client is given the addresses of all nodes. */
struct lockd_client *virtual_begin_all(unsigned seed);

/* The client is given the URLs of the first `n` gateways. A gateway prefers the leader, unless that is `ejected`. */
struct lockd_client *virtual_begin_tunnels(unsigned seed, unsigned n);

/* Applies changes of `virtual_cluster` to the open connections, then lets `ms` pass. */
void virtual_run(struct lockd_client *client, int ms);

/* Lets `ms` pass while the client does not run. */
void virtual_pause(int ms);

/* Delivers news in which `node` names `leader` for every group. The client must be connected to that node. */
void virtual_send_news(uint32_t node, uint32_t leader, uint64_t term);

/* Drops all further packets of the open connections to `node`, like a firewall that has lost its state. */
void virtual_silence(uint32_t node);

/* Closes all connections, as a restart of the balancer does. */
void virtual_cut(struct lockd_client *client);

uint32_t virtual_random(uint32_t bound);

#endif
