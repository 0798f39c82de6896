/* SPDX-License-Identifier: Apache-2.0 */
/* The paths of a client's TLS files: the CAs, the certificate, its key and optional CRLs.
 *
 * Each file comes from the first source that specifies it: the program, the environment (LOCKD_TLS_CA, LOCKD_TLS_CERT,
 * LOCKD_TLS_KEY), the user's lockctl.conf, then the system's (tls-ca, tls-cert, tls-key). The certificate and the key
 * must come from the same source. A program that has no TLS settings of its own thus uses TLS if its environment or
 * host is configured for it. The gateways use this to check the files that the library will use. */
#ifndef COMMON_DISCOVERY_CREDENTIAL_SOURCES_H
#define COMMON_DISCOVERY_CREDENTIAL_SOURCES_H

struct lockd_access;

struct credential_paths {
	bool off; /* "off" was given instead of a CA file */
	char *ca, *certificate, *key;
	char *crl;               /* NULL: none */
	bool crl_off;            /* "off" was given instead of a CRL file */
	char fault[320];         /* a configuration error, which fails every connection */
	bool is_only_incomplete; /* it is that a CA or a certificate is set without the other, which HTTPS allows */
	char ignored[512];       /* "; ignored WHAT: REMEDY" for each setting that has no effect */
};

/* `credentials` must be zeroed. Returns 0 or -ENOMEM. A configuration error is only recorded. */
int credential_paths_init(struct credential_paths *credentials, const struct lockd_access *access);
void credential_paths_deinit(struct credential_paths *credentials);

/* Makes the path absolute, because the program may change its working directory later. `folder` is the base of a
 * relative path, or NULL for that directory. Returns 0 or a negative errno. */
int credential_path_make_absolute(char **ret, const char *folder, const char *path);

#endif
