lockd_open(3)

# NAME

lockd_open, lockd_open_with, lockd_close, lockd_last_error, lockd_is_rejected, lockd_is_replaced - open and close a client

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_options {
	const char *endpoints;
	const char *owner;
	const char *host;
};

struct lockd_access {
	size_t size;
	const char *endpoints;
	const char *owner;
	const char *host;
	const char *tls_ca;
	const char *tls_cert;
	const char *tls_key;
	const char *tls_crl;
	const char *bearer_token_file;
};

enum lockd_status lockd_open(const struct lockd_options *options, struct lockd_client **ret);
enum lockd_status lockd_open_with(const struct lockd_access *access, struct lockd_client **ret);
void lockd_close(struct lockd_client *client);
void lockd_last_error(struct lockd_client *client, char *text, size_t n);
int lockd_is_rejected(struct lockd_client *client);
int lockd_is_replaced(struct lockd_client *client);
```

# DESCRIPTION

*lockd_open*() creates a client without waiting for a connection, so only later calls report an unreachable cluster. The
client keeps reconnecting in the background, with a backoff of up to 8 s. In a cluster with 128 clients or more, it
delays the connections that it does not need yet.

_options_ and its members may be NULL. *lockd_open_with*() also accepts credentials; see *TLS* and *TUNNELS*.

_endpoints_
	A comma-separated list of up to 32 node addresses, each _host:port_ or the absolute path of a Unix socket, or of
	URLs. The port defaults to 7600. Each connection looks up its host name again, and the addresses are tried in
	rotation. If a lookup fails or takes more than 50 ms, the library uses the last successful one.

	Default: *LOCKD_ENDPOINTS*, the *endpoints* in _lockctl.conf_ (see *lockctl*(1)), or else 127.0.0.1:7600. If
	that file is needed but unusable, the call prints the cause and returns *MISUSE*. With the file's endpoints,
	acquires fail with *WRONG_CLUSTER* while a node of another cluster at 127.0.0.1:7600 accepts the client's TLS
	settings. Set *LOCKD_ENDPOINTS* to choose a cluster.

_owner_, _host_
	Names shown with each of the client's sessions. Default: the current user and host.

*lockd_close*() frees the client with its sessions and observations, and returns after all callbacks have run. Pending
calls return *CLOSED*. It cancels waiting acquires, except those of leases with a request ID, and releases idle cached
locks. Held locks stay held until their session expires, so call *lockd_session_close*(3) first. In a callback,
*lockd_close*() does nothing.

The call waits up to 3 s for these requests, and repeats them for 2 s after a leader change or a slot move. If no leader
accepts a cancellation in that time, the waiter can be granted the lock until its session expires.

*lockd_last_error*() describes the most recent connection failure, rejected request or lock that *lockd_run*(3) has
lost. _text_ is truncated to _n_ bytes, always NUL-terminated, and empty if there has been no error. After *LIMIT*, it
names the limit or quota, unless the node has repeated a lost reply. All threads share the text, but a callback that
receives *LIMIT* gets that of its own request.

A client uses three file descriptors, plus one socket per node. *LOCKD_RELEASE_NOWAIT* can add one descriptor.

# DROPPING PRIVILEGES

A program may call *setuid*(2) or *chroot*(2) as soon as *lockd_open*() returns. Unless all endpoints are Unix sockets,
the call has then read the TLS files, the TLS plug-in, the token file and the system's bundle of CAs. If one is
unusable, the call still succeeds, *lockd_last_error*() names the file, and each connection tries again. The client
keeps its credentials while their files are unreadable, but it then misses their renewals.

Unix sockets, *SSL_CERT_DIR* and host names are used in the background. Give a new root directory its own _/etc/hosts_
and _/etc/resolv.conf_, or use IP addresses.

# RESTORE AND FORCED RECOVERY

A client stays with the first cluster in which it finds a leader. After *lockd restore* or *lockd recover*, its sessions
expire, its calls fail with *UNREACHABLE* or *DEADLINE*, and its watches and observations get no events. A long-running
program should poll *lockd_is_replaced*(), and open a new client when it returns 1. Start watches and observations
afresh: the new cluster reuses revisions, so it reports a gap for an old one only until it has reached that revision.

*lockd_is_replaced*() returns 1 if, for 5 s, the client's cluster has had no leader while a node at one of the
_endpoints_ belongs to another cluster that has one. Neither it nor *lockd_is_rejected*() blocks.

# PROXYING

The client needs to reach only one node, for example through a forwarded port. That node proxies connections to the
others, at the cost of one extra network hop.

The client falls back to a proxy when a direct connection is refused or is not established within 0.5 s (1 s if the
address has worked before). It also replaces a connection on which two reads time out and nothing arrives in between.

While it uses a proxy other than a Unix socket, the client tries the direct address every 5 s, and switches back when
the node answers. A backup, a membership change or a call with *LOCKD_LEASE_ONCE* postpones the switch.

An endpoint may be a TCP load balancer or a host name that leads to a different node on each connection. With TLS, every
node's certificate must include that host.

# TLS

Mutual TLS uses these PEM files, which *lockctl cert* can create (see *lockctl-setup*(1)):

_tls_ca_
	The certificate authorities (CAs) that sign the nodes' certificates. The value _off_ disables TLS, except for
	URLs.

_tls_cert_, _tls_key_
	The client's certificate and its private key, which must not have a passphrase.

_tls_crl_
	Optional certificate revocation lists, each signed by a CA in _tls_ca_ or _tls_cert_. The client refuses a node
	if any certificate in its chain is revoked. The value _off_ overrides the later sources.

Each path comes from the first of these sources that sets it. The certificate and key always come from the same source.

. The _access_ argument.
. The environment variables *LOCKD_TLS_CA*, *LOCKD_TLS_CERT*, *LOCKD_TLS_KEY* and *LOCKD_TLS_CRL*.
. The keys *tls-ca*, *tls-cert*, *tls-key* and *tls-crl* in _~/.config/lockd/lockctl.conf_. Paths are relative to that
  file's directory.
. The same keys in _/etc/lockd/lockctl.conf_.

If no files are configured, connections are unencrypted. A Unix socket needs no TLS, because the kernel identifies the
client to the node.

An invalid file or a rejected certificate makes later calls fail with *UNREACHABLE* or *DEADLINE*; *lockd_last_error*()
gives the cause. Watches and observations then get no events. To detect this, poll *lockd_is_rejected*(), which returns
1 if no node is connected, and most nodes reject the client's certificate or one reports it as revoked. A rejection of
the certificate's dates counts only if it has also expired by the client's clock, because a node's clock can be wrong.

The client checks the files for changes every two seconds, so renewing a certificate needs no restart. It closes its
connections to nodes that the new files no longer trust, and keeps the previous files while the new ones are invalid.
The thread that renews leases makes this check, so keep the files on a local file system.

TLS support uses OpenSSL and is loaded on demand from the plug-in _liblockd-tls.so.0_. The shared liblockd looks in its
own directory, and the static one on the search path of *ld.so*(8). The application may use its own allocator and
contain a different OpenSSL version. With musl, it must not export the symbols of that OpenSSL.

# TUNNELS

The endpoints are URLs of *lockd-web*(1) in the form _https://HOST_[_:PORT_][_/PATH_], without a query or user name. The
port defaults to 443. List two gateways, or a load balancer in front of two, so that holders keep their locks when one
fails.

If the access rules permit it, *lockd_give_order*(3) works through a tunnel, so a client can revoke locks and end
sessions. TUNNELS in *lockd-web*(1) lists the operations that always fail with *DENIED*.

The client signs in with the token in _bearer_token_file_, *LOCKD_BEARER_TOKEN_FILE* or *LOCKD_BEARER_TOKEN*, in this
order. It reads the file every second. *Replace the token before it expires,* or the client can neither renew nor
release its locks. It keeps the previous token too, and uses whichever of the two each gateway accepts. A refused token
causes a warning on standard error.

*lockd_is_rejected*() reports a refused tunnel at once if none has worked yet. Otherwise it does so only after the
gateway has answered with status 401 or 403 for a minute, so that waits and watches outlast a late token. Any other
response then counts as an outage, as does a signing key that the gateway lacks until the token expires.

A token has at most 16 KiB of printable ASCII without spaces. White space around it and a byte order mark are ignored.

_tls_ca_ and _tls_crl_ verify the server. Without _tls_ca_, or if it is _off_, the client trusts the system's CAs, or
those of *SSL_CERT_FILE* and *SSL_CERT_DIR*, which need not be roots. The server's certificate must have the host as an
alternative name.

The client uses the HTTP proxy in *HTTPS_PROXY*, with an optional user and password, unless *NO_PROXY* lists the host's
domain, address or network. The lower-case variables take precedence. The client ignores *ALL_PROXY*, and the proxy's
default port is 80.

# SEE ALSO

*lockd*(3), *lockd_session_open*(3)
