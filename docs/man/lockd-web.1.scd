lockd-web(1)

# NAME

lockd-web - status page and HTTP gateway for a lockd cluster

# SYNOPSIS

*lockd-web* [_OPTION_...]

# DESCRIPTION

*lockd-web* serves a live page that shows a cluster's nodes, locks, waiters, sessions and lock history. It also provides
a JSON API, through which any HTTP client can read this data and use leases, sessions and elections.

On the page, a user with write access can recall and revoke locks, and end cooldowns and sessions, as far as the access
rules allow. Each action asks for confirmation. It carries the fencing token or the session's ID, so it never affects a
later holder. For a cooldown or a shared lock, the page can only check just before its request that nothing has changed.

*lockd-web* is an ordinary client of the cluster and stores no data, so several instances can run at once. By default,
it is read-only and listens on 127.0.0.1:7680.

# OPTIONS

*--listen* _HOST:PORT_
	The address to listen on. _\*:PORT_ listens on all IPv4 and IPv6 addresses. Port 0 selects a free port, which is
	printed to standard error.

*--open*
	Allows anonymous reads from any host. This exposes lock names, values, owners and hosts.

*--allow-writes*
	Allows anonymous reads and writes from this host. Every local process can then acquire and revoke locks, with
	the permissions of *lockd-web*'s own certificate. Its older name is *--act*.

*--no-anonymous*
	Ignores _LOCKD_WEB_ANONYMOUS_. It needs *--users*, and conflicts with *--open* and *--allow-writes*.

*--users* _FILE_
	The user file. These users can read and write from any host. See *USERS*. Its older name is *--visitors*.

*--tunnels*
	Lets *lockctl*(1) and the C library connect with a URL and a bearer token. See *TUNNELS*.

*--host* _NAME_
	Accepts _NAME_ in the Host header, in addition to _localhost_ and the server's IP address. Use it for a DNS name
	or a reverse proxy. Omit the port. May be given up to 16 times.

*--endpoints* _LIST_
	The nodes to connect to, as _HOST:PORT,HOST:PORT_. The default is that of *lockctl*(1).

*--https-cert* _FILE_, *--https-key* _FILE_
	Serves HTTPS (TLS 1.2 and later) with this certificate and private key.

*--https-ca* _FILE_
	The certificate authority (CA) that verifies users' client certificates, as a node does. A certificate that is not
	valid yet gets status 503.

*--https-crl* _FILE_
	Certificate revocation lists (CRLs) for client certificates. Include the list of every CA in the chain.

*--jwt-keys* _FILE_, *--jwt-issuer* _ISSUER_, *--jwt-audience* _NAME_
	Accepts signed tokens of this issuer, whose JSON Web Key Set (JWKS) is in _FILE_, or is fetched if _FILE_ is _-_.
	No other service may use the audience, which is _lockd_ by default. See *WORKLOADS* and *KEYS*.

*--tls-ca* _FILE_, *--tls-cert* _FILE_, *--tls-key* _FILE_, *--tls-crl* _FILE_
	The CA, client certificate, private key and CRLs for connections to the cluster. The defaults are those of
	*lockctl*(1).

*--timeout* _DURATION_
	The timeout for requests to the cluster, from 100ms to 20s. Default: 5s.

*--drain* _DURATION_
	After SIGTERM, moves the clients to other gateways for up to this long. Default: the variable _LOCKD_WEB_DRAIN_,
	or 0. See *DRAINING*.

*--log-format* _FORMAT_
	*text* (the default), *plain* or *json*, as in *lockd.conf*(5).

*--listen-metrics* _HOST:PORT_
	Serves Prometheus metrics at _/metrics_ on this address, without TLS or authentication. See *METRICS*.

*--check-config*
	Checks the options, the user file, the JWKS and all TLS files, and exits. It opens no port and contacts no issuer.
	Run it under the service's account and with its environment.

*-h*, *--help*
	Prints a summary of the options.

*-V*, *--version*
	Prints the version.

# API

_/v1/openapi.json_ describes every path, field and response, and _HTTP.md_ in _share/doc/lockd_ has examples. Reads use
GET with query parameters. Writes use POST with a JSON object and _Content-Type: application/json_.

[[ *Purpose*
:< *Paths*
|  Read the cluster
:  /v1/nodes, /v1/terms, /v1/sessions
|  Read locks and elections
:  /v1/locks, /v1/lock, /v1/history, /v1/election
|  Stream events
:  /v1/watch, /v1/observe
|  Read the caller's identity and permissions
:  /v1/visitor, /v1/permissions
|  Connect to a node
:  /v1/tunnel
|  Use leases
:  /v1/lease/acquire, /v1/lease/renew, /v1/lease/release, /v1/lease/batch
|  Use sessions
:  /v1/open, /v1/renew, /v1/close, /v1/acquire, /v1/release, /v1/share, /v1/value
|  Act on other holders
:  /v1/recall, /v1/revoke (older name: /v1/break), /v1/wake, /v1/end-session

With *waits=true*, _/v1/lock_ reports possible deadlocks. The gateway attributes leases and sessions to one process only
if they have the same user, client address and *label*, and the label has the form _PROGRAM (pid PID on HOST)_.

_/v1/watch_ delays its response headers for up to 2 seconds while the watch starts.

# LEASES

An acquire gets status 504 if the cluster has not answered half a second after *wait_ms*, and at the earliest after 1.5
seconds. With a *wait_ms* of 0, the deadline is *--timeout*. A shutdown also ends waits with status 504.

If clock drift during a long wait would use up more than half of the lease, an acquire with a *request_id* gets status
202 early, and its repetition returns the grant. An acquire without an ID gets a longer *ttl_ms* instead.

Closing only the sending side of a connection also cancels an acquire.

Repeating an acquire with the same *request_id* can also set the value and raise the TTL, but only until a renewal has
changed the lease.

With access rules, only the principal that acquired a lease can renew or release it. Give each user a certificate for
the same principal on all instances. Anonymous clients have the principal of the instance.

# SESSIONS

A repeated acquire must have the same names and mode (*shared*, *permits*, *of*), and no other *value*, *delay_ms* or
*hold_ms*. Otherwise it fails with _MISMATCH_.

An acquire fails with _RECALLED_ if its grant is recalled, revoked or in the last tenth of its lease. The gateway
releases that hold, unless an earlier response has listed it. If an operator ends a waiting session, its acquires fail
with _CANCELLED_.

When a session expires with locks, each lock-delay (*delay_ms*) becomes a cooldown. The gateway logs _event=expired_
with _kind=http-session_ and the fields of *lockd*(8). _gateway_lease=lost_ means that the gateway had lost its own
session, so the client may have been unable to renew. Beyond 100 lines a minute, _event=expiries-omitted_ counts the
expiries.

# HEALTH CHECK

_/readyz_ is for load balancers. It returns status 200 if, within the last 2.5 seconds, this instance has reached a
majority of the voters, or a leader that is in contact with a majority. Otherwise, and at shutdown, it returns 503.
A leader election, or a single Raft group without a quorum, affects all instances alike and does not fail the check.

The check needs no authentication, and accepts any Host header. Do not use it as a liveness probe, or as the readiness
probe of a pod that also contains a node.

# DRAINING

When a gateway stops, its clients move at once, and their TLS handshakes can overload the other gateways. With
*--drain*, it moves them gradually: it aborts each stream or tunnel, and answers one request of each other connection
with status 503 and closes it. The packages then try their next gateway, and waiters keep their positions.

New connections and sessions are served to the end, and _/readyz_ answers 200 with _"draining": true_, because clients
may have no other gateway. An idle gateway ends the drain after 4 seconds. Give the process 10 seconds more than the
drain to exit.

# LOAD BALANCERS

The packages for Go, Java, Node.js and Python handle the failures of a load balancer as follows:

Some requests go to a gateway that hangs or is cut off from the cluster
	A renewal gets about 20 attempts before its lease ends, or 9 if TLS handshakes hang, so holders keep their
	locks. Other calls are slower and can time out, a waiter can lose its position, and an observer on a gateway
	that is cut off sees no changes.

Status 404 or another certificate, as during a restart of the load balancer
	If the URL has worked for this client before, calls continue as in an outage. Otherwise they fail at once.

Status 429
	The client pauses and, except in Python, combines its requests into batches. It ignores _Retry-After_, which
	could outlast a lease.

Status 408 or 5xx
	The client repeats the request.

Any other error, such as status 403
	Calls, campaigns and observations fail, but renewals continue.

# ERRORS

The body of an error response is a JSON object whose *error* member has a *status* from *lockd*(3), an *outcome*
(_DONE_, _NOT_DONE_ or _UNKNOWN_), the request's *field* that caused the error or null, and a *message*. Status 503 has
a _Retry-After_ header.

# USERS

The user file (*--users*) has one line per user, with a name, a bearer token, a certificate and its private key:

```
user = deploy 5d0f8a52c41be9d37a6612fe0c9b84d1 deploy.crt deploy.key
```

A second line with the same name and files gives the user a second token during a change. The older name of the key
_user_ is _visitor_. Do not quote the fields.

A user authenticates with the header _Authorization: Bearer TOKEN_, or with the page's sign-in button. With
*--https-ca*, the user can instead present any valid certificate with the listed one's key. A user with a certificate
and _-_ in place of the token has no bearer token.

*lockd-web* connects to the cluster with the user's certificate, so the cluster's access rules apply to each user. The
user's name is shown as the owner of the user's sessions. Several users can name the same files. *--endpoints* must
include a TCP address, because a Unix socket would identify the gateway's account instead.

A token must have at least 16 bytes; *openssl rand -hex 16* generates one. Paths are relative to the file's directory.
The file must not be world-readable. If the cluster uses TLS, a user without a certificate is disabled, which sets
*lockd_tls_reload_failed* and fails *--check-config*. Therefore remove a user's line after *lockctl cert revoke*.

# WORKLOADS

Further lines of the user file let applications act as a user, with credentials from another source:

```
certificate = deploy spiffe://corp/ns/ci/*
subject = deploy system:serviceaccount:ci:*
issuer = sso https://sso.example -
jwt = deploy sso release-bot
claims = oncall sso {"groups": ["sre"], "email_verified": true}
identify = sso email
```

A pattern is the rest of its line: one name, or a non-empty prefix followed by an asterisk. The longest matching pattern
counts as one condition, and the matching line with the most conditions wins, in any order. A client is refused if
equally specific lines name two users, or if the winning line's user is missing. A new line can move running workloads
to another user, who cannot renew their leases. Equal lines are an error.

_certificate_
	Matches the first URI, or else the common names, of a client certificate with the key usage clientAuth. Every CA in
	*--https-ca* can issue every name that its name constraints permit; those on DNS names do not limit URIs. A bearer
	token or a listed key takes precedence.

_subject_
	Matches the claim _sub_ of a JSON Web Token that is sent as the bearer token. The token needs a signature with
	RS256 or ES256, the issuer and audience of the *--jwt* options, and an expiry. It can have 16 KiB, and its subject
	255 bytes. Keys and URLs in a token are ignored. A token whose _nbf_ is over a minute ahead gets status 503.

	A token that is bound to a key (_cnf_) is refused, and so is a logout token. The header _typ_ must be absent,
	_JWT_, _JOSE_, _at+jwt_ or _okta-internal-at+jwt_, in any case and with an optional _application/_.

_issuer_ = _NAME URL KEYS-FILE_ [_AUDIENCE_]
	Trusts one of up to 32 further issuers, and needs no options. _NAME_ has up to 32 letters, digits, hyphens and
	underscores, and _URL_ is the exact claim _iss_. _KEYS-FILE_ is _-_ for OpenID discovery (see KEYS), or the path of
	a JWKS, relative to the user file. The audience is _lockd_ by default. Two issuers cannot have the same URL, so each
	has only one audience.

_jwt_ = _USER NAME PATTERN_
	Works like _subject_, but only for the issuer _NAME_. The workload is called _NAME:SUBJECT_.

_claims_ = _USER NAME JSON-OBJECT_
	Matches a token of the issuer _NAME_ whose claims contain the object. Here and in _identify_, the name _-_ is the
	issuer of the *--jwt* options. Each string, integer and boolean is one condition, and needs an equal value of the
	same type. A string can be a prefix with an asterisk. A list needs a list with each of its members, and an object
	needs an object with each of its claims. For alternatives, write several lines. After a space, write # as _\\u0023_
	and ; as _\\u003b_. At most 1,000 lines can have a list.

_identify_ = _NAME CLAIM_...
	Adds _CLAIM=VALUE_ to the workload's name for up to four top-level claims, which share 99 bytes. Only strings
	and numbers have a value. Spaces, brackets, quotes and bytes outside ASCII become question marks.

A JWKS can have 64 keys. Those for other algorithms or purposes, and weak RSA keys (below 2048 bits, or with the
exponent 1), are skipped with a warning. A token cannot be revoked: it works until it expires, or its key or pattern is
removed.

Leases and sessions belong to the user, so any valid credential of that user can renew them. A workload's locks have the
host _ADDRESS [WORKLOAD]_, with up to 136 bytes of its name, the pod of a token from Kubernetes, and the identifying
claims.

# TUNNELS

With *--tunnels*, a WebSocket carries a client's connection to one node. The gateway connects with the user's
certificate, so the cluster must use TLS, and the gateway must reach the client address of each member. Anonymous
clients, client certificates without a token, and browsers get status 403. See TUNNELS in *lockd_open*(3) for the
client.

A tunnel allows locks, leases, sessions, elections and reads, and the operations on holders that the user's rules
permit, such as recalls and switchovers. Whatever the rules say, it denies backups, recovery, and changes of the
membership, the leadership, the slots and the rules. It also denies reading the rules, but *lockctl rule test me* shows
the caller's own. Unlike an HTTP session, a session in a tunnel has no secret ID, so the workloads of one user can
renew, use and close each other's sessions.

An open tunnel accepts a new bearer token only if it has the same issuer, subject, pod and user. A tunnel ends within a
second when its token expires, loses its key or pattern, or maps to another user.

A gateway that has had no answer from any node for 1.75 seconds refuses tunnels with status 503, so that a proxy can try
another gateway.

A proxy must pass the headers _Upgrade_ and _Connection_, and keep a connection that is idle for 20 seconds. It must not
refuse requests when all gateways have failed recently, as nginx does by default. The configurations in
_share/doc/lockd/election_ meet these conditions once you add TLS. Each client has a tunnel for each node, and nginx
needs two of its _worker_connections_ for each.

# KEYS

With _-_ as the key file, the gateway reads _URL/.well-known/openid-configuration_, whose _issuer_ must equal the URL,
and fetches its _jwks_uri_. It requires verified HTTPS, follows no redirect, and gives each answer 10 seconds and 1 MiB.
In a pod, the keys of the issuer of the pod's own token come directly from the API server, with that token and its CA.

The gateway fetches keys at startup, every 5 minutes, and 30 seconds after a failure. SIGHUP or a token without a known
key causes a fetch at once, but at most every 5 seconds.

A withdrawn key works for 2 minutes after the fetch, so that running jobs can get a new token, and thus for at most 8
minutes in all. An empty key set or a changed key file applies at once. While an issuer is down, the last good keys stay
in force. They are saved in _STATE_DIRECTORY_, in a file that the gateway's account must own.

A bad key file or issuer affects only its own tokens, which get status 503 until the gateway has keys for it. A token
that no known key has signed gets status 401 and, until it expires, the _field_ _kid_ and a _Retry-After_ header.
*lockctl* and the libraries then use their previous token if they have one, and otherwise wait as in an outage.

# AUDIT LOG

_event=audit_
	A recall, revocation, end of a cooldown or end of a session that may have taken effect, with _user_, _workload_,
	_from_ and _request_. The leader logs it too, with the user's principal. For a tunnel, the status is
	_FORWARDED_, and only the leader logs the outcome.

_event=sign-in-failed_
	A refused token or certificate, with _from_ and _reason_. Its _workload_ is only the name that the client claims.
	Tokens are never logged.

_event=denied_
	A workload's request that the access rules deny, or a request that a tunnel denies.

_event=tunnel-ended_
	A tunnel whose token is no longer valid, with the _reason_.

_from_ is the address of the connection, which can be a proxy's. The last three events have at most 100 lines a minute,
10 for each address, and no repetitions within that time. _unreported_ counts those omitted since the previous line.

# TLS FILES

The gateway checks all its TLS files, including those of the users, at startup and whenever it reloads them. TLS in
*lockd.conf*(5) describes their format.

It does not start if an HTTPS file is invalid, or if invalid files for the cluster leave it no way to connect. A
certificate that has expired, is not valid yet, is revoked by *--tls-crl* or has the wrong key usage causes only a
warning, but fails *--check-config*. SECURITY in *lockd*(8) says when the warnings of an expiry begin.

*lockd-web* polls the nodes with its own certificate. If that does not work, it uses a user's, and shows the result only
to authenticated users. If the TLS settings prevent polling, _/v1/nodes_ reports the *health* _unknown_.

The page and _/v1/nodes_ show the warnings of *lockctl health*, and those about the gateway's own TLS files. They name
connected clients only to a caller with the permission *see* for all names, and never name other users of the gateway.

# CHANGES OF FILES AND RULES

The HTTPS files, the JWKS and the users' certificates are reloaded within two seconds, and the user file within five.
If a file is invalid, the error is logged once and its previous contents stay in effect. A server certificate does not
replace the current one if it has expired, is not valid yet, or has none of its host names.

Replace the user file atomically, because a half-written file can remove users and end their sessions: write a new file
with the same group and mode and a final newline, and rename it.

Send SIGHUP to remove the last user, to load a file without the final newline, or to read a named pipe again. Restart
the gateway to change options or variables, or a file whose replacement it cannot see: a systemd credential
(*LoadCredential=*), a Kubernetes _subPath_ mount, a bind-mounted file or an anonymous pipe.

Credentials are checked for each request, also on an open connection. An event stream ends within a second when its
bearer token or client certificate is no longer valid. If the nodes reject the user's certificate, streams end and new
ones get status 403, and other requests get status 503 or 504.

A change of a user's rules applies to the cached list of locks within five seconds. Another principal's rule that hides
a longer prefix can take 15 seconds.

# RESTORE AND FORCED RECOVERY

*lockd-web* needs no restart after *lockd restore* or *lockd recover*. It switches to the new cluster about 5 to 15
seconds after that cluster has a leader. Old sessions then report _SESSION_EXPIRED_, waiting lease requests get status
504, event streams resume with a gap, and tunnels reconnect.

While its own cluster has no leader, *lockd-web* treats any other cluster at its endpoints in this way. Remove the
address of a retired node from *--endpoints* before another cluster reuses it.

# SERVICE

*systemctl enable --now lockd-web* starts the service. Set its options and endpoints in _/etc/default/lockd-web_:

```
OPTIONS="--users /etc/lockd/users --listen *:7680 --https-cert /etc/lockd/web.crt --https-key /etc/lockd/web.key"
LOCKD_ENDPOINTS=10.0.0.1:7600,10.0.0.2:7600,10.0.0.3:7600
```

The service runs under the account _lockd-web_, which the Debian package creates. After any other installation, create
it with *systemd-sysusers*. Give it access to private files with *chgrp lockd-web* and *chmod 640*.

Without systemd, have your supervisor run this command under that account. If the gateway fetches keys, also set
_STATE_DIRECTORY_ to a directory that the account owns.

```
sh -afc '. /etc/default/lockd-web && exec lockd-web $OPTIONS'
```

# METRICS

*--listen-metrics* serves these metrics, and the usual _process\__ metrics. They contain no names of users or locks.
_share/doc/lockd/monitoring_ has alert rules for Prometheus.

*lockd_gateway_requests_total*{_request_, _code_}
	Answered requests, by API path and HTTP status. Static files and unknown paths count as _other_.
	An acquire of a lease whose caller has closed the connection has the code 499.

*lockd_gateway_request_seconds*{_request_}
	A histogram of the time until the response begins. It includes the wait for a lock.

*lockd_gateway_sign_ins_failed_total*
	Refused tokens and certificates.

*lockd_gateway_keys_age_seconds*{_issuer_}
	The time since the keys of an issuer were last fetched and saved, or since 1970 if they never were. _issuer_ is
	its name, or _--jwt-issuer_. Key files have no series.

*lockd_gateway_limit_used*, *lockd_gateway_limit_max*{_limit_}
	The use and the capacity of each limit under *LIMITS* that applies to the whole instance, such as _connections_.

*lockd_gateway_limit_reached_total*{_limit_}
	Requests and connections that were refused or ended because of a limit.

*lockd_gateway_cluster_reachable*
	1 if the last poll of the cluster was answered.

*lockd_tls_expiry_timestamp_seconds*{_file_}
	The earliest expiry in each TLS file. _file_ is the name of the option, or _user-cert_ for the certificates of all
	users.

*lockd_tls_warning_timestamp_seconds*{_file_}
	The time from which each file needs a warning.

*lockd_tls_reload_failed*
	1 while the gateway rejects a TLS file.

*lockd_config_reload_failed*
	1 while the gateway rejects its changed user file or JWKS.

*lockd_gateway_build_info*{_program_, _version_}
	Always 1.

# SIGNALS

*SIGHUP*, *systemctl reload lockd-web*
	Reloads the user file, the JWKS and the certificates. Users keep their sessions if their name and file paths are
	unchanged. Connections and event streams stay open.

	A removed user is rejected from then on, and the gateway ends its waits, streams, idle connections and sessions.
	Its locks, and the sessions that hold them, last until their TTL has passed.

*SIGTERM*, *SIGINT*
	Responds to pending requests and exits. With *--drain*, the first SIGTERM begins the drain instead.

# SECURITY

Unless the cluster has access rules, read access exposes every lock, and write access allows revoking every lock.

Anonymous clients have the gateway's own permissions. They can read from this host only if the gateway has neither
*--users* nor a certificate for the cluster, or with _LOCKD_WEB_ANONYMOUS=local_, *--allow-writes* or *--open*. The
page's static files, _/v1/openapi.json_, _/readyz_ and the metrics need no credentials.

A gateway that has a certificate but neither users nor one of these settings prints a new bearer token, if standard
error is a terminal. Enter it on the page. It allows reads from this host until the gateway exits.

A request with a _Forwarded_ or _X-Forwarded-For_ header never counts as coming from this host. The clients of a local
proxy or sidecar that adds neither do, so use *--users* behind one. The proxy's own credentials (_Basic_, _Digest_ or
_Negotiate_) in the _Authorization_ header are ignored.

With *--users* and without *--https-cert*, the gateway refuses to start unless it listens on _localhost_ or a loopback
address. If a service mesh or a proxy encrypts the bearer tokens on the network, set _LOCKD_ALLOW_PLAINTEXT=1_, and give
the proxy's name to *--host*.

A remote holder is shown with its IP address, which a proxy can pass on in _X-Forwarded-For_. This address is not
verified and never grants access.

The _Host_ and _Origin_ headers are checked to block cross-site requests from browsers, and the page cannot be framed.

# LIMITS

The limits on names, values, TTLs and cooldowns are those of *lockctl*(1).

Each instance supports 256 users, in a file below 1 MiB. A request body can be up to 128 KiB, and a batch or a list can
have 1000 entries. When one of the following limits is reached, requests get status 503 and do not renew their session,
and a warning names the affected user and the largest one. Single requests to renew, release or close are always
admitted.

Each shared limit has a reserve as under SHARED LIMITS in *lockd*(8). All anonymous clients count as one user.

[[ *Name*
:< *Limit*
|  connections
:  16384; a new one then replaces an idle one
|  waiters
:  6144 requests that may wait for locks
|  waiters_per_lock
:  two thirds of the _waiters_ that other locks leave, so 4096 at most
|  streams
:  6144 event streams
|  watches
:  256 of these for _/v1/watch_
|  node_watches
:  a node's limit on watches; the stream ends with a comment that begins with _: error_, and can be resumed
|  stream_events
:  4096 unsent events per stream; the stream then ends, and can be resumed
|  requests
:  2048 other pending requests
|  batched_requests
:  65536 unanswered entries in all batches and lists
|  workers
:  256 threads; a request waits at most *--timeout* for one
|  sessions
:  8192
|  holds_per_session
:  1024
|  tunnels
:  12288, besides the other connections; a further one gets status 429
|  buffered_kib
:  256 MiB in all request bodies and tunnel buffers that exceed 32 KiB each; a tunnel that needs more ends

These numbers need a limit of 17408 open files, or 20753 with 256 users at startup; with less, they shrink and a
warning is logged. The full reserve of connections needs 24576. Tunnels need 24576 more. Idle connections and
unfinished TLS handshakes are closed after 45 seconds.

Deadlock detection (*unless_deadlock*) applies per Raft group.

# ENVIRONMENT

_LOCKD_WEB_ANONYMOUS=local_, _LOCKD_ALLOW_PLAINTEXT=1_
	See *SECURITY*.

_STATE_DIRECTORY_
	Stores fetched keys. The default is _$XDG_STATE_HOME/lockd-web_, or _~/.local/state/lockd-web_.

_HTTPS_PROXY_, _NO_PROXY_
	Select the proxy for fetching keys, as in *curl*(1).

_SSL_CERT_FILE_, _SSL_CERT_DIR_
	Replace the host's bundle and directory of CAs, which verify an issuer.

# EXIT STATUS

*0*
	Stopped by SIGTERM or SIGINT, or *--check-config* has found no error.

*64*
	An option or file is invalid.

*70*
	The server could not start.

# EXAMPLES

```
lockd-web --allow-writes &
curl -s 'http://127.0.0.1:7680/v1/locks?limit=3'
```

# SEE ALSO

*lockctl*(1), *lockd-redis*(1), *lockd*(8), *lockd*(3)
