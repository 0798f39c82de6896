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

*lockd_open*() creates a client and returns without waiting for a connection. If the cluster is unreachable, the first
call that needs it reports the error. The client keeps reconnecting in the background, with a backoff of up to 8 s. In a
cluster with 128 clients or more, it delays the connections that it does not need yet.

_options_ and each of its members may be NULL.

_endpoints_
	A comma-separated list of node addresses, each _host:port_ or the absolute path of a Unix socket. The port
	defaults to 7600. If a host name has several addresses, they are tried in order, and each reconnection starts
	with the next one. Each connection starts a new lookup. If that fails or takes more than 50 ms, the library
	uses the addresses of the last successful lookup in this process.
	The list can instead have only URLs; see *TUNNELS*. Default: *LOCKD_ENDPOINTS*, the *endpoints* in
	_lockctl.conf_ (see *lockctl*(1)), or else 127.0.0.1:7600. If that file is needed but unreadable or invalid,
	the call prints the cause and returns *MISUSE*.

	With the file's endpoints, acquires fail with *WRONG_CLUSTER* while a node of another cluster at
	127.0.0.1:7600 accepts the client's TLS settings. Held locks are not affected. Set *LOCKD_ENDPOINTS* to choose a cluster.

_owner_, _host_
	Names shown with each of the client's sessions. Default: the current user and host.

*lockd_open_with*() also accepts credentials. Set _size_ to _sizeof(struct lockd_access)_. The other members may be NULL.

*lockd_close*() frees the client with its sessions and observations, and returns after all callbacks have run. Pending
calls return *CLOSED*. Waiting acquires are cancelled, except those of leases with a request ID
(*lockd_lease_acquire*(3)), idle cached locks are released, and the idle sessions of *lockd_run*(3) are closed. Held locks
are not released until their session expires, so call *lockd_session_close*(3) first.

The call waits up to 3 s in total for these requests and for unconfirmed releases with *LOCKD_RELEASE_NOWAIT*
(*lockd_hold_set_release_mode*(3)), and repeats them for 2 s after a leader change or a slot move. A cancellation is lost
if no leader accepts it in that time. The waiter can then still be granted the lock, and keeps it until the session
expires.

*lockd_last_error*() copies a description of the most recent connection failure, rejected request or lock that
*lockd_run*(3) has lost into _text_. The result is truncated to _n_ bytes and always NUL-terminated. It is empty if there
has been no error.

After *LIMIT*, the text names the limit or quota, unless the node has repeated a lost reply. All
threads share the text, but a completion callback that receives *LIMIT* always gets that of its own request.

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
_endpoints_ belongs to another cluster that has one. Otherwise it returns 0. It does not block.

# PROXYING

The client needs to reach only one node, for example through a forwarded port. That node proxies connections to the
others, at the cost of one extra network hop. This also works for *lockd_nodes*(3).

The client falls back to a proxy when a direct connection is refused or is not established within 0.5 s (1 s if the
address has worked before). It also replaces a connection on which two reads time out and nothing arrives in between.

While it uses a proxy other than a Unix socket, the client tries the direct address every 5 s, and switches back when
the node answers. A backup, a membership change or a call with *LOCKD_LEASE_ONCE* postpones the switch, so a busy
*lockd-redis*(1) needs several tries.

An endpoint may be a TCP load balancer or a host name that leads to a different node on each connection. With TLS, every
node's certificate must include that host.

# TLS

Mutual TLS uses these PEM files, which *lockctl cert* can create (see *lockctl-setup*(1)):

_tls_ca_
	The certificate authorities (CAs) that sign the nodes' certificates. The value _off_ disables TLS.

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

An application that calls *lockd_open*() can therefore use TLS without code changes. If no files are configured,
connections are unencrypted. A Unix socket needs no TLS, because the kernel identifies the client to the node.

An invalid file or a rejected certificate makes later calls fail with *UNREACHABLE* or *DEADLINE*; *lockd_last_error*()
gives the cause. Watches and observations then get no events. To detect this, poll *lockd_is_rejected*(), which returns
1 if no node is connected, and most nodes reject the client's certificate or one reports it as revoked. It does not
block. A rejection of the certificate's dates counts only if it has also expired by the client's clock. Otherwise the
client waits as in an outage, because a node's clock can be wrong after a power failure.

The client checks the files for changes every two seconds, so renewing a certificate needs no restart. It closes its
connections to nodes that the new files no longer trust, and keeps the previous files while the new ones are invalid.
The thread that renews leases makes this check, so keep the files on a local file system.

TLS support uses OpenSSL and is loaded on demand from _liblockd-tls.so.0_. The shared liblockd uses the file in its own
directory. With the static liblockd, that file must be on the search path of *ld.so*(8). The application may use its own
allocator and contain a different OpenSSL version. With musl, it must not export the symbols of that OpenSSL.

# TUNNELS

If the endpoints have the form _https://HOST_[_:PORT_][_/PATH_], the client reaches the nodes through *lockd-web*(1),
which needs *--tunnels*. All calls work, except those for administration, which fail with *DENIED*. List two gateways, or
a load balancer in front of two, so that holders keep their locks when one fails. A fragment in the URL and
a dot at the end of _HOST_ are ignored. A query or a user name is an error.

The client signs in with the token in _bearer_token_file_, *LOCKD_BEARER_TOKEN_FILE* or *LOCKD_BEARER_TOKEN*, in this
order, and needs no certificate. It reads the file every second. *Replace the token before it expires,* or the client
can neither renew nor release its locks. It keeps the previous token too, and uses whichever of the two each gateway
accepts. It warns on standard error when a gateway refuses a new token or ends a tunnel because of its token.

*lockd_is_rejected*() reports a refused tunnel at once if none has worked yet. Otherwise it does so only after the
gateway has answered with status 401 or 403 for a minute, so that waits and watches outlast a late token. Any other
response then counts as an outage, such as 404 from an ingress or 407 from a proxy. A signing key that the gateway lacks
counts as an outage until the token expires.

The token file is UTF-8 text with one token of at most 16 KiB, in printable ASCII without spaces. A byte order mark,
and spaces and line ends around the token, are ignored.

_tls_ca_ and _tls_crl_ verify the server. Without _tls_ca_, or if it is _off_, the client trusts the system's CAs, or
those of *SSL_CERT_FILE* and *SSL_CERT_DIR*, which need not be roots. The server's certificate must have the host as an
alternative name.

The client uses the HTTP proxy in *HTTPS_PROXY*, with an optional user and password, unless *NO_PROXY* lists the host's
domain, address or network. The lower-case variables take precedence. Unlike *curl*(1), the client ignores *ALL_PROXY*,
and the proxy's default port is 80.

# RETURN VALUE

*lockd_open*() and *lockd_open_with*() return *OK* and store the client in _ret_. On error, _ret_ is unchanged.

# ERRORS

*MISUSE*
	An endpoint is malformed, or there are more than 32. _owner_ exceeds 128 bytes, _host_ exceeds 256 bytes, or
	either contains invalid UTF-8 or a control character. _ret_, _access_ or its _size_ is missing.

*NO_MEMORY*
	Memory, a file descriptor or a thread could not be allocated.

# OWNERSHIP

The options are copied. The client is valid until *lockd_close*(), which ignores NULL. For child processes, see FORK in
*lockd*(3).

# THREADS

These functions are thread-safe. Do not call *lockd_close*() from a callback.

A client uses up to two threads (see *lockd*(3)) and three file descriptors, plus one socket per node.
*LOCKD_RELEASE_NOWAIT* can add one descriptor.

# SEE ALSO

*lockd*(3), *lockd_session_open*(3)
