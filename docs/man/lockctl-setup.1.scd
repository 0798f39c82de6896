lockctl-setup(1)

# NAME

lockctl-setup - set up a lockd cluster and manage its certificates

# SYNOPSIS

*lockctl* *setup*|*cert* _SUBCOMMAND_ [_ARGUMENT_...] [_OPTION_...]++
*lockctl* *dev* [_OPTION_...] [-- _COMMAND_...]

# DESCRIPTION

These subcommands need no running cluster. *lockctl*(1) lists the exit statuses.

# SUBCOMMANDS

## Setting up a cluster

_SETUP.md_ shows these subcommands in order.

*setup hosts* [_HOST_...]
	Writes the configuration and certificates of a node, *lockd-web*(1) and *lockd-redis*(1) to _hosts/HOST_ in the
	CA directory. _HOST_ is the name or IP address that clients and peers connect to. The first run creates the CA
	if necessary, and the client directory _users/admin_.

	Node IDs are recorded in _setup-hosts.conf_. A host gets the ID of its certificate from *cert nodes*, or else
	the next unused one. _ID=HOST_ chooses the ID, which must be unused or belong to a revoked node.

	A later run adds hosts, and updates the files of the others. A host whose node certificate is revoked is left
	out. Naming it again gives it new keys under the same ID.

	*--also* and *--days* apply to the named hosts. Without _HOST_, and in the first run, they apply to all present
	and future hosts. However, a first run with one host, such as *setup hosts n1 --also 10.0.0.1*, adds the address
	only to that host.

	These features for *--with* and *--without* apply to all present and future hosts. The first three take effect
	when the programs restart.

	- _metrics_: the node and the gateways serve metrics on the ports 7602, 7681 and 7380. _prometheus.yml_ in the
	  CA directory is the scrape configuration.
	- _tunnels_: *lockd-web* accepts tunnels.
	- _no-anonymous_, the default: *lockd-web* requires credentials from local clients too.
	- _root-access_: root on each host gets the identity _host:HOST_ and daily backups. If the CA directory has no
	  node certificates yet, this is the default, and the new cluster begins with the rule _host:\* see,lock,admin_,
	  which is recursive. In an existing cluster, set that rule yourself.

	The gateways get these files from the CA directory; see WORKLOADS in *lockd-web*(1). Repeat the command after
	you change one.

	- _workloads_ is appended to every user file.
	- _NAME.json_ is copied if an _issuer_ line names it. A file with an absolute path is not copied.
	- _company.crt_ verifies client certificates. Restart *lockd-web* after you add or remove it.

	No edited file is overwritten. If it needs a change, its new version gets the suffix _.new_, and causes a
	warning until it is deleted. For a certificate, key, CRL or user file, the exit status is also 70. Revoked
	bearer tokens are removed even from an edited user file. The *cert* subcommands also update the hosts'
	directories.

*setup user* _USER_
	Gives the user a certificate and a bearer token, unless they exist, and adds the user to the files of every
	gateway. Writes the client directory _users/USER_, and prints the settings for each kind of client. The user
	gets no permission; see *rule set* in *lockctl-cluster*(1).

	The gateways hold the key of each user that has a token. The user _admin_, and a revoked user that had no token,
	therefore get none without *--with* _token_. *--without* _token_ takes a user off the gateways.

	The gateways also accept a second line of _users/USER/token_. Repeat the command after you edit that file.

*setup install* _DIRECTORY_
	Installs a copy of _hosts/HOST_ on this host, where the systemd units expect the files. Then starts each service
	or, if it runs, reloads it. A changed configuration file is reported, and takes full effect at the service's
	next restart. Edited files are kept, as for *setup hosts*. It needs root.

	Nodes that all lack data start an empty cluster. To replace a lost cluster, follow _RECOVERY.md_.

	The gateways and _lockd-backup.timer_ are enabled when they first get a certificate, are not started while they
	are disabled, and are stopped and disabled when that certificate is revoked. A unit that is masked or not
	installed is skipped. The keys of revoked users are deleted, also from _DIRECTORY_.

	Nothing is installed, and the exit status is 64, if the host has settings or certificates from another source,
	the data of an earlier node, or a different key whose certificate is not revoked. Without *--force*, the same
	holds if the files lack a change that the host has, or skip a step of *cert replace-ca*.

	The status is 70 if a service does not start, if an edit withholds a certificate, key, CRL or user file, or if a
	service's own check rejects its files. Only that service's files are then left out.

*setup merge* _DIRECTORY_...
	Adds the revocations, holders, renewals, choices and edited settings of other copies of the CA directory, or of
	exports. A revocation in one copy also covers what the other has issued for the same key. The CA directory is
	created if necessary.

	If the copies disagree on an option, the later change wins. Repeating a command does not count as a change.

	A copy is not merged, and the exit status is 64, if it has another CA, another valid key for the same holder, or
	another version of _workloads_, _company.crt_ or an issuer's keys.

*setup export* _DIRECTORY_
	Collects the certificates, keys, bearer tokens and settings of this host in the new _DIRECTORY_, for
	*setup merge*. It needs root.

## TLS certificates

*cert nodes* _FILE_
	Issues certificates for the nodes listed in a *lockd.conf*(5) file; see *CERTIFICATES*.

*cert user* _NAME_...
	Issues a client certificate for each _NAME_.

*cert gateway* _HOST_...
	Issues a key and two certificates for the gateways on each _HOST_: the server certificate _gateway.crt_, and
	_gateway-client.crt_ for their own connections to the nodes, as the principal _gateway:HOST_. Neither is valid
	for a node. They are renewed and revoked together. Creates the CA if necessary.

*cert renew* [_HOLDER_...]
	Renews certificates without changing their keys. _HOLDER_ is _node:ID_, _gateway:HOST_, _host:HOST_,
	_user:NAME_, or "authority" for the certificate authority (CA). Without _HOLDER_, all certificates in the last
	third of their validity period are renewed, except the CA's. This form prints nothing if none is due, which
	suits *cron*(8). No certificate is valid for longer than the CA. After you renew the CA, a certificate that was
	shortened is due when less than a third of its *--days* is left.

*cert revoke* _HOLDER_...
	Revokes every certificate issued to _HOLDER_, updates the revocation list, _ca.crl_, and moves the holder's
	subdirectory to _revoked_. Revoking a node also revokes _host:HOST_ of its host.

*cert reinstate* _HOLDER_...
	Undoes a revocation with a new certificate for the same key, and restores a user's bearer token. The earlier
	certificates stay revoked. If the CA has been replaced since, the holder gets a new key.

*cert replace-ca* _STEP_
	Replaces the CA without using its key. Install the files on all hosts and clients after each _STEP_. A step can
	be repeated.

	- _begin_ creates the new CA in the subdirectory _next_, unless you have put _ca.crt_ and _ca.key_ there. Both
	  CAs are trusted, and the old one still issues the certificates. _cancel_ undoes this step.
	- _switch_ gives each holder a new key and a certificate of the new CA. Without the old key, a revocation does
	  not cover the holder's old certificate until the last step.
	- _finish_ ends the trust in the old CA, which has full access until then, and moves it to _revoked_.

*cert ls*
	Lists the latest certificate of each holder, with its hosts, expiry date and state: _valid_, _ends soon_ (due
	for renewal), _expired_ or _revoked_. A warning reports a CA that expires within four months, or is being
	replaced.

## Development and tests

*dev* [*--listen* _HOST:PORT_] [-- _COMMAND_...]
	Starts a temporary cluster of one node, with *lockd-web*(1) and *lockd-redis*(1), on 127.0.0.1. These programs
	must be installed with *lockctl*. Every local user can take locks and administer the cluster. The data is stored
	below *TMPDIR* or _/tmp_, and is removed at the end, even after SIGKILL.

	Without _COMMAND_, *lockctl* uses the default ports 7600, 7680 and 7379. It prints the variables below as shell
	commands, and runs until it is interrupted. The exit status is 70 if a port is in use or one of the programs
	ends.

	With _COMMAND_, *lockctl* uses free ports, so any number of clusters can run at once. It runs the command when
	the cluster is ready, passes signals on to it, and exits with its status. Processes that the command leaves
	behind get SIGTERM, and SIGKILL 2 s later. The command's environment contains:

	```
	LOCKD_ENDPOINTS=127.0.0.1:PORT
	LOCKD_GATEWAYS=http://127.0.0.1:PORT
	LOCKD_REDIS_URL=redis://127.0.0.1:PORT
	LOCKD_REDIS_SENTINELS=127.0.0.1:PORT
	LOCKD_TLS_CA=off
	```

	These override _lockctl.conf_, and the variables of other clusters and of an enclosing *lockctl lock* are
	removed.

	*--listen* sets the address of *lockd-web*, and the host of *lockd-redis*. _HOST_ is an IP address, a name of
	this host, or _\*_ for all addresses. Port 0 selects a free port. The node stays on 127.0.0.1, because it
	authenticates no client. A URL for *lockd-web* must contain its IP address, a loopback address, _localhost_ or
	the name _HOST_.

	Unless _HOST_ is _127.0.0.1_, _[::1]_ or _localhost_, *lockctl* creates the gateway user _dev_, with a new
	bearer token for each run. The token is in the additional variable *LOCKD_BEARER_TOKEN*, and is the password in
	*LOCKD_REDIS_URL*. Both gateways then require it, except for _/readyz_ and Sentinel queries. They use no TLS, so
	clients also get *LOCKD_ALLOW_PLAINTEXT=1*. Listen only on a trusted network, such as that of a container.

	Each run issues greater fencing tokens than the runs before it, unless the system clock was set back. A test's
	database can therefore outlast the cluster.

# OPTIONS

*--force*
	For *setup install*: accept the files of an older copy of the CA directory.

*--dir* _DIR_
	The CA directory. The default is _lockd-certs_.

*--days* _N_
	The validity period in days. A holder or the CA keeps it in renewals and replacements. The default is 365, and
	3650 for the CA. In the first *setup hosts*, it also applies to _admin_.

*--also* _HOST,HOST_
	For *cert nodes*, *cert gateway* and *setup hosts*: additional host names and addresses that clients use, such
	as _127.0.0.1_ or the name of a load balancer. A certificate keeps these names in later commands.

*--drop* _HOST,HOST_
	For the same subcommands: names to remove from the certificates.

*--with* _FEATURES_
	Comma-separated features of *setup hosts* or *setup user* to enable.

*--without* _FEATURES_
	Features to disable.

# CERTIFICATES

Keep all _.key_ files secret, above all _lockd-certs/ca.key_, which can impersonate any node or user. Only
*cert replace-ca* overwrites keys. The file _history_ records each change.

To use an existing CA, put its certificate and key in a directory as _ca.crt_ and _ca.key_, and pass that directory to
*--dir*. If it is an intermediate CA, add the CAs above it to _ca.crt_. Each issued certificate file then contains the
chain. Only its issuer can renew an intermediate CA.

With the files that *lockctl cert* generates, a node trusts only the issuing CA. To accept certificates from other CAs
under the same root, set the nodes' *tls-ca* to the root certificate.

If a trusted CA also serves other services, see *node-principal* in *lockd.conf*(5).

Alternatively, issue the certificates with another tool, such as *openssl*(1). A node certificate needs the extended key
usages _serverAuth_ and _clientAuth_. It must list every host name and address that *peer* lines or clients use for the
node:

```
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout node.key -out node.csr \
	-subj /CN=n1.example -addext subjectAltName=DNS:n1.example,IP:10.0.0.1 \
	-addext extendedKeyUsage=serverAuth,clientAuth
openssl x509 -req -in node.csr -copy_extensions copyall -CA ca.crt -CAkey ca.key -days 365 -out node.crt
```

A client certificate has only _clientAuth_. The client's principal is the first URI among the subject alternative names,
or the common name if there is no URI. Several common names are joined by slashes, as in _Users/Ann Admin_, and a slash
or backslash within them gets a backslash. The rest of the subject is ignored, so the CA must keep these texts unique. A
principal of more than 255 bytes is rejected. The URI can have any form; *lockctl cert* uses _user:NAME_:

```
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout user.key -out user.csr \
	-subj /CN=alice -addext subjectAltName=URI:user:alice -addext extendedKeyUsage=clientAuth
openssl x509 -req -in user.csr -copy_extensions copyall -CA ca.crt -CAkey ca.key -days 365 -out user.crt
```

# SEE ALSO

*lockctl*(1), *lockctl-cluster*(1), *lockd.conf*(5), *lockd-web*(1)
